"""Benchmark file to broker: compare the splitter with the rate that the broker accepts raw frames at.

Four methods publish to the same RabbitMQ, alternating within one run. There are no consumers.

``raw``: pre-encoded 300-byte persistent messages, sent directly to one quorum queue. This is the broker's limit.

``shaped``: the file's own messages, pre-encoded and sent through our exchanges. This is the limit for such messages.

``broker``: ``RabbitBroker.publish`` with the file's messages.

``file``: the splitter, which reads the file, builds and publishes messages and saves its position in PostgreSQL.
"""

import asyncio
import json
import os
import statistics
import sys
import tempfile
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass
from datetime import date, datetime
from pathlib import Path

from pamqp import commands
from sqlalchemy.ext.asyncio import AsyncEngine

from bench.raw import RawClient, encode_plain_message
from sandbox.esr.system import SandboxEsr
from services.ingest import main as ingest
from services.ingest.splitting import splitter
from shared.common.clock import FixedClock
from shared.config import BridgeConfig, TrustConfig
from shared.db.engine import TrustReader, make_engine
from shared.db.migrate import migrate
from shared.db.releases import SERVICES
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.broker import Broker
from shared.messaging.frames import FrameEncoder
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.messaging.rabbitmq import RabbitBroker
from shared.messaging.topology import Topology
from shared.platform.service.component import Component, Context
from tools.servers import LocalRabbitMQ, postgres, rabbitmq

VPD = "901"
PEOPLE = int(os.environ.get("ESRBRIDGE_BENCH_PEOPLE", "10000"))
ROUNDS = int(os.environ.get("ESRBRIDGE_BENCH_ROUNDS", "5"))
WINDOW = 500
DAY = date(2026, 3, 2)
UNLIMITED = 100_000_000

Run = Callable[[], Awaitable[float]]


class CapturingBroker(MemoryBroker):
    """A broker that records the messages published to it."""

    def __init__(self) -> None:
        super().__init__()
        self.messages: list[Message] = []

    async def publish(self, messages: Sequence[Message]) -> None:
        self.messages += messages


@dataclass
class Bench:
    server: LocalRabbitMQ
    raw: RawClient
    broker: RabbitBroker
    component: Component

    async def admit_files(self) -> None:
        """Scan the inbox folders and admit the files in them."""
        for job in self.component.jobs:
            if job.name in ("door", "judge"):
                await job.run()

    async def split(self) -> float:
        """Let the splitter send the whole file; return the seconds it took."""
        jobs = {job.name: job.run for job in self.component.jobs}
        await self.component.on_demand[0].run()
        start = time.perf_counter()
        while await jobs["split"]():
            pass
        return time.perf_counter() - start

    def purge(self) -> None:
        for queue in ("raw", *(queue.name for queue in self.broker.topology.queues)):
            self.raw.call(commands.Queue.Purge(queue=queue), commands.Queue.PurgeOk)

    def read_broker_cpu_seconds(self) -> float:
        """CPU seconds the broker has used."""
        assert self.server.node is not None
        pid = int((self.server.node.folder / "server.pid").read_text())
        fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


@asynccontextmanager
async def prepare_bench(folder: Path) -> AsyncIterator[tuple[Bench, list[Message]]]:
    """Start the servers, admit a full file and capture the messages that it produces."""
    esr = SandboxEsr(folder / "esr.sqlite", VPD)
    esr.populate(PEOPLE, DAY)
    esr.write_full(folder / VPD / "from-esr", DAY)
    topology = Topology(queue_length=UNLIMITED)
    splitter.MAX_IN_FLIGHT = splitter.MAX_IN_FLIGHT_SHARED = UNLIMITED  # type: ignore[misc]
    with postgres(folder / "postgres", prefer_wheel=True) as database, rabbitmq(folder / "rabbitmq") as server:
        engine = make_engine(database.url, name="bench")
        await migrate(engine, dict.fromkeys(SERVICES, "bench"))
        broker = RabbitBroker(server.url, topology)
        await broker.start()
        capture = CapturingBroker()
        raw = RawClient(server.url)
        raw.declare("raw")
        rehearsal = Bench(server, raw, broker, _build_component(engine, capture, folder))
        await rehearsal.admit_files()
        await rehearsal.split()
        bench = Bench(server, raw, broker, _build_component(engine, broker, folder))
        yield bench, [message for message in capture.messages if message.file_no and message.line]
        raw.close()
        await broker.stop()
        await engine.dispose()


def _build_component(engine: AsyncEngine, broker: Broker, folder: Path) -> Component:
    clock = FixedClock(datetime(2026, 3, 2, 6))
    work = UnitOfWorkFactory("ingest", engine, broker, clock)
    config = BridgeConfig(trusts=(TrustConfig(mode="live", vpd=VPD),))
    return ingest.build(
        Context(config, work, broker, clock, TrustReader(engine, "ingest"), folder, folder / "archive", embedded=True)
    )


async def measure(bench: Bench, messages: list[Message]) -> None:
    frames = FrameEncoder(1, 131_072, lambda *_: True)
    windows = [messages[start : start + WINDOW] for start in range(0, len(messages), WINDOW)]
    shaped = [b"".join(map(frames.encode, window)) for window in windows]
    plain = [encode_plain_message("", "raw", b"x" * 300) * len(window) for window in windows]
    sizes = [len(window) for window in windows]

    async def broker() -> float:
        start = time.perf_counter()
        await bench.broker.publish(messages)
        return time.perf_counter() - start

    async def raw() -> float:
        return bench.raw.publish(plain, sizes)

    async def publish_shaped() -> float:
        return bench.raw.publish(shaped, sizes)

    methods: dict[str, Run] = {"raw": raw, "shaped": publish_shaped, "broker": broker, "file": bench.split}
    timings: dict[str, list[tuple[float, float, float]]] = {name: [] for name in methods}
    for _ in range(ROUNDS):
        for name, method in methods.items():
            client_cpu, broker_cpu = time.process_time(), bench.read_broker_cpu_seconds()
            seconds = await method()
            timings[name].append(
                (seconds, time.process_time() - client_cpu, bench.read_broker_cpu_seconds() - broker_cpu)
            )
            bench.purge()
    _report(messages, timings)


def _report(messages: list[Message], timings: dict[str, list[tuple[float, float, float]]]) -> None:
    count = len(messages)
    size = sum(len(message.body) for message in messages) / count
    print(f"{count:,} messages with bodies of {size:.0f} bytes (raw: 300), {ROUNDS} rounds in turn, medians")
    medians = {
        name: [statistics.median(column) for column in zip(*rows, strict=True)] for name, rows in timings.items()
    }
    for name, (seconds, client_cpu, broker_cpu) in medians.items():
        print(
            f"  {name:8} {count / seconds:8,.0f}/s   {medians['raw'][0] / seconds:5.2f} of raw"
            f"   {medians['shaped'][0] / seconds:5.2f} of shaped"
            f"   CPU a message: client {1e6 * client_cpu / count:5.1f} us, broker {1e6 * broker_cpu / count:5.1f} us"
        )
    results = Path(__file__).parent / "results"
    results.mkdir(exist_ok=True)
    figures = {"python": sys.version, "messages": count, "seconds, client CPU, broker CPU": timings}
    (results / "publish.json").write_text(json.dumps(figures, indent=2))


async def run(folder: Path) -> None:
    async with prepare_bench(folder) as (bench, messages):
        await measure(bench, messages)


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        asyncio.run(run(Path(folder)))


if __name__ == "__main__":
    main()
