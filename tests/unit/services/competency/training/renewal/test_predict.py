"""Predicting Totara's state: the action matrix, repeated uploads, expiry and the hourly task."""

from dataclasses import replace
from datetime import datetime, timedelta

import pytest
from hypothesis import given
from hypothesis import strategies as st

from services.competency.training.renewal.periods import Period, PeriodUnit, midnight, to_utc
from services.competency.training.renewal.predict import (
    HourlyTransition,
    TotaraCertificationState,
    TotaraStatus,
    UploadAction,
    UploadEffect,
    UploadRow,
    after_hourly_task,
    after_learner,
    after_upload,
    predict_state,
)
from services.competency.training.renewal.totara_expiry import RenewalMethod, RenewalRules

COMPLETION = RenewalRules.parse("completion", "1 year", "1 month")
EXPIRY = RenewalRules.parse("expiry", "1 year", "1 month")
FIXED = RenewalRules.parse("fixed", "1 year", "2 month", "6 month")
H, R, C, AC = (
    UploadEffect.HISTORY_ROW,
    UploadEffect.HISTORY_REPLACED,
    UploadEffect.CERTIFIED,
    UploadEffect.ARCHIVED_AND_CERTIFIED,
)


def at(text: str) -> datetime:
    return to_utc(datetime.fromisoformat(text))


def apply_upload(
    record: TotaraCertificationState, day: str, renewal: RenewalRules = COMPLETION, action: int = 1, due: str = ""
) -> TotaraCertificationState:
    return after_upload(record, renewal, upload(day, action, due)).record


def upload(day: str, action: int = 1, due: str = "") -> UploadRow:
    return UploadRow(UploadAction(action), at(day), at(due) if due else None)


def record_in_status(state: TotaraStatus) -> TotaraCertificationState:
    """Return the record of someone who last completed a one-year certification on 1 June 2025."""
    certified = apply_upload(TotaraCertificationState(), "2025-06-01")
    check_dates = {
        TotaraStatus.CERTIFIED: "2025-07-01",
        TotaraStatus.WINDOW_OPEN: "2026-05-15",
        TotaraStatus.EXPIRED: "2026-07-01",
    }
    return (
        TotaraCertificationState()
        if state is TotaraStatus.ASSIGNED
        else after_hourly_task(certified, at(check_dates[state]))[0]
    )


@pytest.mark.parametrize(
    ("state", "action", "effects"),
    [
        (TotaraStatus.ASSIGNED, 0, (H, H, H)),
        (TotaraStatus.ASSIGNED, 1, (C, C, C)),
        (TotaraStatus.ASSIGNED, 2, (C, C, C)),
        (TotaraStatus.CERTIFIED, 0, (H, H, H)),
        (TotaraStatus.CERTIFIED, 1, (H, H, AC)),
        (TotaraStatus.CERTIFIED, 2, (H, H, H)),
        (TotaraStatus.WINDOW_OPEN, 0, (H, R, H)),
        (TotaraStatus.WINDOW_OPEN, 1, (H, R, C)),
        (TotaraStatus.WINDOW_OPEN, 2, (H, R, H)),
        (TotaraStatus.EXPIRED, 0, (H, R, H)),
        (TotaraStatus.EXPIRED, 1, (C, C, C)),
        (TotaraStatus.EXPIRED, 2, (C, C, C)),
    ],
)
def test_the_action_matrix_holds_in_all_its_cells(
    state: TotaraStatus, action: int, effects: tuple[UploadEffect, ...]
) -> None:
    record = record_in_status(state)
    assert record.state is state
    days = ("2025-05-01", "2025-06-01", "2025-08-01")
    outcomes = [after_upload(record, COMPLETION, upload(day, action)) for day in days]
    assert tuple(outcome.effect for outcome in outcomes) == effects
    for day, outcome in zip(days, outcomes, strict=True):
        if outcome.effect in (C, AC):
            assert (outcome.record.state, outcome.record.completed) == (TotaraStatus.CERTIFIED, at(day))
        else:
            assert replace(outcome.record, history=record.history) == record


