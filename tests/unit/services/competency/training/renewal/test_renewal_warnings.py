"""Warnings for uploads that would make ESR and the LMS disagree, and no warning otherwise."""

from dataclasses import replace
from datetime import date, datetime

import pytest
from hypothesis import given
from hypothesis import strategies as st

from services.competency.training.renewal.esr_expiry import Expiry, expiry_from_esr
from services.competency.training.renewal.periods import midnight, to_utc
from services.competency.training.renewal.predict import (
    TotaraCertificationState,
    TotaraStatus,
    UploadAction,
    UploadRow,
    after_hourly_task,
    after_upload,
    predict_state,
)
from services.competency.training.renewal.renewal_warnings import (
    RenewalCode,
    RenewalWarning,
    upload_warnings,
)
from services.competency.training.renewal.totara_expiry import RenewalRules

# A row with one of these codes is useless or harmful in the LMS.
WITHHOLD_CODES = frozenset(
    {
        RenewalCode.PAST_EXPIRY,
        RenewalCode.OLDER_THAN_HELD,
        RenewalCode.HELD_ALREADY,
        RenewalCode.STALE_FOR_UNCERTIFIED,
        RenewalCode.INCONSISTENT,
    }
)


COMPLETION = RenewalRules.parse("completion", "1 year", "1 month")
EXPIRY = RenewalRules.parse("expiry", "1 year", "1 month")
NOW = "2026-03-01"


def at(text: str) -> datetime:
    return to_utc(datetime.fromisoformat(text))


def upload(day: str, action: int = 1, due: str = "") -> UploadRow:
    return UploadRow(UploadAction(action), at(day), at(due) if due else None)


def certified(day: str, renewal: RenewalRules = COMPLETION, now: str = NOW) -> TotaraCertificationState:
    return after_hourly_task(after_upload(TotaraCertificationState(), renewal, upload(day)).record, at(now))[0]


def warnings_for(
    record: TotaraCertificationState,
    row: UploadRow,
    renewal: RenewalRules = COMPLETION,
    esr: Expiry | None = None,
    now: str = NOW,
) -> list[RenewalWarning]:
    return list(upload_warnings(record, renewal, row, at(now), esr))


def codes(
    record: TotaraCertificationState, row: UploadRow, renewal: RenewalRules = COMPLETION, esr: Expiry | None = None
) -> set[RenewalCode]:
    return {warning.code for warning in warnings_for(record, row, renewal, esr)}


def test_newer_completion_with_the_same_esr_expiry_gives_no_warning() -> None:
    esr = expiry_from_esr(date(2026, 2, 10), 1, "Year", "31")
    assert warnings_for(certified("2025-06-01"), upload("2026-02-10"), esr=esr) == []
    assert warnings_for(TotaraCertificationState(), upload("2026-02-10"), esr=esr) == []


def test_dates_one_day_apart_are_reported_with_both_reasons() -> None:
    esr = expiry_from_esr(date(2024, 2, 29), 3, "Year", "31")
    three = RenewalRules.parse("completion", "3 year", "1 month")
    assert warnings_for(TotaraCertificationState(), upload("2024-02-29"), three, esr) == [
        RenewalWarning(
            RenewalCode.DATES_DIFFER,
            "1 day apart: it would expire on 2027-03-01 in the LMS (3 years from 2024-02-29, the completion date; the "
            "person is assigned, so any completion date certifies them) and on 2027-02-28 in ESR (3 years from "
            "2024-02-29 under ESR definition 31).",
        )
    ]


def test_no_esr_expiry_is_reported_but_an_unknown_one_is_not() -> None:
    never = expiry_from_esr(date(2026, 2, 10), None, "", "31")
    assert codes(TotaraCertificationState(), upload("2026-02-10"), esr=never) == {RenewalCode.ONE_SIDE_EXPIRES}
    unknown = expiry_from_esr(date(2026, 2, 10), 3, "Fortnight", "31")
    assert codes(TotaraCertificationState(), upload("2026-02-10"), esr=unknown) == set()


