"""Detects completion dates that are well formed but implausible."""

from datetime import date, timedelta
from typing import Final

FIRST_PLAUSIBLE_DAY: Final = date(1980, 1, 1)
"""Earlier dates are usually null placeholders (1900, 1970) or a date of birth in the wrong column."""

CLOCK_TOLERANCE: Final = timedelta(days=1)
"""A sender's clock or time zone may be ahead of ours."""

_MAX_YEARS: Final = 100
_NEVER_YEARS: Final = (2999, 3000, 4712, 9999)
"""The years in which systems put "no end"."""


def has_mistyped_year(start: str, end: str) -> bool:
    """Return whether an ISO end date is more than a lifetime after the start, such as 2208 for 2028."""
    return int(end[:4]) - int(start[:4]) > _MAX_YEARS and int(end[:4]) not in _NEVER_YEARS


def is_in_future(day: date, today: date) -> bool:
    """Return whether ``day`` is in the future, allowing for clock skew."""
    return day - today > CLOCK_TOLERANCE


def find_impossible_date(completed: date, expires: date | None, today: date | None) -> tuple[str, str] | None:
    """Return (field, reason) for the first impossible date, or None.

    Future dates are not checked if ``today`` is None.
    """
    if completed < FIRST_PLAUSIBLE_DAY:
        return "completed_at", f"is before {FIRST_PLAUSIBLE_DAY.year}"
    if today is not None and is_in_future(completed, today):
        return "completed_at", "is in the future"
    if expires is not None and expires < completed:
        return "expires_on", "is before the completion date"
    return None
