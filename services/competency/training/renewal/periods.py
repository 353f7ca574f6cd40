"""Period arithmetic as done by Totara (PHP ``strtotime``) and by ESR (Oracle ``add_months``).

Totara uses UK wall-clock time and overflows into the next month: 31 January plus one month is 3 March, and 29 February
plus one year is 1 March. ESR clamps to the end of the month, and maps a month's last day to a last day. They differ on
only a few dates, by up to three days.
"""

import calendar
import re
from dataclasses import dataclass
from datetime import UTC, date, datetime, time, timedelta
from enum import StrEnum
from functools import lru_cache
from typing import Final, Self
from zoneinfo import ZoneInfo

from shared.common.clock import LONDON
from shared.errors import ConfigurationError

#: The largest count accepted, chosen so that dates in this century stay within the calendar's range.
MAX_PERIOD_COUNT: Final = 9999

_PERIOD_PATTERN: Final = re.compile(r"^\s*(\d{1,4})\s+([A-Za-z]+)\s*$")


class PeriodUnit(StrEnum):
    """The unit of a period."""

    DAY = "day"
    WEEK = "week"
    MONTH = "month"
    YEAR = "year"


class MonthRule(StrEnum):
    """How to handle a day that the target month does not have."""

    LAST_DAY_STAYS = "last-day-stays"
    """Like Oracle's ``add_months``, clamp to the month's end and always map a month end to a month end."""
    SHORTEN = "shorten"
    """Clamp to the month's end only, so 28 February stays the 28th."""
    OVERFLOW = "overflow"
    """Like PHP, roll excess days over into the next month."""


@dataclass(frozen=True, slots=True)
class Period:
    """A positive number of days, weeks, months or years."""

    count: int
    unit: PeriodUnit

    def __post_init__(self) -> None:
        """Raise ConfigurationError unless the count is from 1 to ``MAX_PERIOD_COUNT``."""
        if not 1 <= self.count <= MAX_PERIOD_COUNT:
            raise ConfigurationError(f"The number in a period must be from 1 to {MAX_PERIOD_COUNT}, not {self.count}.")

    def __str__(self) -> str:
        return f"{self.count} {self.unit}{'' if self.count == 1 else 's'}"

    @classmethod
    @lru_cache(maxsize=256)
    def parse(cls, text: str) -> Self | None:
        """Parse ``3 year``, ``6 months`` or ESR's ``3 Year``. Return None for empty text or a count of zero.

        Raises ConfigurationError for anything else.
        """
        if not text.strip():
            return None
        match = _PERIOD_PATTERN.match(text)
        name = match[2].lower().removesuffix("s") if match else ""
        if match is None or name not in tuple(PeriodUnit):
            raise ConfigurationError(
                "A period must be a number followed by day, week, month or year, for example 3 year."
            )
        return cls(int(match[1]), PeriodUnit(name)) if int(match[1]) else None

    def after(self, day: date, rule: MonthRule = MonthRule.LAST_DAY_STAYS) -> date:
        """Add this period to ``day``. Raises ConfigurationError if the result is out of range."""
        return _shift_date(day, self, 1, rule)

    def before(self, day: date, rule: MonthRule = MonthRule.LAST_DAY_STAYS) -> date:
        """Subtract this period from ``day``. Raises ConfigurationError if the result is out of range."""
        return _shift_date(day, self, -1, rule)


def add_period(timestamp: datetime, period: Period, zone: ZoneInfo = LONDON) -> datetime:
    """Add a period as PHP's ``strtotime`` does in ``zone``, and return the result in UTC.

    Wall-clock time is preserved across daylight saving changes. A skipped time moves forward an hour and a repeated
    time resolves to its first occurrence. Raises ConfigurationError if the date is out of range.
    """
    return _shift_timestamp(timestamp, period, 1, zone)


def subtract_period(timestamp: datetime, period: Period, zone: ZoneInfo = LONDON) -> datetime:
    """Subtract a period in the same way as ``add_period``: 31 March minus one month is 3 March."""
    return _shift_timestamp(timestamp, period, -1, zone)


def to_utc(timestamp: datetime) -> datetime:
    """Convert a timestamp to UTC, where comparisons are reliable. A naive timestamp is UK time."""
    if timestamp.tzinfo is None:
        timestamp = timestamp.replace(tzinfo=LONDON)
    return timestamp.astimezone(UTC)


def midnight(day: date, zone: ZoneInfo = LONDON) -> datetime:
    """Return the start of a day in UTC. In summer a UK day starts at 23:00 UTC the day before."""
    return datetime.combine(day, time(), zone).astimezone(UTC)


def uk_day(timestamp: datetime) -> date:
    """Return the UK date of a timestamp. A naive timestamp is UK time."""
    return to_utc(timestamp).astimezone(LONDON).date()


def format_optional_day(day: date | None) -> str:
    """Return a day as decisions store it: in ISO format, or empty if there is none."""
    return day.isoformat() if day else ""


def parse_optional_day(text: str) -> date | None:
    """Read a day that ``format_optional_day`` wrote."""
    return date.fromisoformat(text) if text else None


def _shift_timestamp(timestamp: datetime, period: Period, sign: int, zone: ZoneInfo) -> datetime:
    local = to_utc(timestamp).astimezone(zone)
    day = _shift_date(local.date(), period, sign, MonthRule.OVERFLOW)
    return datetime.combine(day, local.time().replace(fold=0), zone).astimezone(UTC)


def _shift_date(day: date, period: Period, sign: int, rule: MonthRule) -> date:
    count = sign * period.count
    try:
        match period.unit:
            case PeriodUnit.DAY:
                return day + timedelta(days=count)
            case PeriodUnit.WEEK:
                return day + timedelta(weeks=count)
            case PeriodUnit.MONTH:
                return _add_months(day, count, rule)
            case PeriodUnit.YEAR:
                return _add_months(day, count * 12, rule)
    except (ValueError, OverflowError):
        raise ConfigurationError("The renewal period results in a date outside the supported range.") from None


def _add_months(day: date, count: int, rule: MonthRule) -> date:
    years, month = divmod(day.year * 12 + day.month - 1 + count, 12)
    first = date(years, month + 1, 1)
    if rule is MonthRule.OVERFLOW:
        return first + timedelta(days=day.day - 1)
    last = calendar.monthrange(first.year, first.month)[1]
    was_last = day.day == calendar.monthrange(day.year, day.month)[1]
    if rule is MonthRule.LAST_DAY_STAYS and was_last:
        return first.replace(day=last)
    return first.replace(day=min(day.day, last))
