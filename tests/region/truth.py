"""The ground truth of one morning, from the people and from what ESR and the LMS hold. It uses no bridge rule."""

from bisect import bisect_right
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import date

from sandbox.esr.format import add_months
from tests.region import rates
from tests.region.catalogue import EVERYONE, Entry
from tests.region.diary import DAY
from tests.region.hospital import Hospital
from tests.region.people import NEVER, Member, Pass, Training

STARTERS = "starters-ready"
LEAVERS = "leavers-closed"
ESR_TRAINING = "esr-training-counts"
LMS_TRAINING = "lms-training-reaches-esr"
OUTCOMES = (STARTERS, LEAVERS, ESR_TRAINING, LMS_TRAINING)
SUSPENDED = "is suspended while employed"


@dataclass(frozen=True)
class Case:
    outcome: str
    member: Member
    miss: str
    """What is wrong, or nothing if the outcome holds."""
    is_known: bool
    """Whether ESR has sent the facts that make it a case."""
    is_allowed: bool
    """Whether the person's data allows the outcome."""
    is_unclear: bool = False
    """Whether the bridge may list the person or not, because both can be defended."""


def list_cases(hospital: Hospital) -> Iterator[Case]:
    today = hospital.today
    for member in hospital.members:
        if member.works_on(today) and member.employment.first_day > rates.GO_LIVE:
            yield _judge_starter(hospital, member)
        if rates.GO_LIVE <= member.employment.last_day < today:
            yield _judge_leaver(hospital, member)
        if member.works_on(today):
            yield from _judge_esr_training(hospital, member)
        yield from _judge_lms_training(hospital, member)


def _judge_starter(hospital: Hospital, member: Member) -> Case:
    account = hospital.find_usable_account(member)
    miss = ""
    if not account:
        miss = "cannot sign in"
    elif not account.assigned:
        miss = "has no training assigned"
    is_employee = is_known_employee(hospital, member)
    is_expected = hospital.has_sent(member.employment.offer_entered_on) and member.is_starter_on(hospital.today)
    is_known = is_employee or (is_expected and hospital.has_sent(member.misrecorded_until))
    is_allowed = is_employee and hospital.has_sent(member.address_entered_on) and not _is_unlinked(hospital, member)
    return Case(STARTERS, member, miss, is_known, is_allowed)


def _is_unlinked(hospital: Hospital, member: Member) -> bool:
    return member.is_ambiguous or not _has_had_time(hospital, member.linked_on)


def is_known_employee(hospital: Hospital, member: Member) -> bool:
    return hospital.has_sent(member.employment.hire_entered_on) and hospital.has_sent(member.misrecorded_until)


def _judge_leaver(hospital: Hospital, member: Member) -> Case:
    employment = member.employment
    miss = "has an open account" if hospital.list_open_accounts(member) else ""
    is_known = hospital.has_sent(employment.leaving_entered_on)
    # Only those who fall due with the same file as a mass termination belong to its batch.
    file = bisect_right(hospital.file_days, max(employment.last_day, employment.leaving_entered_on))
    is_in_batch = any(bisect_right(hospital.file_days, day) == file for day in hospital.mass_leaving_days)
    return Case(LEAVERS, member, miss, is_known, is_known and not is_in_batch)


def _judge_esr_training(hospital: Hospital, member: Member) -> Iterator[Case]:
    """A person is judged in the courses that they see. If there is none for a subject, in those that they will get."""
    accounts = hospital.list_open_accounts(member) or hospital.list_lost_accounts(member)
    entries = {entry for account in accounts for entry in account.assigned if entry.teaches}
    for course in rates.COURSES.keys() - {course for entry in entries for course in entry.teaches}:
        offered = [entry for entry in hospital.lms.list_offered(course) if entry.is_settled_before(hospital.today)]
        entries.update(entry for entry in offered if entry.audience == EVERYONE or not accounts)
        is_moved = any(item.has_moved_idnumber and item.is_visible for item in hospital.lms.list_teaching(course))
        if not offered and (is_moved or not accounts):  # the ID number has gone to a copy that nobody has yet
            yield Case(ESR_TRAINING, member, "", is_known=False, is_allowed=False, is_unclear=True)
    for entry in entries:
        if case := _judge_entry(hospital, member, entry):
            yield case


