"""Totara's recertification methods: its own test vectors, edge cases and values observed on a site."""

from datetime import UTC, date, datetime, timedelta

import pytest
from hypothesis import given
from hypothesis import strategies as st

from services.competency.training.renewal.periods import (
    Period,
    PeriodUnit,
    add_period,
    midnight,
    subtract_period,
    to_utc,
    uk_day,
)
from services.competency.training.renewal.totara_expiry import (
    CertificationDates,
    RenewalMethod,
    RenewalRules,
    calculate_dates,
    dates_for_history,
    dates_for_learner,
    dates_for_upload,
)
from shared.common.clock import LONDON
from shared.errors import ConfigurationError

YEAR = ("1 year", "1 month")


def optional_at(text: str) -> datetime | None:
    return to_utc(datetime.fromisoformat(text)) if text else None


def at(text: str) -> datetime:
    return to_utc(datetime.fromisoformat(text))


def local(timestamp: datetime) -> str:
    return timestamp.astimezone(LONDON).strftime("%Y-%m-%d %H:%M").removesuffix(" 00:00")


def fixed(minimum: str = "6 month", window: str = "2 month") -> RenewalRules:
    return RenewalRules.parse("fixed", "1 year", window, minimum)


@pytest.mark.parametrize(
    ("method", "expires", "completed", "due", "window", "new", "opens"),
    [
        ("expiry", "2013-05-03 08:14", "2013-04-15 12:01", "", "1 month", "2014-05-03 08:14", "2014-04-03 08:14"),
        ("expiry", "2013-05-03 08:14", "2013-02-15 12:01", "", "1 month", "2013-05-03 08:14", "2013-04-03 08:14"),
        ("expiry", "", "2013-04-15 12:01", "2013-05-03 08:14", "1 month", "2014-05-03 08:14", "2014-04-03 08:14"),
        ("expiry", "", "2013-04-15 12:01", "", "1 month", "2014-04-15 12:01", "2014-03-15 12:01"),
        ("completion", "2013-01-01", "2013-04-15 12:01", "2013-02-01", "1 month", "2014-04-15 12:01",
         "2014-03-15 12:01"),
        ("completion", "2013-01-01", "2013-04-15 12:01", "", "3 week", "2014-04-15 12:01", "2014-03-25 12:01"),
        ("fixed", "", "2012-01-04 08:14", "2012-12-31", "2 month", "2012-12-31", "2012-10-31"),
        ("fixed", "2012-12-31", "2012-11-05 08:14", "2012-12-31", "2 month", "2013-12-31", "2013-10-31"),
        ("fixed", "", "2013-02-04 08:14", "2012-12-31", "2 month", "2013-12-31", "2013-10-31"),
        ("fixed", "", "2012-06-15", "2012-12-15", "2 month", "2012-12-15", "2012-10-15"),  # exactly the minimum period
    ],
)  # fmt: skip
def test_totara_test_vectors_and_the_exact_minimum_period(
    method: str, expires: str, completed: str, due: str, window: str, new: str, opens: str
) -> None:
    renewal = RenewalRules.parse(method, "1 year", window, "6 month" if method == "fixed" else "")
    dates = calculate_dates(renewal, at(completed), optional_at(expires), optional_at(due))
    assert (local(dates.expires), local(dates.window_opens)) == (new, opens)
    assert dates.baseline == dates.expires


@pytest.mark.parametrize(
    ("completed", "expires"),
    [
        ("2026-11-01 00:00:00", "2027-12-01"),  # exactly when the window opens
        ("2026-12-01 00:00:00", "2027-12-01"),  # exactly at the expiry
        ("2026-12-01 00:00:01", "2027-12-01 00:00:01"),  # a second late
        ("2026-10-31 23:59:59", "2026-12-01"),  # a second early: the expiry stays
        ("2026-10-20", "2026-12-01"),
    ],
)
def test_both_ends_of_the_window_belong_to_it(completed: str, expires: str) -> None:
    dates = dates_for_upload(RenewalRules.parse("expiry", *YEAR), at(completed), optional_at("2026-12-01"), None)
    assert dates.expires == at(expires)


