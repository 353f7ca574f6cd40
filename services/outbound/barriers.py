"""The barrier for outgoing changes: nothing is sent until its source file is complete and fully received."""

from collections import Counter
from collections.abc import Iterable
from typing import Final

from services.outbound.schema import SCHEMA
from shared.db.sequencing.barrier import BarrierStore
from shared.db.sequencing.sequencer import SEQUENCED_SERVICES
from shared.db.unit_of_work import UnitOfWorkFactory

JOB: Final = "gates"

FILE_BARRIER: Final = (
    "{row}.file_no <= COALESCE((SELECT g.upto FROM outbound.gates g WHERE g.vpd = {row}.vpd AND g.stream = 'feed'), 0)"
)
"""SQL condition: the ESR file that a row derives from is fully accounted for."""

ACCOUNT_BARRIER: Final = (
    "a.file_no <= COALESCE((SELECT g.upto FROM outbound.gates g WHERE g.vpd = a.vpd AND g.stream = a.stream), 0)"
)
"""The same for an account, which may derive from a trust's own list of people."""


class BarrierOpener:
    """Opens a file's barrier when any replica has received the last of its events."""

    def __init__(self, work: UnitOfWorkFactory, vpds: Iterable[str]) -> None:
        """Create the barrier. Waiting files are counted for the trusts in ``vpds``."""
        self.barrier = BarrierStore(SCHEMA, SEQUENCED_SERVICES)
        self._work = work
        self._vpds = tuple(vpds)

    async def open(self) -> int:
        """Open the barriers that are ready, and return their number."""
        async with self._work.engine.begin() as connection:
            opened, closed = await self.barrier.open_ready(connection, self._work.metrics)
        waiting = Counter(file.vpd for file in closed)
        for vpd in self._vpds:
            self._work.metrics.gates_waiting.labels(vpd).set(waiting[vpd])
        return len(opened)