def _judge_entry(hospital: Hospital, member: Member, entry: Entry) -> Case | None:
    today = hospital.today
    accounts = hospital.list_open_accounts(member) or hospital.list_lost_accounts(member)
    in_esr = _find_esr_validity(hospital, member, entry)
    is_settled = entry.is_settled_before(today)
    is_due = any(entry in account.due for account in accounts)
    is_renewable = (in_esr - today).days <= rates.RENEWAL_WINDOW_DAYS
    is_arguable = _looks_local(hospital, entry) or (is_due and is_renewable and in_esr >= today)
    if _is_in_doubt(hospital, member, entry) or (is_arguable and not is_settled):
        return Case(ESR_TRAINING, member, "", is_known=False, is_allowed=False, is_unclear=True)
    if in_esr < today:
        return None
    shown = max((account.valid_until[entry] for account in accounts), default=date.min)
    right = max(in_esr, add_months(entry.passed[member], entry.months)) if member in entry.passed else in_esr
    miss = ""
    if right == today:  # the LMS may have let it expire already
        days = [day for account in accounts for item, day in account.records if item is entry]
        has_record = any(add_months(day, entry.months) >= today for day in days)
        miss = f"{entry} is missing on its last day" if is_settled and not has_record else ""
    elif is_settled and shown != right and not _is_leap_anniversary(member, shown, right):
        miss = f"{entry} is valid until {shown}, not {right}"
    elif is_due and (right - today).days > rates.RENEWAL_WINDOW_DAYS:
        miss = f"{entry} is due, though valid until {right}"
    is_known = is_known_employee(hospital, member)
    is_mistyped = any(_is_mistyped(hospital, member, course) for course in entry.teaches)
    is_in_batch = any(
        training in hospital.mass_training for training in member.entered if training.course in entry.teaches
    )
    is_allowed = is_known and is_settled and not (_is_unlinked(hospital, member) or is_mistyped or is_in_batch)
    return Case(ESR_TRAINING, member, miss, is_known, is_allowed)


def _looks_local(hospital: Hospital, entry: Entry) -> bool:
    """Totara takes an old course from its learners only when its cron runs, so until then they keep it."""
    if entry.looks_local or not entry.says_nothing:
        return entry.looks_local
    just_closed = {old for old in entry.replaces if old.assigned_on == hospital.today - DAY}
    accounts = (account for own in hospital.accounts.values() for account in own)
    return bool(just_closed) and any(just_closed & account.assigned for account in accounts)


def _find_esr_validity(hospital: Hospital, member: Member, entry: Entry) -> date:
    """Return the last day on which ESR's training stands for all that an entry teaches."""
    expiries = dict.fromkeys(entry.teaches, date.min)
    for training, expiry in hospital.in_esr[member].items():
        is_counted = training.day >= entry.counts_from or entry.passed.get(member) == training.day
        if training.course in expiries and is_counted:
            expiries[training.course] = max(expiry, expiries[training.course])
    return min(expiries.values())


def _is_in_doubt(hospital: Hospital, member: Member, entry: Entry) -> bool:
    """Whether the latest training is in another course and has yet to come back from ESR, or may not count at all."""
    for course in entry.teaches:
        newest = find_newest_in_esr(hospital, member, course)
        passed = member.passes.get(course)
        if passed and passed.entry is not entry and passed.training.day > newest:
            return True
        if date.min < newest < entry.unclear_before:
            return True
    return False


def find_newest_in_esr(hospital: Hospital, member: Member, course: str) -> date:
    return max((training.day for training in hospital.in_esr[member] if training.course == course), default=date.min)


