"""Generates a fictional trust and simulates its days."""

from datetime import date, timedelta
from math import ceil
from random import Random
from typing import Final

from sandbox.catalogue import COMPETENCES, LOCAL, Competence
from sandbox.esr.format import add_months, format_day, format_midnight
from sandbox.esr.hr import APPLICANT_STATUSES, HumanResources, achievement_date
from sandbox.esr.ledger import FILE_AFTER_NEXT, NEXT_FILE, Ledger
from sandbox.fake_people import seeded_random

FOUNDED: Final = "20200401"
_UPDATED: Final = f"{FOUNDED} 091200"
_WARDS: Final = ("Ward 7", "Ward 9", "Outpatients", "Theatres", "Pharmacy", "Estates")
_POSTS: Final = ("Staff Nurse", "Health Care Assistant", "Administrator")
_LOCATION: Final = "700001"
HOSPITAL_ID: Final = "500001"
_LOCAL_IDS: Final = frozenset(competence.competence_id for competence in LOCAL)

# Positions in each hundred people of a new trust that are applicants, with their statuses. They are spread out so that
# a small trust has some too.
_APPLICANTS: Final = {
    5: "Offer Accepted",
    21: "Offered Post Conditional",
    37: "Offered Post Unconditional",
    53: "Interview",
    69: "Offer Accepted",
    85: "Offered Post Conditional",
}

# Positions that are leavers. Everyone else is an employee.
_LEAVERS: Final = frozenset({9, 25, 41, 57, 73, 89})


def populate_trust(ledger: Ledger, vpd: str, seed: int, people: int, day: date) -> None:
    """Generate the trust as at 00:00 on ``day``: organisations, positions, competences and ``people`` people."""
    rng = seeded_random(seed, vpd, "found")
    _add_organisations(ledger, vpd)
    add_competences(ledger, vpd)
    hr = HumanResources(ledger, vpd, rng)
    for index in range(people):
        _add_person(hr, index % 100, rng, day)


def add_hospital(ledger: Ledger, vpd: str) -> None:
    """Create the top organisation and its site."""
    add_organisation(ledger, HOSPITAL_ID, f"{vpd} Example Hospital", "")
    ledger.put(
        "LCA",
        {
            "location_id": _LOCATION,
            "location_code": f"{vpd} Example Hospital Site",
            "location_description": "Example Hospital",
            "address_1": "1 Example Road",
            "town": "Exampleton",
            "country": "GB",
            "last_update": _UPDATED,
        },
    )


def add_organisation(ledger: Ledger, organisation_id: str, name: str, parent_id: str) -> None:
    """Create an organisation at the hospital's site."""
    ledger.put(
        "ORA",
        {
            "organisation_id": organisation_id,
            "organisation_name": name,
            "organisation_type": "NHS_TM",
            "effective_from": FOUNDED,
            "location_id": _LOCATION,
            "parent_organisation_id": parent_id,
            "last_update": _UPDATED,
        },
    )


def add_requirement(ledger: Ledger, position_id: str, competence: Competence) -> None:
    """Require a competence of a position. Requirements are CMA records, like achievements."""
    ledger.put(
        "CMA",
        {
            "competency_element_id": str(ledger.next_number("requirement")),
            "competency_type": "REQUIREMENT",
            "competency_name": competence.name,
            "date_from": FOUNDED,
            "competence_id": competence.competence_id,
            "position_id": position_id,
            "essential_flag": "Y",
            "last_update": _UPDATED,
        },
    )


def _add_organisations(ledger: Ledger, vpd: str) -> None:
    add_hospital(ledger, vpd)
    number = 0
    for index, ward in enumerate(_WARDS, start=2):
        add_organisation(ledger, f"50000{index}", f"{vpd} {ward}", HOSPITAL_ID)
        for post in _POSTS:
            number += 1
            _add_position(ledger, number, post, f"50000{index}")


def _add_position(ledger: Ledger, number: int, title: str, organisation_id: str) -> None:
    """Create a position that requires fire safety."""
    position = {
        "position_id": str(610000 + number),
        "effective_from": FOUNDED,
        "position_number": str(4400000 + number),
        "position_name": f"{4400000 + number}|{title}|001|",
        "job_staff_group": "Nursing and Midwifery Registered",
        "job_role": title,
        "organisation_id": organisation_id,
        "hiring_status": "Active",
        "position_type": "NONE",
        "last_update": _UPDATED,
    }
    ledger.put("POA", position)
    add_requirement(ledger, position["position_id"], COMPETENCES[0])


