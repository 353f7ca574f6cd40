"""Recognises a failed record that a later file repeats, as nightly exports and ESR's full files do.

The first dead letter stands for all of them, and keeps its ID, age, owner and decision. Each repeat is stored too, but
closed, so that a redelivery or a resync finds it.
"""

from collections.abc import Sequence
from datetime import datetime
from typing import Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console import store
from shared.messaging.message import Message

REPEATED: Final = "repeated"
"""The outcome of a repeat."""


async def close_repeats(connection: AsyncConnection, new_letters: Sequence[tuple[str, Message]], now: datetime) -> None:
    """Close those of the new dead letters, given with their IDs, that are the same as one from another file."""
    for vpd in sorted({message.vpd for _, message in new_letters}):
        lines = {name: message for name, message in new_letters if message.vpd == vpd and message.line}
        if lines and (firsts := await _find_firsts(connection, vpd, lines)):
            await store.lock_letters(connection, vpd, firsts.values(), (store.LETTERS.c.id,))
            await store.update_letters(connection, vpd, sorted(set(firsts.values())), {"last_at": now})
            closed = {"state": "resolved", "outcome": REPEATED, "closed_at": now}
            await store.update_letters(connection, vpd, list(firsts), closed)


async def _find_firsts(connection: AsyncConnection, vpd: str, lines: dict[str, Message]) -> dict[str, str]:
    """Return the ID of the first dead letter for each repeat."""
    firsts: dict[str, str] = {}
    for row in await connection.execute(_ALIKE, {"vpd": vpd, "ids": list(lines)}):
        if _read_fields(store.decode_original(row)) == _read_fields(lines[row.repeat]):
            firsts.setdefault(row.repeat, row.id)
    return firsts


def _read_fields(message: Message) -> object:
    """An export's columns may change their order."""
    try:
        return msgspec.json.decode(message.body)
    except msgspec.DecodeError:
        return message.body


# A record that an operator has corrected stays corrected. One that was resolved otherwise and fails again is news.
_ALIKE: Final = text("""
SELECT n.id AS repeat, f.id, f.message FROM unnest(CAST(:ids AS text[])) AS t(id)
CROSS JOIN LATERAL (SELECT * FROM console.dead_letters WHERE vpd = :vpd AND id = t.id OFFSET 0) n
CROSS JOIN LATERAL (
    SELECT f.id, f.file_no, f.line, f.message, f.state, f.edits, f.outcome FROM console.dead_letters f
    WHERE f.vpd = :vpd AND f.subject = n.subject AND f.subject <> '' AND f.file <> n.file AND f.type = n.type OFFSET 0
) f
WHERE (f.state <> 'resolved' OR f.edits > 0 AND f.outcome IN ('applied', 'unchanged', 'parked'))
    AND (f.file_no < n.file_no OR f.id <> ALL(CAST(:ids AS text[])))
ORDER BY f.file_no, f.line
""")
