"""Assigns sequence numbers to the events derived from a file, so that a consumer can tell when it has them all.

A file's events come from many transactions on many replicas, and may be delivered in any order. Each therefore gets the
next number of its shard in the transaction that emits it. The counter stays locked until the commit, so numbers have no
gaps and a failed transaction returns its numbers. A shard corresponds roughly to a database session, so replicas rarely
wait for each other here.

A transaction that sets outcomes for a file's lines publishes the file's counters (watermarks) with them. By then it has
locked the people concerned, so the counters cover all earlier events about them, including those from transactions that
handled no line of that file: a date-driven change, or a duplicate record of an older file. Later events of a file are
not caused by its lines, and nothing waits for them.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from typing import Final

from msgspec.structs import replace
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.db.conditions import has_rows
from shared.db.ledger import FileKey
from shared.messaging.message import Message
from shared.messaging.topology import EVENTS

SEQUENCED_SERVICES: Final = frozenset({"people", "competency"})
"""Services whose events are numbered, because they cause effects that wait for the whole file."""

SHARDS: Final = 64

RETENTION_DAYS: Final = 30
"""How long the counters of an older file are kept. By then all its events have been received."""

FileNumber = tuple[str, str, int]
"""(trust, stream, number)."""

Watermark = tuple[int, int, int]
"""A shard, its event count, and the number up to which events were republished under later numbers."""


def has_old_counters(schema: str) -> str:
    """Return the SQL condition that a week's counters can be pruned, which is worth a scheduled step."""
    is_old = f"told_at < now() - interval '{RETENTION_DAYS + 7} days'"
    return has_rows(f"{schema}.told t", f"{is_old} AND {_IS_REPLACED.format(schema=schema)}")


class EventSequencer:
    """Assigns gapless sequence numbers per source file and shard, using one schema's table ``told``."""

    def __init__(self, schema: str) -> None:
        self._number = text(_NUMBER.format(schema=schema))
        self._mark = text(_MARK.format(schema=schema))
        self._finish_republish = text(_FINISH_REPUBLISH.format(schema=schema))
        self._prune = text(_PRUNE.format(schema=schema))

    async def assign_numbers(
        self, connection: AsyncConnection, messages: Sequence[Message], files: Mapping[FileKey, FileNumber]
    ) -> tuple[list[Message], dict[FileKey, list[Watermark]]]:
        """Return the messages with sequence numbers, and the resulting watermarks of ``files``.

        Call this last in a transaction, because it takes locks that others wait for.
        """
        new_events = Counter(key for message in messages if (key := _source_file(message)))
        if not new_events and not files:
            return list(messages), {}
        names = {key: message.file for message in messages if (key := _source_file(message))}
        names |= {number: name for (_, name), number in files.items()}
        ordered = sorted(names)
        handled = set(files.values())
        params = {
            "vpd": [vpd for vpd, _, _ in ordered],
            "stream": [stream for _, stream, _ in ordered],
            "file_no": [number for _, _, number in ordered],
            "file": [names[key] for key in ordered],
            "events": [new_events[key] for key in ordered],
            "settled": [key in handled for key in ordered],
        }
        counts: dict[FileNumber, list[Watermark]] = {key: [] for key in ordered}
        last_numbers: dict[FileNumber, tuple[int, int]] = {}
        for vpd, stream, number, shard, count, republished, is_own_shard in await connection.execute(
            self._number, params
        ):
            key = (vpd, stream, number)
            counts[key].append((shard, count, republished))
            if is_own_shard:
                last_numbers[key] = (shard, count - new_events[key])
        return _apply_numbers(messages, last_numbers), {file: sorted(counts[number]) for file, number in files.items()}

    async def start_republish(self, connection: AsyncConnection, vpds: Iterable[str]) -> None:
        """Record the trusts' current counters before their state is republished."""
        await connection.execute(self._mark, {"vpd": sorted(set(vpds))})

    async def finish_republish(self, connection: AsyncConnection) -> dict[FileKey, list[Watermark]]:
        """Record which republishes have finished; return the watermarks of those files.

        Numbers up to the mark may never arrive. Their content was republished under later numbers, which replace them.
        """
        watermarks: dict[FileKey, list[Watermark]] = {}
        for vpd, file, shard, count, republished in await connection.execute(self._finish_republish):
            watermarks.setdefault((vpd, file), []).append((shard, count, republished))
        return watermarks

    async def prune(self, connection: AsyncConnection, vpd: str) -> None:
        """Delete a trust's old counters."""
        await connection.execute(self._prune, {"vpd": vpd, "days": RETENTION_DAYS})