def test_a_newer_completion_archives_the_current_one() -> None:
    record = apply_upload(apply_upload(TotaraCertificationState(), "2025-06-01"), "2026-01-10")
    assert record.history == {(at("2025-06-01"), at("2026-06-01"))}
    assert (record.completed, record.expires, record.due) == (at("2026-01-10"), at("2027-01-10"), at("2027-01-10"))


def test_the_same_file_three_times_leaves_one_history_copy() -> None:
    record = apply_upload(TotaraCertificationState(), "2026-06-01")
    outcomes = [after_upload(record, COMPLETION, upload("2026-06-01"))]
    outcomes += [after_upload(outcomes[0].record, COMPLETION, upload("2026-06-01"))]
    assert [outcome.effect for outcome in outcomes] == [H, R]
    assert outcomes[1].record == replace(record, history=frozenset({(at("2026-06-01"), at("2027-06-01"))}))


def test_by_expiry_a_repeat_is_stored_with_another_expiry_than_the_record() -> None:
    record = apply_upload(apply_upload(TotaraCertificationState(), "2025-06-10", EXPIRY), "2026-06-01", EXPIRY)
    assert record.expires == at("2027-06-10")
    echoed = apply_upload(record, "2026-06-01", EXPIRY)
    assert (at("2026-06-01"), at("2027-06-01")) in echoed.history
    assert echoed.expires == at("2027-06-10")


def test_repeat_without_the_original_due_date_adds_a_history_row() -> None:
    record = apply_upload(TotaraCertificationState(), "2026-06-01", EXPIRY, due="2026-06-15")
    with_due = apply_upload(record, "2026-06-01", EXPIRY, due="2026-06-15")
    assert len(apply_upload(with_due, "2026-06-01", EXPIRY).history) == 2


def test_a_bare_date_is_older_than_the_learner_s_completion_that_day_and_tomorrow_s_is_newer() -> None:
    record = after_learner(TotaraCertificationState(), COMPLETION, at("2026-11-22 03:46:41")).record
    today = after_upload(record, COMPLETION, upload("2026-11-22"))
    assert (today.effect, today.record.completed) == (H, at("2026-11-22 03:46:41"))
    assert after_upload(record, COMPLETION, upload("2026-11-23")).effect is AC


def test_learner_completes_only_if_uncertified_or_the_window_is_open() -> None:
    assert (
        after_learner(record_in_status(TotaraStatus.CERTIFIED), COMPLETION, at("2025-08-01")).effect
        is UploadEffect.NOTHING
    )
    for state in (TotaraStatus.ASSIGNED, TotaraStatus.WINDOW_OPEN, TotaraStatus.EXPIRED):
        assert after_learner(record_in_status(state), COMPLETION, at("2026-07-02")).record.completed == at("2026-07-02")


def test_the_hourly_step_opens_the_window_with_a_copy_to_the_history() -> None:
    record, steps = after_hourly_task(apply_upload(TotaraCertificationState(), "2025-06-01"), at("2026-05-15"))
    assert (record.state, steps) == (TotaraStatus.WINDOW_OPEN, (HourlyTransition.WINDOW_OPENED,))
    assert record.history == {(at("2025-06-01"), at("2026-06-01"))}
    assert record.completed == at("2025-06-01")


def test_expiring_erases_the_dates_and_keeps_the_old_expiry_as_due_date() -> None:
    record, steps = after_hourly_task(apply_upload(TotaraCertificationState(), "2025-06-01"), at("2027-01-01"))
    assert steps == (HourlyTransition.WINDOW_OPENED, HourlyTransition.EXPIRED)
    assert (record.state, record.completed, record.expires, record.baseline) == (TotaraStatus.EXPIRED, None, None, None)
    assert record.due == at("2026-06-01")


def test_a_window_does_not_open_in_the_very_second_it_begins() -> None:
    record = apply_upload(TotaraCertificationState(), "2025-06-01")
    assert after_hourly_task(record, at("2026-05-01"))[1] == ()
    assert after_hourly_task(record, at("2026-05-01 00:00:01"))[1] == (HourlyTransition.WINDOW_OPENED,)


