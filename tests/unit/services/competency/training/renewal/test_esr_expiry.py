"""Expiry dates from ESR's renewal period, a local period or the LMS, each with its reason."""

from datetime import UTC, date, datetime

import pytest
from hypothesis import given
from hypothesis import strategies as st

from services.competency.training.renewal.esr_expiry import (
    DayRule,
    ExpiryRules,
    expiry_from_esr,
    expiry_from_lms,
    expiry_from_local_period,
)
from services.competency.training.renewal.periods import MonthRule, Period, PeriodUnit


def test_expiry_from_esr_names_the_definition() -> None:
    expiry = expiry_from_esr(date(2024, 4, 10), 3, "Year", "3100002")
    assert expiry.day == date(2027, 4, 10)
    assert expiry.reason == "3 years from 2024-04-10 under ESR definition 3100002"


@pytest.mark.parametrize(
    ("units", "day"),
    [("Years", "2026-01-31"), ("Month", "2025-02-28"), ("Weeks", "2025-02-07"), ("Day", "2025-02-01")],
)
def test_every_unit_of_esr_is_read(units: str, day: str) -> None:
    assert expiry_from_esr(date(2025, 1, 31), 1, units, "1").day == date.fromisoformat(day)


@pytest.mark.parametrize("frequency", [None, 0])
def test_a_definition_without_renewal_does_not_expire(frequency: int | None) -> None:
    expiry = expiry_from_esr(date(2024, 4, 10), frequency, "Year", "31")
    assert (expiry.day, expiry.known) == (None, True)
    assert expiry.reason == "does not expire: ESR definition 31 has no renewal period"


@pytest.mark.parametrize(("frequency", "units"), [(3, "Fortnight"), (3, ""), (9999, "Year"), (-1, "Year")])
def test_a_renewal_period_that_cannot_be_used_is_not_guessed(frequency: int, units: str) -> None:
    expiry = expiry_from_esr(date(2024, 4, 10), frequency, units, "31")
    assert (expiry.day, expiry.known) == (None, False)
    assert expiry.reason == "unknown: ESR definition 31 has an unusable renewal period"


def test_expiry_can_be_set_to_the_day_before_the_anniversary() -> None:
    rules = ExpiryRules(MonthRule.SHORTEN, DayRule.DAY_BEFORE)
    expiry = expiry_from_esr(date(2024, 2, 29), 1, "Year", "31", rules)
    assert expiry.day == date(2025, 2, 27)
    assert expiry.reason == "1 year from 2024-02-29 under ESR definition 31, minus 1 day"


def test_expiry_from_a_local_period_names_the_trust_rule() -> None:
    expiry = expiry_from_local_period(date(2024, 4, 10), Period(2, PeriodUnit.YEAR), "FIRE-L1")
    assert (expiry.day, expiry.reason) == (
        date(2026, 4, 10),
        "2 years from 2024-04-10 under the trust's rule for FIRE-L1",
    )
    assert expiry_from_local_period(date(2024, 4, 10), None, "FIRE-L1").day is None


def test_lms_expiry_uses_the_uk_date() -> None:
    expiry = expiry_from_lms(datetime(2027, 6, 30, 23, tzinfo=UTC), "FIRE-L1")
    assert (expiry.day, expiry.reason) == (date(2027, 7, 1), "the LMS shows 2027-07-01 for FIRE-L1")
    before = expiry_from_lms(date(2027, 7, 1), "FIRE-L1", DayRule.DAY_BEFORE)
    assert (before.day, before.reason) == (date(2027, 6, 30), "the LMS shows 2027-07-01 for FIRE-L1, minus 1 day")


@given(st.dates(date(1990, 1, 1), date(2090, 1, 1)), st.integers(1, 30), st.sampled_from(["Year", "Months", "Weeks"]))
def test_the_day_before_is_always_one_day_before(achieved: date, frequency: int, units: str) -> None:
    same = expiry_from_esr(achieved, frequency, units, "1").day
    before = expiry_from_esr(achieved, frequency, units, "1", ExpiryRules(day=DayRule.DAY_BEFORE)).day
    assert same is not None
    assert before is not None
    assert (same - before).days == 1
    assert achieved <= before
