"""Tracks the received events of each file, so that work on the whole file starts only after the last one.

``FileCompleted`` carries the number of events derived from a file (``shared.db.numbered.told``). It can arrive before
the last of them, because another replica is still handling one or a full queue refused one for a while. A file's
barrier opens when all have been received and the previous file's barrier is open.
"""

from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from datetime import timedelta
from itertools import groupby
from typing import Any, Final

import structlog
from sqlalchemy import MetaData, text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.db import tables
from shared.db.bulk import build_bulk_insert
from shared.db.unit import Work
from shared.events import FileCompleted
from shared.messaging.message import Message
from shared.metrics.registry import Metrics

PATIENCE: Final = timedelta(hours=1)
"""How long a file waits without a further event before the rest are assumed lost.

RabbitMQ takes a message back from a hung consumer after half an hour, so another one has it within an hour.
"""

log = structlog.get_logger(__name__)

_Counter = tuple[str, str, int, str, int]
"""(trust, stream, file number, service, shard)."""


@dataclass(slots=True)
class _News:
    """A batch's updates to one counter. ``expected`` is 0 while the total is unknown."""

    ranges: list[tuple[int, int]]
    told: int = 0


@dataclass(frozen=True, slots=True)
class Gate:
    """The closed barrier of a complete file."""

    vpd: str
    stream: str
    file_no: int
    previous: int
    upto: int
    """The newest file of the stream whose barrier is open."""
    heard: bool
    silent: bool


class Heard:
    """The tables ``heard``, ``waiting`` and ``gates`` of one schema, for the events of ``services``."""

    def __init__(self, schema: str, services: Collection[str]) -> None:
        self._services = frozenset(services)
        self._note = text(_NOTE.format(schema=schema))
        self._wait = text(_WAIT.format(schema=schema))
        self._shut = text(_SHUT.format(schema=schema))
        self._open = build_bulk_insert(
            tables.gates(MetaData(schema=schema)),
            ("vpd", "stream", "upto"),
            on_conflict="update",
            update_if="held.upto < excluded.upto",
            sort=True,
        )
        keys = {"waiting": "vpd, stream, file_no", "heard": "vpd, stream, file_no, service, shard"}
        self._forget = [text(_FORGET.format(schema=schema, table=table, key=key)) for table, key in keys.items()]

    async def note(
        self, connection: AsyncConnection, messages: Iterable[Message], completed: Iterable[FileCompleted] = ()
    ) -> None:
        """Record the received events and the completed files.

        Call this last in the transaction that handled the events, because it takes locks that others wait for.
        """
        news = _news(messages)
        files = {(one.vpd, one.cause.stream, one.cause.file_no): one for one in completed}
        for key, one in files.items():
            for said in one.told:
                if said.service in self._services:
                    counter = news.setdefault((*key, said.service, said.shard), _News([]))
                    counter.told = max(counter.told, said.count)
                    if said.again:
                        counter.ranges.append((1, said.again))
        if news:
            of = _columns(("vpd", "stream", "file_no", "service", "shard"), sorted(news))
            of["numbers"] = [_multirange(news[key].ranges) for key in sorted(news)]
            await connection.execute(self._note, of | {"told": [news[key].told for key in sorted(news)]})
        if files:
            of = _columns(("vpd", "stream", "file_no"), sorted(files))
            await connection.execute(self._wait, of | {"previous": [files[key].previous for key in sorted(files)]})

    async def give_up(self, work: Work, message: Message, queue: str, error: Exception) -> None:
        """Dead-letter an event that can never be handled, and count it as received so that nothing waits for it."""
        async with work.unit() as unit:
            unit.dead_letter(message, queue, error)
            await self.note(unit.connection, [message])

    async def open(self, connection: AsyncConnection, metrics: Metrics) -> tuple[list[Gate], list[Gate]]:
        """Open the barriers of files whose events have all arrived; return the opened and the still closed ones.

        Two transactions that each record a last event cannot see each other's, so call this after committing: the later
        call sees both.
        """
        rows = await connection.execute(self._shut, {"patience": PATIENCE})
        opened: list[Gate] = []
        shut: list[Gate] = []
        for _, files in groupby((Gate(*row) for row in rows), key=lambda one: (one.vpd, one.stream)):
            gates = list(files)
            number = passed(gates)
            opened += gates[:number]
            shut += gates[number:]
        for one in opened:
            if one.silent:
                metrics.gates_forced.labels(one.vpd).inc()
                log.warning("events of a file never came; what rests on it begins", vpd=one.vpd, file_no=one.file_no)
        if opened:
            upto = {(one.vpd, one.stream): one.file_no for one in opened}
            columns = {"vpd": [vpd for vpd, _ in upto], "stream": [stream for _, stream in upto]}
            await connection.execute(self._open, columns | {"upto": list(upto.values())})
            for statement in self._forget:
                await connection.execute(statement, columns)
        return opened, shut


