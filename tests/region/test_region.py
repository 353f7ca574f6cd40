"""A region runs with nobody touching the bridge. `make year` runs a whole year: see docs/development/tests.md."""

import os

import pytest

from esrbridge.embedded import Bridge
from tests.region.rates import SHORT_PACE, Pace
from tests.region.region import PRODUCTS, open_region
from tests.region.truth import OUTCOMES
from tests.support.e2e.lms_sites import end_moodle_listings_early
from tests.support.skipped_tasks import run_until_idle

STAFF = int(os.environ.get("ESRBRIDGE_TEST_REGION_STAFF", "50"))
NIGHTS = int(os.environ.get("ESRBRIDGE_TEST_REGION_NIGHTS", "11"))
SEED = int(os.environ.get("ESRBRIDGE_TEST_REGION_SEED", "25"))
"""Its few doctors include both kinds of return, a late hire, a late transfer, a former student and a ward address."""
IS_LONG = NIGHTS > 30
PACE = Pace() if IS_LONG else SHORT_PACE

MIN_SHARE = 0.99
STAFF_WEEKS_PER_DECISION = 1000
SHORT_RUN_DECISIONS = 2
"""Decisions come whole, and most of them with the rotation, so a short run cannot show their rate."""


@pytest.fixture(scope="module")
def findings(tmp_path_factory):
    folder = tmp_path_factory.mktemp("region")
    with pytest.MonkeyPatch.context() as patch, open_region(folder, STAFF, SEED, PACE) as region:
        patch.setattr(Bridge, "until_idle", run_until_idle)  # other tests also run the tasks that a night skips
        if not IS_LONG:
            end_moodle_listings_early(patch)
        try:
            region.go_live(is_planned=IS_LONG)
            for _ in range(NIGHTS):
                region.run_day_and_night()
        finally:
            region.count_people()
            print(region.findings.format())  # noqa: T201
    return region.findings


def test_only_a_staged_fault_is_an_incident(findings):
    assert findings.list_disagreements("incident without a fault") == []
    assert findings.list_disagreements("exit code") == []


def test_every_staged_fault_is_an_incident_or_held_by_the_next_morning(findings):
    assert findings.faults
    assert findings.list_disagreements("fault unnoticed") == []


def test_nothing_false_is_written(findings):
    assert findings.list_disagreements("false") == []


def test_nobody_repeats_training_that_esr_had_sent(findings):
    assert findings.list_disagreements("training repeated") == []


@pytest.mark.parametrize("outcome", OUTCOMES)
def test_outcome_holds_for_those_whose_data_allows_it(findings, outcome):
    assert findings.outcomes[outcome].share >= MIN_SHARE, findings.list_disagreements(outcome)


def test_reported_misses_are_the_true_ones(findings):
    assert findings.counts["misses on a morning: agreed"]
    assert findings.list_disagreements("misses differ") == []


def test_outcomes_are_not_verified_exactly_when_they_are_not_known(findings):
    assert findings.counts["outcomes on a morning: not verified"]
    assert findings.list_disagreements("verified in the dark") == []
    assert findings.list_disagreements("not verified without a fault") == []


def test_fates_add_up_to_the_true_counts(findings):
    assert findings.list_disagreements("fates differ") == []


def test_every_miss_is_in_somebodys_task(findings):
    assert findings.list_disagreements("miss in no task") == []


def test_each_change_of_the_catalogue_asks_at_most_one_question(findings):
    assert findings.catalogue_questions
    assert findings.list_disagreements("too many questions") == []


def test_unrelated_courses_raise_nothing(findings):
    assert findings.list_disagreements("question about unrelated courses") == []
    assert findings.list_disagreements("question about nothing") == []


def test_true_answers_are_accepted(findings):
    assert findings.counts["answers: replaces"]
    assert findings.list_disagreements("answer refused") == []


def test_few_decisions_are_asked_for(findings):
    staff_weeks = len(PRODUCTS) * STAFF * NIGHTS / 7
    assert findings.decisions.total() <= max(staff_weeks / STAFF_WEEKS_PER_DECISION, SHORT_RUN_DECISIONS)
