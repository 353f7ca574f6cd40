"""Learning in Moodle: one rating per certification, written once, with its dates in the note."""

import asyncio
import json
from dataclasses import replace
from pathlib import Path

import httpx2
import pytest
from hypothesis import given
from hypothesis import strategies as st

from sandbox.moodle.access import CAPABILITIES, FUNCTIONS
from sandbox.moodle.http import create_app
from sandbox.moodle.site import TOKEN, SandboxMoodle
from shared.errors import LmsMisconfiguredError, LmsUnavailableError
from shared.lms.products.moodle.learning import checks as moodle_learning_checks
from shared.lms.products.moodle.learning import notes as moodle_notes
from shared.lms.products.moodle.learning import ratings as moodle_ratings
from shared.lms.products.moodle.learning.notes import Note
from shared.lms.products.moodle.writer import MoodleRest
from shared.lms.writer_port import Evidence, OperationResult
from tests.support.lms.moodle_ratings import (
    APPLIED,
    FIRE,
    GRADE,
    LOST,
    RatingHarness,
    create_driver,
    rating_harness,
    site,
)
from tests.unit.shared.lms.conformance.rig_moodle import FIELDS, KNOWN, settings

__all__ = ["rating_harness", "site"]

ITEM = Evidence("999-1", "E77", "Local <Induction> & more", "2026-03-02", "")


async def test_a_certification_becomes_a_rating_whose_note_tells_the_dates(rating_harness: RatingHarness) -> None:
    assert await rating_harness.driver.check() == []
    assert await rating_harness.record(FIRE) == [APPLIED]
    assert rating_harness.rating == 2
    assert rating_harness.notes == [
        {"key": "999-1|FIRE|2026-03-02", "completed": "2026-03-02", "expires": "2027-03-02", "source": "ESR"}
    ]


async def test_the_same_certification_is_rated_once(rating_harness: RatingHarness) -> None:
    assert await rating_harness.record(FIRE, FIRE) == [APPLIED, APPLIED]
    assert await rating_harness.record(FIRE) == [APPLIED]
    assert rating_harness.count_grade_calls() == 1


async def test_a_newer_completion_is_told_and_an_older_one_is_not(rating_harness: RatingHarness) -> None:
    newer = replace(FIRE, completed_on="2027-02-01", expires_on="2028-02-01")
    assert await rating_harness.record(newer) == [APPLIED]
    assert await rating_harness.record(FIRE) == [APPLIED]
    assert [note["completed"] for note in rating_harness.notes] == ["2027-02-01"]
    assert await rating_harness.record(replace(newer, completed_on="2028-01-01")) == [APPLIED]
    assert [note["completed"] for note in rating_harness.notes] == ["2027-02-01", "2028-01-01"]


async def test_a_corrected_expiry_is_told_once(rating_harness: RatingHarness) -> None:
    corrected = replace(FIRE, expires_on="2029-03-02")
    await rating_harness.record(FIRE)
    assert await rating_harness.record(corrected) == [APPLIED]
    assert await rating_harness.record(corrected) == [APPLIED]
    assert [note["expires"] for note in rating_harness.notes] == ["2027-03-02", "2029-03-02"]


async def test_what_people_note_themselves_is_passed_over(rating_harness: RatingHarness) -> None:
    app = httpx2.ASGITransport(create_app(rating_harness.site))
    async with httpx2.AsyncClient(transport=app, base_url="https://moodle.example") as client:
        ours = '"key": "999-1|FIRE|2026-03-02", "completed": "2026-03-02", "expires": "2027-03-02"'
        for note in (
            "seen at work",
            '{"source": "me", ' + ours + "}",
            "[]",
            '{"source": "ESR", "key": 1, "completed": 2}',
        ):
            form = {"wstoken": TOKEN, "wsfunction": GRADE, "moodlewsrestformat": "json"}
            form |= {
                "userid": str(rating_harness.user),
                "competencyid": str(rating_harness.fire),
                "grade": "1",
                "note": note,
            }
            assert (await client.post("/webservice/rest/server.php", data=form)).json()["note"] == note
    assert await rating_harness.record(FIRE) == [APPLIED]
    assert rating_harness.rating == 2


@pytest.mark.parametrize("certification", ["MOVING", "Fire", "", "FIRE "])
async def test_a_competency_is_found_in_its_framework_letter_by_letter(
    rating_harness: RatingHarness, certification: str
) -> None:
    unknown = replace(FIRE, certification=certification)
    assert await rating_harness.record(unknown, FIRE) == [OperationResult("rejected", "unknown-certification"), APPLIED]


