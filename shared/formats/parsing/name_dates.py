"""Finds the date and time in the name of an export."""

import re
from collections.abc import Iterator
from contextlib import suppress
from datetime import date, datetime, time, timedelta
from typing import Final

_MONTHS: Final = (
    "january", "february", "march", "april", "may", "june", "july", "august", "september", "october", "november",
    "december",
)  # fmt: skip
_MONTH_NUMBERS: Final = {word: number for number, name in enumerate(_MONTHS, 1) for word in (name, name[:3])} | {
    "sept": 9
}

_GAP: Final = "[-_., ]"
_YEAR: Final = "(?P<year>20[0-9]{2})"
_ANY_YEAR: Final = "(?P<year>(?:20)?[0-9]{2})"
_DAY: Final = "(?P<day>[0-9]{1,2})(?:st|nd|rd|th)?"
_MONTH: Final = "(?P<month>[0-9]{1,2})"
_MONTH_NAME: Final = f"(?P<month>{'|'.join(_MONTH_NUMBERS)})(?![a-z])"
_TWO_DIGITS: Final = {name: f"(?P<{name}>[0-9]{{2}})" for name in ("day", "month")}
_TIME: Final = (
    f"(?:(?:{_GAP}*(?:t|at)?{_GAP}*)(?P<hour>[01][0-9]|2[0-3])[-_.:h]?(?P<minute>[0-5][0-9])"
    "(?:[-_.:m]?(?P<second>[0-5][0-9]))?)?"
)

_WHOLE_DATES: Final = (
    f"{_ANY_YEAR}{_GAP}{_MONTH}{_GAP}{_DAY}",
    f"{_DAY}{_GAP}{_MONTH}{_GAP}{_ANY_YEAR}",
    f"{_MONTH}{_GAP}{_DAY}{_GAP}{_ANY_YEAR}",
    "{year}{month}{day}".format(year=_ANY_YEAR, **_TWO_DIGITS),
    "{day}{month}{year}".format(year=_ANY_YEAR, **_TWO_DIGITS),
    "{month}{day}{year}".format(year=_YEAR, **_TWO_DIGITS),
    f"{_DAY}{_GAP}*{_MONTH_NAME}{_GAP}*{_ANY_YEAR}",
    f"{_YEAR}{_GAP}*{_MONTH_NAME}{_GAP}*{_DAY}",
    f"(?<![a-z]){_MONTH_NAME}{_GAP}*{_DAY}{_GAP}+{_YEAR}",
)
_WITHOUT_YEAR: Final = (f"{_DAY}{_GAP}*{_MONTH_NAME}", f"(?<![a-z]){_MONTH_NAME}{_GAP}*{_DAY}")
_WITHOUT_DAY: Final = (f"(?<![a-z]){_MONTH_NAME}{_GAP}*{_YEAR}", f"{_YEAR}{_GAP}{_TWO_DIGITS['month']}")

_MAX_AGE_OF_SHORT_FORM: Final = timedelta(days=92)
"""Six digits that would be an older date are more likely a serial number."""
_FULL_YEAR_DIGITS: Final = 4


def find_name_date(name: str, arrived_on: date) -> datetime | None:
    """Return the time in a file's name, or None if it has none. A date without a time means midnight.

    Of several readings, as of ``03-02-2026`` or of a period, the latest that is not after the arrival counts. A later
    date is not the export's own: it is mistyped, or names something that is planned.
    """
    for patterns, ending in ((_WHOLE_DATES, _TIME), (_WITHOUT_YEAR, ""), (_WITHOUT_DAY, "")):
        moments = [moment for pattern in patterns for moment in _read(pattern + ending, name.lower(), arrived_on)]
        if moments:
            return max((moment for moment in moments if moment.date() <= arrived_on), default=None)
    return None


def _read(pattern: str, name: str, arrived_on: date) -> Iterator[datetime]:
    for match in re.finditer(f"(?<![0-9])(?={pattern}(?![0-9]))", name):
        parts = match.groupdict()
        month = _MONTH_NUMBERS.get(parts["month"]) or int(parts["month"])
        year_text = parts.get("year", "")
        clock = time(*(int(parts.get(unit) or 0) for unit in ("hour", "minute", "second")))  # type: ignore[arg-type]
        for year in (2000 + int(year_text[-2:]),) if year_text else (arrived_on.year, arrived_on.year - 1):
            with suppress(ValueError):
                day = date(year, month, int(parts.get("day", 1)))
                if len(year_text) == _FULL_YEAR_DIGITS or arrived_on - day <= _MAX_AGE_OF_SHORT_FORM:
                    yield datetime.combine(day, clock)
