"""Decides what happens to a record that names an erased person. No I/O.

The rules read a record's columns as text, because they also apply to records that are invalid.
"""

import hashlib
import re
import unicodedata
from collections.abc import Container, Mapping
from dataclasses import dataclass
from datetime import date
from typing import Final, Literal

import msgspec

from shared.esr.translation.vocabulary import OFFERED, UNTRANSLATED
from shared.events import NON_STAFF_PREFIX
from shared.messaging.message import Message

Fields = Mapping[str, str]
Verdict = Literal["erased", "announced", "returned", "contested"]
"""``announced``: ESR has a new assignment, but has not said whose. ``contested``: someone else may have the ID now."""

MANAGER_ID: Final = "supervisor_person_id"
MANAGER_NUMBER: Final = "supervisor_assignment_number"
"""It begins with the manager's employee number. Only a second source of posts needs it."""

_EMPLOYED_TYPES: Final = frozenset({"EMP", "EMP_APL", "CWK"})
_ENDED_TYPES: Final = frozenset({"EX_EMP", "EX_APL"})
_ANSWER_DETAILS: Final = ("person_id", "employee_number", "esr_record_id", "message_text")
_ISO_DATE: Final = re.compile(r"\d{4}-\d\d-\d\d")
_IDENTITY_PARTS: Final = (("first_name", "last_name"), ("first_name", "date_of_birth"), ("ni_number", "date_of_birth"))
_CHECK_DIGITS: Final = 4
"""Hexadecimal digits for each pair of details: enough to tell two people apart, and too few to recover a value."""
_MISSING: Final = "-"
_PLAIN_LETTERS: Final = str.maketrans(
    {"ł": "l", "ø": "o", "đ": "d", "æ": "ae", "œ": "oe", "\u0131": "i", "þ": "th", "ð": "d"}
)


@dataclass(frozen=True, slots=True)
class Tombstone:
    """All that is stored about an erased person. ``identity`` is from ``describe_identity``, or empty."""

    person_id: str
    erased_on: date
    file_no: int
    identity: str = ""
    is_announced: bool = False
    finished_on: date | None = None


def read_fields(message: Message) -> dict[str, str]:
    """Return the text fields of a record or an event. A person event gives those of its person."""
    try:
        body = msgspec.json.decode(message.body)
    except msgspec.DecodeError:
        return {}
    if not isinstance(body, dict):
        return {}
    fields = body["person"] if isinstance(body.get("person"), dict) else body
    return {name: value for name, value in fields.items() if isinstance(value, str)}


def get_owner(vpd: str, kind: str, fields: Fields) -> str:
    """Return the ID of the person whom a record or event of this type is about; empty if there is none."""
    if kind.startswith("non_staff."):
        return f"{NON_STAFF_PREFIX}{fields.get('reference', '')}"
    trust, _, person_id = fields.get("user_idnumber", "").partition("-")
    return person_id if trust == vpd else fields.get("person_id", "")


def list_mentioned(vpd: str, kind: str, fields: Fields) -> list[str]:
    """Return the IDs of the record's person and of their manager."""
    person_ids = (get_owner(vpd, kind, fields), fields.get(MANAGER_ID, ""))
    return [person_id for person_id in person_ids if person_id and "\0" not in person_id]


def screen(vpd: str, kind: str, fields: Fields, erased: Container[str]) -> Fields | None:
    """Return the record without data about erased people, or None if it is to be dropped."""
    if get_owner(vpd, kind, fields) in erased:
        # A confirmation file is matched only if all of its lines are stored.
        is_answer = kind.startswith("confirmation.") and UNTRANSLATED not in fields
        return _without(fields, *_ANSWER_DETAILS) if is_answer else None
    if MANAGER_NUMBER in fields and fields.get(MANAGER_ID) in erased:
        return _without(fields, MANAGER_NUMBER)
    return fields


def judge(kind: str, fields: Fields, file_no: int, tombstone: Tombstone, today: date) -> Verdict:
    """Decide what a record with an erased person's ID means. Their LMS account goes to whoever is let in under it."""
    # The details that follow an assignment may have been in ESR since before the erasure.
    since = date.min if tombstone.is_announced and kind == "person.upsert" else tombstone.erased_on
    if file_no < max(tombstone.file_no, 1) or not is_returning(kind, fields, since, today):
        return "erased"
    if not tombstone.identity:  # a trust may reissue its references, whereas ESR does not reuse a person ID by design
        return "contested" if kind == "non_staff.upsert" else "returned"
    if kind == "assignment.upsert":
        return "announced"
    is_same = is_same_identity(tombstone.identity, describe_identity(tombstone.person_id, fields))
    return "returned" if is_same else "contested"


def describe_identity(person_id: str, fields: Fields) -> str:
    """Return check digits for a person's names, birth date and NI number; empty if the record has none of them."""
    digits = []
    for names in _IDENTITY_PARTS:
        values = [_fold_name(fields.get(name, "")) if "name" in name else fields.get(name, "") for name in names]
        digest = hashlib.sha256("\n".join([person_id, *values]).lower().encode()).hexdigest()
        digits.append(digest[:_CHECK_DIGITS] if all(values) else _MISSING)
    return " ".join(digits) if set(digits) != {_MISSING} else ""


def _fold_name(name: str) -> str:
    """Never change the result, as a library might: an erased person's check digits cannot be calculated again."""
    return "".join(filter(str.isalpha, unicodedata.normalize("NFKD", name.casefold().translate(_PLAIN_LETTERS))))


def is_same_identity(known: str, given: str) -> bool:
    """Compare two results of ``describe_identity``.

    Relatives share a last name and twins a birth date, so only an NI number makes up for another first name.
    """
    if not given:
        return False
    names, birth, ni_number = (
        None if _MISSING in pair else pair[0] == pair[1] for pair in zip(known.split(), given.split(), strict=True)
    )
    return bool(ni_number or (names if birth is None else birth))


def is_returning(kind: str, fields: Fields, erased_on: date, today: date) -> bool:
    """Whether a record shows that an erased person works for the trust again, or has applied again.

    An assignment counts only if it is new, because ESR can leave a leaver's assignment open.
    """
    day = today.isoformat()
    if kind == "non_staff.upsert":
        end = fields.get("end", "")
        return not end or (bool(_ISO_DATE.fullmatch(end)) and end >= day)
    if (fields.get("effective_end") or day) < day:
        return False
    is_new = fields.get("effective_start", "") >= erased_on.isoformat()
    if kind == "assignment.upsert":
        return is_new and not fields.get("system_assignment_status", "").startswith("TERM")
    person_type = fields.get("system_person_type", "")
    if kind != "person.upsert" or person_type in _ENDED_TYPES:
        return False
    last_day = fields.get("actual_termination_date") or day
    has_left = fields.get("hire_date", "") <= last_day < day
    has_offer = person_type.endswith("APL") and fields.get("applicant_status") == OFFERED
    return is_new or has_offer or (person_type in _EMPLOYED_TYPES and not has_left)


def _without(fields: Fields, *names: str) -> Fields:
    return {name: value for name, value in fields.items() if name not in names}