def would_repeat(hospital: Hospital, member: Member, entry: Entry) -> bool:
    """Whether ESR has sent training that makes a course needless today."""
    days_left = (_find_esr_validity(hospital, member, entry) - hospital.today).days
    is_right = not any(_is_mistyped(hospital, member, course) for course in entry.teaches)
    return days_left > rates.RENEWAL_WINDOW_DAYS and is_right and not _is_in_doubt(hospital, member, entry)


def _is_leap_anniversary(member: Member, shown: date, right: date) -> bool:
    """Years after 29 February, Totara's own calculation gives 1 March, and ESR's 28 February."""
    days = [training.day for training in member.entered if training.expires_on == right]
    return shown == right + DAY and any((day.month, day.day) == (2, 29) for day in days)


def _judge_lms_training(hospital: Hospital, member: Member) -> Iterator[Case]:
    for course, passed in member.passes.items():
        if passed.entry.deleted_on < member.linked_on:
            continue  # the LMS lost it before anyone had said whose it was
        settled_on = passed.entry.settled_on
        is_in_esr = find_newest_in_esr(hospital, member, course) >= passed.training.day
        miss = "" if is_in_esr else f"{course} of {passed.training.day} in {passed.entry} is not in ESR"
        if miss and _may_be_on_its_way(hospital, passed, member.linked_on):
            if max(settled_on, member.linked_on) >= passed.training.day or _is_delayed(hospital, passed):
                yield Case(LMS_TRAINING, member, "", is_known=False, is_allowed=False, is_unclear=True)
            continue
        is_mistyped = _is_mistyped(hospital, member, course)
        last_sent_on = max(
            passed.training.day, member.mistyped_until.get(course, date.min), min(settled_on, hospital.today)
        )
        is_refused = _had_left_when_loaded(hospital, passed, last_sent_on)
        is_recorded_rightly = _has_had_time(hospital, member.misrecorded_until)
        is_in_batch = passed.training in hospital.mass_training
        is_allowed = is_recorded_rightly and _has_had_time(hospital, settled_on)
        is_allowed &= _has_had_time(hospital, member.linked_on) and not (is_refused or is_mistyped or is_in_batch)
        is_known = hospital.has_sent(passed.employment.hire_entered_on)
        yield Case(LMS_TRAINING, member, miss, is_known, is_allowed and is_known)


def _is_delayed(hospital: Hospital, passed: Pass) -> bool:
    """Whether a fault has kept it from ESR for longer than it should take. The bridge may say so at any point."""
    is_late = hospital.is_disturbed and hospital.today - passed.training.day > DAY
    return is_late or passed.training in hospital.mass_training


def _may_be_on_its_way(hospital: Hospital, passed: Pass, linked_on: date) -> bool:
    """An unexplained pass is not, so it is a miss at once, unless nobody could tell it from a local one."""
    entry = passed.entry
    if linked_on == NEVER and entry.settled_on != NEVER:
        return hospital.today - passed.training.day <= DAY  # Moodle's cron has yet to count it
    if entry.settled_on == NEVER:
        is_moved = entry.has_moved_idnumber and not _has_had_time(hospital, passed.training.day)
        return is_moved or _looks_local(hospital, entry)
    return not _has_had_time(hospital, max(passed.training.day, entry.settled_on, linked_on))


def _had_left_when_loaded(hospital: Hospital, passed: Pass, day: date) -> bool:
    """ESR rejects a leaver's training. It can load a day's news on the next evening, if a file follows that evening."""
    next_file = min(bisect_right(hospital.file_days, day + DAY), len(hospital.file_days) - 1)
    return passed.employment.last_day < hospital.file_days[next_file] - DAY


def _has_had_time(hospital: Hospital, day: date) -> bool:
    """Whether the LMS could be read after that day, and ESR has since loaded its files and sent its own."""
    return day < hospital.exchanged_until


