"""Tracks the received events of each file, so that work on the whole file starts only after the last one.

``FileCompleted`` carries the number of events derived from a file (``shared.db.sequencing.sequencer``). It can arrive
before the last of them, because another replica is still handling one or a full queue refused one for a while. A file's
barrier opens when all have been received and the previous file's barrier is open.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from datetime import timedelta
from itertools import groupby
from typing import Final

import structlog
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.common.metrics.registry import Metrics
from shared.db.bulk import to_columns
from shared.db.conditions import has_rows
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.events import FileCompleted
from shared.messaging.message import Message

BARRIER_TIMEOUT: Final = timedelta(hours=1)
"""How long a file waits without a further event before the rest are assumed lost.

RabbitMQ takes a message back from a hung consumer after half an hour, so another one has it within an hour.
"""

log = structlog.get_logger(__name__)

_CounterKey = tuple[str, str, int, str, int]
"""A (VPD, stream, file number, service, shard) tuple."""


@dataclass(slots=True)
class _CounterUpdate:
    """A batch's updates to one counter. ``expected`` is 0 while the total is unknown."""

    ranges: list[tuple[int, int]]
    expected: int = 0


@dataclass(frozen=True, slots=True)
class FileBarrier:
    """The closed barrier of a complete file."""

    vpd: str
    stream: str
    file_no: int
    previous: int
    upto: int
    """The newest file of the stream whose barrier is open."""
    all_received: bool
    timed_out: bool


class BarrierStore:
    """The tables ``heard``, ``waiting`` and ``gates`` of one schema, for the events of ``services``."""

    def __init__(self, schema: str, services: Collection[str]) -> None:
        self._services = frozenset(services)
        self.has_closed = has_rows(f"{schema}.waiting")
        self._record_received = text(_RECORD_RECEIVED.format(schema=schema))
        self._select_closed = text(_SELECT_CLOSED.format(schema=schema))
        self._open = text(
            _OPEN.format(
                schema=schema,
                prune_waiting=_PRUNE.format(schema=schema, table="waiting", key="vpd, stream, file_no"),
                prune_heard=_PRUNE.format(schema=schema, table="heard", key="vpd, stream, file_no, service, shard"),
            )
        )

    async def record_received(
        self, connection: AsyncConnection, messages: Iterable[Message], completed: Iterable[FileCompleted] = ()
    ) -> None:
        """Record the received events and the completed files.

        Call this last in the transaction that handled the events, because it takes locks that others wait for.
        """
        updates = _collect_updates(messages)
        files = {(event.vpd, event.cause.stream, event.cause.file_no): event for event in completed}
        for key, event in files.items():
            for watermark in event.told:
                if watermark.service in self._services:
                    counter = updates.setdefault((*key, watermark.service, watermark.shard), _CounterUpdate([]))
                    counter.expected = max(counter.expected, watermark.count)
                    if watermark.again:
                        counter.ranges.append((1, watermark.again))
        if not (updates or files):
            return
        params = to_columns(("vpd", "stream", "file_no", "service", "shard"), sorted(updates))
        params["numbers"] = [_multirange(updates[key].ranges) for key in sorted(updates)]
        params["told"] = [updates[key].expected for key in sorted(updates)]
        params |= to_columns(("completed_vpd", "completed_stream", "completed_no"), sorted(files))
        params["previous"] = [files[key].previous for key in sorted(files)]
        await connection.execute(self._record_received, params)

    async def dead_letter(self, work: UnitOfWorkFactory, message: Message, queue: str, error: Exception) -> None:
        """Dead-letter an event that can never be handled, and count it as received so that nothing waits for it."""
        async with work.unit() as uow:
            uow.dead_letter(message, queue, error)
            await self.record_received(uow.connection, [message])

    async def open_ready(
        self, connection: AsyncConnection, metrics: Metrics
    ) -> tuple[list[FileBarrier], list[FileBarrier]]:
        """Open the barriers of files whose events have all arrived; return the opened and the still closed ones.

        Two transactions that each record a last event cannot see each other's, so call this after committing: the later
        call sees both.
        """
        rows = await connection.execute(self._select_closed, {"patience": BARRIER_TIMEOUT})
        opened: list[FileBarrier] = []
        closed: list[FileBarrier] = []
        for _, files in groupby((FileBarrier(*row) for row in rows), key=lambda barrier: (barrier.vpd, barrier.stream)):
            barriers = list(files)
            number = count_openable(barriers)
            opened += barriers[:number]
            closed += barriers[number:]
        for barrier in opened:
            if barrier.timed_out:
                metrics.gates_forced.labels(barrier.vpd).inc()
                log.warning(
                    "timed out waiting for a file's events; continuing without them",
                    vpd=barrier.vpd,
                    file_no=barrier.file_no,
                )
        if opened:
            upto = {(barrier.vpd, barrier.stream): barrier.file_no for barrier in opened}
            columns = {"vpd": [vpd for vpd, _ in upto], "stream": [stream for _, stream in upto]}
            await connection.execute(self._open, columns | {"upto": list(upto.values())})
        return opened, closed


