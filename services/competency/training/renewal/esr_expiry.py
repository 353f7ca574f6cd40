"""Calculates expiry dates, with reasons, from ESR definitions, local periods or the LMS.

If a completion has no expiry, ESR calculates one from the renewal period in the competence definition (``CD`` record).
No specification says how; we assume ``add_months`` because ESR runs on Oracle. So two rules are configurable: days that
a month lacks (``MonthRule``), and whether expiry is the anniversary or the day before (``DayRule``).
"""

from datetime import date, datetime, timedelta
from enum import StrEnum
from functools import lru_cache

import msgspec

from services.competency.training.renewal.periods import MonthRule, Period, uk_day
from shared.errors import ConfigurationError


class DayRule(StrEnum):
    """Whether training expires on the anniversary or the day before."""

    SAME_DAY = "same-day"
    DAY_BEFORE = "day-before"


class ExpiryRules(msgspec.Struct, frozen=True, gc=False):
    """The date arithmetic of a trust's ESR. The defaults match the built-in profile."""

    months: MonthRule = MonthRule.LAST_DAY_STAYS
    day: DayRule = DayRule.SAME_DAY


class Expiry(msgspec.Struct, frozen=True, gc=False):
    """An expiry date and its reason. A ``day`` of None means no expiry, or an unknown one if ``known`` is false."""

    day: date | None
    reason: str
    known: bool = True


@lru_cache(maxsize=16_384)  # batches repeat the same dates, and all arguments are immutable
def expiry_from_esr(
    achieved: date, frequency: int | str | None, units: str, competence_id: str, rules: ExpiryRules | None = None
) -> Expiry:
    """Return the expiry from an ESR definition's renewal period. Without a period it never expires.

    ``frequency`` and ``units`` come from the definition (``3``, ``Year``). If they are invalid or give a date out of
    range, ``known`` is false and the reason explains why.
    """
    try:
        return _expiry_from_definition(achieved, frequency, units, competence_id, rules or ExpiryRules())
    except ConfigurationError:
        return Expiry(None, f"unknown: ESR definition {competence_id} has an unusable renewal period", known=False)


def _expiry_from_definition(
    achieved: date, frequency: int | str | None, units: str, competence_id: str, rules: ExpiryRules
) -> Expiry:
    period = Period.parse(f"{frequency} {units}") if frequency else None
    if period is None:
        return Expiry(None, f"does not expire: ESR definition {competence_id} has no renewal period")
    return _add_period(achieved, period, f"under ESR definition {competence_id}", rules)


@lru_cache(maxsize=16_384)
def expiry_from_local_period(
    achieved: date, period: Period | None, certification: str, rules: ExpiryRules | None = None
) -> Expiry:
    """Calculate the expiry from the trust's local period. If ``period`` is None, it never expires."""
    if period is None:
        return Expiry(None, f"does not expire: the trust's rule for {certification} has no period")
    return _add_period(achieved, period, f"under the trust's rule for {certification}", rules or ExpiryRules())


def expiry_from_lms(expires: datetime | date, certification: str, day: DayRule = DayRule.SAME_DAY) -> Expiry:
    """Return the UK date of the LMS's expiry. A naive timestamp is UK time."""
    shown = uk_day(expires) if isinstance(expires, datetime) else expires
    return Expiry(_apply_day_rule(shown, day), f"the LMS shows {shown} for {certification}{_day_rule_suffix(day)}")


def _add_period(achieved: date, period: Period, source: str, rules: ExpiryRules) -> Expiry:
    expires = _apply_day_rule(period.after(achieved, rules.months), rules.day)
    return Expiry(expires, f"{period} from {achieved} {source}{_day_rule_suffix(rules.day)}")


def _apply_day_rule(anniversary: date, rule: DayRule) -> date:
    return anniversary - timedelta(days=1) if rule is DayRule.DAY_BEFORE else anniversary


def _day_rule_suffix(rule: DayRule) -> str:
    return ", minus 1 day" if rule is DayRule.DAY_BEFORE else ""
