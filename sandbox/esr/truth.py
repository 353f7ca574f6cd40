"""A read-only view of the simulated ESR's state, for tests."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from sandbox import database
from sandbox.esr.confirmations import Confirmed
from sandbox.esr.format import END_OF_TIME
from sandbox.esr.ledger import Ledger, Values
from sandbox.esr.mail import Answer, Mail
from sandbox.esr.returns import Returns


class Truth:
    """Reads the simulated ESR's state. Every call sees the latest data."""

    def __init__(self, state: Path) -> None:
        self._state = state

    def people(self, state: str | None = None) -> list[str]:
        """Return person ids in a state: interviewed, applicant, employee, withdrawn, left; without one, all."""
        with self._ledger() as ledger:
            states = [state] if state else ["interviewed", "applicant", "employee", "withdrawn", "left"]
            return sorted(person_id for one in states for person_id in ledger.people(one))

    def person(self, person_id: str) -> Values:
        """Return the columns of a person's latest slice; raises KeyError for an unknown person."""
        with self._ledger() as ledger:
            found = ledger.latest("PRA", person_id)
        if found is None:
            raise KeyError(person_id)
        return found

    def assignments(self, person_id: str) -> list[Values]:
        """Return all slices of a person's assignments, in key and date order."""
        with self._ledger() as ledger:
            return ledger.of_person("ASA", person_id)

    def current_assignments(self, person_id: str) -> list[Values]:
        """Return the open-ended slice of each assignment of a person."""
        return [one for one in self.assignments(person_id) if one["effective_end"] == END_OF_TIME]

    def achievements(self, person_id: str) -> list[Values]:
        """Return a person's competences in the order they were entered."""
        with self._ledger() as ledger:
            return ledger.of_person("CMA", person_id)

    def competences(self) -> dict[str, str]:
        """Return competence names by id."""
        with self._ledger() as ledger:
            return {one["competence_id"]: one["competence_name"] for one in ledger.all("CDA")}

    def answers(self, lms_reference: str) -> list[Answer]:
        """Return all of ESR's results for a completion reference, oldest first."""
        with database.transaction(self._state) as connection:
            return Mail(connection).answers(lms_reference)

    def loaded(self, lms_reference: str) -> str | None:
        """Return the element id that this reference was loaded as; None if it is not loaded."""
        with self._ledger() as ledger:
            reference = ledger.reference(lms_reference)
        return reference.element_id if reference and reference.loaded else None

    def confirmed(self, file_name: str) -> Confirmed | None:
        """Return a feed file's confirmed status and counts; None if it has not been confirmed."""
        with database.transaction(self._state) as connection:
            return Returns(connection).confirmed(file_name)

    def refused_records(self, file_name: str) -> list[tuple[int, str]]:
        """Return (position, code) of each record of a feed file that was not loaded, in file order."""
        with database.transaction(self._state) as connection:
            return [(one.position, one.code) for one in Returns(connection).refused(file_name)]

    def complaints(self) -> list[str]:
        """Return the protocol violations in confirmations and requests, oldest first: file name and message."""
        with database.transaction(self._state) as connection:
            return Returns(connection).complaints()

    @contextmanager
    def _ledger(self) -> Iterator[Ledger]:
        with database.transaction(self._state) as connection:
            yield Ledger(connection)
