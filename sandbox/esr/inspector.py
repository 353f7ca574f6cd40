"""A read-only view of the simulated ESR's state."""

from collections.abc import Iterator
from contextlib import contextmanager
from datetime import date
from pathlib import Path

from sandbox import database
from sandbox.esr.confirmations import FileConfirmation
from sandbox.esr.feed_responses import FeedResponses
from sandbox.esr.file_log import FileLog, StoredResult
from sandbox.esr.format import END_OF_TIME, format_day
from sandbox.esr.ledger import Ledger, RecordValues


class EsrInspector:
    """Reads the simulated ESR's state. Every call sees the latest data."""

    def __init__(self, state: Path) -> None:
        self._state = state

    def people(self, state: str | None = None) -> list[str]:
        """Return the IDs of people in the given state, or of everyone if ``state`` is None.

        The states are interviewed, applicant, employee, withdrawn and left.
        """
        with self._ledger() as ledger:
            states = [state] if state else ["interviewed", "applicant", "employee", "withdrawn", "left"]
            return sorted(person_id for name in states for person_id in ledger.list_people(name))

    def person(self, person_id: str) -> RecordValues:
        """Return the columns of a person's latest slice; raises KeyError for an unknown person."""
        with self._ledger() as ledger:
            person = ledger.get_latest("PRA", person_id)
        if person is None:
            raise KeyError(person_id)
        return person

    def assignments(self, person_id: str) -> list[RecordValues]:
        """Return all slices of a person's assignments, in key and date order."""
        with self._ledger() as ledger:
            return ledger.list_for_person("ASA", person_id)

    def current_assignments(self, person_id: str) -> list[RecordValues]:
        """Return the open-ended slice of each assignment of a person."""
        return [assignment for assignment in self.assignments(person_id) if assignment["effective_end"] == END_OF_TIME]

    def achievements(self, person_id: str) -> list[RecordValues]:
        """Return a person's competences in the order they were entered."""
        with self._ledger() as ledger:
            return ledger.list_for_person("CMA", person_id)

    def records_on(self, kind: str, day: date) -> list[RecordValues]:
        """Return every record of one type. Of people and assignments, return the slices in effect on ``day``."""
        with self._ledger() as ledger:
            records = ledger.list_records(kind)
        text = format_day(day)
        return [row for row in records if row.get("effective_start", text) <= text <= row.get("effective_end", text)]

    def competences(self) -> dict[str, str]:
        """Return a mapping of competence IDs to names."""
        with self._ledger() as ledger:
            return {
                definition["competence_id"]: definition["competence_name"] for definition in ledger.list_records("CDA")
            }

    def results(self, lms_reference: str) -> list[StoredResult]:
        """Return all of ESR's results for a completion reference, oldest first."""
        with database.transaction(self._state) as connection:
            return FileLog(connection).list_results(lms_reference)

    def loaded_element_id(self, lms_reference: str) -> str | None:
        """Return the element id that this reference was loaded as; None if it is not loaded."""
        with self._ledger() as ledger:
            reference = ledger.get_reference(lms_reference)
        return reference.element_id if reference and reference.loaded else None

    def confirmation(self, file_name: str) -> FileConfirmation | None:
        """Return a feed file's confirmed status and counts; None if it has not been confirmed."""
        with database.transaction(self._state) as connection:
            return FeedResponses(connection).get_confirmation(file_name)

    def refused_records(self, file_name: str) -> list[tuple[int, str]]:
        """Return (position, code) for each rejected record of a feed file, in file order."""
        with database.transaction(self._state) as connection:
            return [(record.position, record.code) for record in FeedResponses(connection).list_rejected(file_name)]

    def violations(self) -> list[str]:
        """Return the protocol violations in confirmations and requests, oldest first: file name and message."""
        with database.transaction(self._state) as connection:
            return FeedResponses(connection).list_violations()

    @contextmanager
    def _ledger(self) -> Iterator[Ledger]:
        with database.transaction(self._state) as connection:
            yield Ledger(connection)
