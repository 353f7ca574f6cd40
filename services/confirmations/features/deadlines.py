"""Reports confirmations that are overdue, or that match nothing."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Final

from services.confirmations import stats
from services.confirmations.ledger import attention
from shared.common.json_types import Json
from shared.config import TrustConfig
from shared.platform.features.declaration import Feature, IssueCheck, NightlyStep, StatusPart, StatusRequest
from shared.platform.scheduler.schedule import Step
from shared.platform.scheduler.tasks import IdleRule, ScheduledTask, StepRun
from shared.platform.service.component import BackgroundTask, Context, Parts, Phase

if TYPE_CHECKING:
    from services.confirmations.monitor import ConfirmationMonitor


def _build_monitor(context: Context) -> ConfirmationMonitor:
    """Build the monitor. A confirmation has as long to find its item as a file has to become stable."""
    from services.confirmations.monitor import ConfirmationMonitor

    return ConfirmationMonitor(context.work, context.config.trusts, context.settle_seconds)


def _build_parts(context: Context) -> Parts:
    from services.confirmations.monitor import HAS_WORK

    monitor = context.share(_build_monitor)
    return Parts(jobs=(BackgroundTask("watch", monitor.run, seldom=True, phase=Phase.DEADLINES, when=HAS_WORK),))


def _schedule_check(trust: TrustConfig) -> Step:
    return Step("answers-due", trust.calendar.latest, "each", trust.calendar.days)


def _build_check(context: Context) -> ScheduledTask:
    async def check(night: StepRun) -> Mapping[str, int]:
        return await context.share(_build_monitor).check(night.vpd, night.day)

    return ScheduledTask(check, idle=IdleRule(stats.HAS_UNSETTLED, {"open": 0, "overdue": 0}))


async def _count_unsettled(request: StatusRequest) -> Json:
    return {"answers_of_esr": await stats.attention_counts(request.connection, request.vpd)}


FEATURE: Final = Feature(
    build_parts=_build_parts,
    steps=(NightlyStep(_schedule_check, _build_check),),
    issues=(IssueCheck(attention.find_issues, stats.HAS_UNSETTLED),),
    status=(
        StatusPart(
            _count_unsettled, stats.HAS_UNSETTLED, {"answers_of_esr": {"open": 0, "overdue": 0, "unmatched": 0}}
        ),
    ),
)
