"""Working days in England and Wales, where ESR is used. One-off bank holidays come from the settings."""

from collections.abc import Collection
from datetime import date, timedelta
from functools import cache
from typing import Final

_SATURDAY: Final = 5
_DAY: Final = timedelta(days=1)


def is_bank_holiday(day: date, extra_holidays: Collection[date] = ()) -> bool:
    """Return whether a day is a regular bank holiday or one of the extra ones."""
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
    """Return a year's eight bank holidays, with substitutes for those that fall in a weekend."""
    easter = _find_easter(year)
    christmas = _skip_weekend(date(year, 12, 25))
    holidays = {easter - 2 * _DAY, easter + _DAY, christmas, _skip_weekend(christmas + _DAY)}
    holidays.add(_skip_weekend(date(year, 1, 1)))
    for latest_monday in (date(year, 5, 7), date(year, 5, 31), date(year, 8, 31)):
        holidays.add(latest_monday - latest_monday.weekday() * _DAY)
    return frozenset(holidays)


def _skip_weekend(day: date) -> date:
    while day.weekday() >= _SATURDAY:
        day += _DAY
    return day


def _find_easter(year: int) -> date:
    """Return the Sunday after the Paschal full moon. The constants hold from 1900 to 2199."""
    full_moon = date(year, 3, 21) + (19 * (year % 19) + 24) % 30 * _DAY
    if full_moon >= date(year, 4, 18):
        full_moon -= _DAY
    return full_moon + (7 - full_moon.isoweekday() % 7) * _DAY
