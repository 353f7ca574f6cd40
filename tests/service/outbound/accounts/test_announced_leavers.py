"""Leavers who were known in good time go unasked, and a batch that waits holds nobody else."""

from datetime import timedelta
from itertools import count

import pytest
from msgspec.structs import replace
from sqlalchemy import text

from shared.contracts.base import Reason
from shared.events import Leaving
from tests.service.outbound.accounts.conftest import count_suspended
from tests.service.outbound.bench import NOON, VPD, make_person
from tests.service.outbound.decisions import count_issues, decide
from tests.support.audit import DECISIONS
from tests.support.outbound.links import FERN, add_existing_account

REVISIONS = count(1)
DOCTORS = range(6)


def day(number):
    return NOON.date() + timedelta(days=number)


def staff(people, state="employee", **details):
    return [make_person(str(key), state, revision=next(REVISIONS), **details) for key in people]


def announce(people, last_day):
    return staff(people, leaving=Leaving(str(day(last_day + 1)), str(day(last_day))))


def leave(people, last_day):
    return staff(people, "leaver", termination_date=str(day(last_day)))


async def run_night(outbound, number, people=()):
    outbound.advance_clock(days=(day(number) - outbound.clock.today()).days)
    await outbound.sync_people(*people)


@pytest.fixture
async def outbound(bench, request):
    """A trust of 40, with a limit of 3 and a ceiling of 8."""
    settings = {"accounts": {"max_suspensions_always": 3}} | getattr(request, "param", {})
    async with bench(**settings) as opened:
        await opened.sync_people(*staff(range(40)))
        yield opened


async def test_they_go_after_notice_despite_other_news_and_that_days_accident(outbound):
    await run_night(outbound, 3, announce(DOCTORS, 7))
    assert await count_issues(outbound) == {"announced-leavers": 6}
    assert await outbound.holds.show_all() == []
    await run_night(outbound, 7, announce(DOCTORS, 7))
    await run_night(outbound, 8, leave(range(20), 7))
    assert (count_suspended(outbound), await count_issues(outbound)) == (6, {"suspensions": 14})
    async with outbound.work.reading() as connection:
        logged = await connection.execute(text(f"SELECT who, details FROM {DECISIONS} WHERE decision = 'release'"))
    assert logged.all() == [("rule", {"suspensions": 6})]


@pytest.mark.parametrize(
    ("last_days", "left_on"),
    [({4: 7}, 7), ({0: 30, 6: 7}, 7), ({0: 7}, 2), ({0: 7, 1: None}, 7)],
    ids=["late", "moved", "backdated", "taken back"],
)
async def test_date_that_did_not_stand_is_not_announced(outbound, last_days, left_on):
    for night, last_day in last_days.items():
        await run_night(outbound, night, announce(DOCTORS, last_day) if last_day else staff(DOCTORS))
    await run_night(outbound, 8, leave(DOCTORS, left_on))
    assert await count_issues(outbound) == {"suspensions": 6}


@pytest.mark.parametrize("outbound", [{"accounts": {"suspend_after_days": 10}}], indirect=True)
async def test_grace_period_keeps_a_notice_but_is_none(outbound):
    await run_night(outbound, 0, announce(DOCTORS, 7))
    await run_night(outbound, 8, leave(range(13), 7))
    await run_night(outbound, 18)
    assert (count_suspended(outbound), await count_issues(outbound)) == (6, {"suspensions": 7})


async def test_they_wait_above_the_ceiling(outbound):
    await run_night(outbound, 0, announce(range(9), 7))
    assert await count_issues(outbound) == {"upcoming-suspensions": 9}
    await run_night(outbound, 8, leave(range(9), 7))
    assert await count_issues(outbound) == {"suspensions": 9}


async def test_someone_who_is_linked_after_the_announcement_waits_with_the_others(outbound):
    add_existing_account(outbound.lms)
    announced = replace(FERN, leaving=Leaving(str(day(8)), str(day(7))))
    batch = [*range(9), FERN.person_id]
    await run_night(outbound, 0, [*announce(range(9), 7), announced])
    await run_night(outbound, 6)
    assert (await count_issues(outbound))["matches"] == 1
    await outbound.commands.decide_match(VPD, FERN.person_id, "link", "it is hers", "41", is_confirmed=True)
    await outbound.reconcile()
    await run_night(outbound, 8, leave(batch, 7))
    assert (count_suspended(outbound), await count_issues(outbound)) == (0, {"suspensions": 10})


async def test_announced_accident_in_daily_parts_meets_the_ceiling(outbound):
    await run_night(outbound, 0, announce(DOCTORS, 7) + announce(range(6, 12), 8))
    assert await count_issues(outbound) == {"announced-leavers": 6, "upcoming-suspensions": 6}
    await run_night(outbound, 8, leave(DOCTORS, 7))
    assert await count_issues(outbound) == {"upcoming-suspensions": 6}
    await run_night(outbound, 9, leave(range(6, 12), 8))
    assert count_suspended(outbound) == 6


async def test_objection_concerns_only_those_it_names(outbound):
    await run_night(outbound, 0, announce(DOCTORS, 7))
    await decide(outbound, f"suspensions-{day(8)}", "reject", "1")
    await run_night(outbound, 8, leave(DOCTORS, 7))
    assert (count_suspended(outbound), outbound.account("1")["suspended"]) == (5, False)


async def test_revoked_approval_is_an_objection(outbound):
    await run_night(outbound, 0, announce(DOCTORS, 7))
    await decide(outbound, f"suspensions-{day(8)}", "approve")
    await outbound.holds.revoke(day(8), Reason(who="a.nother", why="in doubt"))
    await run_night(outbound, 8, leave(DOCTORS, 7))
    assert await count_issues(outbound) == {"suspensions": 6}


async def test_later_leavers_pass_a_batch_and_a_second_one_is_decided_alone(outbound):
    await run_night(outbound, 1, leave(DOCTORS, 0))
    await run_night(outbound, 2, leave([10], 1))
    await run_night(outbound, 300, leave([11, 12, 13], 299))
    await run_night(outbound, 365, leave(range(20, 25), 364))
    assert count_suspended(outbound) == 4
    await decide(outbound, "suspensions", "approve", str(day(365)))
    assert [change.held_on for change in (await outbound.holds.show("suspensions")).changes] == [day(1)] * 6
