"""The nightly task of ``confirmations``: check for overdue confirmations."""

from collections.abc import Mapping

from services.confirmations.watch import Watch
from shared.config import TrustConfig
from shared.nights.duties import Duty, Night
from shared.nights.schedule import Step


def answers_due(trust: TrustConfig) -> Step:
    """Return the schedule of the check for overdue confirmations."""
    return Step("answers-due", trust.calendar.latest, "each", trust.calendar.days)


def duty(watch: Watch) -> Duty:
    """Return the task that reports overdue items and counts open and overdue ones on every file day."""

    async def work(night: Night) -> Mapping[str, int]:
        return await watch.check(night.vpd, night.day)

    return Duty(answers_due, work)