def passed(gates: Sequence[Gate]) -> int:
    """Return how many of a stream's closed barriers, oldest first, can open.

    A file's events may all have arrived before anything about the previous file, even that it is complete.
    """
    upto = gates[0].upto
    for number, one in enumerate(gates):
        if not (one.silent or (one.heard and one.previous <= upto)):
            return number
        upto = one.file_no
    return len(gates)


def _news(messages: Iterable[Message]) -> dict[_Counter, _News]:
    numbers: dict[_Counter, list[int]] = defaultdict(list)
    for one in messages:
        if one.told:
            shard, _, number = one.told.partition(".")
            service = one.type.partition(".")[0]
            numbers[one.vpd, one.stream, one.file_no, service, int(shard)].append(int(number))
    return {key: _News([(number, number) for number in found]) for key, found in numbers.items()}


def _columns(names: Sequence[str], keys: Sequence[tuple[str | int, ...]]) -> dict[str, list[Any]]:
    return {name: [key[place] for key in keys] for place, name in enumerate(names)}


def _multirange(ranges: Iterable[tuple[int, int]]) -> str:
    """Merge adjacent inclusive ranges and format them as a PostgreSQL multirange."""
    found: list[tuple[int, int]] = []
    for first, last in sorted(ranges):
        if found and first <= found[-1][1] + 1:
            found[-1] = (found[-1][0], max(found[-1][1], last))
        else:
            found.append((first, last))
    return "{" + ",".join(f"[{first},{last}]" for first, last in found) + "}"


_NOTE: Final = """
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

_WAIT: Final = """
INSERT INTO {schema}.waiting (vpd, stream, file_no, previous)
SELECT vpd, stream, file_no, previous FROM unnest(CAST(:vpd AS text[]), CAST(:stream AS text[]),
    CAST(:file_no AS bigint[]), CAST(:previous AS bigint[])) AS t(vpd, stream, file_no, previous)
WHERE file_no > COALESCE((SELECT g.upto FROM {schema}.gates g WHERE (g.vpd, g.stream) = (t.vpd, t.stream)), 0)
ORDER BY 1, 2, 3 ON CONFLICT DO NOTHING
"""

_SHUT: Final = """
SELECT w.vpd, w.stream, w.file_no, w.previous, COALESCE(g.upto, 0), h.in_full,
    h.last < now() - CAST(:patience AS interval)
FROM {schema}.waiting w LEFT JOIN {schema}.gates g USING (vpd, stream) CROSS JOIN LATERAL (
    SELECT COALESCE(bool_and(h.numbers @> int4range(1, h.told, '[]')) FILTER (WHERE h.told > 0), true) AS in_full,
        GREATEST(w.heard_at, max(h.heard_at)) AS last
    FROM {schema}.heard h WHERE (h.vpd, h.stream, h.file_no) = (w.vpd, w.stream, w.file_no)) h
WHERE w.file_no > COALESCE(g.upto, 0) ORDER BY w.vpd, w.stream, w.file_no
"""


_FORGET: Final = """
DELETE FROM {schema}.{table} WHERE ({key}) IN (
    SELECT {key} FROM {schema}.{table} t JOIN {schema}.gates g USING (vpd, stream)
    JOIN unnest(CAST(:vpd AS text[]), CAST(:stream AS text[])) o(vpd, stream) USING (vpd, stream)
    WHERE t.file_no <= g.upto FOR UPDATE OF t SKIP LOCKED)
"""
"""A row that is locked, because an event arrived twice, is deleted with the next file."""
