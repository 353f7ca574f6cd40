"""``ingest`` as a separate process on real servers, with a fake consumer that reports its records as applied."""

import asyncio
import os
import signal
import subprocess
import sys
from collections import defaultdict
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from pathlib import Path

import asyncpg

from esrbridge.embedded import as_role
from shared.accounting import Fate, LineFate
from shared.contracts.feeds import outcomes
from shared.errors import TransientError
from shared.messaging.event_bundles import unpack_batch
from shared.messaging.message import Message, derived_id
from shared.messaging.rabbitmq import RabbitBroker
from shared.messaging.topology import OUTCOMES, RECORDS
from tests.e2e.stack import free_ports
from tests.support.trust_settings import format_settings
from tests.support.waiting import eventually

QUEUE = "people.records"
BATCH = 500


@dataclass
class IngestProcess:
    """The ``ingest`` process with its own folder. Its log goes to ``ingest.log``."""

    folder: Path
    database: str
    password: str
    broker: str
    vpd: str
    process: subprocess.Popen[bytes] | None = None

    def start(self) -> None:
        (self.folder / "bridge.yaml").write_text(format_settings({"trusts": [{"vpd": self.vpd}]}))
        (port,) = free_ports(1)
        environment = os.environ | {
            "ESRBRIDGE_DATABASE_URL": as_role(self.database, "ingest", self.password),
            "ESRBRIDGE_BROKER_URL": self.broker,
            "ESRBRIDGE_CONFIG": str(self.folder / "bridge.yaml"),
            "ESRBRIDGE_FILES": str(self.folder),
            "ESRBRIDGE_ARCHIVE": str(self.folder / "archive"),
            "ESRBRIDGE_PORT": str(port),
            "ESRBRIDGE_SCAN_SECONDS": "0.1",
            "ESRBRIDGE_SETTLE_SECONDS": "0",
            "ESRBRIDGE_CLAIM_SECONDS": "2",
            "ESRBRIDGE_NOW": "2026-03-02T18:30",
        }
        with (self.folder / "ingest.log").open("ab") as log:
            self.process = subprocess.Popen(
                [sys.executable, "-m", "services.ingest.main"], env=environment, stdout=log, stderr=log
            )

    def kill(self) -> None:
        """Kill the process as a power cut would."""
        assert self.process is not None
        self.process.send_signal(signal.SIGKILL)
        self.process.wait()

    def stop(self) -> None:
        if self.process is not None and self.process.poll() is None:
            self.process.terminate()
            try:
                self.process.wait(15)
            except subprocess.TimeoutExpired:
                self.kill()

    def peak_bytes(self) -> int:
        """Return the running process's peak memory use."""
        assert self.process is not None
        status = Path(f"/proc/{self.process.pid}/status").read_text()
        (line,) = [entry for entry in status.splitlines() if entry.startswith("VmHWM:")]
        return int(line.split()[1]) * 1024

    async def load_file(self) -> Mapping[str, object] | None:
        """Return the database row of the only file, or None until ``ingest`` has found it."""
        connection = await asyncpg.connect(self.database)  # type: ignore[no-untyped-call]
        try:
            row = await connection.fetchrow(
                "SELECT status, code, records, position, warnings, fates FROM ingest.files WHERE vpd = $1", self.vpd
            )
        finally:
            await connection.close()
        return dict(row) if row else None

    def log(self) -> str:
        return "\n".join((self.folder / "ingest.log").read_text(errors="replace").splitlines()[-15:])


@dataclass
class FakeConsumer:
    """Consumes one trust's records and reports them as applied, as the ``people`` service would.

    ``ids`` has the message IDs received for each line, and ``received`` the total number of messages.
    """

    broker: RabbitBroker
    vpd: str
    ids: dict[int, set[str]] = field(default_factory=lambda: defaultdict(set))
    received: int = 0
    progress: asyncio.Condition = field(default_factory=asyncio.Condition)

    async def run(self) -> None:
        while True:
            try:
                async with self.broker.subscribe(QUEUE, prefetch=4 * BATCH) as subscription:
                    while True:
                        batch = unpack_batch(await subscription.next(BATCH, 0.02)).messages
                        await self.broker.publish(self._build_outcomes(batch))
                        await subscription.ack()
                        async with self.progress:
                            self.received += len(batch)
                            self.progress.notify_all()
            except TransientError:
                await asyncio.sleep(0.1)

    async def wait_for_messages(self, count: int) -> None:
        """Wait until this many messages have been received."""
        async with self.progress:
            await self.progress.wait_for(lambda: self.received >= count)

    def _build_outcomes(self, batch: Sequence[Message]) -> list[Message]:
        lines: dict[str, set[int]] = defaultdict(set)
        for message in batch:
            assert (message.exchange, message.vpd) == (RECORDS, self.vpd)
            self.ids[message.line].add(message.message_id)
            lines[message.file].add(message.line)
        messages = []
        for file, file_lines in lines.items():
            body = outcomes.encode_outcomes(
                outcomes.Outcomes.of(self.vpd, file, [LineFate(line, Fate.APPLIED, 1) for line in sorted(file_lines)])
            )
            messages.append(
                Message(
                    exchange=OUTCOMES,
                    type="people.outcomes",
                    message_id=derived_id("people", body.hex()),
                    vpd=self.vpd,
                    body=body,
                    file=file,
                )
            )
        return messages


@asynccontextmanager
async def running_consumer(url: str, vpd: str) -> AsyncIterator[FakeConsumer]:
    """Run a fake consumer until the block ends."""
    broker = RabbitBroker(url)
    await broker.start()
    consumer = FakeConsumer(broker, vpd)
    task = asyncio.create_task(consumer.run())
    try:
        yield consumer
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
        await broker.stop()


async def wait_for_status(
    description: str, seconds: float, ingest: IngestProcess, *statuses: str
) -> Mapping[str, object]:
    """Wait until the file has one of these statuses, and return it."""
    return await eventually(
        ingest.load_file,
        lambda row: row is not None and row["status"] in statuses,
        timeout_seconds=seconds,
        explain=lambda: f"{description}\n{ingest.log()}",
    )
