"""The nightly task of ``confirmations``: check for overdue confirmations."""

from collections.abc import Mapping

from services.confirmations.monitor import ConfirmationMonitor
from services.confirmations.stats import HAS_UNSETTLED
from shared.config import TrustConfig
from shared.platform.scheduler.schedule import Step
from shared.platform.scheduler.tasks import IdleRule, ScheduledTask, StepRun


def overdue_check_step(trust: TrustConfig) -> Step:
    """Return the schedule of the check for overdue confirmations."""
    return Step("answers-due", trust.calendar.latest, "each", trust.calendar.days)


def build_overdue_task(monitor: ConfirmationMonitor) -> ScheduledTask:
    """Return the task that reports overdue items and counts open and overdue ones on every file day."""

    async def work(night: StepRun) -> Mapping[str, int]:
        return await monitor.check(night.vpd, night.day)

    return ScheduledTask(overdue_check_step, work, idle=IdleRule(HAS_UNSETTLED, {"open": 0, "overdue": 0}))
