"""Mass updates wait field by field, and a leaver's jobs wait with the suspension."""

from itertools import count

import pytest

from shared.events.terms import Leaving
from tests.service.outbound.accounts.conftest import count_suspended
from tests.service.outbound.bench import make_person
from tests.service.outbound.decisions import count_issues, decide
from tests.support.outbound.jobs import job

TEAM, MANAGERS = "123", "456"
LIMIT_OF_2 = {"max_updates_always": 2}
WITH_JOBS = {"jobs": True, "max_suspensions_always": 2}
REVISIONS = count(1)


async def send(outbound, people, state="employee", end="", has_manager=True, **details):
    """Each of the team has one of the managers."""
    managers = dict(zip(TEAM, MANAGERS, strict=True)) if has_manager else {}
    records = []
    for key in people:
        jobs = (job(f"4{key}", managers.get(key, ""), end=end),) if state == "employee" else ()
        records.append(make_person(key, state, revision=next(REVISIONS), **({"jobs": jobs} | details)))
    await outbound.sync_people(*records)


async def settle(outbound, *decision):
    await decide(outbound, *decision)
    await outbound.reconcile()


def list_values(outbound, field, people=TEAM):
    return [outbound.account(key)[field] for key in people]


def list_jobs(outbound, field, people):
    jobs = {row["idnumber"]: row for row in outbound.lms.jobs()}
    return [jobs[f"999-4{key}"][field] for key in people]


async def test_mass_update_waits_from_its_first_batch_and_a_rejection_outlasts_other_news(bench):
    async with bench(surges=LIMIT_OF_2, lms={"batch": 1}) as outbound:
        await send(outbound, TEAM + MANAGERS)
        await send(outbound, TEAM, last_name="Wrong")
        assert list_values(outbound, "lastname") == ["Placeholder"] * 3
        assert await count_issues(outbound) == {"account-updates": 3}

        await settle(outbound, "account-updates", "reject")
        outbound.advance_clock(days=1)
        await send(outbound, "1", last_name="Wrong", first_name="Ivy")
        await send(outbound, "2", last_name="Right")
        assert list_values(outbound, "firstname") == ["Ivy", "Fern", "Fern"]
        assert list_values(outbound, "lastname") == ["Placeholder", "Right", "Placeholder"]
        assert await count_issues(outbound) == {}

        await settle(outbound, "account-updates", "approve", "3")
        assert list_values(outbound, "lastname") == ["Placeholder", "Right", "Wrong"]


async def test_filling_a_field_has_no_limit_and_emptying_it_has_a_lower_one(bench):
    async with bench(surges=LIMIT_OF_2 | {"max_updates_percent": 100}) as outbound:
        for middle_names in ("", "May", "June", ""):
            await send(outbound, TEAM, middle_names=middle_names)
        held = (await outbound.holds.show("account-updates")).changes
        assert [(change.subject, change.before) for change in held] == [("middle_names emptied", "June")] * 3

        await send(outbound, TEAM, middle_names="June")
        assert await count_issues(outbound) == {}


async def test_lost_managers_and_removed_jobs_wait(bench):
    async with bench(accounts=WITH_JOBS, surges=LIMIT_OF_2) as outbound:
        await send(outbound, TEAM + MANAGERS)
        before = outbound.lms.jobs()
        await send(outbound, TEAM, has_manager=False)
        await send(outbound, MANAGERS, jobs=())
        assert outbound.lms.jobs() == before
        assert await count_issues(outbound) == {"job-updates": 6}

        await settle(outbound, "job-updates", "approve", "manager emptied")
        assert [row["manager"] for row in outbound.lms.jobs()] == [""] * 6
        await settle(outbound, "job-updates", "approve")
        assert len(outbound.lms.jobs()) == 3


@pytest.mark.parametrize(("grace", "hold"), [(0, "suspensions"), (7, "suspensions-2026-03-10")])
async def test_jobs_and_teams_wait_with_a_suspension(bench, grace, hold):
    async with bench(accounts=WITH_JOBS | {"suspend_after_days": grace}) as outbound:
        await send(outbound, TEAM + MANAGERS)
        before = outbound.lms.jobs()
        await send(outbound, MANAGERS, "leaver", termination_date="2026-03-02")
        await settle(outbound, hold, "reject", "4")
        assert outbound.lms.jobs() == before

        await send(outbound, "1", end="2027-01-31")
        await settle(outbound, hold, "approve")
        assert list_jobs(outbound, "ends", "1456") == ["2027-01-31", "", "2026-03-02", "2026-03-02"]
        assert list_jobs(outbound, "manager", TEAM) == ["999-4", "", ""]
        assert await count_issues(outbound) == {}


async def test_leaver_rejected_in_advance_keeps_account_job_and_team(bench):
    async with bench(accounts=WITH_JOBS) as outbound:
        await send(outbound, TEAM)
        await send(outbound, MANAGERS, end="2026-03-09", leaving=Leaving("2026-03-10", "2026-03-09"))
        await settle(outbound, "suspensions-2026-03-10", "reject", "4")
        await settle(outbound, "suspensions-2026-03-10", "approve")
        assert [hold.id for hold in await outbound.holds.show_all()] == ["suspensions-2026-03-10"]

        outbound.advance_clock(days=7)
        await send(outbound, MANAGERS, "leaver", termination_date="2026-03-09")
        assert (count_suspended(outbound), outbound.account("4")["suspended"]) == (2, False)
        assert list_jobs(outbound, "ends", MANAGERS) == ["", "2026-03-09", "2026-03-09"]
        assert list_jobs(outbound, "manager", TEAM) == ["999-4", "", ""]
        assert await count_issues(outbound) == {}


async def test_rejected_leaver_is_a_manager_like_any_other(bench):
    async with bench(accounts=WITH_JOBS, surges=LIMIT_OF_2) as outbound:
        await send(outbound, TEAM + MANAGERS + "7")
        await send(outbound, MANAGERS, "leaver", termination_date="2026-03-02")
        await settle(outbound, "suspensions", "reject")
        moved = [make_person(key, revision=next(REVISIONS), jobs=(job(f"4{key}", "7"),)) for key in TEAM]
        await outbound.sync_people(*moved)
        assert await count_issues(outbound) == {"job-updates": 3}

        await settle(outbound, "job-updates", "approve")
        await send(outbound, "1")
        assert list_jobs(outbound, "manager", TEAM) == ["999-4", "999-7", "999-7"]
