"""Works out whose a failed record is, what it was for and which values are wrong. No I/O."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from services.console.dead_letters import wording
from services.console.dead_letters.validation import RecordFinding
from shared.codes import LmsCode
from shared.common.number_references import PREFIX
from shared.esr.faults import RecordCode
from shared.events import NON_STAFF_PREFIX
from shared.formats.cstf import format_competence_name
from shared.formats.positions import position_title
from shared.messaging.message import Message
from shared.platform.erasure.rules import read_fields

_ON_PERSON_PAGE: Final = frozenset(
    {"date_from", "date_to", "completed_at", "expires_on", "window_opens_on", "status", "competency_status"}
    | {"effective_start", "effective_end", "effective_from", "effective_to", "start", "end", "kind", "action"}
    | {"hire_date", "projected_hire_date", "actual_termination_date", "last_update", "withdrawn"}
)
"""Dates and codes of the kind that a person's page shows without asking for a reason."""
_MISSING_CODES: Final = (RecordCode.R101, LmsCode.L101)
_MANDATORY_LATER: Final = ("person_id", "date_from", "last_name", "start", "kind")
"""Columns that the format check lets pass when they are empty, but that a service can insist on."""


@dataclass(frozen=True, slots=True)
class WrongValue:
    """An error in one column. ``value`` is None if it may be revealed only with a reason."""

    column: str
    label: str
    problem: str
    advice: str
    value: str | None


@dataclass(frozen=True, slots=True)
class Explanation:
    """A failed record in a user's words. ``name`` is the one in the record itself, if it has one."""

    person_id: str
    name: str
    subject: str
    wrong: Sequence[WrongValue]


def explain_record(
    message: Message, code: str, reason: str, findings: Sequence[RecordFinding], *, is_edited: bool
) -> Explanation:
    """Explain a record as it is now. ``findings`` are its format errors; ``code`` and ``reason`` say why it failed."""
    fields = {name: value for name, value in read_fields(message).items() if value}
    if not findings and not is_edited:
        findings = _find_in_reason(fields, code, reason)
    # Values may have slipped into other columns, where a date of birth could pass for a name or a start date.
    trusted = {} if code == RecordCode.R111 else fields
    shown = {column: value for column, value in trusted.items() if column in _ON_PERSON_PAGE}
    name = ""
    if message.type.startswith(("person.", "non_staff.")):
        name = " ".join(filter(None, (trusted.get("first_name"), trusted.get("last_name"))))
    return Explanation(
        person_id=_find_person_id(message, fields),
        name=name,
        subject=_find_subject(message.type, trusted),
        wrong=[
            WrongValue(
                finding.column,
                wording.describe_column(message.type, finding.column),
                _describe_problem(finding),
                wording.advise_on_column(message.type, finding.column, finding.code),
                shown.get(finding.column) if finding.column in fields else "",
            )
            for finding in findings
            if finding.column
        ],
    )


def _describe_problem(finding: RecordFinding) -> str:
    """Return a finding's text without the column's technical name."""
    if ": " in finding.text:
        return finding.text.partition(": ")[2]
    return re.sub(rf"^{re.escape(finding.column)} (value )?", "it ", finding.text)


def _find_in_reason(fields: Mapping[str, str], code: str, reason: str) -> list[RecordFinding]:
    """Return the columns that a reason names, for an error that only the record's service can find."""
    lead = reason.partition(":")[0].casefold()
    columns = [name for name in _MANDATORY_LATER if name not in fields] if code in _MISSING_CODES else list(fields)
    matches = {column: re.search(rf"\b{re.escape(column).replace('_', '[_ ]')}\b", lead) for column in columns}
    named = sorted((match.start(), column) for column, match in matches.items() if match)
    return [RecordFinding(code, column, reason) for _, column in named[:1]]


def _find_person_id(message: Message, fields: Mapping[str, str]) -> str:
    if message.type.startswith("non_staff.") and "reference" in fields:
        return NON_STAFF_PREFIX + fields["reference"]
    idnumber, prefix = fields.get("user_idnumber", ""), f"{message.vpd}-"
    if PREFIX in idnumber:
        return ""
    # Without the prefix it is another system's number, which may equal an unrelated person's ID.
    person_id = fields.get("person_id", "").strip()
    if not person_id and idnumber.startswith(prefix):
        return idnumber.removeprefix(prefix)
    return person_id


def _find_subject(message_type: str, fields: Mapping[str, str]) -> str:
    name = fields.get("competency_name") or fields.get("competence_name")
    if name:
        return format_competence_name(name)
    certification = fields.get("certification_idnumber")
    if certification:
        return f"Certification {certification}"
    entity = message_type.partition(".")[0]
    if entity == "position":
        return position_title(fields.get("position_name", ""))
    return fields.get(f"{entity}_name", "")
