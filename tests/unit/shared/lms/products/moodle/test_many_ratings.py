"""Ratings in a Moodle with our plugin: the same results as without it, in two calls per batch."""

import asyncio
from collections.abc import AsyncIterator
from dataclasses import replace

import pytest

from sandbox.moodle.access import FUNCTIONS, PLUGIN
from sandbox.moodle.plugin import ask
from sandbox.moodle.site import SandboxMoodle
from shared.errors import LmsMisconfiguredError
from shared.lms.writer_port import Certification, OperationResult
from tests.support.lms import moodle_ratings
from tests.support.lms.moodle_ratings import APPLIED, FIRE, GRADE, LOST, RatingHarness, site
from tests.unit.shared.lms.products.moodle.test_ratings import (
    test_a_certification_becomes_a_rating_whose_note_tells_the_dates,
    test_a_competency_is_found_in_its_framework_letter_by_letter,
    test_a_corrected_expiry_is_told_once,
    test_a_newer_completion_is_told_and_an_older_one_is_not,
    test_accounts_that_moodle_would_rate_all_the_same_are_guarded,
    test_evidence_has_no_place_unless_one_is_set,
    test_what_people_note_themselves_is_passed_over,
)

__all__ = [
    "site",
    "test_a_certification_becomes_a_rating_whose_note_tells_the_dates",
    "test_a_competency_is_found_in_its_framework_letter_by_letter",
    "test_a_corrected_expiry_is_told_once",
    "test_a_newer_completion_is_told_and_an_older_one_is_not",
    "test_accounts_that_moodle_would_rate_all_the_same_are_guarded",
    "test_evidence_has_no_place_unless_one_is_set",
    "test_what_people_note_themselves_is_passed_over",
]


@pytest.fixture
async def rating_harness(site: SandboxMoodle) -> AsyncIterator[RatingHarness]:
    site.offer(*FUNCTIONS, PLUGIN)
    async for harness in moodle_ratings.rating_harness.__wrapped__(site):
        yield harness


async def test_hundreds_of_ratings_take_two_calls(rating_harness: RatingHarness) -> None:
    people = [
        rating_harness.site.add_account(
            username=f"p{number}", firstname="A", lastname="B", email=f"p{number}@x.example", idnumber=f"999-{number}"
        )
        for number in range(100, 300)
    ]
    certifications = [Certification(f"999-{number}", "FIRE", "2026-03-02", "") for number in range(100, 300)]
    rating_harness.site.calls.clear()
    assert await rating_harness.record(*certifications) == [APPLIED] * 200
    assert {rating_harness.site.competencies.rating(user, rating_harness.fire) for user in people} == {2}
    names = [name for name, _ in rating_harness.site.calls]
    assert (names.count(PLUGIN), names.count(GRADE), len(names)) == (2, 0, 3)


async def test_two_dates_of_one_certification_in_a_batch_count_one_after_the_other(
    rating_harness: RatingHarness,
) -> None:
    newer = replace(FIRE, completed_on="2027-02-01", expires_on="2028-02-01")
    assert await rating_harness.record(FIRE, newer, FIRE) == [APPLIED] * 3
    assert [note["completed"] for note in rating_harness.notes] == ["2026-03-02", "2027-02-01"]


async def test_ratings_whose_reply_was_lost_wait_and_are_not_made_twice(rating_harness: RatingHarness) -> None:
    await rating_harness.record(replace(FIRE, completed_on="2025-03-02"))
    rating_harness.site.faults.lose_replies = 1
    assert await rating_harness.record(FIRE) == [LOST]
    assert await rating_harness.record(FIRE) == [OperationResult("unknown", "not-tried")]
    rating_harness.clock.now += rating_harness.driver.commit_delay_seconds + 1
    assert await rating_harness.record(FIRE) == [APPLIED]
    assert [note["completed"] for note in rating_harness.notes] == ["2025-03-02", "2026-03-02"]


async def test_several_batches_at_once_rate_nobody_twice(rating_harness: RatingHarness) -> None:
    assert await asyncio.gather(*(rating_harness.record(FIRE) for _ in range(4))) == [[APPLIED]] * 4
    assert len(rating_harness.notes) == 1


async def test_a_plugin_of_another_release_is_a_finding(
    rating_harness: RatingHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(ask._OPERATIONS, "ratings", lambda *_: [])
    with pytest.raises(LmsMisconfiguredError) as caught:
        await rating_harness.record(FIRE)
    assert caught.value.finding == "plugin-old"


async def test_missing_accounts_are_found_in_one_call(rating_harness: RatingHarness) -> None:
    missing = [f"999-{number}" for number in range(5000, 5300)]
    rating_harness.site.calls.clear()
    assert await rating_harness.driver.find_missing_accounts(["999-1", *missing]) == missing
    assert [name for name, _ in rating_harness.site.calls][-1:] == [PLUGIN]
    assert len(rating_harness.site.calls) <= 2
