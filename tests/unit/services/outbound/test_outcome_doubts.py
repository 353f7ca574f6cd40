"""When an outcome's figures are no longer known, and which weeks are kept."""

from datetime import UTC, datetime, timedelta

import pytest

from services.outbound.model.outcomes import CheckState, Figures, Sources
from services.outbound.rules.outcomes.doubts import find_doubt
from services.outbound.rules.outcomes.weeks import add_week
from shared.contracts.attention.outcomes import Outcome

NOW = datetime(2026, 3, 5, 12, tzinfo=UTC)
TODAY = NOW.date()
DAY = timedelta(days=1)
MINUTE = timedelta(minutes=1)
ALL = set(Outcome)
TO_ESR = {Outcome.LMS_TRAINING_REACHES_ESR}


@pytest.mark.parametrize(
    ("state", "doubted", "days_ago"),
    [
        ({}, set(), None),
        ({"has_news": True, "pending_since": NOW - 59 * MINUTE}, set(), None),
        ({"is_lms_failing": True}, set(), None),
        ({"is_lms_failing": True, "has_news": True}, ALL, 0),
        ({"is_lms_failing": True, "pending_since": NOW}, ALL, 0),
        ({"pending_since": NOW - 60 * MINUTE}, ALL, 0),
        ({"judged_at": NOW - 2 * DAY}, ALL, 2),
        ({"sources": Sources(esr_up_to=TODAY - 3 * DAY)}, set(), None),
        ({"sources": Sources(esr_up_to=TODAY - 3 * DAY, esr_delay="late"), "has_failed": True}, ALL, 3),
        ({"sources": Sources(esr_delay="a later release's")}, ALL, 0),
        ({"sources": Sources(NOW - 2 * DAY, esr_up_to=TODAY - 2 * DAY)}, ALL, 2),
        ({"sources": Sources(feed_file_no=8), "applied_file_no": 7}, ALL, 0),
        ({"sources": Sources(lms_up_to=TODAY - DAY, is_lms_polled=True)}, set(), None),
        ({"sources": Sources(lms_up_to=TODAY - 2 * DAY, is_lms_polled=True)}, TO_ESR, 2),
        ({"sources": Sources(lms_up_to=TODAY - 5 * DAY)}, set(), None),
        ({"sources": Sources(lms_up_to=TODAY - 5 * DAY, lms_delay="unapplied")}, TO_ESR, 5),
    ],
)
def test_outcome_is_known_up_to_the_earliest_thing_that_has_stopped(state, doubted, days_ago):
    check = CheckState(**{"judged_at": NOW} | state)
    doubts = {outcome: doubt for outcome in Outcome if (doubt := find_doubt(outcome, check, NOW))}
    assert doubts.keys() == doubted
    assert all((TODAY - doubt.known_until).days == days_ago for doubt in doubts.values())


def test_last_check_of_each_of_eight_weeks_is_kept():
    weeks = ()
    for days_ago in range(70, -1, -1):
        weeks = add_week(weeks, [Figures(Outcome.STARTERS_READY, held=days_ago)], TODAY - days_ago * DAY)
    assert [week.held for week in weeks] == [46, 39, 32, 25, 18, 11, 4, 0]
