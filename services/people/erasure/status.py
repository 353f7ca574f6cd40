"""Decides whether a person's records have ended, and since when. No I/O."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import date
from typing import Final, Literal

from services.people.derivation.jobs import current_assignments
from services.people.derivation.result import DerivationRules
from services.people.derivation.slices import AssignmentSlice, PersonSlice, parse_facts
from services.people.domain import derive_person
from shared.events import Person
from shared.facts import Fact

Status = Literal["active", "leaver", "withdrawn applicant", "other"]
"""``other`` may be erased on request, but no retention period covers it."""

_STATE_IN_ESR: Final = DerivationRules(requires_details=False)


@dataclass(frozen=True, slots=True)
class StoredRecord:
    """A record as last derived, with its live facts. ``ended_as`` is its state before ``ended_on``."""

    person: Person
    facts: Sequence[Fact]
    file_no: int = 0
    ended_on: date | None = None
    ended_as: str | None = None


def classify(record: StoredRecord, today: date) -> tuple[Status, date | None]:
    """Return a record's status and the day on which it ended.

    The trust's restriction is ignored: someone outside it is still employed, and may move into it.
    """
    derived = derive_person(record.person.person_id, record.facts, today, rules=_STATE_IN_ESR)
    person = derived.person
    while derived.person.state not in ("applicant", "employee", "non_staff"):
        if derived.due is None:
            return _classify_ended(record, person, today)
        derived = derive_person(person.person_id, record.facts, derived.due, rules=_STATE_IN_ESR)
    return "active", None


def _classify_ended(record: StoredRecord, person: Person, today: date) -> tuple[Status, date | None]:
    slices = parse_facts(record.facts, "person", PersonSlice)
    latest = max(slices, key=lambda item: item.effective_start, default=None)
    was_applicant = record.ended_as == "applicant"
    if latest and latest.may_apply and not was_applicant and _has_application(record.facts, today):
        return "other", None  # it may still lead to an offer, which ESR sends without the person's details
    if person.state == "leaver":
        last_day = person.termination_date
        return "leaver", date.fromisoformat(last_day) if last_day else record.ended_on
    was_published = record.person.revision > 1
    if was_applicant or (latest and not latest.hire_date and (was_published or latest.system_person_type == "EX_APL")):
        return "withdrawn applicant", record.ended_on
    return ("leaver", record.ended_on) if was_published else ("other", None)  # deleted at its source


def _has_application(facts: Sequence[Fact], today: date) -> bool:
    return any(
        assignment.assignment_type == "A" and not assignment.system_assignment_status.startswith("TERM")
        for assignment in current_assignments(parse_facts(facts, "assignment", AssignmentSlice), today)
    )


def classify_person(records: Sequence[StoredRecord], today: date) -> tuple[Status, date | None]:
    """Return the status of a person with one or more records. Their retention period counts from the last end."""
    results = [classify(record, today) for record in records]
    statuses = {status for status, _ in results}
    if "active" in statuses:
        return "active", None
    if "other" in statuses:
        return "other", None
    ended_on = max(day or today for _, day in results)
    return "leaver" if "leaver" in statuses else "withdrawn applicant", ended_on
