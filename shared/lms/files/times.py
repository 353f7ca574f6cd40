"""Parses dates and times in a profile's formats, falling back to common human and spreadsheet formats."""

import re
from datetime import UTC, date, datetime
from typing import Final

import msgspec

from shared.clock import LONDON
from shared.lms.files.patterns import ISO
from shared.lms.files.profile import LmsProfile
from shared.saved.days import moment_of

_MOST: Final = 20_000
"""Cache size. Most rows repeat the same few dates, and parsing them is the costliest step."""

_LONG_MONTHS: Final = re.compile(r"\b(?:June|July|Sept)\b", re.IGNORECASE)
"""Months that British English abbreviates to more than three letters, or not at all."""


class Times(dict[str, str]):
    """Caches the ISO 8601 form of one field's date or time texts; empty for an invalid one."""

    __slots__ = ("_name", "_profile")

    def __init__(self, profile: LmsProfile, name: str) -> None:
        super().__init__()
        self._profile = profile
        self._name = name

    def __missing__(self, said: str) -> str:
        if len(self) >= _MOST:
            self.clear()
        told = self[said] = self._read(said)
        return told

    def _read(self, said: str) -> str:
        name = self._name
        kind = datetime if name == "completed_at" else date
        for form in self._profile.formats[name]:
            if told := self._iso(said, kind) if form == ISO else self._by_pattern(said, form, kind):
                return told
        if self._profile.month_first:
            return ""
        moment = moment_of(said, birth=name == "date_of_birth")
        return self._written(moment, kind) if moment else ""

    def _iso(self, said: str, kind: type[date]) -> str:
        """Return the text, empty when it is not what the service that owns the record will accept."""
        try:
            told = msgspec.convert(said, kind)
            if not isinstance(told, datetime):
                return said
            if told.tzinfo is None:
                return said if self._profile.zone == LONDON else self._placed(told)
            told.astimezone(LONDON)  # its local date is needed later, and overflows at the ends of the calendar
        except (msgspec.ValidationError, OverflowError):
            return ""
        return said

    def _by_pattern(self, said: str, pattern: str, kind: type[date]) -> str:
        if not said.isascii():  # strptime takes digits of any script
            return ""
        try:
            short = _LONG_MONTHS.sub(lambda month: month[0][:3], said) if "%b" in pattern else said
            return self._written(datetime.strptime(short, pattern), kind)  # noqa: DTZ007 - the zone is the profile's
        except ValueError:
            return ""

    def _written(self, told: datetime, kind: type[date]) -> str:
        if kind is date:
            return told.date().isoformat()
        try:
            return told.isoformat() if self._profile.zone == LONDON else self._placed(told)
        except OverflowError:
            return ""

    def _placed(self, told: datetime) -> str:
        """Format a time in the profile's zone with an offset, because a time without one is read as UK time."""
        return told.replace(tzinfo=self._profile.zone).astimezone(UTC).astimezone(LONDON).isoformat()


def times_of(profile: LmsProfile) -> dict[str, Times]:
    """Return a date parser for each of a profile's date and time fields."""
    return {name: Times(profile, name) for name in profile.subject.times}
