"""Builds the record details of a confirmation: which records failed or had warnings, and why.

No I/O. The caller supplies the archived records, their outcomes and their error codes.
"""

import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from typing import Final, Literal

from shared.accounting import Fate
from shared.codes import Code, LmsCode, MessageCode
from shared.common.control_characters import CONTROLS
from shared.esr.faults import Fault, RecordCode
from shared.esr.profile import Profile
from shared.esr.reader import Record
from shared.esr.translation.vocabulary import FROM_ESR

ConfirmationDetail = Literal["exceptions_only", "every_record", "file_only"]

TEXT_LENGTH: Final = 200
CODE_LENGTH: Final = 10
REFERENCE_LENGTH: Final = 50
ID_LENGTH: Final = 30

_PARKED: Final = {
    Fate.PARKED_PERSON_UNKNOWN: RecordCode.B201,
    Fate.PARKED_COMPETENCE_UNKNOWN: RecordCode.B204,
    Fate.PARKED_NOTHING_SENT: RecordCode.B213,
}

_MEANINGS: Final = {str(code): code.meaning for kind in (RecordCode, MessageCode, LmsCode) for code in kind}


@dataclass(frozen=True, slots=True)
class RecordResult:
    """The result reported for one record. ``kind`` is ERROR, WARNING or empty."""

    failed: bool
    kind: str = ""
    code: str = ""
    text: str = ""


def record_result(record: Record, fate: Fate, code: str) -> RecordResult:
    """Return a record's result. ``code`` is why it was dead-lettered, or empty if unknown."""
    errors = [fault for fault in record.faults if not fault.warning]
    if fate is Fate.DEAD_LETTERED:
        return _from_validation_error(errors[0]) if errors and not code else _from_dead_letter_code(code)
    if fate in _PARKED:
        reason: Code = _PARKED[fate]
        return RecordResult(True, "ERROR", reason, reason.meaning)
    if record.faults:
        first = record.faults[0]
        return RecordResult(False, "WARNING", first.code, first.text)
    return RecordResult(False)


def _from_validation_error(fault: Fault) -> RecordResult:
    return RecordResult(True, "ERROR", fault.code, fault.text)


def _from_dead_letter_code(code: str) -> RecordResult:
    known = code if len(code) <= CODE_LENGTH and code in _MEANINGS else str(MessageCode.UNEXPECTED)
    return RecordResult(True, "ERROR", known, _MEANINGS[known])


def build_details(
    profile: Profile,
    records: Iterable[Record],
    outcome_of: Callable[[int], Fate],
    codes: Mapping[int, str],
    detail: ConfirmationDetail,
) -> Iterator[tuple[RecordResult, dict[str, str]]]:
    """Yield the result and the facts of each record to report, in file order.

    ``outcome_of`` takes a line number. ``file_only`` yields nothing, ``exceptions_only`` yields failures and warnings,
    and ``every_record`` yields all.
    """
    if detail == "file_only":
        return
    for record in records:
        result = record_result(record, outcome_of(record.line), codes.get(record.line, ""))
        if result.kind or detail == "every_record":
            yield result, _list_facts(profile, record, result)


def _list_facts(profile: Profile, record: Record, result: RecordResult) -> dict[str, str]:
    layout = profile.records.get(record.code)
    key_name = layout.key[0] if layout and layout.key else ""
    if key_name not in record.fields and record.routing in FROM_ESR:
        key_name = FROM_ESR[record.routing].key
    key = record.fields.get(key_name, "")
    columns = {
        "record_position": str(record.position),
        "record_line": str(record.line),
        "confirmed_record_type": layout.code if layout else record.code,
        "echoed_reference": sanitise_text(profile, key)[:REFERENCE_LENGTH] or f"line {record.line}",
        "load_status": "FAIL" if result.failed else "SUCCESS",
        "message_type": result.kind,
        "message_code": result.code,
        "message_text": sanitise_text(profile, result.text)[:TEXT_LENGTH],
    }
    for name in ("person_id", "employee_number", "competence_id"):
        columns[name] = sanitise_text(profile, record.fields.get(name, ""))[:ID_LENGTH]
    return {name: value for name, value in columns.items() if value.strip()}


def sanitise_text(profile: Profile, value: str) -> str:
    """Replace every character that the profile's files cannot contain."""
    cleaned = re.sub(f"[{CONTROLS}\ufffd{re.escape(profile.syntax.separator)}]", "?", value)
    return cleaned.encode(profile.encoding, "replace").decode(profile.encoding).strip()
