"""ESR and the LMS have the same training, but may disagree about whether it is valid today."""

from dataclasses import replace
from datetime import date

import pytest

from services.competency.training.renewal.periods import midnight, uk_day
from services.competency.training.renewal.totara_expiry import RenewalRules, dates_for_upload
from tests.support.competency.facts import element
from tests.support.competency.rounds import FIRST, Rounds, row

ESR_EXPIRY = date(2028, 3, 3)
ACHIEVEMENT = element(day=FIRST, date_to=str(ESR_EXPIRY))


def copy(expires_on, status="certified"):
    return row(FIRST, 2, status, time="00:00:00", origin="bridge", expires_on=expires_on)


def undated(status):
    fact = row(FIRST, 3, status)
    del fact.data["completed_at"]
    return fact


@pytest.mark.parametrize(
    ("rows", "today", "differs", "review_on"),
    [
        pytest.param([copy(ESR_EXPIRY)], "2027-01-01", False, "", id="same expiry"),
        pytest.param([copy("2026-05-01")], "2026-05-01", False, "2026-05-02", id="both still valid"),
        pytest.param([copy("2026-05-01")], "2026-05-02", True, "2028-03-04", id="cron has not run"),
        pytest.param(
            [copy("2026-05-01", "history"), undated("expired")], "2026-05-02", True, "2028-03-04", id="expired"
        ),
        pytest.param([copy("2026-05-01", "history"), undated("expired")], "2028-03-04", False, "", id="both expired"),
        pytest.param([copy(ESR_EXPIRY, "history"), undated("expired")], "2028-03-03", False, "", id="last day"),
        pytest.param(
            [copy(ESR_EXPIRY, "history"), undated("assigned")], "2027-01-01", True, "2028-03-04", id="history"
        ),
        pytest.param([copy("2028-09-01")], "2028-03-04", True, "2028-09-02", id="longer in the LMS"),
        pytest.param([copy("2026-05-01", "history")], "2027-01-01", False, "", id="not assigned"),
        pytest.param([undated("expired")], "2027-01-01", False, "", id="not written yet"),
        pytest.param(
            [copy(ESR_EXPIRY, "history"), row("2028-03-01", 3, expires_on="2030-03-01")],
            "2028-03-04",
            False,
            "",
            id="renewal not in ESR yet",
        ),
    ],
)
def test_disagreement_about_today_is_a_conflict(rows, today, differs, review_on):
    rounds = Rounds(ACHIEVEMENT)
    rounds.decide(ACHIEVEMENT, *rows, day=date.fromisoformat(today))
    assert rounds.conflicts == ["validity-differs"] * differs
    assert rounds.active["esr", "12000001"].provenance.review_on == review_on


@pytest.mark.parametrize("has_expired", [False, True])
@pytest.mark.parametrize(
    ("completed", "expires"),
    [
        ("2025-05-20", "2026-06-01"),
        ("2026-03-23", "2027-03-23"),
        ("2026-05-10", "2027-06-01"),
        ("2026-07-01", "2027-07-01"),
    ],
)
def test_plugin_counts_a_renewal_from_before_the_window(completed, expires, has_expired):
    rules = replace(RenewalRules.parse("expiry", "1 year", "1 month"), counts_early_renewals=True)
    last_expiry = midnight(date(2026, 6, 1))
    baseline, due = (None, last_expiry) if has_expired else (last_expiry, None)
    assert (
        str(uk_day(dates_for_upload(rules, midnight(date.fromisoformat(completed)), baseline, due).expires)) == expires
    )
