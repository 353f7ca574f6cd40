"""Keyed hashes of staff numbers and record keys, by which a dead letter is found without reading it.

Each trust has its own random key, so equal hashes reveal nothing across trusts, and an exported list cannot be searched
by trying numbers. Someone who can read the whole database needs no hash, because the record is stored beside it.
"""

import hashlib
import secrets
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final

import msgspec

from shared.common.number_references import list_spellings
from shared.esr.specification.layout import ANSWER_STREAM, FEED_STREAM
from shared.messaging.message import Message

STAFF_NUMBER_FIELDS: Final = ("person_id", "employee_number", "applicant_number", "assignment_number", "user_idnumber")
"""Record columns and event fields that identify a member of staff."""

KEY_BYTES: Final = 32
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


def generate_key() -> bytes:
    """Return a new key for one trust."""
    return secrets.token_bytes(KEY_BYTES)


def hash_staff_number(key: bytes, vpd: str, number: str) -> str:
    """Hash a staff number, ignoring a ``<trust>-`` prefix, surrounding spaces and case."""
    normalised = number.strip().casefold().removeprefix(f"{vpd}-")
    return hashlib.blake2b(f"staff\x1f{normalised}".encode(), key=key, digest_size=16).hexdigest()


def compute_search_hashes(key: bytes, message: Message, own_key: tuple[str, ...] = ()) -> SearchHashes:
    """Return a message's search hashes; ``own_key`` names the record's key columns, if it has any."""
    try:
        body = msgspec.json.decode(message.body)
    except msgspec.DecodeError:
        return SearchHashes((), "")
    numbers = {hash_staff_number(key, message.vpd, number) for number in _iter_staff_numbers(body, _MAX_DEPTH)}
    return SearchHashes(tuple(sorted(numbers)), _hash_record_key(key, message, body, own_key))


def _iter_staff_numbers(data: Any, depth: int) -> Iterator[str]:  # noqa: ANN401 - JSON
    if isinstance(data, Mapping) and depth:
        for name, value in data.items():
            if name in STAFF_NUMBER_FIELDS and isinstance(value, str) and value.strip():
                yield from list_spellings(value) or (value,)
            else:
                yield from _iter_staff_numbers(value, depth - 1)
    elif isinstance(data, list) and depth:
        for item in data:
            yield from _iter_staff_numbers(item, depth - 1)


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
