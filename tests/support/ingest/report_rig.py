"""Ingest, set up to read an LMS's reports."""

from collections.abc import AsyncIterator, Mapping, Sequence
from datetime import datetime
from pathlib import Path
from typing import Final

import msgspec
import pytest
from sqlalchemy import select, text

from esrbridge.embedded import as_role
from services.ingest.lms.files import LmsFileSource
from services.ingest.schema import FILES
from services.ingest.splitting.splitter import FileSplitter
from services.ingest.store import AnyRow
from shared.accounting import Fate
from shared.common.clock import FixedClock
from shared.db.engine import make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import BrokerRefusedError
from shared.lms.files import load_lms_profile
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.messaging.topology import DEAD, EVENTS, LMS

CURRENT: Final = load_lms_profile("totara-certification-report")
HISTORY: Final = load_lms_profile("totara-certification-history")
HEADING: Final = "User ID Number,Certification ID Number,Status,Completion Date,Expiry Date"


class RecordingBroker(MemoryBroker):
    """A broker that records the messages it confirms."""

    durable = True

    def __init__(self) -> None:
        super().__init__()
        self.records: list[Message] = []
        self.letters: list[Message] = []
        self.events: list[Message] = []
        self.fails = False

    async def publish(self, messages: Sequence[Message]) -> None:
        published = [message for message in messages if message.exchange == LMS]
        if published and self.fails:
            raise BrokerRefusedError("a queue is full")
        self.records += published
        self.letters += [message for message in messages if message.exchange == DEAD]
        self.events += [message for message in messages if message.exchange == EVENTS]

    def take(self) -> list[Message]:
        """Return and clear the records published since the last call."""
        messages, self.records = self.records, []
        return messages


class ReportRig:
    """The splitter of one trust's reports."""

    def __init__(self, work: UnitOfWorkFactory, folder: Path) -> None:
        self.work = work
        self.broker = RecordingBroker()
        work.outbox._broker = self.broker
        self._folder = folder
        self._number = 0
        self.sources = {(vpd, "lms"): LmsFileSource(CURRENT, vpd, {"history*": HISTORY}) for vpd in ("999", "998")}

    async def add_report(self, *rows: str, name: str = "report", vpd: str = "999", heading: str = HEADING) -> str:
        """Write a report, admit it as the validator would, and return its name."""
        name = f"{name}-{self._number + 1}.csv"
        (self._folder / name).write_text("\n".join((heading, *rows)), encoding="utf-8")
        await self.admit(name, vpd)
        return name

    async def admit(self, name: str, vpd: str = "999") -> None:
        """Admit an existing file as the validator would."""
        self._number += 1
        path = self._folder / name
        checked = self.sources[vpd, "lms"].check(path, name, vpd)
        assert checked.faults == ()
        row = {
            "vpd": vpd, "name": name, "sha256": name, "origin": "lms", "size": 1, "mtime_ns": 1, "status": "ready",
            "received_at": datetime.now().astimezone(), "stream": checked.stream, "kind": checked.kind,
            "number": self._number, "records": checked.records,
        }  # fmt: skip
        async with self.work.engine.begin() as connection:
            await connection.execute(FILES.insert().values(row))

    async def split(self) -> None:
        """Run the splitter until nothing is left to send."""
        splitter = FileSplitter(self.work, self.broker, self.sources, lambda _, name: self._folder / name, 60.0)
        while await splitter.run():
            pass

    async def start_over(self) -> None:
        """Restart splitting, as happens after the broker has lost its messages."""
        await FileSplitter(self.work, self.broker, self.sources, lambda _, name: self._folder / name, 60.0).start_over()

    async def process_report(self, *rows: str, name: str = "report", vpd: str = "999") -> list[dict[str, str]]:
        """Add and split a report, and return the published rows."""
        await self.add_report(*rows, name=name, vpd=vpd)
        await self.split()
        return [msgspec.json.decode(message.body, type=dict[str, str]) for message in self.broker.take()]

    async def file(self, name: str) -> AnyRow:
        async with self.work.engine.connect() as connection:
            return (await connection.execute(select(FILES).where(FILES.c.name == name))).one()

    async def mark_complete(self) -> None:
        """Mark split files complete, as if the consumer had reported every line."""
        async with self.work.engine.begin() as connection:
            await connection.execute(text("UPDATE ingest.files SET status = 'complete' WHERE status = 'split'"))

    async def outcomes(self, name: str) -> dict[Fate, int]:
        return {Fate(int(outcome)): number for outcome, number in (await self.file(name)).fates.items()}


@pytest.fixture
async def ingest(database: str, passwords: Mapping[str, str], tmp_path: Path) -> AsyncIterator[ReportRig]:
    engine = make_engine(as_role(database, "ingest", passwords["ingest"]), name="test")
    work = UnitOfWorkFactory(
        "ingest", engine, RecordingBroker(), FixedClock(datetime.fromisoformat("2026-03-02T06:00"))
    )
    try:
        yield ReportRig(work, tmp_path)
    finally:
        await engine.dispose()
