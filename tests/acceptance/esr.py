"""The simulated ESR, in which nothing happens except what a story does."""

from contextlib import contextmanager
from dataclasses import replace
from datetime import date
from pathlib import Path
from random import Random
from unittest.mock import patch

from sandbox.catalogue import COMPETENCES
from sandbox.esr.format import format_day, parse_day
from sandbox.esr.hr import HumanResources, add_achievement
from sandbox.esr.record_validation import ACCEPTS_EARLIER_TRAINING, REJECTS_LEAVERS, RecordLoader, RecordResult
from sandbox.esr.system import SandboxEsr
from sandbox.fake_people import ascii_slug

BY_ID = {competence.competence_id: competence for competence in COMPETENCES}

COUNTERS = ("person", "assignment", "employee", "applicant", "element")
NUMBERS_PER_TRUST = 10_000


class _Department(HumanResources):
    """Gives a new record the identity of ``original``, a person record, if there is one."""

    original: dict[str, str] | None = None

    def _new_identity(self):
        identity, person = super()._new_identity()
        if original := self.original:
            names = {name: original[name] for name in ("title", "first_name", "last_name", "ni_number")}
            slug = f"{ascii_slug(original['first_name'], original['last_name'])}.{person}"
            identity = replace(identity, **names, date_of_birth=parse_day(original["date_of_birth"]), slug=slug)
        return identity, person


