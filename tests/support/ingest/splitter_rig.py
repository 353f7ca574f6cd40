"""Ingest's splitter with a fake source and broker."""

import asyncio
import threading
from collections import Counter
from collections.abc import AsyncIterator, Iterator, Mapping, Sequence
from datetime import datetime
from pathlib import Path
from typing import Any

import pytest
from sqlalchemy import select, text

from esrbridge.embedded import as_role
from services.ingest.schema import FILES
from services.ingest.source import FileCheckResult, FileOffset, SourceLine
from services.ingest.splitting.splitter import (
    FileSplitter,
)
from services.ingest.store import AnyRow
from shared.common.clock import FixedClock
from shared.db.engine import make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import BrokerRefusedError, BrokerUnavailableError
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.messaging.topology import BUNDLES, DEAD, RECORDS
from tests.support.waiting import TIMEOUT_SECONDS

LEASE_SECONDS = 60.0


class RecordingBroker(MemoryBroker):
    """A broker that records confirmed messages and can delay or refuse a batch of records."""

    durable = True

    def __init__(self) -> None:
        super().__init__()
        self.records: list[Message] = []
        self.letters: list[Message] = []
        self.bundles: list[Message] = []
        self.batches_started = 0
        self.confirming = asyncio.Event()
        self.confirming.set()
        self.fails_at: int | None = None
        """Number of the batch that fails, counted from 1."""
        self.unavailable = False
        self._changed = asyncio.Condition()

    async def wait_for_batches(self, batches: int) -> None:
        """Wait until this many batches have been published, confirmed or not."""
        async with asyncio.timeout(TIMEOUT_SECONDS), self._changed:
            await self._changed.wait_for(lambda: self.batches_started >= batches)

    async def publish(self, messages: Sequence[Message]) -> None:
        records = [message for message in messages if message.exchange == RECORDS]
        self.letters += [message for message in messages if message.exchange == DEAD]
        self.bundles += [message for message in messages if message.exchange == BUNDLES]
        if not records:
            return
        async with self._changed:
            self.batches_started += 1
            self._changed.notify_all()
        if self.unavailable:
            raise BrokerUnavailableError("gone")
        if self.batches_started == self.fails_at:
            raise BrokerRefusedError("a queue is full")
        await self.confirming.wait()
        self.records += records


class FakeSource:
    """A fake file source. Each file contains its record count; individual lines can be overridden."""

    exchange = RECORDS

    def __init__(self) -> None:
        self.overrides: dict[int, SourceLine] = {}
        self.read_counts: Counter[str] = Counter()
        self.threads: set[int] = set()
        self.unreadable: int | None = None
        """Record at which the disk fails."""

    def canonical_name(self, name: str) -> str:
        return name

    def check(self, path: Path, name: str, vpd: str) -> FileCheckResult:
        raise NotImplementedError

    def read_people(self, path: Path, name: str) -> Iterator[Any]:
        raise NotImplementedError

    def read_records(self, path: Path, name: str, start: FileOffset) -> Iterator[SourceLine]:
        self.threads.add(threading.get_ident())
        for number in range(start.position + 1, int(path.read_text()) + 1):
            self.read_counts[name] += 1
            if number == self.unreadable:
                raise OSError("unreadable")
            yield self.overrides.get(number) or line(number)


def line(number: int, *, size: int = 100, **overrides: object) -> SourceLine:
    offset = FileOffset(offset=size * number, line=number, position=number)
    return SourceLine(number, "location.upsert", {"location_id": str(number)}, offset, **overrides)  # type: ignore[arg-type]


class SplitterRig:
    """A splitter with its own database, and helpers to give it files."""

    def __init__(self, work: UnitOfWorkFactory, broker: RecordingBroker, folder: Path) -> None:
        self.work = work
        self.broker = broker
        self.source = FakeSource()
        self.folder = folder

    def splitter(self, claim_seconds: float = LEASE_SECONDS) -> FileSplitter:
        sources = {(vpd, "esr"): self.source for vpd in ("991", "992")}
        return FileSplitter(self.work, self.broker, sources, lambda _, sha256: self.folder / sha256, claim_seconds)

    async def admit(self, name: str, records: int, vpd: str = "991") -> None:
        (self.folder / name).write_text(str(records))
        row = {
            "vpd": vpd, "name": name, "sha256": name, "origin": "esr", "size": 1, "mtime_ns": 1, "status": "ready",
            "received_at": datetime.now().astimezone(), "stream": "feed", "number": 7, "records": records,
        }  # fmt: skip
        async with self.work.engine.begin() as connection:
            await connection.execute(FILES.insert().values(row))

    async def file(self, name: str) -> AnyRow:
        async with self.work.engine.connect() as connection:
            return (await connection.execute(select(FILES).where(FILES.c.name == name))).one()

    async def execute(self, statement: str) -> None:
        async with self.work.engine.begin() as connection:
            await connection.execute(text(statement))

    def sent_lines(self) -> list[int]:
        return [message.line for message in self.broker.records]


@pytest.fixture
async def ingest(database: str, passwords: Mapping[str, str], tmp_path: Path) -> AsyncIterator[SplitterRig]:
    engine = make_engine(as_role(database, "ingest", passwords["ingest"]), name="test")
    broker = RecordingBroker()
    work = UnitOfWorkFactory("ingest", engine, broker, FixedClock(datetime.fromisoformat("2026-03-02T06:00")))
    try:
        yield SplitterRig(work, broker, tmp_path)
    finally:
        await engine.dispose()


LONG_AGO = "UPDATE ingest.files SET last_turn = now() - interval '31 minutes'"
