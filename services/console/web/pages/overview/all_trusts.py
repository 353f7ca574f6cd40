"""Reads each trust's outcomes and counts its tasks, for the page that lists all trusts."""

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import timedelta
from typing import Final

from services.console.issues.collection import AttentionReport, fetch_outcomes
from services.console.tasks.collection import collect_tasks
from services.console.tasks.rules import count_tasks
from services.console.web.context import ConsoleContext, CountedTasks
from shared.config import TrustConfig
from shared.contracts.attention.declaration import Category
from shared.contracts.attention.outcomes import OutcomeFigures
from shared.contracts.attention.tasks import TaskTotals

MAX_PARALLEL_TRUSTS: Final = 8
MAX_COUNTED_EACH_TIME: Final = 10
"""The page refreshes itself, and counting tasks asks every service. With more trusts, a count is used for a while."""
COUNT_LIFETIME: Final = timedelta(minutes=5)


@dataclass(frozen=True, slots=True)
class TrustFigures:
    """A trust's outcomes, and its tasks if it has any."""

    outcomes: Sequence[OutcomeFigures]
    tasks: TaskTotals | None


async def read_figures(
    site: ConsoleContext, trusts: Sequence[TrustConfig], report: AttentionReport
) -> dict[str, TrustFigures]:
    """Return the figures by VPD."""
    semaphore = asyncio.Semaphore(MAX_PARALLEL_TRUSTS)
    may_reuse = len(trusts) > MAX_COUNTED_EACH_TIME

    async def read_trust(trust: TrustConfig) -> tuple[str, TrustFigures]:
        async with semaphore:
            outcomes = [] if "outbound" in report.unread else await fetch_outcomes(site.client, trust.vpd)
            return trust.vpd, TrustFigures(outcomes, await _count_tasks(site, trust, report, may_reuse=may_reuse))

    return dict(await asyncio.gather(*map(read_trust, trusts)))


async def _count_tasks(
    site: ConsoleContext, trust: TrustConfig, report: AttentionReport, *, may_reuse: bool
) -> TaskTotals | None:
    if not any(issue.category is Category.TASK for issue in report.of(trust.vpd)):
        return None
    now = site.clock.now()
    earlier = site.counted_tasks.get(trust.vpd)
    if may_reuse and earlier and now - earlier.at < COUNT_LIFETIME:
        return earlier.totals
    found = await collect_tasks(site.client, site.work, trust, report)
    totals = count_tasks(found.tasks, site.clock.today())
    site.counted_tasks[trust.vpd] = CountedTasks(now, totals)
    return totals
