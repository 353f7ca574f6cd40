"""A job that ESR gives to someone else is removed within the same limits as any other."""

from itertools import count

import pytest

from tests.service.outbound.bench import make_person
from tests.service.outbound.decisions import apply_stage, count_issues, decide, make_plan
from tests.support.outbound.jobs import job

ACCOUNTS = {"jobs": True, "max_suspensions_always": 2}
SURGES = {"max_updates_always": 2}
LOW, HIGH = [f"1{number}" for number in range(6)], [f"2{number}" for number in range(6)]
JOBS = "ABCDEF"
NUMBERS = count(10)


def employ(people, jobs):
    pairs = zip(people, jobs, strict=True)
    return [make_person(person, revision=next(NUMBERS), jobs=(job(key),)) for person, key in pairs]


def lose_jobs(people):
    return [make_person(person, revision=next(NUMBERS)) for person in people]


def leave(people):
    return [make_person(person, "leaver", revision=next(NUMBERS), termination_date="2026-03-02") for person in people]


def have_no_news(_):
    return []


async def run_night(outbound, people):
    outbound.advance_clock(days=1)
    await outbound.send_people(*people, file_no=next(NUMBERS))
    await outbound.reconcile()


async def settle(outbound, *decision):
    await decide(outbound, *decision)
    await outbound.reconcile()


def list_holders(outbound, jobs=JOBS):
    holders = {row["idnumber"]: row["account"].removeprefix("999-") for row in outbound.lms.jobs()}
    return [holders.get(f"999-{key}") for key in jobs]


@pytest.mark.sweep(3)  # each part has every kind of news
@pytest.mark.parametrize(("old", "new", "batch"), [(LOW, HIGH, 1), (HIGH, LOW, 1), (LOW, HIGH, 100)])
@pytest.mark.parametrize(
    ("news", "suspends", "hold"),
    [
        (lose_jobs, True, "job-updates"),
        (have_no_news, True, "job-updates"),
        (leave, True, "suspensions"),
        (leave, False, "job-updates"),
    ],
)
async def test_six_jobs_wait_and_each_follows_its_decision(bench, old, new, batch, news, suspends, hold):
    accounts = ACCOUNTS | {"suspend_on_termination": suspends}
    async with bench(accounts=accounts, surges=SURGES, lms={"batch": batch}) as outbound:
        await run_night(outbound, employ(old, JOBS) + lose_jobs(new))
        await run_night(outbound, news(old) + employ(new, JOBS))
        await run_night(outbound, [])
        assert list_holders(outbound) == old
        end_dates = 0 if suspends else 6
        assert await count_issues(outbound) == {hold: 6 + end_dates}

        await settle(outbound, hold, "reject", old[0])
        await settle(outbound, hold, "approve")
        assert list_holders(outbound) == [old[0], *new[1:]]

        await run_night(outbound, employ(new, JOBS))
        assert list_holders(outbound) == [old[0], *new[1:]]
        assert await count_issues(outbound) == {}
        assert await outbound.reconcile() == 0


async def test_held_removals_do_not_leak_to_starters_night_by_night_and_end_with_a_correction(bench):
    async with bench(accounts=ACCOUNTS, surges=SURGES) as outbound:
        await run_night(outbound, employ(LOW, JOBS))
        await run_night(outbound, lose_jobs(LOW))
        for starter in employ(HIGH[:2], "AB"):
            await run_night(outbound, [starter])
        assert list_holders(outbound) == LOW

        await run_night(outbound, employ(LOW, JOBS) + employ(HIGH[:2], "YZ"))
        assert list_holders(outbound, JOBS + "YZ") == LOW + HIGH[:2]
        assert await count_issues(outbound) == {}


async def test_receiver_keeps_the_old_job_until_the_new_one_is_free(bench):
    async with bench(accounts=ACCOUNTS, surges=SURGES) as outbound:
        await run_night(outbound, employ(LOW, JOBS) + employ(["20"], "Z"))
        await run_night(outbound, lose_jobs(LOW) + employ(["20"], "A"))
        assert list_holders(outbound, "AZ") == ["10", "20"]
        assert await outbound.reconcile() == 0

        await settle(outbound, "job-updates", "approve")
        assert list_holders(outbound, "AZ") == ["20", None]


@pytest.mark.parametrize("batch", [1, 100])
async def test_ordinary_moves_and_swaps_go_ahead_but_slipped_rows_wait(bench, batch):
    async with bench(accounts=ACCOUNTS, surges=SURGES, lms={"batch": batch}) as outbound:
        await run_night(outbound, employ(LOW, JOBS))
        await run_night(outbound, employ(["11", "10", "22", "23"], "ABCD") + lose_jobs(["12"]) + leave(["13"]))
        holders = ["11", "10", "22", "23", "14", "15"]
        assert list_holders(outbound) == holders
        assert await count_issues(outbound) == {}

        await run_night(outbound, employ(holders, "BCDEFA"))
        assert list_holders(outbound) == holders
        await settle(outbound, "job-updates", "approve")
        assert list_holders(outbound, "BCDEFA") == holders


@pytest.mark.parametrize("news", [lose_jobs, have_no_news, leave])
async def test_plan_lists_no_job_that_the_night_would_leave_waiting(bench, news):
    async with bench(accounts=ACCOUNTS, surges=SURGES, mode="plan") as outbound:
        await run_night(outbound, employ(LOW, JOBS))
        await apply_stage(outbound, "accounts")
        await run_night(outbound, news(LOW) + employ(HIGH, JOBS))
        assert list_holders(outbound) == LOW
        assert [item for item in await make_plan(outbound) if item.kind == "job"] == []