@pytest.mark.parametrize(
    ("held", "row", "expected"),
    [
        (TotaraCertificationState(), upload("2024-01-01"), {RenewalCode.PAST_EXPIRY}),
        (TotaraCertificationState(), upload("2025-03-10"), {RenewalCode.PAST_WINDOW}),
        (certified("2025-06-01"), upload("2025-05-01"), {RenewalCode.OLDER_THAN_HELD}),
        (certified("2025-06-01"), upload("2025-06-01"), {RenewalCode.HELD_ALREADY}),
        (certified("2024-06-01"), upload("2024-06-01"), {RenewalCode.HELD_ALREADY, RenewalCode.PAST_EXPIRY}),
        (certified("2024-06-01"), upload("2022-01-01"), {RenewalCode.STALE_FOR_UNCERTIFIED, RenewalCode.PAST_EXPIRY}),
        (TotaraCertificationState(), upload("2026-09-01"), {RenewalCode.IN_THE_FUTURE}),
        (TotaraCertificationState(), upload("2026-02-01", 0), {RenewalCode.NOT_CERTIFYING}),
        (replace(certified("2025-06-01"), suspended=True), upload("2026-02-01"), {RenewalCode.SUSPENDED}),
        (replace(certified("2025-06-01"), baseline=None), upload("2026-02-01"), {RenewalCode.INCONSISTENT}),
    ],
)
def test_each_upload_problem_has_its_code(
    held: TotaraCertificationState, row: UploadRow, expected: set[RenewalCode]
) -> None:
    assert codes(held, row) == expected


def test_an_expired_person_without_due_date_loses_the_anniversary_except_by_completion() -> None:
    record = certified("2024-06-01", EXPIRY)
    assert record.state is TotaraStatus.EXPIRED
    assert RenewalCode.ANNIVERSARY_LOST in codes(record, upload("2026-02-01"), EXPIRY)
    assert RenewalCode.ANNIVERSARY_LOST not in codes(record, upload("2026-02-01", due="2025-06-01"), EXPIRY)
    assert RenewalCode.ANNIVERSARY_LOST not in codes(record, upload("2026-02-01"), COMPLETION)


def test_window_longer_than_the_active_period_is_reported() -> None:
    assert codes(
        TotaraCertificationState(), upload("2026-02-10"), RenewalRules.parse("completion", "1 year", "2 year")
    ) == {RenewalCode.NEVER_OPENS}


def test_upload_that_undoes_an_extension_is_reported() -> None:
    opened = certified("2025-03-10", EXPIRY)
    extended = replace(opened, expires=at("2026-09-01"), due=at("2026-09-01"))
    assert codes(extended, upload("2026-02-20"), EXPIRY) == {RenewalCode.EXTENSION_LOST}


def test_a_completion_before_the_window_leaves_the_expiry_and_says_so() -> None:
    row = warnings_for(certified("2025-08-01", EXPIRY), upload("2026-02-20"), EXPIRY)
    text = "It was completed before the window opened, so the expiry date is still 2026-08-01."
    assert row == [RenewalWarning(RenewalCode.BEFORE_WINDOW, text)]


def test_informational_codes_do_not_withhold_a_row() -> None:
    assert {
        RenewalCode.PAST_WINDOW,
        RenewalCode.DATES_DIFFER,
        RenewalCode.IN_THE_FUTURE,
        RenewalCode.SUSPENDED,
    } & WITHHOLD_CODES == set()


DAYS = st.dates(date(2018, 1, 1), date(2027, 1, 1)).map(midnight)
UPLOADS = st.builds(UploadRow, st.sampled_from(UploadAction), DAYS, st.none() | DAYS)


@given(st.sampled_from([COMPLETION, EXPIRY]), st.lists(UPLOADS, max_size=5), DAYS, DAYS)
def test_a_row_without_warning_to_withhold_leaves_the_person_certified_on_its_date(
    renewal: RenewalRules, before: list[UploadRow], done: datetime, now: datetime
) -> None:
    record = TotaraCertificationState()
    for earlier in before:
        record = after_hourly_task(after_upload(record, renewal, earlier).record, now)[0]
    row = UploadRow(UploadAction.CERTIFY_IF_NEWER, done)
    if not {warning.code for warning in upload_warnings(record, renewal, row, now)} & WITHHOLD_CODES:
        after = predict_state(record, renewal, row, now).record
        assert (after.certified, after.completed) == (True, done)
