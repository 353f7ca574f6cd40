"""The business clock, which is passed to every rule that depends on the date.

ESR's days are UK days, so Europe/London defines a day, which may have 23 or 25 hours.
"""

import calendar
from dataclasses import dataclass
from datetime import UTC, date, datetime, time, timedelta
from typing import Protocol
from zoneinfo import ZoneInfo

LONDON = ZoneInfo("Europe/London")


class Clock(Protocol):
    """A source of business time."""

    def now(self) -> datetime:
        """Return the current time, timezone-aware, in Europe/London."""
        ...

    def today(self) -> date:
        """Return the business day: the calendar day in Europe/London."""
        ...


class SystemClock:
    """A clock that reads the system time."""

    def now(self) -> datetime:
        """Return the current time in Europe/London."""
        return datetime.now(UTC).astimezone(LONDON)

    def today(self) -> date:
        """Return today's date in Europe/London."""
        return self.now().date()


@dataclass(slots=True)
class FixedClock:
    """A clock that changes only when it is set, for one-shot runs with ``--now`` and for simulations."""

    moment: datetime

    def __post_init__(self) -> None:
        """Treat a naive time as UK local time."""
        self.set(self.moment)

    def now(self) -> datetime:
        """Return the time that was set, in Europe/London."""
        return self.moment

    def today(self) -> date:
        """Return the date of the time that was set."""
        return self.moment.date()

    def set(self, moment: datetime) -> None:
        """Set the current time. A naive datetime is interpreted as UK local time."""
        self.moment = moment.replace(tzinfo=LONDON) if moment.tzinfo is None else moment.astimezone(LONDON)


def find_month_end(day: date) -> date:
    """Return the last day of a day's month."""
    return day.replace(day=calendar.monthrange(day.year, day.month)[1])


def find_day_end(day: date) -> datetime:
    """Return the midnight that ends a day in the UK."""
    return datetime.combine(day + timedelta(days=1), time(), LONDON)


def format_day(day: date) -> str:
    """Format a day as 4 March 2026."""
    return f"{day.day} {day:%B %Y}"
