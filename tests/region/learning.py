"""Learners take what their LMS shows as due, and administrators sometimes mistype it."""

from datetime import date

from sandbox.esr.format import add_months
from tests.region import rates, truth
from tests.region.catalogue import Entry
from tests.region.diary import DAY, Diary, Dice, is_working_day
from tests.region.findings import Findings
from tests.region.hospital import Hospital
from tests.region.people import NEVER, Member, Pass, Training
from tests.region.sites import Account, Totara

MEMORY = 60 * DAY
"""For so long, nobody takes a course again at the same trust, whatever its LMS shows."""


def draw_history(dice: Dice, today: date) -> list[Training]:
    history = []
    for name, course in rates.COURSES.items():
        max_age = round(course.months * 365 / 12 / rates.VALID_AT_FIRST)
        history.append(Training(name, today - dice.draw_days(range(1, max_age))))
    return history


class Learning:
    def __init__(self, hospital: Hospital, diary: Diary, dice: Dice, findings: Findings) -> None:
        self._hospital = hospital
        self._diary = diary
        self._dice = dice
        self._findings = findings

    def establish(self) -> None:
        """Before the bridge, ESR was kept up to date by hand, and the LMS lacked the classes."""
        hospital = self._hospital
        hospital.lms.run_cron(hospital.today)
        hospital.observe_lms()
        local = [entry for entry in hospital.lms.catalogue if not entry.teaches]
        for member in hospital.list_settled(hospital.today, "doctor", "bank", "staff"):
            (account,) = hospital.accounts[member]
            for training in draw_history(self._dice, hospital.today):
                hospital.enter_in_esr(member, training)
                if not self._dice.happens(rates.CLASSES_ENTERED_IN_ESR):
                    self._add_history(member, account, self._choose_version(training), training.day)
            for entry in self._dice.sample(local, rates.LOCAL_PASSES_BEFORE_GO_LIVE):
                self._add_history(member, account, entry, hospital.today - self._dice.draw_days(range(1, 300)))
        hospital.lms.run_cron(hospital.today)

    def _choose_version(self, training: Training) -> Entry:
        """Training of an earlier year may be in that year's version, which is hidden now."""
        versions = [entry for entry in self._hospital.lms.catalogue if training.course in entry.teaches]
        of_its_year = [entry for entry in versions if entry.name.endswith(str(training.day.year))]
        return (of_its_year * self._dice.happens(rates.PASSED_IN_AN_OLD_VERSION) or versions)[0]

    def _add_history(self, member: Member, account: Account, entry: Entry, day: date) -> None:
        self._hospital.lms.add_history(account, entry, day)
        self._hospital.log_pass(member, entry, day)

    def live(self, today: date) -> None:
        hospital = self._hospital
        if not hospital.can_learn:
            return
        for member in hospital.members:
            account = hospital.find_usable_account(member)
            if not account or not member.works_on(today):
                continue
            member.employment.has_had_account = True
            if not account.is_used:
                hospital.lms.sign_in(account, today)
            for entry in sorted(account.due, key=lambda entry: entry.name):
                if self._takes(member, account, entry):
                    self._train(member, account, entry)

    def _takes(self, member: Member, account: Account, entry: Entry) -> bool:
        today = self._hospital.today
        effort = _get_effort(member, today)
        is_carried = entry.teaches and entry.is_settled_before(today) and member.linked_on < today
        if self._hospital.awaits_restore and not is_carried:
            return False  # nothing could bring such a pass back
        if not entry.teaches:
            return entry.is_visible and self._dice.happens(effort * rates.LOCAL_EFFORT)
        is_fresh = all(today - member.last_trained.get(course, date.min) < MEMORY for course in entry.teaches)
        return entry.is_open_to(account.id) and not is_fresh and self._dice.happens(effort)

    def _train(self, member: Member, account: Account, entry: Entry) -> None:
        hospital = self._hospital
        today = hospital.today
        trainings = [Training(course, today) for course in entry.teaches]
        member.last_trained |= dict.fromkeys(entry.teaches, today)
        if trainings and truth.would_repeat(hospital, member, entry):
            self._note_repeat(member, entry)
        is_plain = len(trainings) == 1 and entry.is_settled_before(today) and entry.change not in hospital.changes
        is_plain &= not hospital.awaits_restore and member.linked_on < today
        if is_plain and self._dice.happens(rates.ENTERED_FOR_ANOTHER):
            self._enter_for_another(member, entry, *trainings)
        if len(trainings) == 1 and self._dice.happens(rates.CLASSES_ENTERED_IN_ESR):
            self._diary.plan(
                today + self._dice.draw_days(rates.CLASS_ENTRY_DAYS), self._enter_class, member, *trainings
            )
            return
        self._findings.counts["courses passed in an LMS" if trainings else "local courses passed"] += 1
        hospital.lms.complete(account, entry, today)
        hospital.log_pass(member, entry, today)
        for training in trainings:
            member.entered[training] = NEVER
            member.passes[training.course] = Pass(training, member.employment, entry)
        if trainings and not entry.is_settled_before(today):
            self._findings.counts["passes that waited for an answer"] += 1
        if is_plain and self._dice.happens(rates.TYPING_ERRORS):
            self._mistype_in_lms(member, account, entry, *trainings)

    def _note_repeat(self, member: Member, entry: Entry) -> None:
        """Until the team has answered, the bridge can only list the person as a miss, which the judge checks."""
        if member.linked_on >= self._hospital.today:
            self._findings.counts["courses repeated before a link"] += 1
        elif not self._hospital.was_lms_read_today():
            self._findings.counts["courses repeated while the bridge could not reach the LMS"] += 1
        elif entry.is_settled_before(self._hospital.today):
            self._findings.disagree("training repeated", self._hospital, f"{member} {entry}")
        elif entry.looks_local:
            self._findings.counts["courses repeated while they looked local"] += 1
        else:
            self._findings.counts["courses repeated before an answer"] += 1

    def _enter_class(self, member: Member, training: Training) -> None:
        hospital = self._hospital
        self._findings.counts["classes entered in ESR"] += 1
        if not self._dice.happens(rates.TYPING_ERRORS):
            hospital.enter_in_esr(member, training)
            return
        wrong = Training(training.course, add_months(training.day, -1))
        element = hospital.enter_in_esr(member, wrong)
        corrected_on = self._note_error(member, training, "date mistyped in ESR")
        member.entered |= {wrong: corrected_on, training: NEVER}
        self._diary.plan(
            corrected_on, lambda: hospital.esr.edit(element, date_from=training.day, date_to=training.expires_on)
        )

    def _enter_for_another(self, learner: Member, entry: Entry, training: Training) -> None:
        """An administrator picks a colleague's name in either system, and later deletes that record.

        An LMS lists only those who are due to take the course.
        """
        hospital = self._hospital
        colleagues = [member for member in hospital.list_settled(hospital.today, "staff") if member is not learner]
        staff = [member for member in colleagues if training not in member.entered]
        accounts = {member: account for member in staff for account in hospital.list_open_accounts(member)}
        due = [member for member, account in accounts.items() if entry in account.due]
        if due and self._dice.happens(0.5):
            member = self._dice.choice(due)
            hospital.lms.enter_by_hand(accounts[member], entry, training.day)
            hospital.log_pass(member, entry, training.day, is_mistake=True)
            corrected_on = self._note_error(member, training, "another's training in the LMS")
            entry.corrected_on = max(entry.corrected_on, corrected_on)
            self._diary.plan(corrected_on, hospital.lms.site.remove, accounts[member].id, entry.label, training.day)
        else:
            member = self._dice.choice(staff)
            element = hospital.enter_in_esr(member, training)
            corrected_on = self._note_error(member, training, "another's training in ESR")
            self._diary.plan(corrected_on, hospital.esr.delete, element)
        member.entered[training] = corrected_on
        member.last_trained[training.course] = corrected_on - MEMORY

    def _mistype_in_lms(self, member: Member, account: Account, entry: Entry, training: Training) -> None:
        lms = self._hospital.lms
        shown_day = training.day
        if isinstance(lms, Totara) and self._dice.happens(0.5):
            corrected_on = self._note_error(member, training, "expiry mistyped in the LMS")
            lms.site.edit_expiry(account.id, entry.label, add_months(training.expires_on, 120))
        else:
            shown_day = add_months(training.day, -1)
            corrected_on = self._note_error(member, training, "date mistyped in the LMS")
            member.entered[Training(training.course, shown_day)] = corrected_on
            lms.redate(account, entry, training.day, shown_day)
        entry.corrected_on = max(entry.corrected_on, corrected_on)
        self._diary.plan(corrected_on, lms.redate, account, entry, shown_day, training.day)

    def _note_error(self, member: Member, training: Training, trait: str) -> date:
        corrected_on = self._hospital.today + self._dice.draw_days(rates.TYPING_CORRECTION_DAYS)
        member.traits.add(trait)
        member.mistyped_until[training.course] = corrected_on
        return corrected_on


def _get_effort(member: Member, today: date) -> float:
    if member.group == "doctor" and today == member.employment.last_day:
        return rates.DONE_ON_A_DOCTORS_LAST_DAY
    effort = rates.DONE_ON_A_WORKING_DAY if is_working_day(today) else rates.DONE_ON_ANOTHER_DAY
    return effort * rates.STARTER_EFFORT if member.is_starter_on(today) else effort