class ScriptedEsr(SandboxEsr):
    """Starts with the national competences and no people. Changes reach the bridge in the next file."""

    def __init__(self, state: Path, vpd: str, clock, *, beside: "ScriptedEsr | None" = None) -> None:
        """``beside`` is another trust's ESR. The two then have different numbers and invent different people."""
        super().__init__(state, vpd)
        self._clock = clock
        self.rejects_with = ""
        """A code with which every completion is rejected, for a cause that the simulation lacks."""
        self._systems = beside._systems if beside else []
        self._systems.append(self)
        self._random = Random(len(self._systems))
        self.populate(0, clock.today())
        if beside:
            with self._open() as stores:
                for name in COUNTERS:
                    first = stores.ledger.next_number(name) + NUMBERS_PER_TRUST * (len(self._systems) - 1)
                    stores.ledger.set_setting(f"counter:{name}", str(first))

    def accept_earlier_training(self) -> None:
        """Load training that is dated before a record's first assignment, instead of rejecting it with B203."""
        with self._open() as stores:
            stores.ledger.set_setting(ACCEPTS_EARLIER_TRAINING, "yes")

    def reject_leavers(self) -> None:
        """Reject training that arrives after a person's last day with B211, instead of loading it with a warning."""
        with self._open() as stores:
            stores.ledger.set_setting(REJECTS_LEAVERS, "yes")

    def details(self, person: str) -> dict[str, str] | None:
        """Return the columns of a person's latest record, such as ``employee_number`` and ``office_email``."""
        with self._open() as stores:
            return stores.ledger.get_latest("PRA", person)

    def edit_person(self, person: str, **columns: str) -> None:
        """Correct columns of a person's latest record."""
        with self._open() as stores:
            stores.ledger.put("PRA", stores.ledger.get_latest("PRA", person) | columns)

    def edit_assignment(self, person: str, **columns: str) -> None:
        """Correct columns of a person's only assignment. With another ``assignment_id``, it replaces that one."""
        with self._open() as stores:
            (assignment,) = stores.ledger.list_for_person("ASA", person)
            if "assignment_id" in columns:
                stores.ledger.remove("ASA", assignment["assignment_id"])
            stores.ledger.put("ASA", assignment | columns)

    def add_employee(self, hired: date, *, same_person_as: str = "") -> str:
        """``same_person_as`` is a person ID in any trust, whose names, birth date and NI number the record gets."""
        with self._department(same_person_as) as department:
            return department.add_employee(hired)

    def add_likely_duplicate(self, person: str) -> str:
        """Hire someone again today, under a record that lacks the NI number and so is not merged without asking."""
        duplicate = self.add_employee(self._clock.today(), same_person_as=person)
        self.edit_person(duplicate, ni_number="")
        return duplicate

    def add_applicant(self, projected_start: date, *, same_person_as: str = "") -> str:
        with self._department(same_person_as) as department:
            person = department.add_applicant(self._clock.today(), "Offered Post Conditional")
            (application,) = department.ledger.list_for_person("ASA", person)
            department.ledger.put("ASA", application | {"projected_hire_date": format_day(projected_start)})
            return person

    def hire(self, person: str) -> None:
        with self._department() as department:
            department.hire(person, self._clock.today())

    def withdraw(self, applicant: str) -> None:
        with self._department() as department:
            department.withdraw_application(applicant)

    def terminate(self, person: str, last_day: date) -> None:
        with self._department() as department:
            department.terminate(person, last_day)

    def rehire(self, person: str, day: date | None = None) -> None:
        with self._department() as department:
            department.rehire(person, day or self._clock.today())

    def move(self, person: str, position_id: str, day: date) -> None:
        """Put a person's latest assignment into a position and its organisation, from ``day``."""
        with self._open() as stores:
            position = stores.ledger.get_latest("POA", position_id)
            changes = {name: position[name] for name in ("position_id", "position_name", "organisation_id")}
            changes["last_update"] = f"{format_day(self._clock.today())} 120000"
            stores.ledger.new_slice("ASA", stores.ledger.list_for_person("ASA", person)[-1], day, changes)

    def add_second_post(self, person: str) -> None:
        with self._department() as department:
            department.add_bank_assignment(person, self._clock.today())

    def add_version(self, competence_id: str, new_id: str, name: str, first_day: date) -> None:
        """Define another version of a competence, with no end. The old one is left as it is."""
        with self._open() as stores:
            values = {"competence_id": new_id, "competence_name": name, "date_from": format_day(first_day)}
            stores.ledger.put("CDA", stores.ledger.get_latest("CDA", competence_id) | values | {"date_to": ""})

    def edit_competence(self, competence_id: str, **columns: str) -> None:
        """Change columns of a competence's definition."""
        with self._open() as stores:
            stores.ledger.put("CDA", stores.ledger.get_latest("CDA", competence_id) | columns)

    def add(self, person: str, competence_id: str, day: date, until: date | None = None) -> str:
        """Enter an achievement and return its element ID. Without ``until``, the renewal period applies."""
        with self._department() as department:
            element = department.record_training(person, BY_ID[competence_id], day, self._clock.today())
        self.edit(element, date_to=until)
        return element

    def add_without_expiry(self, person: str, competence_id: str, day: date, name: str = "") -> str:
        """Enter an achievement of a competence that has this name or is from ``add_version``. Return its element ID."""
        with self._open() as stores:
            name = name or stores.ledger.get_latest("CDA", competence_id)["competence_name"]
            values = {"competency_name": name, "competence_id": competence_id, "date_from": format_day(day)}
            saved = {"date_to": "", "last_update": f"{format_day(self._clock.today())} 120000"}
            return add_achievement(stores.ledger, self._vpd, person, values | saved)

    def require(self, competence_id: str, **columns: str) -> str:
        """Require a competence of a ``position_id``, ``organisation_id`` or ``job_id``, and return the element ID."""
        with self._open() as stores:
            element = str(stores.ledger.next_number("requirement"))
            values = {"competency_element_id": element, "competency_type": "REQUIREMENT", "essential_flag": "Y"}
            values |= {"competence_id": competence_id, "competency_name": BY_ID[competence_id].name}
            saved = {"date_from": "20200101", "last_update": f"{format_day(self._clock.today())} 120000"}
            stores.ledger.put("CMA", values | saved | columns)
            return element

    def list_requirements(self) -> list[str]:
        """Return the element IDs of the requirements. At first, each position has one."""
        with self._open() as stores:
            rows = stores.ledger.list_records("CMA")
        return [row["competency_element_id"] for row in rows if row["competency_type"] == "REQUIREMENT"]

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

    def _process_file(self, *arguments):
        if not self.rejects_with:
            return super()._process_file(*arguments)
        rejection = RecordResult("FAIL", "ERROR", self.rejects_with, "Not loaded")
        with patch.object(RecordLoader, "_process_new_reference", return_value=rejection):
            return super()._process_file(*arguments)

    def _simulate_day(self, ledger, today) -> None:
        pass

    @contextmanager
    def _department(self, same_person_as: str = ""):
        originals = [esr.details(same_person_as) for esr in self._systems if same_person_as]
        assert any(originals) or not same_person_as, f"no trust has person {same_person_as}"
        with self._open() as stores:
            department = _Department(stores.ledger, self._vpd, self._random)
            department.original = next(filter(None, originals), None)
            yield department