def _is_mistyped(hospital: Hospital, member: Member, course: str) -> bool:
    return course in member.mistyped_until and not _has_had_time(hospital, member.mistyped_until[course])


def is_unknowable(hospital: Hospital, outcome: str, member: Member) -> bool:
    """Whether ESR has the person wrong or has yet to send their leaving, or a date is mistyped."""
    employment = member.employment
    if not hospital.has_sent(member.misrecorded_until):
        return True
    if outcome == ESR_TRAINING and employment.last_day < hospital.today:
        return not hospital.has_sent(employment.leaving_entered_on)
    is_mistyped = any(_is_mistyped(hospital, member, course) for course in member.mistyped_until)
    return is_mistyped and outcome in (ESR_TRAINING, LMS_TRAINING)


def list_falsehoods(hospital: Hospital) -> Iterator[str]:
    """Yield what either system holds although it is not so, and nobody but the bridge can have put it there."""
    for account in hospital.accounts[None]:
        yield f"account {account.id} is nobody's"
    for member in hospital.members:
        for falsehood in (*_check_accounts(hospital, member), *_check_training(hospital, member)):
            yield f"{member} {falsehood}"


def _check_accounts(hospital: Hospital, member: Member) -> Iterator[str]:
    accounts = hospital.list_open_accounts(member)
    # Only the names say that a student's closed account is theirs, so a new one is no fault.
    counted = accounts if "former student" in member.traits else hospital.accounts[member]
    if len(counted) > 1:
        yield "has a second account"
    if not accounts and member.employment.has_had_account and member.works_on(hospital.today):
        yield SUSPENDED
    last_names = {member.identity.last_name, *member.former_names}
    for account in accounts:
        if account.first_name != member.identity.first_name or account.last_name not in last_names:
            yield "has an account with another name"


def _check_training(hospital: Hospital, member: Member) -> Iterator[str]:
    for account in hospital.accounts[member]:
        for entry, day in account.records:
            if not _is_true_record(hospital, member, entry, day):
                yield f"has {entry} of {day} in the LMS"
    for passed in member.passes.values():
        is_in_esr = _is_unexplained(passed.entry) and passed.training in hospital.in_esr[member]
        if is_in_esr and not _has_mapped_pass(hospital, member, passed.training):
            yield f"has {passed.entry} of {passed.training.day} in ESR, by its name alone"
    for training, expiry in hospital.in_esr[member].items():
        if not _has_source(hospital, member, training, "ESR"):
            yield f"has {training.course} of {training.day} in ESR"
        elif expiry != training.expires_on:
            yield f"has {training.course} of {training.day} until {expiry} in ESR"


def _has_mapped_pass(hospital: Hospital, member: Member, training: Training) -> bool:
    """Someone may pass the old course and the new one on the same day."""
    entries = [item.entry for item in hospital.pass_log if item.member is member and item.day == training.day]
    return any(training.course in entry.teaches and not _is_unexplained(entry) for entry in entries)


def _is_true_record(hospital: Hospital, member: Member, entry: Entry, day: date) -> bool:
    if not entry.teaches or _is_unexplained(entry):
        return day <= entry.passed.get(member, date.min)
    return any(_has_source(hospital, member, Training(course, day), "the LMS") for course in entry.teaches)


def _is_unexplained(entry: Entry) -> bool:
    return entry.settled_on == NEVER and not entry.has_moved_idnumber


def _has_source(hospital: Hospital, member: Member, training: Training, system: str) -> bool:
    if member.planted.get(training) == system and training not in member.entered:
        return _is_mistyped(hospital, member, training.course)
    if training not in member.entered:
        return False
    corrected_on = member.entered[training]
    if not _has_had_time(hospital, corrected_on):
        return True
    # ESR rejects a leaver's correction too, which puts it on the worklist.
    passed = member.passes.get(training.course)
    return system == "ESR" and passed is not None and _had_left_when_loaded(hospital, passed, corrected_on)