def add_competences(ledger: Ledger, vpd: str) -> None:
    """Define the catalogue's competences."""
    for competence in COMPETENCES:
        ledger.put(
            "CDA",
            {
                "competence_id": competence.competence_id,
                "competence_name": competence.name.format(vpd=vpd),
                "date_from": "20200101",
                "certification_required": "No",
                "evaluation_method": "Course Attendance",
                "renewal_period_frequency": str(competence.months // 12),
                "renewal_period_units": "Year",
                "vpd_code": vpd if competence.competence_id in _LOCAL_IDS else "",
                "last_update": _UPDATED,
            },
        )


def _add_person(hr: HumanResources, index: int, rng: Random, day: date) -> None:
    """Generate one person. ``index`` (0 to 99) decides between applicant, leaver and employee."""
    if status := _APPLICANTS.get(index):
        person_id = hr.add_applicant(_days_before(day, rng, 5, 40), status)
        _add_training_history(hr, person_id, rng, day, completeness=0.3)
        return
    start = _days_before(day, rng, 30, 8 * 365)
    person_id = hr.add_employee(start)
    _add_training_history(hr, person_id, rng, day, completeness=1.0)
    if index in _LEAVERS:
        hr.terminate(person_id, _days_before(day, rng, 1, 29))
        return
    if rng.random() < 0.08:
        hr.add_bank_assignment(person_id, _days_before(day, rng, 1, 29))
    if rng.random() < 0.04:
        hr.toggle_leave(person_id, _days_before(day, rng, 1, 29))


def _add_training_history(hr: HumanResources, person_id: str, rng: Random, day: date, completeness: float) -> None:
    """Add a person's training: mostly current, some expired, a few with the previous cycle as well."""
    for competence in COMPETENCES:
        if rng.random() >= competence.held_by * completeness:
            continue
        max_age_days = min(int(competence.months * 30.4 * 1.1), 3 * 365)
        achieved = _days_before(day, rng, 1, max_age_days)
        if rng.random() < 0.05:
            hr.record_training(person_id, competence, add_months(achieved, -competence.months))
        hr.record_training(person_id, competence, achieved)


def _days_before(day: date, rng: Random, min_days: int, max_days: int) -> date:
    return day - timedelta(days=rng.randint(min_days, max_days))


class TrustDay:
    """One simulated day. Each person changes at most once, so that each change can be identified."""

    def __init__(self, ledger: Ledger, vpd: str, seed: int, today: date) -> None:
        self._ledger = ledger
        self._rng = seeded_random(seed, vpd, "day", today)
        self._hr = HumanResources(ledger, vpd, self._rng)
        self._today = today
        self._touched: set[str] = set()

    def simulate(self) -> None:
        """Simulate the day. Changes go into the next changes file, and one new applicant into the file after it."""
        self._recruit()
        self._simulate_leavers()
        self._simulate_changes()
        self._simulate_training()
        self._add_applicants()

    def _recruit(self) -> None:
        accepted = [person for person in self._ledger.list_people("applicant") if self._hr.has_accepted(person)]
        for person_id in self._sample(accepted, 0.25):
            self._hr.hire(person_id, self._today)
        applicants = self._ledger.list_people("applicant")
        known = set(self._ledger.list_keys("PRA", sent=True))  # an applicant who was never sent cannot be withdrawn
        for person_id in self._sample(
            [person for person in applicants if person in known], 0.04, at_least=1 if len(applicants) > 3 else 0
        ):
            self._hr.withdraw_application(person_id)
        for person_id in self._sample(applicants + self._ledger.list_people("interviewed"), 0.25):
            self._hr.advance_application(person_id, self._today)

    def _simulate_leavers(self) -> None:
        left = self._ledger.list_people("left")
        if self._rng.random() < 0.3:
            for person_id in self._sample(left, 0.0):
                self._hr.rehire(person_id, self._today)
        for person_id in self._sample(self._ledger.list_people("employee"), 0.001):
            self._hr.terminate(person_id, self._today)

    def _simulate_changes(self) -> None:
        for person_id in self._sample(self._ledger.list_people("employee"), 0.001):
            self._hr.rename(person_id, self._today)
        for person_id in self._sample(self._ledger.list_people("employee"), 0.001):
            self._hr.toggle_leave(person_id, self._today)

    def _simulate_training(self) -> None:
        for person_id in self._sample(self._ledger.list_people("employee"), 0.02):
            competence = self._choose_competence(person_id)
            if competence is not None:
                self._hr.record_training(person_id, competence, self._today)
        elements = self._ledger.deletable_achievements()
        if elements:
            self._ledger.remove("CMA", self._rng.choice(elements))

    def _choose_competence(self, person_id: str) -> Competence | None:
        """Choose the competence that the person achieved longest ago, or never."""
        newest: dict[str, date] = {}
        for achievement in self._ledger.list_for_person("CMA", person_id):
            newest[achievement["competence_id"]] = max(
                achievement_date(achievement), newest.get(achievement["competence_id"], date.min)
            )
        candidates = [
            competence for competence in COMPETENCES if newest.get(competence.competence_id, date.min) < self._today
        ]
        return min(candidates, key=lambda competence: newest.get(competence.competence_id, date.min), default=None)

    def _add_applicants(self) -> None:
        """Add new applicants. ESR sends one of them a day late, after one of their competences."""
        size = len(self._ledger.list_keys("PRA", sent=False))
        for _ in range(ceil(size * 0.002)):
            self._hr.add_applicant(self._today, self._rng.choice(list(APPLICANT_STATUSES)[:2]), NEXT_FILE)
        late = self._hr.add_applicant(self._today, "Offered Post Conditional", FILE_AFTER_NEXT)
        self._hr.record_training(late, self._rng.choice(COMPETENCES), self._today - timedelta(days=200), self._today)

    def _sample(self, people: list[str], share: float, at_least: int = 1) -> list[str]:
        """Choose a share of the people who have not changed today."""
        untouched = [person for person in people if person not in self._touched]
        chosen = self._rng.sample(untouched, min(len(untouched), max(at_least, round(len(untouched) * share))))
        self._touched.update(chosen)
        return chosen


def build_invalid_record(ledger: Ledger, vpd: str, today: date) -> dict[str, str]:
    """Return a competence record that can never be loaded: its date is 31 February."""
    fire = COMPETENCES[0]
    person_id = ledger.list_people("employee")[0] if ledger.list_people("employee") else "9000000"
    return {
        "person_id": person_id,
        "competency_element_id": str(ledger.next_number("element")),
        "competency_type": "PERSONAL",
        "competency_status": "ACHIEVED",
        "competency_name": fire.name,
        "date_from": f"{today.year}0231",
        "date_to": format_day(add_months(today, fire.months)),
        "vpd_code": vpd,
        "competence_id": fire.competence_id,
        "last_update": format_midnight(today),
    }
