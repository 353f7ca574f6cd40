"""The ground truth of one morning, from the people and from what ESR and the LMS hold. It uses no bridge rule."""

from bisect import bisect_right
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import date

from tests.region import rates
from tests.region.diary import DAY
from tests.region.hospital import Hospital
from tests.region.people import Member, Pass, Training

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
    is_known = _is_known_employee(hospital, member)
    is_allowed = is_known and hospital.has_sent(member.address_entered_on) and not member.is_ambiguous
    return Case(STARTERS, member, miss, is_known, is_allowed)


def _is_known_employee(hospital: Hospital, member: Member) -> bool:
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
    accounts = hospital.list_open_accounts(member)
    is_known = _is_known_employee(hospital, member)
    for course in rates.COURSES:
        expiry = hospital.find_esr_expiry(member, course)
        if expiry <= hospital.today:
            continue
        shown = max((account.valid_until[course] for account in accounts), default=date.min)
        passed = member.passes.get(course)
        right = max(expiry, passed.training.expires_on) if passed else expiry
        is_due = any(course in account.due for account in accounts)
        miss = ""
        if shown != right and not _is_leap_anniversary(member, course, shown, right):
            miss = f"{course} is valid until {shown}, not {right}"
        elif is_due and (right - hospital.today).days > rates.RENEWAL_WINDOW_DAYS:
            miss = f"{course} is due, though valid until {right}"
        is_mistyped = _is_mistyped(hospital, member, course)
        is_in_batch = any(
            training in hospital.mass_training for training in member.entered if training.course == course
        )
        is_allowed = is_known and not (member.is_ambiguous or is_mistyped or is_in_batch)
        yield Case(ESR_TRAINING, member, miss, is_known, is_allowed)


def _is_leap_anniversary(member: Member, course: str, shown: date, right: date) -> bool:
    """Years after 29 February, Totara's own calculation gives 1 March, and ESR's 28 February."""
    days = [training.day for training in member.entered if (training.course, training.expires_on) == (course, right)]
    return shown == right + DAY and any((day.month, day.day) == (2, 29) for day in days)


def _judge_lms_training(hospital: Hospital, member: Member) -> Iterator[Case]:
    for course, passed in member.passes.items():
        if not _has_had_time(hospital, passed.training.day):
            continue
        days = [training.day for training in hospital.in_esr[member] if training.course == course]
        is_in_esr = max(days, default=date.min) >= passed.training.day
        miss = "" if is_in_esr else f"{course} of {passed.training.day} is not in ESR"
        is_mistyped = _is_mistyped(hospital, member, course)
        last_sent_on = max(passed.training.day, member.mistyped_until.get(course, date.min))
        is_refused = _had_left_when_loaded(hospital, passed, last_sent_on)
        is_recorded_rightly = _has_had_time(hospital, member.misrecorded_until)
        is_in_batch = passed.training in hospital.mass_training
        is_allowed = is_recorded_rightly and not (is_refused or is_mistyped or is_in_batch)
        yield Case(LMS_TRAINING, member, miss, is_known=True, is_allowed=is_allowed)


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
    """Whether a mistyped date stands in for the right one, which neither system has."""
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
        for training in account.training:
            if not _has_source(hospital, member, training, "the LMS"):
                yield f"has {training.course} of {training.day} in the LMS"
    for training, expiry in hospital.in_esr[member].items():
        if not _has_source(hospital, member, training, "ESR"):
            yield f"has {training.course} of {training.day} in ESR"
        elif expiry != training.expires_on:
            yield f"has {training.course} of {training.day} until {expiry} in ESR"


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
