"""Stores incoming dead letters, a batch in a few statements."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from datetime import datetime
from typing import Any, Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.dead_letters.checking import Schemas
from services.console.identity import Identity, identify
from services.console.store import cause_of, find_by, staff_key
from shared.messaging.message import Message, derived_id

_PACK: Final = msgspec.msgpack.Encoder()
_UNCHECKED: Final = Schemas()

Key = tuple[str, str]
"""(trust, letter)."""

Named = tuple[str, Message]
"""A dead letter's id and message."""


async def keep(
    connection: AsyncConnection, letters: Sequence[Message], moment: datetime, schemas: Schemas = _UNCHECKED
) -> list[Key]:
    """Store dead letters, and reopen those that failed again after a replay; return the reopened ones.

    A dead letter that occurs twice in the batch is processed twice, in turn.
    """
    keys = {vpd: await staff_key(connection, vpd) for vpd in sorted({letter.vpd for letter in letters})}
    again: list[Key] = []
    for different in _rounds([(one.message_id, one) for one in letters]):
        again += await _keep(connection, different, moment, schemas, keys)
    return again


def _rounds(letters: Sequence[Named]) -> Iterator[list[Named]]:
    """Yield the dead letters in id order, as everywhere, in batches without duplicates."""
    waiting = sorted(letters, key=lambda one: (one[1].vpd, one[0]))
    while waiting:
        first = {(letter.vpd, name): letter for name, letter in reversed(waiting)}
        yield [(name, letter) for name, letter in waiting if first[letter.vpd, name] is letter]
        waiting = [(name, letter) for name, letter in waiting if first[letter.vpd, name] is not letter]


async def _keep(
    connection: AsyncConnection,
    named: Sequence[Named],
    moment: datetime,
    schemas: Schemas,
    keys: Mapping[str, bytes],
) -> list[Key]:
    found = [identify(keys[letter.vpd], letter, schemas.own_key(letter)) for _, letter in named]
    rows = [_row(name, letter, identity) for (name, letter), identity in zip(named, found, strict=True)]
    columns: dict[str, Any] = {name: [row[name] for row in rows] for name in rows[0]}
    kept = (await connection.execute(_KEEP, columns | {"at": moment})).all()
    pairs = zip(named, found, strict=True)
    await find_by(connection, [(one.vpd, hash_, name) for (name, one), identity in pairs for hash_ in identity.staff])
    again = [(row.vpd, row.id) for row in kept if row.again]
    if again:
        codes = {(one.vpd, name): one.code for name, one in named}
        said = {
            "vpd": [vpd for vpd, _ in again],
            "letter": [letter for _, letter in again],
            "code": [codes[key] for key in again],
        }
        await connection.execute(_FAILED, said | {"at": moment})
    if others := await _of_others(connection, named, {(row.vpd, row.id) for row in kept}):
        again += await _keep(connection, others, moment, schemas, keys)
    return again


async def _of_others(connection: AsyncConnection, named: Sequence[Named], kept: Collection[Key]) -> list[Named]:
    """Return, under new ids, the events whose id was taken by another queue's dead letter of the same event."""
    events = [(name, one) for name, one in named if not one.line and (one.vpd, name) not in kept]
    if not events:
        return []
    said = {"vpd": [one.vpd for _, one in events], "id": [name for name, _ in events]}
    queues = {(row.vpd, row.id): row.queue for row in await connection.execute(_QUEUES, said)}
    return [(derived_id(name, one.queue), one) for name, one in events if queues[one.vpd, name] != one.queue]


def _row(name: str, letter: Message, found: Identity) -> dict[str, Any]:
    return {
        "vpd": letter.vpd,
        "id": name,
        "queue": letter.queue,
        "type": letter.type,
        "code": letter.code,
        "reason": letter.reason,
        "stream": letter.stream,
        "file": letter.file,
        "file_no": letter.file_no,
        "line": letter.line,
        "replay": letter.replay,
        "message": _PACK.encode(letter),
        "cause": cause_of(letter.code, letter.queue, letter.type),
        "staff": " ".join(found.staff),
        "subject": found.subject,
    }


_QUEUES: Final = text(
    "SELECT d.vpd, d.id, d.queue FROM unnest(CAST(:vpd AS text[]), CAST(:id AS text[])) AS t(vpd, id) "
    "CROSS JOIN LATERAL (SELECT vpd, id, queue FROM console.dead_letters d "
    "WHERE (d.vpd, d.id) = (t.vpd, t.id) LIMIT 1) d"
)

_KEEP: Final = text(
    "INSERT INTO console.dead_letters AS held (vpd, id, state, queue, type, code, reason, stream, file, file_no, line, "
    "replay, failures, first_at, last_at, message, cause, staff, subject) "
    "SELECT t.vpd, t.id, 'open', t.queue, t.type, t.code, t.reason, t.stream, t.file, t.file_no, t.line, t.replay, 1, "
    ":at, :at, t.message, t.cause, string_to_array(t.staff, ' '), t.subject FROM unnest("
    "CAST(:vpd AS text[]), CAST(:id AS text[]), CAST(:queue AS text[]), CAST(:type AS text[]), CAST(:code AS text[]), "
    "CAST(:reason AS text[]), CAST(:stream AS text[]), CAST(:file AS text[]), CAST(:file_no AS bigint[]), "
    "CAST(:line AS int[]), CAST(:replay AS int[]), CAST(:message AS bytea[]), CAST(:cause AS text[]), "
    "CAST(:staff AS text[]), CAST(:subject AS text[])) AS t(vpd, id, queue, type, code, reason, stream, file, file_no, "
    "line, replay, message, cause, staff, subject) ORDER BY 1, 2 "
    "ON CONFLICT (vpd, id) DO UPDATE SET state = 'open', code = excluded.code, reason = excluded.reason, "
    "cause = excluded.code || ':' || held.queue || ':' || held.type, last_at = excluded.last_at, "
    "failures = held.failures + 1, outcome = '', closed_at = NULL "
    "WHERE (held.state = 'replayed' OR (held.state = 'resolved' AND held.outcome = 'parked')) "
    "AND held.replay <= excluded.replay AND (held.line > 0 OR held.queue = excluded.queue) "
    "RETURNING vpd, id, (xmax <> 0) AS again"
)
"""A parked line is not final: it can still fail when it is resumed."""

_FAILED: Final = text(
    "UPDATE console.operation_letters o SET state = 'failed', code = t.code, at = :at FROM unnest("
    "CAST(:vpd AS text[]), CAST(:letter AS text[]), CAST(:code AS text[])) AS t(vpd, letter, code) "
    "WHERE (o.vpd, o.letter) = (t.vpd, t.letter) AND o.state IN ('sent', 'quiet', 'parked') AND o.operation = ("
    "SELECT max(i.operation) FROM console.operation_letters i WHERE (i.vpd, i.letter) = (t.vpd, t.letter) "
    "AND i.state IN ('sent', 'quiet', 'parked'))"
)
