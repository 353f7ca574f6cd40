"""Working days in England and Wales, where ESR is used. The settings can add bank holidays."""

from collections.abc import Collection
from datetime import date, timedelta
from functools import cache
from typing import Final

_SATURDAY: Final = 5
_DAY: Final = timedelta(days=1)


def is_bank_holiday(day: date, extra_holidays: Collection[date] = ()) -> bool:
    """Return whether a day is a known bank holiday or one of the extra ones."""
    return day in extra_holidays or day in list_bank_holidays(day.year)


def is_working_day(day: date, extra_holidays: Collection[date] = ()) -> bool:
    """Return whether a day is neither in a weekend nor a bank holiday."""
    return day.weekday() < _SATURDAY and not is_bank_holiday(day, extra_holidays)


def add_working_days(day: date, number: int, extra_holidays: Collection[date] = ()) -> date:
    """Return the working day that is so many after a day or, for a negative number, before it."""
    step = _DAY if number > 0 else -_DAY
    for _ in range(abs(number)):
        day += step
        while not is_working_day(day, extra_holidays):
            day += step
    return day


@cache
def list_bank_holidays(year: int) -> frozenset[date]:
    """Return a year's bank holidays. One that falls in a weekend is replaced by its substitute."""
    import holidays  # noqa: PLC0415 - most commands need no calendar

    days = holidays.country_holidays("GB", subdiv="ENG", years=year)  # Wales has the same
    return frozenset(day for day in days if day.weekday() < _SATURDAY)
