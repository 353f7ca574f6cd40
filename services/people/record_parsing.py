"""Converts records into facts and deletions, rejecting now anything that could not be derived later."""

from datetime import datetime
from typing import Final

from msgspec.structs import replace

from services.people.derivation import non_staff
from services.people.derivation.posts import LISTED_ON
from services.people.derivation.slices import (
    POST_ENTITY,
    UNMATCHED_ENTITY,
    AssignmentSlice,
    NonStaff,
    Organisation,
    PersonSlice,
    PositionSlice,
)
from shared import records
from shared.codes import MessageCode
from shared.common.clock import LONDON
from shared.errors import RecordError
from shared.esr.date_slices import DETAIL_ENTITY, find_slice
from shared.esr.faults import RecordCode
from shared.esr.reports.numbers import find_employee_number
from shared.esr.translation.vocabulary import LISTED_POSTS, MISREAD_OWNER, SINCE_EVER
from shared.events import NON_STAFF_PREFIX
from shared.facts import Deletion, Fact
from shared.platform.erasure.rules import MANAGER_ID, MANAGER_NUMBER
from shared.records import Record

_KEYS: Final = {
    "person": "person_id",
    "assignment": "assignment_id",
    POST_ENTITY: "assignment_id",
    "position": "position_id",
    "organisation": "organisation_id",
    "location": "location_id",
    "non_staff": "reference",
}


def parse_deletion(record: Record) -> Deletion:
    """Return the deletion of every fact with the record's key. Raises RecordError."""
    return Deletion(record.message.vpd, record.entity, _key(record), record.version)


def parse_fact(record: Record) -> Fact:
    """Convert a record to a fact. Raises RecordError naming any missing or malformed column."""
    key = _key(record)
    if record.action == "detail":
        return _parse_detail(record, key)
    if record.entity == POST_ENTITY:
        return _parse_post(record, key)
    if record.entity in ("person", "non_staff") and "first_name" not in record.fields:
        # A record without a first name equals one in which it is empty.
        record = replace(record, fields=record.fields | {"first_name": ""})
    owner = _read_owner(record)
    is_listed = record.entity == non_staff.ENTITY
    start = non_staff.make_slice(record.fields) if is_listed else find_slice(record.entity, record.fields)
    data = dict(record.fields)
    data.pop(MISREAD_OWNER, None)
    return Fact(record.message.vpd, record.entity, key, start, owner, record.version, data)


def _parse_detail(record: Record, person_id: str) -> Fact:
    """Return facts that ESR sends apart from their person. A newer detail with the same facts replaces it."""
    stand_in = {"effective_start": SINCE_EVER, "system_person_type": "", "first_name": "", "last_name": ""}
    _parse_person(replace(record, fields=stand_in | record.fields))
    names = find_slice(DETAIL_ENTITY, record.fields)
    return Fact(record.message.vpd, DETAIL_ENTITY, person_id, names, person_id, record.version, dict(record.fields))


def _parse_post(record: Record, key: str) -> Fact:
    """Return a post that has yet to be joined, with its people's folded numbers in place of any IDs."""
    stand_in = {"person_id": ""} | ({"effective_start": SINCE_EVER} if LISTED_POSTS in record.fields else {})
    _parse_assignment(replace(record, fields=record.fields | stand_in))
    start = find_slice("assignment", record.fields)
    data = record.fields | {"employee_number": find_employee_number(record.fields)}
    if not data["employee_number"]:
        raise RecordError(RecordCode.R101, "assignment_number is mandatory")
    data.pop("person_id", None)
    if manager_number := find_employee_number(data, "supervisor_"):
        data[MANAGER_NUMBER] = manager_number
        data.pop(MANAGER_ID, None)
    if LISTED_POSTS in data:
        data[LISTED_ON] = datetime.fromtimestamp(record.message.timestamp, LONDON).date().isoformat()
        start = str(record.message.file_no)
    return Fact(record.message.vpd, UNMATCHED_ENTITY, key, start, "", record.version, data)


def _key(record: Record) -> str:
    name = _KEYS.get(record.entity)
    if name is None:
        raise RecordError(MessageCode.R903, f"the people service does not handle {record.entity} records")
    key = record.fields.get(name, "")
    if not key:
        raise RecordError(RecordCode.R101, f"{name} is mandatory")
    return key


def _parse_person(record: Record) -> str:
    return _require_esr_id(records.read(record, PersonSlice).person_id)


def _parse_assignment(record: Record) -> str:
    return _require_esr_id(records.read(record, AssignmentSlice).person_id)


def _read_owner(record: Record) -> str:
    """Check a record, and return its owner if it has one."""
    match record.entity:
        case "person":
            return _parse_person(record)
        case "assignment":
            return _parse_assignment(record)
        case "non_staff":
            return f"{NON_STAFF_PREFIX}{records.read(record, NonStaff).reference}"
        case "position":
            records.read(record, PositionSlice)
        case "organisation":
            records.read(record, Organisation)
    return ""


def _require_esr_id(person_id: str) -> str:
    """Reject an ESR person ID with the non-staff prefix, whose completions would never be sent to ESR."""
    if person_id.startswith(NON_STAFF_PREFIX):
        raise RecordError(
            RecordCode.R107, f"person_id starts with '{NON_STAFF_PREFIX}', which is reserved for non-staff"
        )
    return person_id