def count_openable(barriers: Sequence[FileBarrier]) -> int:
    """Return how many of a stream's closed barriers, oldest first, can open.

    A file's events may all have arrived before anything about the previous file, even that it is complete.
    """
    upto = barriers[0].upto
    for number, barrier in enumerate(barriers):
        if not (barrier.timed_out or (barrier.all_received and barrier.previous <= upto)):
            return number
        upto = barrier.file_no
    return len(barriers)


def _collect_updates(messages: Iterable[Message]) -> dict[_CounterKey, _CounterUpdate]:
    numbers: dict[_CounterKey, list[int]] = defaultdict(list)
    for message in messages:
        if message.told:
            shard, _, number = message.told.partition(".")
            service = message.type.partition(".")[0]
            numbers[message.vpd, message.stream, message.file_no, service, int(shard)].append(int(number))
    return {key: _CounterUpdate([(number, number) for number in received]) for key, received in numbers.items()}


def _multirange(ranges: Iterable[tuple[int, int]]) -> str:
    """Merge adjacent inclusive ranges and format them as a PostgreSQL multirange."""
    merged: list[tuple[int, int]] = []
    for first, last in sorted(ranges):
        if merged and first <= merged[-1][1] + 1:
            merged[-1] = (merged[-1][0], max(merged[-1][1], last))
        else:
            merged.append((first, last))
    return "{" + ",".join(f"[{first},{last}]" for first, last in merged) + "}"


_RECORD_RECEIVED: Final = """
WITH completed AS (
    INSERT INTO {schema}.waiting (vpd, stream, file_no, previous)
    SELECT * FROM unnest(CAST(:completed_vpd AS text[]), CAST(:completed_stream AS text[]),
        CAST(:completed_no AS bigint[]), CAST(:previous AS bigint[])) AS t(vpd, stream, file_no, previous)
    WHERE file_no > COALESCE((SELECT g.upto FROM {schema}.gates g WHERE (g.vpd, g.stream) = (t.vpd, t.stream)), 0)
    ORDER BY 1, 2, 3 ON CONFLICT DO NOTHING
)
INSERT INTO {schema}.heard AS held (vpd, stream, file_no, service, shard, numbers, told)
SELECT vpd, stream, file_no, service, shard, CAST(numbers AS int4multirange), told
FROM unnest(CAST(:vpd AS text[]), CAST(:stream AS text[]), CAST(:file_no AS bigint[]), CAST(:service AS text[]),
    CAST(:shard AS int[]), CAST(:numbers AS text[]), CAST(:told AS int[]))
    AS t(vpd, stream, file_no, service, shard, numbers, told)
WHERE file_no > COALESCE((SELECT g.upto FROM {schema}.gates g WHERE (g.vpd, g.stream) = (t.vpd, t.stream)), 0)
ORDER BY 1, 2, 3, 4, 5
ON CONFLICT (vpd, stream, file_no, service, shard) DO UPDATE SET numbers = held.numbers + excluded.numbers,
    told = GREATEST(held.told, excluded.told), heard_at = now()
"""
"""Events of a file whose barrier is open no longer need to be recorded."""


_SELECT_CLOSED: Final = """
SELECT w.vpd, w.stream, w.file_no, w.previous, COALESCE(g.upto, 0), h.in_full,
    h.last < now() - CAST(:patience AS interval)
FROM {schema}.waiting w LEFT JOIN {schema}.gates g USING (vpd, stream) CROSS JOIN LATERAL (
    SELECT COALESCE(bool_and(h.numbers @> int4range(1, h.told, '[]')) FILTER (WHERE h.told > 0), true) AS in_full,
        GREATEST(w.heard_at, max(h.heard_at)) AS last
    FROM {schema}.heard h WHERE (h.vpd, h.stream, h.file_no) = (w.vpd, w.stream, w.file_no)) h
WHERE w.file_no > COALESCE(g.upto, 0) ORDER BY w.vpd, w.stream, w.file_no
"""


_OPEN: Final = """
WITH opened AS (
    SELECT * FROM unnest(CAST(:vpd AS text[]), CAST(:stream AS text[]), CAST(:upto AS bigint[])) AS t(vpd, stream, upto)
), pruned_waiting AS ({prune_waiting}), pruned_heard AS ({prune_heard})
INSERT INTO {schema}.gates AS held (vpd, stream, upto) SELECT * FROM opened ORDER BY 1, 2
ON CONFLICT (vpd, stream) DO UPDATE SET upto = excluded.upto WHERE held.upto < excluded.upto
"""

_PRUNE: Final = """
DELETE FROM {schema}.{table} WHERE ({key}) IN (
    SELECT {key} FROM {schema}.{table} t JOIN opened USING (vpd, stream)
    WHERE t.file_no <= opened.upto FOR UPDATE OF t SKIP LOCKED)
"""
"""A row that is locked, because an event arrived twice, is deleted with the next file."""
