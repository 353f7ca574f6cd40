"""Reads and validates a profile's date and time formats."""

import re
from datetime import datetime
from typing import Final
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from shared.errors import ConfigurationError
from shared.esr.specification.yaml_source import Section

ISO: Final = "iso"
"""The format of dates and times after ISO 8601: ``2026-03-03``, ``2026-03-03T14:22:10+00:00``."""

_PATTERN: Final = re.compile(r"(?:[^%]|%[aAdmyYbBHIMSp])+")
_MONTH_FIRST: Final = re.compile(r"[^%]*%m[^%]*%d")
_SOME_DAY: Final = datetime(2026, 3, 4)  # noqa: DTZ001 - only its day is looked at


def zone_of(times: Section) -> ZoneInfo:
    """Return the zone of times without an offset. Raises ConfigurationError."""
    name = times.text("zone", "Europe/London")
    try:
        return ZoneInfo(name)
    except (ZoneInfoNotFoundError, ValueError, OSError):
        raise ConfigurationError(f"{times.place}: {name} is not the name of a time zone.") from None


def formats_of(times: Section, name: str) -> tuple[str, ...]:
    """Return the formats that a field may have. Raises ConfigurationError."""
    formats = times.texts(name, (ISO,))
    for one in formats:
        if one != ISO and not _tells_a_day(one):
            raise ConfigurationError(
                f"{times.place}, {name}: {one!r} is neither iso nor a pattern of %a %A %d %m %y %Y %b %B %H %I %M %S "
                "%p that tells a whole date."
            )
    if not formats:
        raise ConfigurationError(f"{times.place}, {name} must list at least one format.")
    return formats


def _tells_a_day(pattern: str) -> bool:
    if not _PATTERN.fullmatch(pattern):
        return False
    try:
        return datetime.strptime(_SOME_DAY.strftime(pattern), pattern).date() == _SOME_DAY.date()  # noqa: DTZ007
    except ValueError:
        return False


def has_month_first(form: str) -> bool:
    """Return whether a numeric format has the month before the day."""
    return _MONTH_FIRST.match(form) is not None
