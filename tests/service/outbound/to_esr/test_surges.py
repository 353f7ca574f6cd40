"""Unusually many completions, and doubtful ones, wait before they reach ESR."""

import pytest

from shared.errors import DecisionError
from tests.service.outbound.decisions import count_issues, decide
from tests.service.outbound.to_esr.bench import completion_bench

STAFF = ("9000001", "9000002", "9000003")
TODAY = "2026-03-05"


@pytest.fixture
async def bench(database, passwords, tmp_path):
    """A course may have two completions a day. The history has been sent, although it is more than that."""
    async with completion_bench(database, passwords, tmp_path, surges={"max_completions_always": 2}) as bench:
        for person in STAFF:
            await bench.send_person(person)
            await bench.send_completion(person, "old", achieved_on="2025-06-01")
        assert await run_night(bench) == list(STAFF)
        for index, person in enumerate(STAFF):
            await bench.confirm(index=index, record=person)
        yield bench


async def run_night(bench):
    return [record["person_id"] for name in await bench.run_night() for record in bench.records(name)]


@pytest.mark.parametrize("key", ["new", "old"], ids=["renewals", "corrections"])
async def test_surge_in_one_course_waits_and_only_the_approved_are_sent(bench, key):
    first, second, third = STAFF
    for person in STAFF:
        await bench.send_completion(person, key, achieved_on=TODAY)
    await bench.send_completion(third, "other", achieved_on=TODAY, certification="R", competence_id="5002")
    assert await run_night(bench) == [third]
    assert await run_night(bench) == []
    assert (await count_issues(bench), await bench.status(key)) == ({"esr-completions": 3}, ("waiting", "O109"))

    await decide(bench, "esr-completions", "reject", first)
    await decide(bench, "esr-completions", "approve")
    assert await run_night(bench) == [second, third]
    await bench.send_person(first, last_name="Renamed")
    await bench.send_completion(first, key, achieved_on=TODAY, method="classroom")
    assert await run_night(bench) == []
    assert (await count_issues(bench), await bench.status(key)) == ({}, ("withheld", "O110"))

    await decide(bench, "esr-completions", "approve", first)
    assert await run_night(bench) == [first]


async def test_surge_that_the_lms_takes_back_leaves_the_hold(bench):
    for person in STAFF:
        await bench.send_completion(person, achieved_on=TODAY)
    await run_night(bench)
    await bench.handle_events(*map(bench.withdrawn, STAFF))
    assert (await run_night(bench), await count_issues(bench)) == ([], {})


async def test_rejection_outlasts_a_recall_that_is_undone(bench):
    for person in STAFF:
        await bench.send_completion(person, achieved_on=TODAY)
    await run_night(bench)
    await decide(bench, "esr-completions", "reject", STAFF[0])
    await bench.handle_events(*map(bench.withdrawn, STAFF))
    await run_night(bench)
    for person in STAFF:
        await bench.send_completion(person, achieved_on=TODAY, approved=True)
    assert STAFF[0] not in await run_night(bench)


async def test_induction_is_no_surge(bench):
    for person in STAFF:
        await bench.send_person(person, hire_date="2026-03-02")
        await bench.send_completion(person, achieved_on=TODAY)
    assert await run_night(bench) == list(STAFF)


async def test_doubtful_completion_waits_until_it_is_corrected(bench):
    await bench.send_completion(achieved_on=TODAY, expires_on="2082-03-05", doubt="too late", approved=True)
    assert (await run_night(bench), await count_issues(bench)) == ([], {"esr-completions": 1})
    with pytest.raises(DecisionError):
        await decide(bench, "esr-completions", "approve", "F")
    await bench.send_completion(achieved_on=TODAY, expires_on="2028-03-05")
    assert (await run_night(bench), await count_issues(bench)) == ([STAFF[0]], {})


async def test_completion_no_longer_speaks_of_approval_once_it_has_it(bench):
    await bench.send_completion(achieved_on=TODAY, expires_on="2082-03-05", doubt="too late")
    assert (await bench.locate()).text == "It will be sent to ESR in the next file, unless it needs approval."
    await run_night(bench)
    await decide(bench, "esr-completions", "approve")
    assert (await bench.locate()).text == "It will be sent to ESR in the next file."


async def test_history_that_arrives_long_after_go_live_is_a_surge(database, passwords, tmp_path):
    async with completion_bench(database, passwords, tmp_path, surges={"max_completions_always": 2}) as bench:
        await bench.run_night()
        await bench.run_night(days=30)
        for person in STAFF:
            await bench.send_person(person)
            await bench.send_completion(person, achieved_on="2025-06-01")
        assert await run_night(bench) == []
