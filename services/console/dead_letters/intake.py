"""Stores incoming dead letters, a batch in a few statements."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from datetime import datetime
from typing import Any, Final

import msgspec
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.dead_letters.repeats import close_repeats
from services.console.dead_letters.validation import RecordValidator
from services.console.search_hashes import SearchHashes, compute_search_hashes
from services.console.store import add_staff_hashes, make_cause
from shared.audit.hashes import get_or_create_staff_key
from shared.db.bulk import execute_bulk
from shared.messaging.message import Message, derived_id

_PACK: Final = msgspec.msgpack.Encoder()
_UNCHECKED: Final = RecordValidator()

LetterKey = tuple[str, str]
"""(trust, letter)."""

IdentifiedLetter = tuple[str, Message]
"""A dead letter's id and message."""


async def store_letters(
    connection: AsyncConnection, letters: Sequence[Message], now: datetime, schemas: RecordValidator = _UNCHECKED
) -> list[LetterKey]:
    """Store dead letters, and reopen those that failed again after a replay; return the reopened ones.

    A dead letter that occurs twice in the batch is processed twice, in turn.
    """
    vpds = sorted({letter.vpd for letter in letters})
    keys = {vpd: await get_or_create_staff_key(connection, vpd) for vpd in vpds}
    reopened: list[LetterKey] = []
    for distinct in _split_duplicates([(message.message_id, message) for message in letters]):
        reopened += await _store_distinct(connection, distinct, now, schemas, keys)
    return reopened


def _split_duplicates(letters: Sequence[IdentifiedLetter]) -> Iterator[list[IdentifiedLetter]]:
    """Yield the dead letters in id order, as everywhere, in batches without duplicates."""
    waiting = sorted(letters, key=lambda item: (item[1].vpd, item[0]))
    while waiting:
        first = {(letter.vpd, name): letter for name, letter in reversed(waiting)}
        yield [(name, letter) for name, letter in waiting if first[letter.vpd, name] is letter]
        waiting = [(name, letter) for name, letter in waiting if first[letter.vpd, name] is not letter]


async def _store_distinct(
    connection: AsyncConnection,
    batch: Sequence[IdentifiedLetter],
    now: datetime,
    schemas: RecordValidator,
    keys: Mapping[str, bytes],
) -> list[LetterKey]:
    hashes = [compute_search_hashes(keys[letter.vpd], letter, schemas.get_key_columns(letter)) for _, letter in batch]
    rows = [_to_row(name, letter, identity) for (name, letter), identity in zip(batch, hashes, strict=True)]
    columns: dict[str, Any] = {name: [row[name] for row in rows] for name in rows[0]}
    stored = (await connection.execute(_UPSERT, columns | {"at": now})).all()
    staff_rows = []
    for (name, message), identity in zip(batch, hashes, strict=True):
        staff_rows += [(message.vpd, staff_hash, name) for staff_hash in identity.staff]
    await add_staff_hashes(connection, staff_rows)
    added = {(row.vpd, row.id) for row in stored if not row.again}
    await close_repeats(connection, [(name, letter) for name, letter in batch if (letter.vpd, name) in added], now)
    reopened = [(row.vpd, row.id) for row in stored if row.again]
    codes = {(message.vpd, name): message.code for name, message in batch}
    failed_again = [(vpd, letter, codes[vpd, letter]) for vpd, letter in reopened]
    await execute_bulk(connection, _FAILED, ("vpd", "letter", "code"), failed_again, at=now)
    others = await _rekey_conflicts(connection, batch, {(row.vpd, row.id) for row in stored})
    if others:
        reopened += await _store_distinct(connection, others, now, schemas, keys)
    return reopened


async def _rekey_conflicts(
    connection: AsyncConnection, batch: Sequence[IdentifiedLetter], stored: Collection[LetterKey]
) -> list[IdentifiedLetter]:
    """Return, under new ids, the events whose id was taken by another queue's dead letter of the same event."""
    events = [(name, message) for name, message in batch if not message.line and (message.vpd, name) not in stored]
    rows = await execute_bulk(connection, _QUEUES, ("vpd", "id"), [(message.vpd, name) for name, message in events])
    queues = {(row.vpd, row.id): row.queue for row in rows}
    return [
        (derived_id(name, message.queue), message)
        for name, message in events
        if queues[message.vpd, name] != message.queue
    ]


def _to_row(name: str, letter: Message, hashes: SearchHashes) -> dict[str, Any]:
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
        "cause": make_cause(letter.code, letter.queue, letter.type),
        "staff": " ".join(hashes.staff),
        "subject": hashes.subject,
    }


_QUEUES: Final = text(
    "SELECT d.vpd, d.id, d.queue FROM unnest(CAST(:vpd AS text[]), CAST(:id AS text[])) AS t(vpd, id) "
    "CROSS JOIN LATERAL (SELECT vpd, id, queue FROM console.dead_letters d "
    "WHERE (d.vpd, d.id) = (t.vpd, t.id) LIMIT 1) d"
)

_UPSERT: Final = text(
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
