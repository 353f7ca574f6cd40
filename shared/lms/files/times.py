"""Parses dates and times in a profile's formats, falling back to common human and spreadsheet formats."""

import re
from datetime import UTC, date, datetime
from typing import Final

import msgspec

from shared.common.clock import LONDON
from shared.formats.parsing.dates import parse_datetime
from shared.lms.files.patterns import ISO
from shared.lms.files.profile import LmsProfile

_MAX_CACHE_ENTRIES: Final = 20_000
"""Cache size. Most rows repeat the same few dates, and parsing them is the costliest step."""

_LONG_MONTHS: Final = re.compile(r"\b(?:June|July|Sept)\b", re.IGNORECASE)
"""Month names that British English writes with four letters instead of three."""


class DateParser(dict[str, str]):
    """Caches the ISO 8601 form of one field's date or time texts; empty for an invalid one."""

    __slots__ = ("_name", "_profile")

    def __init__(self, profile: LmsProfile, name: str) -> None:
        super().__init__()
        self._profile = profile
        self._name = name

    def __missing__(self, text: str) -> str:
        if len(self) >= _MAX_CACHE_ENTRIES:
            self.clear()
        iso = self[text] = self._parse(text)
        return iso

    def _parse(self, text: str) -> str:
        name = self._name
        kind = datetime if name == "completed_at" else date
        for form in self._profile.formats[name]:
            if iso := self._parse_iso(text, kind) if form == ISO else self._parse_with_pattern(text, form, kind):
                return iso
        if self._profile.month_first:
            return ""
        parsed = parse_datetime(text, birth=name == "date_of_birth")
        return self._to_iso(parsed, kind) if parsed else ""

    def _parse_iso(self, text: str, kind: type[date]) -> str:
        """Return the ISO value, or an empty string if the service that owns the record would reject it."""
        try:
            parsed = msgspec.convert(text, kind)
            if not isinstance(parsed, datetime):
                return text
            if parsed.tzinfo is None:
                return text if self._profile.zone == LONDON else self._with_offset(parsed)
            parsed.astimezone(LONDON)  # its local date is needed later, and overflows at the ends of the calendar
        except (msgspec.ValidationError, OverflowError):
            return ""
        return text

    def _parse_with_pattern(self, text: str, pattern: str, kind: type[date]) -> str:
        if not text.isascii():  # strptime would accept non-ASCII digits
            return ""
        try:
            short = _LONG_MONTHS.sub(lambda month: month[0][:3], text) if "%b" in pattern else text
            return self._to_iso(datetime.strptime(short, pattern), kind)  # noqa: DTZ007 - the profile sets the zone
        except ValueError:
            return ""

    def _to_iso(self, parsed: datetime, kind: type[date]) -> str:
        if kind is date:
            return parsed.date().isoformat()
        try:
            return parsed.isoformat() if self._profile.zone == LONDON else self._with_offset(parsed)
        except OverflowError:
            return ""

    def _with_offset(self, parsed: datetime) -> str:
        """Format a time in the profile's zone with an offset, because a time without one is read as UK time."""
        return parsed.replace(tzinfo=self._profile.zone).astimezone(UTC).astimezone(LONDON).isoformat()


def create_date_parsers(profile: LmsProfile) -> dict[str, DateParser]:
    """Return a date parser for each of a profile's date and time fields."""
    return {name: DateParser(profile, name) for name in profile.subject.times}
