"""Learners take what their LMS shows as due, and administrators sometimes mistype it."""

from datetime import date

from sandbox.esr.format import add_months
from tests.region import rates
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
        for member in hospital.list_settled(hospital.today, "doctor", "bank", "staff"):
            (account,) = hospital.accounts[member]
            for training in draw_history(self._dice, hospital.today):
                hospital.enter_in_esr(member, training)
                if not self._dice.happens(rates.CLASSES_ENTERED_IN_ESR):
                    hospital.lms.add_history(account, training)
        hospital.lms.run_cron(hospital.today)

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
            for course in sorted(account.due):
                is_fresh = today - member.last_trained.get(course, date.min) < MEMORY
                if not is_fresh and self._dice.happens(_get_effort(member, today)):
                    self._train(member, account, Training(course, today))

    def _train(self, member: Member, account: Account, training: Training) -> None:
        hospital = self._hospital
        member.last_trained[training.course] = training.day
        days_left = (hospital.find_esr_expiry(member, training.course) - training.day).days
        is_mistyped = not hospital.has_sent(member.mistyped_until.get(training.course, date.min))
        if days_left > rates.RENEWAL_WINDOW_DAYS and not is_mistyped:
            self._findings.disagree("training repeated", hospital, f"{member} {training.course}")
        if self._dice.happens(rates.ENTERED_FOR_ANOTHER):
            self._enter_for_another(training)
        if self._dice.happens(rates.CLASSES_ENTERED_IN_ESR):
            entered_on = training.day + self._dice.draw_days(rates.CLASS_ENTRY_DAYS)
            self._diary.plan(entered_on, self._enter_class, member, training)
            return
        self._findings.counts["courses passed in an LMS"] += 1
        hospital.lms.complete(account, training)
        member.entered[training] = NEVER
        member.passes[training.course] = Pass(training, member.employment)
        if self._dice.happens(rates.TYPING_ERRORS):
            self._mistype_in_lms(member, account, training)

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

    def _enter_for_another(self, training: Training) -> None:
        """An administrator picks a colleague's name in either system, and later deletes that record.

        An LMS lists only those who are due to take the course.
        """
        hospital = self._hospital
        staff = [member for member in hospital.list_settled(hospital.today, "staff") if training not in member.entered]
        accounts = {member: account for member in staff for account in hospital.list_open_accounts(member)}
        due = [member for member, account in accounts.items() if training.course in account.due]
        if due and self._dice.happens(0.5):
            member = self._dice.choice(due)
            hospital.lms.enter_by_hand(accounts[member], training)
            corrected_on = self._note_error(member, training, "another's training in the LMS")
            self._diary.plan(corrected_on, hospital.lms.site.remove, accounts[member].id, training.course, training.day)
        else:
            member = self._dice.choice(staff)
            element = hospital.enter_in_esr(member, training)
            corrected_on = self._note_error(member, training, "another's training in ESR")
            self._diary.plan(corrected_on, hospital.esr.delete, element)
        member.entered[training] = corrected_on
        member.last_trained[training.course] = corrected_on - MEMORY

    def _mistype_in_lms(self, member: Member, account: Account, training: Training) -> None:
        lms = self._hospital.lms
        course = training.course
        if isinstance(lms, Totara) and self._dice.happens(0.5):
            corrected_on = self._note_error(member, training, "expiry mistyped in the LMS")
            lms.site.edit_expiry(account.id, course, add_months(training.expires_on, 120))
            self._diary.plan(corrected_on, lms.redate, account, training, training.day)
            return
        wrong = Training(course, add_months(training.day, -1))
        corrected_on = self._note_error(member, training, "date mistyped in the LMS")
        member.entered[wrong] = corrected_on
        lms.redate(account, training, wrong.day)
        self._diary.plan(corrected_on, lms.redate, account, wrong, training.day)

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
