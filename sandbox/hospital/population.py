"""Generates the hospital's people: its staff, recent leavers, applicants and two intakes of rotating doctors."""

from datetime import date, timedelta
from typing import Final

from sandbox.esr.format import add_months, format_day
from sandbox.esr.hr import HumanResources
from sandbox.esr.ledger import Ledger, RecordValues
from sandbox.fake_people import seeded_random
from sandbox.hospital.histories import TrainingHistories
from sandbox.hospital.structure import ROTATING_DOCTOR, Post, Ward, add_structure, plan_wards
from sandbox.hospital.training import FIRE_SAFETY, MEDICAL

_INTAKE_SHARE: Final = 0.015
"""The share of the people in each intake of doctors."""
_APPLICANT_SHARE: Final = 0.02
_LEAVER_SHARE: Final = 0.02
_LEAVE_SHARE: Final = 0.04
_BANK_SHARE: Final = 0.06
_WARD_VALID_SHARES: Final = (0.76, 0.96)
"""The range of the wards' compliance."""
_OFFERS: Final = ("Offer Accepted", "Offer Accepted", "Offered Post Unconditional", "Offered Post Conditional")
_WEDNESDAY: Final = 2


def populate_hospital(ledger: Ledger, vpd: str, seed: int, people: int, day: date) -> None:
    """Generate the hospital as at 00:00 on ``day``, with ``people`` people, or the few that every part needs.

    One intake of doctors starts on the next day, and one on the first Wednesday of the next month.
    """
    wards = plan_wards(people)
    add_structure(ledger, vpd, wards)
    population = _Population(HumanResources(ledger, vpd, seeded_random(seed, vpd, "hospital")), wards, day)
    intake, applicants = max(round(people * _INTAKE_SHARE), 2), max(round(people * _APPLICANT_SHARE), 2)
    for ward in wards:
        population.add_manager(ward)
    for _ in range(people - len(wards) - 2 * intake - applicants):
        population.add_employee()
    for starts_on in (day + timedelta(days=1), _first_wednesday(add_months(day, 1))):
        for index in range(intake):
            population.add_rotating_doctor(starts_on, is_transferred=index % 2 == 0)
    for index in range(applicants):
        population.add_applicant(has_date=index % 8 != 1)


def _first_wednesday(month: date) -> date:
    first = month.replace(day=1)
    return first + timedelta(days=(_WEDNESDAY - first.weekday()) % 7)


class _Population:
    """Adds people to the wards."""

    def __init__(self, hr: HumanResources, wards: list[Ward], day: date) -> None:
        self._hr = hr
        self._rng = hr.dice
        self._wards = wards
        self._day = day
        self._histories = TrainingHistories(hr, day)
        self._valid_shares = {ward.organisation_id: self._rng.uniform(*_WARD_VALID_SHARES) for ward in wards}
        self._managers: dict[str, str] = {}
        self._doctors_posts = [post for ward in wards for post in ward.posts if post.role == ROTATING_DOCTOR]

    def add_manager(self, ward: Ward) -> None:
        post, hired = ward.posts[0], self._days_ago(3 * 365, 15 * 365)
        person_id = self._hr.add_employee(hired, self._assignment(post), self._details(post))
        # The invalid record in a changes file is the first employee's fire safety, so it explains a real gap.
        required = [competence for competence in post.required if self._managers or competence != FIRE_SAFETY]
        self._histories.add_established(person_id, required, hired, self._valid_shares[ward.organisation_id])
        self._managers[ward.organisation_id] = person_id

    def add_employee(self) -> None:
        post = self._choose_post()
        is_rotating = post.role == ROTATING_DOCTOR
        if is_rotating:
            hired = _first_wednesday(add_months(self._day, -self._rng.choice((1, 3, 7))))
        else:
            hired = self._days_ago(7, 9 * 365)
        person_id = self._hr.add_employee(hired, self._assignment(post), self._details(post))
        employed_days, valid_share = (self._day - hired).days, self._valid_shares[post.organisation_id]
        if employed_days < 365:
            brings = is_rotating or self._rng.random() < 0.5
            self._histories.add_recent_starter(person_id, post.required, hired, valid_share, brings=brings)
        else:
            self._histories.add_established(person_id, post.required, hired, valid_share)
        chance, changed_on = self._rng.random(), self._days_ago(2, min(employed_days - 1, 120))
        if chance < _LEAVER_SHARE:
            self._hr.terminate(person_id, changed_on)
        elif chance < _LEAVER_SHARE + _LEAVE_SHARE:
            self._hr.toggle_leave(person_id, changed_on)
        elif chance < _LEAVER_SHARE + _LEAVE_SHARE + _BANK_SHARE:
            others = [other for ward in self._wards for other in ward.posts if other.role == post.role]
            bank_post = self._rng.choice([other for other in others if not other.treats_children] or others)
            self._hr.add_bank_assignment(
                person_id, changed_on, self._assignment(bank_post) | {"assignment_category": "Bank"}
            )

    def add_rotating_doctor(self, starts_on: date, *, is_transferred: bool) -> None:
        """Add a doctor whose training has either arrived or been requested. A request is met on the next day."""
        post = self._rng.choice(self._doctors_posts)
        self._add_offer(post, "Offer Accepted", starts_on, "RECEIVED" if is_transferred else "REQUESTED")

    def add_applicant(self, *, has_date: bool) -> None:
        monday = self._day + timedelta(days=7 * self._rng.randint(1, 8) - self._day.weekday())
        transfer = self._rng.choice(("RECEIVED", "NONE")) if has_date else "NONE"
        self._add_offer(self._choose_post(), self._rng.choice(_OFFERS), monday if has_date else None, transfer)

    def _add_offer(self, post: Post, status: str, starts_on: date | None, transfer: str) -> None:
        assignment = self._assignment(post) | {"projected_hire_date": format_day(starts_on) if starts_on else ""}
        details = self._details(post) | {"iat_status": transfer}
        person_id = self._hr.add_applicant(self._days_ago(20, 60), status, assignment=assignment, details=details)
        if starts_on and transfer == "RECEIVED":
            self._histories.add_transfer(person_id, post.required, starts_on, self._days_ago(2, 14))

    def _choose_post(self) -> Post:
        posts = self._rng.choice(self._wards).posts
        return self._rng.choices(posts, [post.role.weight for post in posts])[0]

    def _assignment(self, post: Post) -> RecordValues:
        return post.columns | {
            "job_name": f"{post.role.staff_group}|{post.role.title}",
            "assignment_category": "Fixed Term Temp" if post.role == ROTATING_DOCTOR else "Permanent",
            "supervisor_person_id": self._managers.get(post.organisation_id, ""),
        }

    def _details(self, post: Post) -> RecordValues:
        return {"title": "Dr." if post.role.staff_group == MEDICAL else self._rng.choice(("Mr.", "Mrs.", "Ms."))}

    def _days_ago(self, min_days: int, max_days: int) -> date:
        return self._day - timedelta(days=self._rng.randint(min_days, max_days))
