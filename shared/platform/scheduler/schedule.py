"""Calculates when steps are due, which runs were missed and which are late. No I/O here.

A step is due once on each of its days, at a local time in Europe/London (ESR's days are UK days). A time that is
skipped when the clocks go forward is due at the first instant after it; one that is repeated when they go back is due
the first time only. The caller stores which days are finished, so a clock jump neither repeats nor skips a run.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import UTC, date, datetime, time, timedelta
from typing import Final, Literal

from shared.common.backoff import compute_backoff
from shared.common.clock import LONDON
from shared.config import WEEKDAYS, Weekday

LATE_MINUTES: Final = 30
"""By default, a step is late if it has not finished this long after it was due."""

MAX_CATCH_UP_DAYS: Final = 31
"""How many missed days are run individually after an outage. The oldest of them covers any before it."""

FIRST_BACKOFF_SECONDS: Final = 60
MAX_BACKOFF: Final = timedelta(hours=1)
"""The longest delay between two attempts of a failing step."""

_MINUTE: Final = timedelta(minutes=1)
_DAY: Final = timedelta(days=1)


@dataclass(frozen=True, slots=True)
class Step:
    """One scheduled step of a trust."""

    name: str
    at: str
    """Local time, ``HH:MM``."""
    missed: Literal["each", "latest"] = "latest"
    """How to catch up after an outage: run ``each`` missed day in order, or only the ``latest``, which covers all."""
    days: tuple[Weekday, ...] = WEEKDAYS
    late_minutes: int = LATE_MINUTES
    only_month_ends: bool = False
    """Whether it runs only on the last day of each month."""


@dataclass(frozen=True, slots=True)
class Occurrence:
    """A step's day, and the time (UTC) at which it is due."""

    day: date
    due_at: datetime


@dataclass(frozen=True, slots=True)
class PendingRun:
    """An unfinished day that is due. It is not attempted before ``next_at``."""

    day: date
    next_at: datetime


@dataclass(frozen=True, slots=True)
class RunChoice:
    """The day to run now, and the missed days that it covers."""

    day: date
    covered: tuple[date, ...] = ()


def compute_due_at(day: date, at: str) -> datetime:
    """Return the first instant (UTC) at which London time has reached this time on that day."""
    local_time = datetime.combine(day, time.fromisoformat(at))
    instant = min(local_time.replace(tzinfo=LONDON, fold=fold).astimezone(UTC) for fold in (0, 1))
    while instant.astimezone(LONDON).replace(tzinfo=None) < local_time:  # the time falls in the spring DST gap
        instant += _MINUTE
    return instant


def plan_occurrences(step: Step, newest: date | None, now: datetime) -> list[Occurrence]:
    """Return the occurrences after ``newest`` (None for a new trust), up to the first that is not due yet.

    There are none if ``newest`` is not due itself or the step has no days. A trust's first day counts: a step whose
    time has passed is due immediately.
    """
    if not step.days or (newest is not None and compute_due_at(newest, step.at) > now):
        return []
    today = now.astimezone(LONDON).date()
    day = today if newest is None else newest + _DAY
    occurrences: list[Occurrence] = []
    while not occurrences or occurrences[-1].due_at <= now:
        if WEEKDAYS[day.weekday()] in step.days and (not step.only_month_ends or (day + _DAY).day == 1):
            instant = compute_due_at(day, step.at)
            occurrences.append(Occurrence(day, max(instant, now) if newest is None and day == today else instant))
        day += _DAY
    return occurrences


def choose_run(step: Step, pending: Sequence[PendingRun], now: datetime) -> RunChoice | None:
    """Choose which of the due days to run; None if all are waiting for a retry.

    ``pending`` must not be empty. Its order does not matter.
    """
    days = sorted(pending, key=lambda run: run.day)
    if step.missed == "latest":
        *before, chosen = days
        return RunChoice(chosen.day, _list_days(before)) if chosen.next_at <= now else None
    covered, days = days[:-MAX_CATCH_UP_DAYS], days[-MAX_CATCH_UP_DAYS:]
    ready = next((run for run in days if run.next_at <= now), None)
    return RunChoice(ready.day, _list_days(covered)) if ready else None


def compute_retry_delay(attempts: int) -> timedelta:
    """Return the delay after this many attempts: none before the first, and at most an hour."""
    if attempts <= 0:
        return timedelta()
    return timedelta(seconds=compute_backoff(attempts - 1, FIRST_BACKOFF_SECONDS, MAX_BACKOFF.total_seconds()))


def is_late(step: Step, due: datetime, ended_or_now: datetime) -> bool:
    """Return whether a step is late, given its end time, or the current time if it has not ended."""
    return ended_or_now > due + timedelta(minutes=step.late_minutes)


def _list_days(pending: Sequence[PendingRun]) -> tuple[date, ...]:
    return tuple(run.day for run in pending)