def test_an_overflow_carries_into_expiry_and_window() -> None:
    dates = dates_for_history(RenewalRules.parse("completion", "1 month", "1 week"), at("2025-01-31"), None)
    assert (local(dates.expires), local(dates.window_opens)) == ("2025-03-03", "2025-02-24")
    dates = dates_for_history(RenewalRules.parse("completion", "3 year", "1 month"), at("2024-02-29"), None)
    assert (local(dates.expires), local(dates.window_opens)) == ("2027-03-01", "2027-02-01")


def test_midnight_of_a_summer_day_is_stored_as_the_evening_before_in_utc() -> None:
    dates = dates_for_upload(RenewalRules.parse("completion", *YEAR), midnight(date(2026, 3, 29)), None, None)
    assert dates.completed == datetime(2026, 3, 29, tzinfo=UTC)
    assert dates.expires == datetime(2027, 3, 28, 23, tzinfo=UTC)


def test_an_expired_person_s_next_expiry_depends_on_the_due_date_of_the_file() -> None:
    renewal = RenewalRules.parse("expiry", *YEAR)
    kept = dates_for_upload(renewal, at("2026-01-10"), optional_at("2026-01-15"), None)
    lost = dates_for_upload(renewal, at("2026-01-10"), None, None)
    restored = dates_for_upload(renewal, at("2026-01-10"), None, optional_at("2026-01-15"))
    assert [local(dates.expires) for dates in (kept, lost, restored)] == ["2027-01-15", "2027-01-10", "2027-01-15"]


def test_a_fixed_anniversary_is_lost_without_the_due_date_and_kept_by_the_learner() -> None:
    assert local(dates_for_upload(fixed(), at("2025-10-15"), None, None).expires) == "2026-10-15"
    assert local(dates_for_upload(fixed(), at("2025-10-15"), None, optional_at("2025-03-31")).expires) == "2027-03-31"
    assert (
        local(dates_for_learner(fixed(), at("2026-11-22 10:00"), None, optional_at("2025-03-31")).expires)
        == "2028-03-31"
    )


def test_after_an_extension_the_upload_and_the_learner_count_differently() -> None:
    renewal = RenewalRules.parse("expiry", *YEAR)
    upload = dates_for_upload(renewal, at("2026-11-10"), optional_at("2026-12-01"), None)
    learner = dates_for_learner(renewal, at("2026-11-22"), optional_at("2027-01-15"), optional_at("2027-01-15"))
    assert local(upload.expires) == "2027-12-01"
    assert (local(learner.expires), local(learner.window_opens)) == ("2027-01-15", "2026-12-15")


def test_a_fixed_date_without_minimum_is_never_moved_however_far_away() -> None:
    renewal = fixed(minimum="")
    assert local(dates_for_upload(renewal, at("2026-06-01"), optional_at("2019-03-31"), None).expires) == "2020-03-31"
    assert local(dates_for_upload(renewal, at("2026-06-01"), None, None).expires) == "2027-06-01"


def test_an_upload_of_today_s_bare_date_is_older_than_the_learner_s_own_completion() -> None:
    renewal = RenewalRules.parse("completion", *YEAR)
    learner = dates_for_learner(renewal, at("2026-11-22 03:46:41"), None, None)
    assert dates_for_history(renewal, at("2026-11-22"), None).completed < learner.completed


def test_a_window_longer_than_the_active_period_leaves_dates_out_of_order() -> None:
    assert not dates_for_upload(
        RenewalRules.parse("completion", "1 month", "1 year"), at("2026-06-01"), None, None
    ).is_ordered
    assert dates_for_upload(
        RenewalRules.parse("completion", "1 month", "1 month"), at("2026-06-01"), None, None
    ).is_ordered


@pytest.mark.parametrize(("active", "window"), [("", "1 month"), ("0 year", "1 month"), ("1 year", ""), ("x", "y")])
def test_unusable_settings_are_refused(active: str, window: str) -> None:
    with pytest.raises(ConfigurationError):
        RenewalRules.parse("expiry", active, window)


def test_an_unknown_method_is_refused() -> None:
    with pytest.raises(ConfigurationError):
        RenewalRules.parse("yearly", *YEAR)


def test_fixed_date_that_needs_too_many_iterations_is_refused() -> None:
    renewal = RenewalRules.parse("fixed", "1 day", "1 day", "1 day")
    with pytest.raises(ConfigurationError, match="fixed renewal date"):
        dates_for_upload(renewal, at("2026-06-01"), optional_at("1950-01-01"), None)
    with pytest.raises(ConfigurationError, match="fixed renewal date"):
        dates_for_upload(renewal, at("1950-06-01"), optional_at("2026-01-01"), None)