async def test_accounts_that_moodle_would_rate_all_the_same_are_guarded(rating_harness: RatingHarness) -> None:
    nobody = replace(FIRE, idnumber="999-2")
    rating_harness.site.change(rating_harness.user, suspended=1)
    twins = [
        rating_harness.site.add_account(username=username, email=f"{username}@x.example", idnumber="999-3")
        for username in ("t1", "t2")
    ]
    assert await rating_harness.record(nobody, FIRE, replace(FIRE, idnumber="999-3")) == [
        OperationResult("rejected", "unknown-account"),
        OperationResult("rejected", "account-suspended"),
        OperationResult("rejected", "idnumber-ambiguous"),
    ]
    rating_harness.site.delete(twins[0])
    rating_harness.site.change(rating_harness.user, suspended=0)
    rating_harness.site.delete(rating_harness.user)
    assert await rating_harness.record(FIRE) == [OperationResult("rejected", "unknown-account")]
    assert rating_harness.count_grade_calls() == 0


async def test_the_highest_proficient_value_is_given_unless_another_is_set(rating_harness: RatingHarness) -> None:
    scale = ("none", "some", "competent", "not applicable")
    competency = rating_harness.site.competencies.add(rating_harness.framework, "MOVING", scale, (2, 3))
    other = replace(FIRE, certification="MOVING")
    assert await rating_harness.record(other) == [APPLIED]
    assert rating_harness.site.competencies.rating(rating_harness.user, competency) == 3
    lower = create_driver(rating_harness.site, rating_harness.clock, framework=rating_harness.framework, grade=2)
    assert await lower.record_completion([replace(other, completed_on="2027-03-02")]) == [APPLIED]
    assert rating_harness.site.competencies.rating(rating_harness.user, competency) == 2
    await lower.close()


async def test_unsuitable_scale_is_rejected_instead_of_using_another_grade(rating_harness: RatingHarness) -> None:
    rating_harness.site.competencies.add(rating_harness.framework, "MOVING", ("a", "b"), ())
    assert await rating_harness.record(replace(FIRE, certification="MOVING")) == [
        OperationResult("rejected", "scale-unfit")
    ]
    high = create_driver(rating_harness.site, rating_harness.clock, framework=rating_harness.framework, grade=3)
    assert await high.record_completion([FIRE]) == [OperationResult("rejected", "scale-unfit")]
    assert [finding.code for finding in await high.check()] == ["scale-unfit"]
    await high.close()


async def test_a_lost_reply_is_unknown_and_the_note_decides_next_time(rating_harness: RatingHarness) -> None:
    rating_harness.site.faults.lose_replies = 1
    moving = replace(FIRE, certification="MOVING")
    assert await rating_harness.record(FIRE, moving) == [LOST, OperationResult("unknown", "not-tried")]
    assert await rating_harness.record(FIRE) == [APPLIED]
    assert rating_harness.count_grade_calls() == 1


async def test_lost_rating_is_not_repeated_before_the_commit_delay(rating_harness: RatingHarness) -> None:
    silent = [True]
    inner = httpx2.ASGITransport(create_app(rating_harness.site))

    async def respond(request: httpx2.Request) -> httpx2.Response:
        if silent[0] and GRADE.encode() in request.content:
            raise httpx2.ReadTimeout("")
        return await inner.handle_async_request(request)

    class LossyTransport(httpx2.AsyncBaseTransport):
        handle_async_request = staticmethod(respond)

    lms_settings = settings(framework=rating_harness.framework)
    driver = MoodleRest(lms_settings, FIELDS, lambda: TOKEN, transport=LossyTransport(), clock=rating_harness.clock)
    assert await driver.record_completion([FIRE]) == [LOST]
    silent[0] = False
    rating_harness.clock.now += driver.commit_delay_seconds - 1
    assert await driver.record_completion([FIRE]) == [LOST]
    rating_harness.clock.now += 2
    assert await driver.record_completion([FIRE]) == [APPLIED]
    assert rating_harness.count_grade_calls() == 1
    await driver.close()


async def test_a_lost_race_in_the_database_is_looked_up_and_tried_once_more(rating_harness: RatingHarness) -> None:
    rating_harness.site.faults.conflicts = 1
    assert await rating_harness.record(FIRE) == [APPLIED]
    rating_harness.site.faults.conflicts = 2
    assert await rating_harness.record(replace(FIRE, completed_on="2027-03-02")) == [
        OperationResult("rejected", "write-failed")
    ]


async def test_rating_is_found_after_an_invalid_response(rating_harness: RatingHarness) -> None:
    rating_harness.site.faults.invalid_responses = 1
    assert await rating_harness.record(FIRE) == [APPLIED]
    assert rating_harness.count_grade_calls() == 1


async def test_concurrent_batches_rate_only_once(rating_harness: RatingHarness) -> None:
    results = await asyncio.gather(*(rating_harness.record(FIRE) for _ in range(4)))
    assert results == [[APPLIED]] * 4
    assert rating_harness.count_grade_calls() == 1


