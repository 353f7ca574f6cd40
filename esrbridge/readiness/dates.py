"""Checks the dates of training, from whichever side. No I/O."""

from datetime import date
from typing import Final

from shared.lms.files.plausible import find_impossible_date, has_mistyped_year

_LABELS: Final = {"completed_at": "The date of the training", "expires_on": "The expiry date"}


def find_date_problem(achieved: str, expires: str, today: date) -> str:
    """Return why training with these ISO dates cannot count, or nothing."""
    try:
        expiry = date.fromisoformat(expires) if expires else None
        impossible = find_impossible_date(date.fromisoformat(achieved), expiry, today)
    except ValueError:
        return "A date is outside the calendar"
    if impossible:
        name, reason = impossible
        return f"{_LABELS[name]} {reason}"
    if expires and has_mistyped_year(achieved, expires):
        return "The expiry date is more than a lifetime later"
    return ""
