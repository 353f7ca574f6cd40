"""A ``console`` process that runs plans until it is killed. It publishes to a file instead of a broker."""

import asyncio
import os
import sys
from collections.abc import Sequence
from datetime import datetime

import msgspec

from services.console.limits import DeadLetterLimits
from services.console.runs.planning import BulkPlanner
from services.console.runs.running import BulkRunner
from shared.common.clock import LONDON, FixedClock
from shared.db.engine import make_engine
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message


class FileBroker(MemoryBroker):
    """Appends each message to a file. A written line counts as published, even if the process then dies."""

    durable = True

    def __init__(self, path: str) -> None:
        super().__init__()
        self._file = os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT)

    async def publish(self, messages: Sequence[Message]) -> None:
        for message in messages:
            os.write(self._file, msgspec.json.encode(message) + b"\n")


async def main(url: str, path: str) -> None:
    broker = FileBroker(path)
    engine = make_engine(url, name="killed")
    work = UnitOfWorkFactory("console", engine, broker, FixedClock(datetime(2026, 3, 3, 12, tzinfo=LONDON)))
    runner = BulkRunner(work, BulkPlanner(work, limits=DeadLetterLimits(per_second=1000, in_flight=10_000)))
    print("ready", flush=True)  # noqa: T201
    while True:
        await work.outbox.sweep(age=0)
        if not await runner.run():
            await asyncio.sleep(0.01)


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