def test_suspended_person_is_frozen_and_catches_up_when_reactivated() -> None:
    record = replace(apply_upload(TotaraCertificationState(), "2025-06-01"), suspended=True)
    assert after_hourly_task(record, at("2030-01-01")) == (record, ())
    assert after_hourly_task(replace(record, suspended=False), at("2030-01-01"))[1] == (
        HourlyTransition.WINDOW_OPENED,
        HourlyTransition.EXPIRED,
    )


def test_a_window_longer_than_the_active_period_is_stuck_and_any_date_replaces_it() -> None:
    stuck = RenewalRules.parse("completion", "1 month", "1 year")
    record = apply_upload(TotaraCertificationState(), "2025-06-01", stuck)
    assert after_hourly_task(record, at("2030-01-01")) == (record, (HourlyTransition.STUCK,))
    older = after_upload(record, stuck, upload("2024-01-01"))
    assert (older.effect, older.record.completed) == (AC, at("2024-01-01"))
    assert (at("2025-06-01"), at("2025-07-01")) in older.record.history
    assert after_upload(record, stuck, upload("2024-01-01", 0)).effect is H


def test_a_stale_date_for_an_expired_person_certifies_and_expires_again_every_day() -> None:
    record, days = record_in_status(TotaraStatus.EXPIRED), []
    for day in range(1, 4):
        outcome = predict_state(record, COMPLETION, upload("2025-06-01"), at(f"2026-07-0{day}"))
        days.append(outcome.steps)
        record = outcome.record
    assert days == [(HourlyTransition.WINDOW_OPENED, HourlyTransition.EXPIRED)] * 3
    assert record == record_in_status(TotaraStatus.EXPIRED)


def test_a_far_older_date_moves_an_expired_person_s_due_date_back_by_years() -> None:
    outcome = predict_state(record_in_status(TotaraStatus.EXPIRED), COMPLETION, upload("2021-06-01"), at("2026-07-01"))
    assert (outcome.record.state, outcome.record.due) == (TotaraStatus.EXPIRED, at("2022-06-01"))


def test_before_the_hourly_step_the_old_expiry_counts_and_after_it_the_due_date_restores_it() -> None:
    record = apply_upload(TotaraCertificationState(), "2025-01-15", EXPIRY)
    assert record.expires == at("2026-01-15")
    expired = after_hourly_task(record, at("2026-06-01"))[0]
    assert apply_upload(record, "2026-01-10", EXPIRY).expires == at("2027-01-15")
    assert apply_upload(expired, "2026-01-10", EXPIRY).expires == at("2027-01-10")
    assert apply_upload(expired, "2026-01-10", EXPIRY, due="2026-01-15").expires == at("2027-01-15")


def test_a_completion_before_the_window_leaves_the_expiry_and_the_window_opens_again_at_once() -> None:
    record = apply_upload(TotaraCertificationState(), "2025-12-01", EXPIRY)
    opened = after_hourly_task(record, at("2026-11-02"))[0]
    outcome = predict_state(opened, EXPIRY, upload("2026-10-20"), at("2026-11-22"))
    assert (outcome.record.expires, outcome.steps) == (at("2026-12-01"), (HourlyTransition.WINDOW_OPENED,))


def test_an_extended_expiry_is_ignored_by_an_upload_and_used_for_the_learner() -> None:
    opened = after_hourly_task(apply_upload(TotaraCertificationState(), "2025-12-01", EXPIRY), at("2026-11-02"))[0]
    extended = replace(opened, expires=at("2027-01-15"), due=at("2027-01-15"))
    assert apply_upload(extended, "2026-11-10", EXPIRY).expires == at("2027-12-01")
    assert after_learner(extended, EXPIRY, at("2026-11-22")).record.expires == at("2027-01-15")


def test_an_inconsistent_record_is_replaced_without_regard_to_its_expiry() -> None:
    record = replace(apply_upload(TotaraCertificationState(), "2025-12-01", EXPIRY), due=at("2020-01-01"))
    assert apply_upload(record, "2025-11-20", EXPIRY).expires == at("2026-11-20")
    assert not replace(record, baseline=None).is_consistent
    assert not TotaraCertificationState(TotaraStatus.EXPIRED, completed=at("2020-01-01")).is_consistent


