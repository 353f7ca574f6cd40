"""Who joins, rotates and leaves, and how promptly and tidily HR records it."""

from dataclasses import replace
from datetime import date
from itertools import count

from sandbox.fake_people import ascii_slug, random_identity
from tests.region import personnel, rates
from tests.region.diary import DAY, Diary, Dice
from tests.region.hospital import Hospital
from tests.region.learning import draw_history
from tests.region.people import NEVER, Employment, Member

PLANNING_DAYS = rates.OFFER_DAYS.stop
INDUCTIONS_A_YEAR = 26
LAST_WINTER = Employment(date(2025, 8, 6), date(2026, 2, 3))


class Workforce:
    def __init__(self, hospitals: list[Hospital], size: int, diary: Diary, dice: Dice) -> None:
        self._hospitals = hospitals
        self._size = size
        self._diary = diary
        self._dice = dice
        self._numbers = count(1)

    def establish(self) -> None:
        """Give each trust its staff, with the accounts that they had before the bridge."""
        groups = ["doctor"] * round(self._size * rates.DOCTORS) + ["bank"] * round(self._size * rates.BANK_STAFF)
        groups += ["staff"] * (self._size - len(groups))
        for hospital in self._hospitals:
            # Nothing shows that an address is shared until two people have it.
            addresses = ["ward", "ward", "agency", "agency"]
            for group in groups:
                first_day = rates.GO_LIVE - self._dice.draw_days(range(1200, 4000))
                member = self._invent(group, first_day, addresses.pop() if addresses and group == "staff" else "")
                self._add_established(hospital, member)
            doctors = hospital.list_settled(hospital.today, "doctor")
            for doctor in self._dice.draw_share(doctors, rates.WORKED_AT_NEXT_TRUST):
                self._add_established(self._get_next(hospital), Member(doctor.identity, "doctor", replace(LAST_WINTER)))

    def plan_first_weeks(self) -> None:
        for days in range(1, PLANNING_DAYS):
            self._plan_moves(rates.GO_LIVE + days * DAY)

    def live(self, today: date) -> None:
        self._plan_moves(today + PLANNING_DAYS * DAY)
        for hospital in self._hospitals:
            for member in self._draw_staff(hospital, rates.YEARLY_NEW_SURNAMES):
                personnel.rename(hospital, member)
            for member in self._draw_staff(hospital, rates.YEARLY_DUPLICATES):
                self._add_duplicate(hospital, member)
            if today == rates.CLEANSE_DAY:
                self._cleanse(hospital)

    def _invent(self, group: str, first_day: date, address: str = "") -> Member:
        identity = random_identity(self._dice, next(self._numbers))
        (drawn,) = self._dice.choices(list(rates.ADDRESSES), list(rates.ADDRESSES.values()))
        address = address or drawn
        member = Member(identity, group, Employment(first_day), address=address)
        if address != "own":
            member.traits.add(f"{address} address")
            member.address_entered_on = NEVER
        return member

    def _add_established(self, hospital: Hospital, member: Member) -> None:
        hospital.members.append(member)
        personnel.add_employee(hospital, member)
        has_left = member.employment.last_day != NEVER
        if has_left:
            personnel.terminate(hospital, member)
        number = hospital.esr.details(member.person_id)["employee_number"]
        last_login = min(hospital.today, member.employment.last_day)
        _add_account(hospital, member, number, email=member.work_address, suspended=has_left, last_login=last_login)

    def _draw_staff(self, hospital: Hospital, yearly_share: float) -> list[Member]:
        number = self._dice.draw_count(self._size, yearly_share / 365)
        return self._dice.sample(hospital.list_settled(hospital.today, "staff"), number)

    def _get_next(self, hospital: Hospital) -> Hospital:
        return self._hospitals[self._hospitals.index(hospital) - 1]

    def _plan_moves(self, day: date) -> None:
        is_induction = (day - rates.GO_LIVE).days % 14 == 7
        for hospital in self._hospitals:
            for member in self._draw_staff(hospital, rates.YEARLY_TURNOVER):
                self._plan_leaving(hospital, member, day)
            if is_induction:
                for _ in range(self._dice.draw_count(self._size, rates.YEARLY_TURNOVER / INDUCTIONS_A_YEAR)):
                    self._recruit(hospital, "staff", day)
            doctors = hospital.list_settled(hospital.today, "doctor")
            for doctor in self._dice.draw_share(doctors, rates.ROTATIONS.get(day, 0)):
                self._rotate(hospital, doctor, day)
            for _ in range(rates.INTAKES.get((hospital.vpd, day), 0)):
                self._add_to_intake(hospital, day)

    def _add_to_intake(self, hospital: Hospital, first_day: date) -> None:
        member = self._invent("staff", first_day, "own")
        hospital.members.append(member)
        self._diary.plan(first_day - min(rates.OFFER_DAYS) * DAY, personnel.offer, hospital, member)
        self._diary.plan(first_day - DAY, personnel.hire, hospital, member)

    def _plan_leaving(self, hospital: Hospital, member: Member, last_day: date) -> None:
        member.is_moving = True
        member.employment.last_day = last_day
        entered_on = last_day - self._dice.draw_days(rates.LEAVING_NOTICE_DAYS)
        if self._dice.happens(rates.BACKDATED_LEAVERS):
            member.traits.add("backdated leaver")
            entered_on = last_day + self._dice.draw_days(rates.BACKDATED_DAYS)
        self._diary.plan(entered_on, personnel.terminate, hospital, member)

    def _recruit(self, hospital: Hospital, group: str, first_day: date) -> None:
        member = self._invent(group, first_day)
        hospital.members.append(member)
        if group == "staff" and self._dice.happens(rates.WITHDRAWN_OFFERS + rates.CANCELLED_HIRES):
            self._plan_no_show(hospital, member)
            return
        if self._dice.happens(rates.OPEN_QUESTIONS):
            self._add_agency_account(hospital, member)
        elif self._dice.happens(rates.FORMER_STUDENTS):
            self._add_student_account(hospital, member)
        elif self._dice.happens(rates.TWINS):
            self._make_twin(member, self._dice.choice(hospital.list_settled(hospital.today, "staff")))
        self._plan_start(hospital, member, has_new_record=True)
        if group == "doctor" or self._dice.happens(rates.BRING_TRAINING):
            history = draw_history(self._dice, hospital.today)
            self._plan_transfer(hospital, member, lambda: history)

    def _plan_no_show(self, hospital: Hospital, member: Member) -> None:
        first_day = member.employment.first_day
        member.employment = Employment(NEVER)
        member.misrecorded_until = NEVER
        member.person_id = personnel.add_application(hospital, member, first_day)
        is_hired = self._dice.happens(rates.CANCELLED_HIRES / (rates.WITHDRAWN_OFFERS + rates.CANCELLED_HIRES))
        member.traits.add("cancelled hire" if is_hired else "withdrawn offer")
        if is_hired:
            self._diary.plan(first_day - 7 * DAY, personnel.hire_in_vain, hospital, member.person_id, first_day)
        self._diary.plan(first_day + self._dice.draw_days(rates.WITHDRAWAL_DAYS), personnel.cancel, hospital, member)

    def _add_agency_account(self, hospital: Hospital, member: Member) -> None:
        """They have worked here through an agency, and only the names say that the account is theirs."""
        member.traits.add("open question")
        member.linked_on = NEVER
        idnumber = f"agency{next(self._numbers)}"
        hospital.by_idnumber[idnumber] = member
        details = {"email": f"{idnumber}@locum.example", "last_login": hospital.today}
        hospital.when_not_restoring(_add_account, hospital, member, idnumber, **details)
        hospital.links_due[member] = member.employment.first_day + self._dice.draw_days(rates.LINK_DAYS)

    def _add_student_account(self, hospital: Hospital, member: Member) -> None:
        member.traits.add("former student")
        idnumber = f"student{next(self._numbers)}"
        hospital.by_idnumber[idnumber] = member
        last_login = hospital.today - 200 * DAY
        _add_account(
            hospital, member, idnumber, email=f"{idnumber}@university.example", suspended=True, last_login=last_login
        )

    def _make_twin(self, member: Member, sibling: Member) -> None:
        member.traits.add("twin")
        last_name = sibling.identity.last_name
        slug = f"{ascii_slug(member.identity.first_name, last_name)}.{next(self._numbers)}"
        member.identity = replace(
            member.identity, last_name=last_name, date_of_birth=sibling.identity.date_of_birth, slug=slug
        )

    def _rotate(self, origin: Hospital, doctor: Member, day: date) -> None:
        self._plan_leaving(origin, doctor, day - DAY)
        hospital = self._get_next(origin)
        if self._dice.happens(rates.LEAVE_THE_REGION):
            self._recruit(hospital, "doctor", day)
            return
        member = next((member for member in hospital.members if member.identity == doctor.identity), None)
        if member:
            has_new_record = self._dice.happens(rates.RETURN_UNDER_NEW_ID)
            member.traits.add("return under a new ID" if has_new_record else "rehire")
            member.employment = Employment(day)
            member.is_moving = False
        else:
            has_new_record = True
            member = replace(self._invent("doctor", day), identity=doctor.identity)
            hospital.members.append(member)
            if self._dice.happens(rates.OPEN_QUESTIONS):
                self._add_agency_account(hospital, member)
        member.traits.add("rotation")
        self._plan_start(hospital, member, has_new_record=has_new_record)
        self._plan_transfer(hospital, member, lambda: origin.read_esr_training(doctor))

    def _plan_start(self, hospital: Hospital, member: Member, *, has_new_record: bool) -> None:
        first_day = member.employment.first_day
        offered_on = first_day - self._dice.draw_days(rates.OFFER_DAYS)
        if has_new_record:
            self._diary.plan(offered_on, personnel.offer, hospital, member)
        hired_on = first_day - self._dice.draw_days(rates.HIRE_NOTICE_DAYS)
        if self._dice.happens(rates.LATE_HIRES):
            member.traits.add("late hire")
            hired_on = first_day + self._dice.draw_days(rates.LATE_HIRE_DAYS)
        self._diary.plan(hired_on, personnel.hire, hospital, member)
        if member.address != "own":
            noticed_on = offered_on if member.address == "agency" else first_day
            corrected_on = noticed_on + self._dice.draw_days(rates.HR_CORRECTION_DAYS)
            self._diary.plan(corrected_on, personnel.correct_address, hospital, member)

    def _plan_transfer(self, hospital: Hospital, member: Member, read_training) -> None:
        first_day = member.employment.first_day
        day = first_day - self._dice.draw_days(rates.TRANSFER_NOTICE_DAYS)
        if self._dice.happens(rates.LATE_TRANSFERS):
            member.traits.add("late transfer")
            day = first_day + self._dice.draw_days(rates.LATE_TRANSFER_DAYS)
        self._diary.plan(day, _transfer, hospital, member, read_training)

    def _add_duplicate(self, hospital: Hospital, member: Member) -> None:
        """An employee applies for another post, and recruitment does not find their record."""
        member.traits.add("duplicate")
        person_id = personnel.add_application(hospital, member, hospital.today + PLANNING_DAYS * DAY)
        noticed_on = hospital.today + self._dice.draw_days(rates.HR_CORRECTION_DAYS)
        self._diary.plan(noticed_on, personnel.withdraw, hospital, person_id)

    def _cleanse(self, hospital: Hospital) -> None:
        hospital.mass_leaving_days.add(hospital.today)
        for member in self._dice.draw_share(hospital.list_settled(hospital.today, "bank"), rates.CLEANSED_BANK_STAFF):
            member.traits.add("cleansed")
            member.employment.last_day = hospital.today - DAY
            personnel.terminate(hospital, member)


def _add_account(hospital: Hospital, member: Member, idnumber: str, **details) -> None:
    hospital.lms.site.add_account(idnumber, idnumber, member.identity.first_name, member.identity.last_name, **details)


def _transfer(hospital: Hospital, member: Member, read_training) -> None:
    """ESR copies the newest achievement of each competence, as the last employer's record has it on that day."""
    newest = {training.course: training for training in sorted(read_training())}
    present = hospital.read_esr_training(member)
    for training in newest.values():
        if training not in present:
            hospital.enter_in_esr(member, training)