def _source_file(message: Message) -> FileNumber | None:
    """Return the file that an event derives from; None for other messages and for events without a file."""
    if message.file_no and message.exchange == EVENTS:
        return (message.vpd, message.stream, message.file_no)
    return None


def _apply_numbers(messages: Sequence[Message], last: dict[FileNumber, tuple[int, int]]) -> list[Message]:
    """Return the messages, with each file's events numbered on from its ``last``."""
    numbered: list[Message] = []
    for message in messages:
        if key := _source_file(message):
            shard, number = last[key]
            last[key] = (shard, number + 1)
            numbered.append(replace(message, told=f"{shard}.{number + 1}"))
        else:
            numbered.append(message)
    return numbered


_OWN_SHARD: Final = f"pg_backend_pid() % {SHARDS}"

_NUMBER: Final = f"""
WITH said AS MATERIALIZED (
    SELECT * FROM unnest(
        CAST(:vpd AS text[]), CAST(:stream AS text[]), CAST(:file_no AS bigint[]),
        CAST(:file AS text[]), CAST(:events AS int[]), CAST(:settled AS boolean[])
    ) AS t(vpd, stream, file_no, file, events, settled)
), mine AS (
    INSERT INTO {{schema}}.told AS held (vpd, stream, file_no, shard, file, count)
    SELECT vpd, stream, file_no, {_OWN_SHARD}, file, events FROM said WHERE events > 0 ORDER BY 1, 2, 3
    ON CONFLICT (vpd, stream, file_no, shard) DO UPDATE SET count = held.count + excluded.count, told_at = now(),
        file = GREATEST(held.file, excluded.file)
    RETURNING vpd, stream, file_no, shard, count, again
)
SELECT *, true FROM mine
UNION ALL
SELECT o.vpd, o.stream, o.file_no, o.shard, o.count, o.again, false FROM said
JOIN {{schema}}.told o USING (vpd, stream, file_no)
WHERE said.settled AND (said.events = 0 OR o.shard <> {_OWN_SHARD})
"""
"""Republished events have only their file's number, not its name."""

_LOCKED: Final = "ORDER BY vpd, stream, file_no, shard FOR UPDATE"
_SAME: Final = "(t.vpd, t.stream, t.file_no, t.shard) = (l.vpd, l.stream, l.file_no, l.shard)"

_MARK: Final = f"""
WITH l AS MATERIALIZED (SELECT * FROM {{schema}}.told WHERE vpd = ANY(CAST(:vpd AS text[])) {_LOCKED})
UPDATE {{schema}}.told t SET marked = l.count FROM l WHERE {_SAME}
"""

_FINISH_REPUBLISH: Final = f"""
WITH l AS MATERIALIZED (
    SELECT * FROM {{schema}}.told m
    WHERE marked IS NOT NULL AND NOT EXISTS (SELECT FROM {{schema}}.retellings r WHERE r.vpd = m.vpd) {_LOCKED}
), risen AS (
    UPDATE {{schema}}.told t SET again = l.marked, marked = NULL FROM l WHERE {_SAME}
    RETURNING t.vpd, t.stream, t.file_no, t.shard, t.again
)
SELECT f.vpd, f.file, t.shard, t.count, COALESCE(risen.again, t.again) AS again
FROM (SELECT vpd, stream, file_no, max(file) AS file FROM {{schema}}.told
    WHERE (vpd, stream, file_no) IN (SELECT vpd, stream, file_no FROM risen) GROUP BY 1, 2, 3) f
JOIN {{schema}}.told t USING (vpd, stream, file_no) LEFT JOIN risen USING (vpd, stream, file_no, shard)
WHERE f.file <> '' ORDER BY 1, 2, 3
"""

_IS_REPLACED: Final = "file_no < (SELECT max(file_no) FROM {schema}.told n WHERE (n.vpd, n.stream) = (t.vpd, t.stream))"

_PRUNE: Final = f"""
DELETE FROM {{schema}}.told t WHERE vpd = :vpd AND told_at < now() - make_interval(days => :days) AND {_IS_REPLACED}
"""
"""A file in progress is the newest of its stream, so no counter that may still be needed is deleted."""