def test_each_result_has_a_reason() -> None:
    renewal = RenewalRules.parse("expiry", *YEAR)
    late = dates_for_upload(renewal, at("2027-01-10"), optional_at("2026-12-01"), None)
    assert late.reason == "1 year from 2027-01-10, the completion date, because it was after the expiry"
    timed = dates_for_learner(renewal, at("2026-11-10 14:05"), optional_at("2026-12-01 09:30"), None)
    assert (
        timed.reason
        == "1 year from 2026-12-01 09:30, the previous expiry date, because it was renewed during its window"
    )


TIMESTAMPS = st.datetimes(datetime(2000, 1, 1), datetime(2060, 1, 1)).map(  # noqa: DTZ001
    lambda timestamp: to_utc(timestamp.replace(microsecond=0))
)
SPANS = st.builds(Period, st.integers(1, 5), st.just(PeriodUnit.YEAR)) | st.builds(
    Period, st.integers(3, 30), st.just(PeriodUnit.MONTH)
)
RENEWALS = st.builds(RenewalRules, st.sampled_from(RenewalMethod), SPANS, SPANS, st.none() | SPANS)
BY_COMPLETION = st.builds(RenewalRules, st.just(RenewalMethod.COMPLETION), SPANS, SPANS)
BY_EXPIRY = st.builds(RenewalRules, st.just(RenewalMethod.EXPIRY), SPANS, SPANS)
BY_FIXED = st.builds(RenewalRules, st.just(RenewalMethod.FIXED), SPANS, SPANS, SPANS)
WHOLE_YEARS = st.builds(Period, st.integers(1, 5), st.just(PeriodUnit.YEAR))


def result(
    renewal: RenewalRules, completed: datetime, expires: datetime | None, due: datetime | None
) -> CertificationDates:
    return calculate_dates(renewal, completed, expires, due)


@given(RENEWALS, TIMESTAMPS, st.none() | TIMESTAMPS, st.none() | TIMESTAMPS)
def test_the_window_always_opens_before_the_expiry(
    renewal: RenewalRules, completed: datetime, expires: datetime | None, due: datetime | None
) -> None:
    dates = result(renewal, completed, expires, due)
    assert dates.window_opens < dates.expires
    assert dates.completed == completed


@given(BY_COMPLETION, TIMESTAMPS, st.none() | TIMESTAMPS, st.none() | TIMESTAMPS)
def test_completion_method_depends_only_on_the_completion_date(
    renewal: RenewalRules, completed: datetime, expires: datetime | None, due: datetime | None
) -> None:
    dates = result(renewal, completed, expires, due)
    assert dates.expires == add_period(completed, renewal.active) == result(renewal, completed, None, None).expires


@given(BY_EXPIRY, TIMESTAMPS, TIMESTAMPS)
def test_expiry_method_is_monotonic_except_for_overflow(
    renewal: RenewalRules, completed: datetime, expires: datetime
) -> None:
    dates = result(renewal, completed, expires, None)
    later = result(renewal, completed + timedelta(days=40), expires, None)
    assert later.expires >= dates.expires - timedelta(days=3)


@given(BY_FIXED, TIMESTAMPS, st.none() | TIMESTAMPS, st.none() | TIMESTAMPS)
def test_fixed_date_leaves_the_minimum_but_not_a_whole_period_more(
    renewal: RenewalRules, completed: datetime, expires: datetime | None, due: datetime | None
) -> None:
    assert renewal.minimum is not None
    dates = result(renewal, completed, expires, due)
    slack = timedelta(days=7)
    assert dates.expires >= add_period(completed, renewal.minimum) - slack
    assert subtract_period(dates.expires, renewal.active) <= add_period(completed, renewal.minimum) + slack


@given(TIMESTAMPS, TIMESTAMPS.filter(lambda timestamp: uk_day(timestamp).day <= 28), WHOLE_YEARS)
def test_a_fixed_anniversary_keeps_its_day(completed: datetime, due: datetime, active: Period) -> None:
    dates = result(RenewalRules(RenewalMethod.FIXED, active, active, active), completed, None, due)
    assert dates.expires.astimezone(LONDON).strftime("%m-%d") == due.astimezone(LONDON).strftime("%m-%d")
