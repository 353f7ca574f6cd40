"""Resends the records of a file that is incomplete although none of its messages are in flight.

An operator may have purged or deleted a queue, which no service can detect.
"""

import time
from typing import Final

import structlog

from services.ingest.splitting import leases
from shared.db.conditions import has_rows
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.messaging.broker import Broker
from shared.messaging.topology import QUEUES

JOB: Final = "stalled"

STALL_TIMEOUT_SECONDS: Final = 1800.0
"""Time since a file's last record was sent before it counts as stalled."""

CHECK_INTERVAL_SECONDS: Final = 60.0
"""Time between checks."""

HAS_STALLED: Final = has_rows(
    "ingest.files", f"status IN ('splitting', 'split') AND last_turn < now() - interval '{STALL_TIMEOUT_SECONDS} s'"
)

log = structlog.get_logger(__name__)


class StalledFileMonitor:
    """Periodically checks for stalled files."""

    def __init__(self, work: UnitOfWorkFactory, broker: Broker) -> None:
        self._work = work
        self._broker = broker
        self._checked_at = -CHECK_INTERVAL_SECONDS

    async def run(self) -> int:
        """Restart stalled files and return their number."""
        if time.monotonic() - self._checked_at < CHECK_INTERVAL_SECONDS:
            return 0
        self._checked_at = time.monotonic()
        async with self._work.reading() as connection:
            if not await leases.find_stalled(connection, STALL_TIMEOUT_SECONDS):
                return 0
        if any([await self._broker.depth(queue.name) for queue in QUEUES]):  # consumers are slow or unavailable
            return 0
        async with self._work.engine.begin() as connection:
            files = await leases.find_stalled(connection, STALL_TIMEOUT_SECONDS)
            for vpd, name in files:
                log.warning("file stalled, resending records", vpd=vpd, file=name)
                await leases.start_over(connection, vpd, name)
        return len(files)