def test_outcome_has_a_reason() -> None:
    assert after_upload(record_in_status(TotaraStatus.CERTIFIED), COMPLETION, upload("2025-05-01")).reason == (
        "history only: it is not newer than the current completion"
    )
    assert after_upload(record_in_status(TotaraStatus.EXPIRED), COMPLETION, upload("2025-05-01")).reason == (
        "1 year from 2025-05-01, the completion date; the person is expired, so any completion date certifies them"
    )


DAYS = st.dates(datetime(2015, 1, 1).date(), datetime(2035, 1, 1).date()).map(midnight)  # noqa: DTZ001
SPANS = st.builds(Period, st.integers(2, 40), st.sampled_from([PeriodUnit.MONTH, PeriodUnit.WEEK])) | st.builds(
    Period, st.integers(1, 4), st.just(PeriodUnit.YEAR)
)
RENEWALS = st.builds(RenewalRules, st.sampled_from(RenewalMethod), SPANS, SPANS, st.none() | SPANS)
UPLOADS = st.builds(UploadRow, st.sampled_from(UploadAction), DAYS, st.none() | DAYS)
HISTORIES = st.lists(UPLOADS | DAYS, max_size=8)


def replay_history(renewal: RenewalRules, history: list[UploadRow | datetime]) -> TotaraCertificationState:
    record = TotaraCertificationState()
    for step in history:
        record = (
            after_upload(record, renewal, step).record
            if isinstance(step, UploadRow)
            else after_hourly_task(record, step)[0]
        )
    return record


@given(RENEWALS, HISTORIES, DAYS)
def test_hourly_task_is_idempotent(renewal: RenewalRules, life: list[UploadRow | datetime], now: datetime) -> None:
    once, _ = after_hourly_task(replay_history(renewal, life), now)
    twice, steps = after_hourly_task(once, now)
    assert twice == once
    assert steps in ((), (HourlyTransition.STUCK,))


@given(RENEWALS, HISTORIES, UPLOADS)
def test_third_identical_upload_changes_nothing_on_a_consistent_record(
    renewal: RenewalRules, life: list[UploadRow | datetime], row: UploadRow
) -> None:
    once = after_upload(replay_history(renewal, life), renewal, row).record
    twice = after_upload(once, renewal, row).record
    if once.is_consistent:
        assert replace(twice, history=once.history) == once
        assert after_upload(twice, renewal, row).record == twice


@given(RENEWALS, HISTORIES, DAYS)
def test_record_stays_consistent_and_history_never_shrinks(
    renewal: RenewalRules, life: list[UploadRow | datetime], now: datetime
) -> None:
    record = replay_history(renewal, life)
    after, _ = after_hourly_task(record, now)
    assert record.history <= after.history
    assert (record.completed is None) == (record.state in (TotaraStatus.ASSIGNED, TotaraStatus.EXPIRED))
    if record.expires and record.window_opens:
        assert record.window_opens < record.expires


@given(RENEWALS, HISTORIES, DAYS, st.integers(1, 4000))
def test_time_moves_a_state_forward_only(
    renewal: RenewalRules, life: list[UploadRow | datetime], now: datetime, days: int
) -> None:
    order = [TotaraStatus.ASSIGNED, TotaraStatus.CERTIFIED, TotaraStatus.WINDOW_OPEN, TotaraStatus.EXPIRED]
    first, _ = after_hourly_task(replay_history(renewal, life), now)
    later, _ = after_hourly_task(first, now + timedelta(days=days))
    assert order.index(first.state) <= order.index(later.state)


@given(RENEWALS, HISTORIES, UPLOADS)
def test_saving_to_history_changes_only_the_history(
    renewal: RenewalRules, life: list[UploadRow | datetime], row: UploadRow
) -> None:
    record = replay_history(renewal, life)
    after = after_upload(record, renewal, replace(row, action=UploadAction.HISTORY)).record
    assert replace(after, history=record.history) == record
