"""The simulated ESR, in which nothing happens except what a story does."""

from contextlib import contextmanager
from datetime import date
from pathlib import Path
from random import Random

from sandbox.catalogue import COMPETENCES
from sandbox.esr.format import format_day, parse_day
from sandbox.esr.hr import HumanResources
from sandbox.esr.system import SandboxEsr

BY_ID = {competence.competence_id: competence for competence in COMPETENCES}


class ScriptedEsr(SandboxEsr):
    """Starts with the national competences and no people. Changes reach the bridge in the next file."""

    def __init__(self, state: Path, vpd: str, clock) -> None:
        super().__init__(state, vpd)
        self._clock = clock
        self._random = Random(1)
        self.populate(0, clock.today())

    def add_employee(self, hired: date) -> str:
        with self._department() as department:
            return department.add_employee(hired)

    def add_applicant(self, projected_start: date) -> str:
        with self._department() as department:
            person = department.add_applicant(self._clock.today(), "Offered Post Conditional")
            (application,) = department.ledger.list_for_person("ASA", person)
            department.ledger.put("ASA", application | {"projected_hire_date": format_day(projected_start)})
            return person

    def hire(self, person: str) -> None:
        with self._department() as department:
            department.hire(person, self._clock.today())

    def terminate(self, person: str, last_day: date) -> None:
        with self._department() as department:
            department.terminate(person, last_day)

    def rehire(self, person: str) -> None:
        with self._department() as department:
            department.rehire(person, self._clock.today())

    def add_version(self, competence_id: str, new_id: str, name: str, first_day: date) -> None:
        """Define another version of a competence, and leave the old one open."""
        with self._open() as stores:
            values = {"competence_id": new_id, "competence_name": name, "date_from": format_day(first_day)}
            stores.ledger.put("CDA", stores.ledger.get_latest("CDA", competence_id) | values)

    def add(self, person: str, competence_id: str, day: date, until: date | None = None) -> str:
        """Enter an achievement and return its element ID. Without ``until``, the renewal period applies."""
        with self._department() as department:
            element = department.record_training(person, BY_ID[competence_id], day, self._clock.today())
        self.edit(element, date_to=until)
        return element

    def edit(self, element: str, **days: date | None) -> None:
        """Save an achievement again, with any new ``date_from`` or ``date_to``."""
        changes = {name: format_day(day) if day else "" for name, day in days.items()}
        saved = {"last_update": f"{format_day(self._clock.today())} 120000"}
        with self._open() as stores:
            stores.ledger.put("CMA", stores.ledger.get_latest("CMA", element) | changes | saved)

    def delete(self, element: str) -> None:
        with self._open() as stores:
            stores.ledger.remove("CMA", element)

    def elements(self, person: str, competence_id: str) -> dict[str, date]:
        """Return the day of each of a person's achievements of a competence, by element ID."""
        return {
            row["competency_element_id"]: parse_day(row["date_from"])
            for row in self.inspect().achievements(person)
            if row.get("competence_id") == competence_id
        }

    def days(self, person: str, competence_id: str) -> list[date]:
        return sorted(self.elements(person, competence_id).values())

    def has_written_file(self) -> bool:
        with self._open() as stores:
            return bool(stores.ledger.list_keys("CDA", sent=True))

    def _simulate_day(self, ledger, today) -> None:
        pass

    @contextmanager
    def _department(self):
        with self._open() as stores:
            yield HumanResources(stores.ledger, self._vpd, self._random)
