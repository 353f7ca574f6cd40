"""Names kinds of record and their columns in a user's words, and gives advice that fits a column. No I/O."""

from typing import Final

from services.console.codes import code_advice
from shared.codes import LmsCode
from shared.esr.faults import RecordCode
from shared.lms.files.non_staff import ACTIONS, KINDS

_ESR, _LMS, _LIST = "ESR", "the LMS", "the non-staff list"
_ENTITIES: Final = {
    "person": ("personal details", _ESR),
    "assignment": ("assignment", _ESR),
    "post": ("assignment", _ESR),
    "competency_element": ("training", _ESR),
    "competence": ("competence definition", _ESR),
    "organisation": ("organisation", _ESR),
    "position": ("position", _ESR),
    "location": ("location", _ESR),
    "confirmation": ("confirmation of a completion", _ESR),
    "confirmation_file": ("confirmation of a file", _ESR),
    "completion": ("completion", _LMS),
    "certification": ("certification status", _LMS),
    "non_staff": ("personal details", _LIST),
}
"""Each entity's name and source."""
_COLUMNS: Final = {
    "date_from": "start date",
    "date_to": "end date",
    "effective_start": "date the change takes effect",
    "effective_from": "date the change takes effect",
    "effective_end": "end date",
    "effective_to": "end date",
    "hire_date": "start date",
    "projected_hire_date": "expected start date",
    "actual_termination_date": "leaving date",
    "start": "start date",
    "end": "end date",
    "completed_at": "completion date",
    "expires_on": "expiry date",
    "window_opens_on": "date renewal opens",
    "last_update": "date of the last update",
    "ni_number": "NI number",
    "user_idnumber": "account's ID number",
    "certification_idnumber": "certification's ID number",
    "competency_name": "competence name",
}
"""Columns whose names do not read as words."""
_TRAINING_COLUMNS: Final = {"date_from": "start date (date achieved)", "date_to": "expiry date"}
_ABBREVIATIONS: Final = {"id": "ID", "vpd": "VPD", "nhs": "NHS", "fte": "FTE"}
_OPEN_ENDED: Final = frozenset(
    {"date_to", "effective_end", "effective_to", "end", "expires_on", "actual_termination_date"}
    | {"assignment_end_date", "contract_end_date", "inactive_date"}
)
"""The only dates for which no value has a meaning: that something has not ended."""
_NON_STAFF_CHOICES: Final = {"action": ACTIONS, "kind": KINDS}


def describe_kind(message_type: str) -> str:
    """Format ``competency_element.upsert`` as ``training from ESR``."""
    entity, _, action = message_type.partition(".")
    if entity not in _ENTITIES or action not in ("upsert", "delete", "detail"):
        return f"internal message ({message_type})"
    name, source = _ENTITIES[entity]
    if action == "delete":
        return f"deletion of {name} from {source}"
    return f"{name} from {source}"


def describe_column(message_type: str, column: str) -> str:
    """Format ``hire_date`` as ``start date``."""
    if message_type.startswith("competency_element.") and column in _TRAINING_COLUMNS:
        return _TRAINING_COLUMNS[column]
    words = [_ABBREVIATIONS.get(word, word) for word in column.split("_")]
    return _COLUMNS.get(column) or " ".join(words)


def advise_on_column(message_type: str, column: str, code: str) -> str:
    """Return the advice for an error in one column of a record."""
    entity = message_type.partition(".")[0]
    if not column or entity not in _ENTITIES:
        return code_advice(code)
    name = describe_column(message_type, column)
    source = _ENTITIES[entity][1]
    at_source = f"Have it corrected in {source} too."
    if code in (RecordCode.R103, LmsCode.L103):
        sentences = [f"Find out the right {name}, enter it like 31/03/2026 and replay the record."]
        if column == "end":
            sentences.append("It cannot be before the start date.")
        if column in _OPEN_ENDED:
            sentences.append(f"Leave it empty only if there is no {name}.")
        return " ".join([*sentences, at_source])
    if code in (RecordCode.R101, LmsCode.L101):
        return f"Find out the {name}, enter it and replay the record. {at_source}"
    if code == RecordCode.R104 and source == _LIST and column in _NON_STAFF_CHOICES:
        return f"Enter one of {', '.join(sorted(_NON_STAFF_CHOICES[column]))}, and replay the record. {at_source}"
    if code == RecordCode.R107 and source == _LIST:
        return f"Use up to 40 letters, digits, full stops, hyphens and underscores, and replay the record. {at_source}"
    return code_advice(code)
