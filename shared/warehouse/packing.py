"""Packs one person's rows of a table into the value that is stored. No I/O.

A *stamp* is a short text that changes whenever those rows may have, so that a night handles only such people.
"""

import hashlib
import zlib
from base64 import b64decode, b64encode
from collections.abc import Mapping, Sequence
from functools import cache
from typing import Any, Final, TypeVar

import msgspec

from shared.warehouse.tables import TABLES, Row

AnyRow = TypeVar("AnyRow", bound=Row)

_STAMP_BYTES: Final = 12


def pack(rows: Sequence[Row]) -> bytes:
    """Return the stored form."""
    return zlib.compress(msgspec.json.encode(rows))


NO_ROWS: Final = pack([])


def unpack(kind: type[AnyRow], content: bytes | None) -> list[AnyRow]:
    """Return the rows that were packed, or none."""
    return _get_decoder(kind).decode(zlib.decompress(content)) if content else []


def to_text(packed: Mapping[str, bytes]) -> dict[str, str]:
    """Return people's packed rows as one service sends them to another."""
    return {person_id: b64encode(content).decode() for person_id, content in packed.items()}


def from_text(sent: Mapping[str, str]) -> dict[str, bytes]:
    """Undo ``to_text``."""
    return {person_id: b64decode(text) for person_id, text in sent.items()}


def make_stamp(value: object) -> str:
    """Return the stamp of some rows, or of all that they are made from."""
    return hashlib.sha256(msgspec.json.encode(value)).digest()[:_STAMP_BYTES].hex()


def unpack_stored(stored: Mapping[str, Any]) -> dict[str, Any]:
    """Return a database row for a subject access export, with named values in place of its ``content``."""
    rows = unpack(TABLES[stored["name"]].row, stored["content"])
    return {**stored, "content": [msgspec.structs.asdict(row) for row in rows]}


@cache
def _get_decoder(kind: type[Row]) -> msgspec.json.Decoder[Any]:
    return msgspec.json.Decoder(list[kind])  # type: ignore[valid-type]
