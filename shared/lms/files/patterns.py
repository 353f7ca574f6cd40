"""Reads and validates a profile's date and time formats."""

import re
from datetime import datetime
from typing import Final
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from shared.errors import ConfigurationError
from shared.esr.specification.yaml_source import Section

ISO: Final = "iso"
"""The name of the ISO 8601 format, as in ``2026-03-03`` or ``2026-03-03T14:22:10+00:00``."""

_PATTERN: Final = re.compile(r"(?:[^%]|%[aAdmyYbBHIMSp])+")
_MONTH_FIRST: Final = re.compile(r"[^%]*%m[^%]*%d")
_SAMPLE_DATE: Final = datetime(2026, 3, 4)  # noqa: DTZ001 - only the date is used


def read_time_zone(times: Section) -> ZoneInfo:
    """Return the time zone for times that have no UTC offset. Raises ConfigurationError if it is unknown."""
    name = times.text("zone", "Europe/London")
    try:
        return ZoneInfo(name)
    except (ZoneInfoNotFoundError, ValueError, OSError):
        raise ConfigurationError(f"{times.place}: {name} is not a valid time zone.") from None


def read_formats(times: Section, name: str) -> tuple[str, ...]:
    """Return the formats that a field may have. Raises ConfigurationError."""
    formats = times.texts(name, (ISO,))
    for pattern in formats:
        if pattern != ISO and not _is_full_date_pattern(pattern):
            raise ConfigurationError(
                f"{times.place}, {name}: {pattern!r} must be iso or a pattern for a full date that uses only %a %A %d "
                "%m %y %Y %b %B %H %I %M %S %p."
            )
    if not formats:
        raise ConfigurationError(f"{times.place}, {name} must list at least one format.")
    return formats


def _is_full_date_pattern(pattern: str) -> bool:
    if not _PATTERN.fullmatch(pattern):
        return False
    try:
        return datetime.strptime(_SAMPLE_DATE.strftime(pattern), pattern).date() == _SAMPLE_DATE.date()  # noqa: DTZ007
    except (ValueError, re.error):  # a directive that appears twice
        return False


def has_month_first(form: str) -> bool:
    """Return whether a numeric format has the month before the day."""
    return _MONTH_FIRST.match(form) is not None
