"""Calculates certification dates: the sandbox's own implementation of Totara's three recertification methods.

Timestamps are epoch seconds, 0 for none, as Totara stores them. Periods are strings such as ``3 year``.
"""

from dataclasses import dataclass
from datetime import date, datetime, time, timedelta
from typing import Final
from zoneinfo import ZoneInfo

#: Recertification methods used by the hourly task, as Totara stores them in ``recertifydatetype``.
COMPLETION: Final = 1
EXPIRY: Final = 2
FIXED: Final = 3

METHODS: Final = {"completion": COMPLETION, "expiry": EXPIRY, "fixed": FIXED}

_MONTHS: Final = {"month": 1, "year": 12}
_DAYS: Final = {"day": 1, "week": 7}
_MAX_STEPS: Final = 10_000


class UnusableSettingsError(Exception):
    """A certification's periods are empty, invalid or do not advance, so the calculation aborts."""


@dataclass(frozen=True, slots=True)
class RenewalTerms:
    """A certification's renewal settings."""

    method: int
    active: str
    minimum: str
    window: str
    zone: ZoneInfo


def shift_timestamp(timestamp: int, period: str, sign: int, zone: ZoneInfo) -> int:
    """Shift a timestamp by a period in local time. Days beyond the end of a month roll over into the next."""
    number, _, unit = period.strip().partition(" ")
    unit = unit.strip().removesuffix("s")
    if not number.isdigit() or int(number) == 0 or unit not in _MONTHS | _DAYS:
        raise UnusableSettingsError
    count = sign * int(number)
    local = datetime.fromtimestamp(timestamp, zone)
    day = local.date() + timedelta(days=count * _DAYS.get(unit, 0))
    if unit in _MONTHS:
        index = local.year * 12 + local.month - 1 + count * _MONTHS[unit]
        day = date(index // 12, index % 12 + 1, 1) + timedelta(days=local.day - 1)
    return int(datetime.combine(day, time(local.hour, local.minute, local.second), zone).timestamp())


def calculate_renewal(terms: RenewalTerms, completed: int, expires: int, due: int) -> tuple[int, int]:
    """Return the new expiry and window opening times. Raises UnusableSettingsError."""
    base = {COMPLETION: _from_completion, EXPIRY: _from_expiry, FIXED: _from_fixed}[terms.method](
        terms, completed, expires, due
    )
    new = shift_timestamp(base, terms.active, 1, terms.zone)
    return new, shift_timestamp(new, terms.window, -1, terms.zone)


def _from_completion(_: RenewalTerms, completed: int, __: int, ___: int) -> int:
    return completed


def _from_expiry(terms: RenewalTerms, completed: int, expires: int, due: int) -> int:
    if not expires:
        return max(completed, due)
    if completed > expires:
        return completed
    if completed < shift_timestamp(expires, terms.window, -1, terms.zone):
        return shift_timestamp(expires, terms.active, -1, terms.zone)
    return expires


def _from_fixed(terms: RenewalTerms, completed: int, expires: int, due: int) -> int:
    base = expires or due or completed
    if not terms.minimum.strip():
        return base
    earliest_expiry = shift_timestamp(completed, terms.minimum, 1, terms.zone)
    for _ in range(_MAX_STEPS):
        if shift_timestamp(base, terms.minimum, -1, terms.zone) < completed:
            break
        base = shift_timestamp(base, terms.active, -1, terms.zone)
    for _ in range(_MAX_STEPS):
        next_expiry = shift_timestamp(base, terms.active, 1, terms.zone)
        if next_expiry >= earliest_expiry:
            return base
        base = next_expiry
    raise UnusableSettingsError
