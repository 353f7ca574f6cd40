"""Holds a cut-off back until ingest has read the exports that had arrived by then, as after an outage."""

from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Final

from services.outbound.store import counter_store
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.events.files_read import REPORT_LEAD
from shared.platform.scheduler.schedule import compute_due_at
from shared.platform.scheduler.tasks import StepRun

MAX_WAIT: Final = timedelta(minutes=15)
"""After this, ingest is down or stuck, and ESR gets what is known."""


class CutOffWait:
    """Decides whether a due cut-off may start."""

    def __init__(self, work: UnitOfWorkFactory, trusts: Sequence[TrustConfig]) -> None:
        self._work = work
        self._times = {trust.vpd: trust.completions.cut_off for trust in trusts}
        self._waiting_since: dict[tuple[str, datetime], datetime] = {}

    async def is_over(self, night: StepRun) -> bool:
        """Whether ingest has reported for this cut-off, has never reported, or has been awaited long enough."""
        due_at = compute_due_at(night.day, self._times[night.vpd])
        async with self._work.reading() as connection:
            read_at = await counter_store.get_counter(connection, night.vpd, counter_store.FILES_READ_COUNTER)
        if not read_at or read_at >= (due_at - REPORT_LEAD).timestamp():
            return True
        now = self._work.clock.now()
        since = self._waiting_since.setdefault((night.vpd, due_at), now)
        return now - since >= MAX_WAIT
