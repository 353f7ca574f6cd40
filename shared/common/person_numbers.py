"""The kinds of number by which a person is known, and how people write them. No I/O.

One person's ID can be another's employee number, so a number is only ever compared with those of its own kind.
"""

import hashlib
import re
from dataclasses import dataclass
from enum import StrEnum
from typing import Final, NewType

from shared.common.number_references import make_reference
from shared.events import NON_STAFF_PREFIX

PersonId = NewType("PersonId", str)
EmployeeNumber = NewType("EmployeeNumber", str)

_SPREADSHEET_MARKS: Final = re.compile(r"^'|(?<=[0-9])\.0+$")
_HASH_BYTES: Final = 16


class NumberKind(StrEnum):
    """A kind of number. Its value and a colon, written before a number, say that this kind is meant."""

    PERSON_ID = "id"
    EMPLOYEE = "employee"
    APPLICANT = "applicant"
    ASSIGNMENT = "assignment"
    FOREIGN = "lms"
    """An ID number in an LMS's record that does not begin with the trust's VPD, and so identifies nobody."""


@dataclass(frozen=True, slots=True)
class Number:
    """A number of a known kind."""

    kind: NumberKind
    value: str

    @property
    def folded(self) -> str:
        """The value without case, spaces and the leading zeros that spreadsheets drop."""
        value = "".join(self.value.lower().split())
        if self.kind is NumberKind.EMPLOYEE and (reference := make_reference(value)):
            return reference.partition(":")[2]
        return value.lstrip("0") or "0"

    @property
    def owner_id(self) -> PersonId:
        """The ID under which data is stored about someone who is known only by this number."""
        return PersonId(self.value if self.kind is NumberKind.PERSON_ID else f"{self.kind}:{self.folded}")


def refer_to(person_id: str) -> PersonId:
    """Return what to put in a request so that it can mean only this person ID."""
    return PersonId(f"{NumberKind.PERSON_ID}:{person_id}")


def as_entered(text: str) -> PersonId:
    """Return a user's name or number for a request. It is looked up before the request's handler sees it."""
    return PersonId(text)


def read_qualified(text: str) -> Number | None:
    """Return the number in a text such as ``employee:123``; None if the text names no kind."""
    prefix, _, value = text.partition(":")
    kinds = {kind.value: kind for kind in NumberKind}
    kind = kinds.get(prefix.strip().lower())
    return Number(kind, value.strip()) if kind and value.strip() else None


def read_person_id(text: str) -> PersonId | None:
    """Return the person ID in a result of ``refer_to``; None for any other text."""
    number = read_qualified(text)
    return PersonId(number.value) if number and number.kind is NumberKind.PERSON_ID else None


def read_owner(person_id: str) -> Number:
    """Return the number that a person ID stands for. The reverse of ``Number.owner_id``."""
    return read_qualified(person_id) or Number(NumberKind.PERSON_ID, person_id)


def list_readings(vpd: str, text: str) -> list[Number]:
    """Return every number that a text could be."""
    prefix = f"{vpd}-"  # as the LMS shows a person ID
    if qualified := read_qualified(text):
        is_id = qualified.kind is NumberKind.PERSON_ID
        return [Number(qualified.kind, qualified.value.removeprefix(prefix)) if is_id else qualified]
    value = _SPREADSHEET_MARKS.sub("", text.strip())
    if not value:
        return []
    others = [Number(kind, value) for kind in NumberKind if kind is not NumberKind.PERSON_ID]
    return [read_owner(value.removeprefix(prefix)), Number(NumberKind.PERSON_ID, NON_STAFF_PREFIX + value), *others]


def split_at_commas(text: str) -> list[str]:
    """Split a list of names, numbers and keys, unless it is one name such as ``Mockley, Myrtle``."""
    parts = [part.strip() for part in text.split(",")]
    is_one_name = len(parts) == 2 and ", " in text and not any(map(str.isdigit, text))
    if is_one_name and all(parts) and any(len(part.split()) == 1 for part in parts):
        return [text.strip()]
    return parts


def split_people(text: str) -> list[str]:
    """Split a list as ``split_at_commas`` does, and also between numbers that are separated by spaces."""
    entries = []
    for part in split_at_commas(text):
        words = part.split()
        if all(any(map(str.isdigit, word)) for word in words):
            entries += words
        else:
            entries.append(" ".join(words))
    return entries


def hash_number(key: bytes, vpd: str, number: Number) -> str:
    """Return a number's keyed hash, which differs from that of the same digits of another kind."""
    if number.kind is NumberKind.PERSON_ID:
        text = "staff\x1f" + number.value.strip().casefold().removeprefix(f"{vpd}-")
    else:
        text = f"{number.kind}\x1f{number.folded}"
    return hashlib.blake2b(text.encode(), key=key, digest_size=_HASH_BYTES).hexdigest()