async def test_evidence_has_no_place_unless_one_is_set(rating_harness: RatingHarness) -> None:
    assert await rating_harness.driver.add_evidence([ITEM, ITEM]) == [OperationResult("rejected", "no-evidence")] * 2
    assert await rating_harness.driver.add_evidence([]) == []
    competency = rating_harness.site.competencies.add(rating_harness.framework, "PRIOR")
    driver = create_driver(
        rating_harness.site, rating_harness.clock, framework=rating_harness.framework, evidence_competency="PRIOR"
    )
    assert await driver.check() == []
    other = replace(ITEM, reference="E78", completed_on="2020-01-01")
    assert await driver.add_evidence([ITEM, other, ITEM]) == [APPLIED] * 3
    notes = [json.loads(note) for note in rating_harness.site.competencies.notes(rating_harness.user, competency)]
    assert [(entry["reference"], entry["name"], entry["completed"]) for entry in notes] == [
        ("E77", ITEM.name, "2026-03-02"),
        ("E78", ITEM.name, "2020-01-01"),
    ]
    await driver.close()


async def test_missing_evidence_competency_is_found(rating_harness: RatingHarness) -> None:
    driver = create_driver(
        rating_harness.site, rating_harness.clock, framework=rating_harness.framework, evidence_competency="PRIOR"
    )
    assert [finding.code for finding in await driver.check()] == ["evidence-competency-unknown"]
    assert await driver.add_evidence([ITEM]) == [OperationResult("rejected", "evidence-competency-unknown")]
    await driver.close()


async def test_a_framework_that_is_not_there_or_empty_is_found(rating_harness: RatingHarness) -> None:
    empty = rating_harness.site.competencies.add_framework("EMPTY")
    for framework, code in ((empty, "framework-empty"), (777, "framework-unknown")):
        driver = create_driver(rating_harness.site, rating_harness.clock, framework=framework)
        assert [finding.code for finding in await driver.check()] == [code]
        await driver.close()


@pytest.mark.parametrize("right", ["competencyview", "usercompetencyview", "competencygrade"])
async def test_each_missing_right_is_found_before_anybody_is_rated(rating_harness: RatingHarness, right: str) -> None:
    rating_harness.site.allow(*(set(CAPABILITIES) - {f"moodle/competency:{right}"}))
    assert [finding.code for finding in await rating_harness.driver.check()] == ["rating-right-missing"]
    if right != "competencyview":
        with pytest.raises(LmsMisconfiguredError):
            await rating_harness.record(FIRE)


@pytest.mark.parametrize("function", moodle_learning_checks.FUNCTIONS)
async def test_each_missing_function_is_found_where_people_are_rated(
    rating_harness: RatingHarness, site: SandboxMoodle, function: str
) -> None:
    site.offer(*(set(FUNCTIONS) - {function}))
    (finding,) = await rating_harness.driver.check()
    assert (finding.code, function in finding.sentence) == ("functions-missing", True)
    accounts_only = create_driver(site, rating_harness.clock)
    assert await accounts_only.check() == []
    await accounts_only.close()


async def test_outage_raises_instead_of_rejecting(rating_harness: RatingHarness) -> None:
    rating_harness.site.faults.state = "maintenance-page"
    with pytest.raises(LmsUnavailableError):
        await rating_harness.record(FIRE)
    with pytest.raises(LmsUnavailableError):
        await rating_harness.driver.check()


async def test_nobody_is_rated_while_the_known_account_is_not_seen(rating_harness: RatingHarness) -> None:
    rating_harness.site.change(
        next(account["id"] for account in rating_harness.site.accounts() if account["idnumber"] == KNOWN),
        idnumber="gone",
    )
    with pytest.raises(LmsMisconfiguredError):
        await rating_harness.record(FIRE)


texts = st.text(max_size=30)
days = st.dates().map(str)


@given(st.text(min_size=1, max_size=30), days, days | st.just(""), texts, texts)
def test_any_note_round_trips_and_contains_no_tag(
    key: str, completed: str, expires: str, reference: str, name: str
) -> None:
    note = Note(key, completed, expires, reference, name)
    text = moodle_notes.format_note(note)
    assert "<" not in text
    assert moodle_notes.parse_notes([text, "other"]) == [note]


@given(st.lists(st.tuples(st.integers(0, 5), st.integers(0, 2)), max_size=8))
def test_newest_completion_is_the_latest_note_in_any_order(told: list[tuple[int, int]]) -> None:
    stored: list[Note] = []
    for day, expiry in told:
        note = moodle_notes.from_certification(replace(FIRE, completed_on=f"2026-03-0{day}", expires_on=f"203{expiry}"))
        if not moodle_notes.check_recorded(note, stored):
            stored.insert(0, note)
        assert moodle_notes.check_recorded(note, stored)
    completed = [note.completed for note in stored]
    assert completed == sorted(completed, reverse=True)


def test_every_learning_code_is_documented() -> None:
    manual = (Path(__file__).parents[6] / "docs/reference/lms-codes.md").read_text("utf-8")
    words: set[str] = set()
    for module in (moodle_ratings, moodle_learning_checks):
        source = Path(str(module.__file__)).read_text(encoding="utf-8")
        words |= {word for line in source.splitlines() for word in line.split('"')[1::2]}
    codes = {word for word in words if "-" in word and word.replace("-", "").isalpha() and word.islower()}
    assert "no-evidence" in codes
    assert {code for code in codes if f"`{code}`" not in manual} == set()
