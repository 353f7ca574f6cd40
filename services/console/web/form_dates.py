"""Parses dates typed into forms: 31/03/2026, 31 March 2026 or 2026-03-31."""

from datetime import date
from typing import Final

from shared.formats.parsing.dates import parse_datetime

DATE_FORMAT_MESSAGE: Final = "Enter the date in the format 31/03/2026"


def parse_form_date(text: str) -> date | None:
    """Return the date in the text, or None if it is not a date."""
    timestamp = parse_datetime(text)
    return timestamp.date() if timestamp else None
