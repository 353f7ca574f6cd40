"""Takes each trust's comparison a step further: read, read again, resync, and report what the resync has left."""

import asyncio
import heapq
from collections.abc import Callable, Mapping, Sequence
from datetime import datetime, timedelta
from typing import Final

import structlog
from msgspec.structs import replace

from services.console.comparison import store
from services.console.comparison.peers import Peer
from services.console.comparison.store import Comparison
from services.console.peers import SERVICES
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.network.service_client import ServiceError
from shared.platform.republish.digests import find_missing
from shared.platform.scheduler.schedule import compute_due_at

JOB: Final = "compare-services"

COMPARE_AT: Final = "05:00"

RECHECK_TIME: Final = timedelta(minutes=10)
"""The time between readings while a resync has not helped."""

MAX_SUSPECTS: Final = 1_000

log = structlog.get_logger(__name__)


class ServiceComparer:
    """Compares one trust at a time. An embedded bridge runs it when idle, so nothing has to settle."""

    def __init__(
        self,
        work: UnitOfWorkFactory,
        vpds: Sequence[str],
        get_peer: Callable[[str], Peer],
        *,
        settle_time: timedelta,
        is_embedded: bool,
    ) -> None:
        """Set up the comparison. A row counts as missing if two readings ``settle_time`` apart both lack it."""
        self._work = work
        self._vpds = vpds
        self._get_peer = get_peer
        self._is_embedded = is_embedded
        self._settle_time = timedelta(0) if is_embedded else settle_time
        self._postponed: dict[str, datetime] = {}
        """When to try again where an embedded bridge can do no more. The next run does not wait for that."""

    def get_condition(self) -> str:
        """Return the SQL condition under which ``run`` has a trust to compare."""
        return store.build_due_condition(self._list_trusts())

    async def run(self) -> int:
        """Take one step for the trust that has waited longest, and return 1 if there was one."""
        now = self._work.clock.now()
        async with self._work.reading() as connection:  # one statement needs no transaction
            comparison = await store.claim(connection, self._list_trusts(), now, self._settle_time)
        if comparison is None:
            return 0
        try:
            await self._take_step(comparison, now)
        except ServiceError as error:  # it is tried again, and needs attention if that lasts
            log.warning("comparison postponed", vpd=comparison.vpd, code=error.code)
        return 1

    def _list_trusts(self) -> list[str]:
        now = self._work.clock.now()
        return [vpd for vpd in self._vpds if self._postponed.get(vpd, now) <= now]

    async def _take_step(self, comparison: Comparison, now: datetime) -> None:
        vpd = comparison.vpd
        missing = await self._read_missing(vpd)
        if missing is None:
            self._postpone(vpd, now)
            return
        digests = set[int]().union(*missing.values())
        suspects = tuple(heapq.nsmallest(MAX_SUSPECTS, digests))
        has_settled = bool(comparison.suspects) and digests.isdisjoint(comparison.suspects)
        if not digests or (has_settled and len(comparison.suspects) < MAX_SUSPECTS and not comparison.unrepaired):
            await self._save(Comparison(vpd, find_next_due(now)), timedelta(0), has_result=True)
        elif digests.isdisjoint(comparison.suspects):
            await self._save(replace(comparison, suspects=suspects), self._settle_time, has_result=False)
        elif comparison.resynced_at is None or find_next_due(comparison.resynced_at.astimezone(now.tzinfo)) <= now:
            await self._resync(vpd, missing)
            await self._save(replace(comparison, suspects=(), resynced_at=now), self._settle_time, has_result=False)
        else:
            _log_differences("services differ after a resync", vpd, missing)
            pause = timedelta(0) if self._is_embedded else RECHECK_TIME
            await self._save(replace(comparison, suspects=suspects, unrepaired=len(digests)), pause, has_result=True)
            self._postpone(vpd, now)

    async def _read_missing(self, vpd: str) -> dict[str, list[int]] | None:
        by_service = {}
        for service in SERVICES:
            digests = await self._get_peer(service).read_digests(vpd)
            if digests is None:
                return None
            by_service[service] = digests
        return await asyncio.to_thread(find_missing, by_service)

    async def _resync(self, vpd: str, missing: Mapping[str, Sequence[int]]) -> None:
        _log_differences("services differ; resyncing", vpd, missing)
        for service in SERVICES:
            await self._get_peer(service).request(vpd, "esrbridge", f"the services differ in {', '.join(missing)}")

    def _postpone(self, vpd: str, now: datetime) -> None:
        if self._is_embedded:
            self._postponed[vpd] = now + RECHECK_TIME

    async def _save(self, comparison: Comparison, pause: timedelta, *, has_result: bool) -> None:
        async with self._work.reading() as connection:
            await store.save(connection, comparison, pause, has_result=has_result)


def find_next_due(now: datetime) -> datetime:
    """Return when the next night's comparison is due."""
    today = compute_due_at(now.date(), COMPARE_AT)
    return today if today > now else compute_due_at(now.date() + timedelta(days=1), COMPARE_AT)


def _log_differences(message: str, vpd: str, missing: Mapping[str, Sequence[int]]) -> None:
    for share, digests in missing.items():
        log.warning(message, vpd=vpd, part=share, count=len(digests))
