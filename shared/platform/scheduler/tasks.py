"""The types with which a feature declares its scheduled steps: when each runs and what it does."""

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from datetime import date

from shared.config import TrustConfig
from shared.platform.scheduler.schedule import Step


@dataclass(frozen=True, slots=True)
class StepRun:
    """One run of a step for a trust and day. ``is_manual``: an operator requested it, even if it has already run."""

    vpd: str
    day: date
    is_manual: bool = False


StepAction = Callable[[StepRun], Awaitable[Mapping[str, int]]]
"""Runs a step and returns its counts. It must be idempotent."""


StepSchedule = Callable[[TrustConfig], Step | None]
"""Returns a trust's step, always under the same name; None if the trust does not have it."""


@dataclass(frozen=True, slots=True)
class IdleRule:
    """When a step can be recorded as done without running it."""

    unless: str
    """An SQL condition that holds whenever the step may have work, for any trust."""
    result: Mapping[str, int]
    """What the step returns when it finds none."""


@dataclass(frozen=True, slots=True)
class ScheduledTask:
    """What a step does."""

    work: StepAction
    is_ready: Callable[[StepRun], Awaitable[bool]] | None = None
    """Whether a due run can start. Until it can, the run stays due and is not counted as a failure."""
    idle: IdleRule | None = None


def at_midnight(_: TrustConfig) -> Step:
    """Return the step that starts a new day."""
    return Step("new-day", "00:00")


def create_new_day_task(
    tick: Callable[[str], Awaitable[int]], prune: Callable[[str], Awaitable[None]], has_work: str
) -> ScheduledTask:
    """Return the midnight step, which calls ``tick`` for a trust until it has nothing left to do.

    ``prune`` then deletes data that the trust no longer needs. The SQL condition ``has_work`` covers both.
    """

    async def work(night: StepRun) -> dict[str, int]:
        done = 0
        while count := await tick(night.vpd):
            done += count
        await prune(night.vpd)
        return {"looked_at": done}

    return ScheduledTask(work, idle=IdleRule(has_work, {"looked_at": 0}))
