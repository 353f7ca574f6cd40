"""Keyed hashes of staff numbers and record keys, by which a dead letter is found without reading it."""

import hashlib
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final

import msgspec

from shared.common.person_numbers import Number, NumberKind, hash_number, read_owner
from shared.contracts.staff.lookup import PersonNumbers
from shared.esr.specification.layout import ANSWER_STREAM, FEED_STREAM
from shared.events import NON_STAFF_PREFIX
from shared.messaging.message import Message

_NUMBER_FIELDS: Final = {
    "employee_number": NumberKind.EMPLOYEE,
    "applicant_number": NumberKind.APPLICANT,
    "assignment_number": NumberKind.ASSIGNMENT,
}

_MAX_DEPTH: Final = 6

_LMS_KEY_COLUMNS: Final = {
    "completion": ("reference",),
    "certification": ("user_idnumber", "certification_idnumber", "completed_at"),
    "non_staff": ("reference",),
}
"""The key columns of rows in the LMS's files. The keys of ESR's records are in the profile."""


@dataclass(frozen=True, slots=True)
class SearchHashes:
    """The hashes stored with a dead letter. ``subject`` is empty if the message is not a record."""

    staff: tuple[str, ...]
    subject: str


def hash_person(key: bytes, vpd: str, person: PersonNumbers) -> list[str]:
    """Return the hashes of all of a person's IDs and numbers. Whatever has one of them concerns that person."""
    return sorted({hash_number(key, vpd, number) for number in person.list_numbers()})


def list_record_numbers(message: Message, fields: Mapping[str, object]) -> list[Number]:
    """Return the numbers by which one record of a message names its person."""
    values = {name: value.strip() for name, value in fields.items() if isinstance(value, str) and value.strip()}
    if message.type.startswith("non_staff."):  # a placement's employee number is another trust's
        reference = values.get("reference")
        return [Number(NumberKind.PERSON_ID, NON_STAFF_PREFIX + reference)] if reference else []
    numbers = [Number(kind, values[name]) for name, kind in _NUMBER_FIELDS.items() if name in values]
    if person_id := values.get("person_id"):
        numbers.append(read_owner(person_id))
    if idnumber := values.get("user_idnumber"):
        trust, _, owner = idnumber.partition("-")
        numbers.append(read_owner(owner) if trust == message.vpd and owner else Number(NumberKind.FOREIGN, idnumber))
    return numbers


def compute_search_hashes(key: bytes, message: Message, own_key: tuple[str, ...] = ()) -> SearchHashes:
    """Return a message's search hashes; ``own_key`` names the record's key columns, if it has any."""
    try:
        body = msgspec.json.decode(message.body)
    except msgspec.DecodeError:
        return SearchHashes((), "")
    numbers = [number for fields in _iter_records(body, _MAX_DEPTH) for number in list_record_numbers(message, fields)]
    hashes = {hash_number(key, message.vpd, number) for number in numbers}
    return SearchHashes(tuple(sorted(hashes)), _hash_record_key(key, message, body, own_key))


def _iter_records(data: object, depth: int) -> Iterator[Mapping[str, object]]:
    if isinstance(data, Mapping) and depth:
        yield data
        for value in data.values():
            yield from _iter_records(value, depth - 1)
    elif isinstance(data, list) and depth:
        for item in data:
            yield from _iter_records(item, depth - 1)


def _hash_record_key(key: bytes, message: Message, body: Any, own_key: tuple[str, ...]) -> str:  # noqa: ANN401 - JSON
    entity = message.type.partition(".")[0]
    names = _LMS_KEY_COLUMNS.get(entity, own_key) if message.stream not in (FEED_STREAM, ANSWER_STREAM) else own_key
    if not names or not isinstance(body, Mapping):
        return ""
    values = [str(body.get(name, "")) for name in names]
    if not values[0]:  # only the same record in every column is the same subject
        values = ["", *(f"{name}={value}" for name, value in sorted(body.items()))]
    joined = "\x1f".join(("subject", entity, *values))
    return hashlib.blake2b(joined.encode(), key=key, digest_size=16).hexdigest()
