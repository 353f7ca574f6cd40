"""Monitors the age of open dead letters and raises an alarm, so that none goes unnoticed for days."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from functools import cached_property
from typing import TYPE_CHECKING, Final

import structlog
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.db.unit_of_work import UnitOfWorkFactory

if TYPE_CHECKING:
    from services.console.limits import DeadLetterLimits
    from services.console.store import AnyRow
    from shared.contracts.administration.dead_letters import AgeAlarm

log = structlog.get_logger(__name__)


class AgeMonitor:
    """Checks the age of each trust's oldest open dead letter."""

    def __init__(self, work: UnitOfWorkFactory, vpds: Sequence[str], limits: DeadLetterLimits | None = None) -> None:
        self._work = work
        self._vpds = vpds
        self._given_limits = limits
        self._alarmed: set[str] = set()

    @cached_property
    def _limits(self) -> DeadLetterLimits:
        """The process's settings, which a quiet night does not load."""
        from services.console.limits import DeadLetterLimits  # noqa: PLC0415

        return self._given_limits or DeadLetterLimits()

    async def run(self) -> int:
        """Update every trust's gauges, and log each alarm once when it starts. Returns 0: no work remains."""
        now = self._work.clock.now()
        async with self._work.reading() as connection:
            oldest_by_trust = await find_oldest(connection, self._vpds, now)
        for vpd in self._vpds:
            status = self._describe(oldest_by_trust.get(vpd), now)
            self._work.metrics.dead_letter_oldest_seconds.labels(vpd).set(status.oldest_seconds)
            self._work.metrics.dead_letter_alarm.labels(vpd).set(int(status.alarm))
            if not status.alarm:
                self._alarmed.discard(vpd)
            elif vpd not in self._alarmed:
                log.error("dead letters open for too long", vpd=vpd, seconds=status.oldest_seconds)
                self._alarmed.add(vpd)
        return 0

    async def get_alarm(self, connection: AsyncConnection, vpd: str) -> AgeAlarm:
        """Return a trust's oldest open dead letter, its age, and whether that exceeds the limit."""
        now = self._work.clock.now()
        return self._describe((await find_oldest(connection, [vpd], now)).get(vpd), now)

    def _describe(self, row: AnyRow | None, now: datetime) -> AgeAlarm:
        from shared.contracts.administration.dead_letters import AgeAlarm  # noqa: PLC0415 - slow for a quiet night

        seconds = int((now - row.first_at).total_seconds()) if row else 0
        return AgeAlarm(
            oldest=row.id if row else None,
            oldest_seconds=seconds,
            alarm_hours=self._limits.alarm_hours,
            alarm=seconds > self._limits.alarm_hours * 3600,
        )


async def find_oldest(connection: AsyncConnection, vpds: Sequence[str], now: datetime) -> dict[str, AnyRow]:
    """Return each trust's oldest open dead letter that is not on hold, omitting trusts with none."""
    rows = await connection.execute(_OLDEST, {"vpds": list(vpds), "now": now})
    return {row.vpd: row for row in rows}


_OLDEST: Final = text(
    "SELECT t.vpd, l.id, l.first_at FROM unnest(CAST(:vpds AS text[])) AS t(vpd) CROSS JOIN LATERAL ("
    "SELECT id, first_at FROM console.dead_letters l WHERE l.vpd = t.vpd AND l.state = 'open' "
    "AND (l.hold_until IS NULL OR l.hold_until <= :now) ORDER BY l.first_at, l.id LIMIT 1) l"
)
