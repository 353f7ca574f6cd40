"""Parses dates typed into forms: 31/03/2026, 31 March 2026 or 2026-03-31."""

from datetime import date
from typing import Final

from shared.saved.days import moment_of

SAY_DAY: Final = "Write the day as 31/03/2026"


def typed_day(said: str) -> date | None:
    """Return the date in the text, or None if it is not a date."""
    moment = moment_of(said)
    return moment.date() if moment else None
