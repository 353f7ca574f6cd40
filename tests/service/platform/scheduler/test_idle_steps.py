"""A step without work is recorded as if it had run."""

import asyncio
from datetime import date
from functools import partial

import pytest

from bench.round_trips import STATEMENTS, count_round_trips
from shared.common.clock import FixedClock
from shared.platform.scheduler.tasks import IdleRule
from tests.service.platform.scheduler.rig import MORNING, VPD, Worker, at, replica, trust

WORKS_ON_THE_THIRD = IdleRule(":today = date '2026-03-03'", {"things": 1})
NEVER_WORKS = IdleRule("false", {"things": 1})


@pytest.fixture
def clock():
    return FixedClock(at(MORNING))


@pytest.fixture
def start(database, passwords, clock):
    return partial(replica, database, passwords, clock)


async def test_step_runs_only_when_it_has_work_or_is_asked_for(start, clock):
    worker = Worker()
    async with start(worker, idle=WORKS_ON_THE_THIRD) as rig:
        await rig.run_until_idle()
        for day in (2, 3, 4):
            clock.set(at(f"2026-03-0{day}T18:00"))
            assert await rig.run_until_idle() == 1
        await rig.nights.run_manually(VPD, "evening", date(2026, 3, 2), "sam", "to be sure")
        assert await rig.states() == {"03-02": "done", "03-03": "done", "03-04": "done", "03-05": "due"}
    assert worker.days == ["03-03", "03-02"]


@pytest.mark.parametrize("now", ["2026-03-02T18:00", "2026-03-03T06:00", "2026-03-05T19:00"])
async def test_punctual_late_and_missed_days_are_recorded_as_those_of_a_step_that_ran(start, clock, now):
    async with start(Worker(), idle=NEVER_WORKS) as idle, start(Worker(), trusts=(trust("991"),)) as busy:
        for time in (MORNING, now):
            clock.set(at(time))
            await idle.run_until_idle()
            await busy.run_until_idle()
        ignored = {"vpd": None, "next_at": None}
        recorded = [row._asdict() | ignored for row in await idle.rows()]
        assert recorded == [row._asdict() | ignored for row in await busy.rows(vpd="991")]
        assert not idle.nights.late


async def test_idle_steps_of_many_trusts_take_one_statement(start, clock):
    async with start(Worker(), idle=NEVER_WORKS, trusts=(trust("991"), trust("992"), trust("993"))) as rig:
        await rig.run_until_idle()
        clock.set(at("2026-03-02T18:00"))
        with count_round_trips() as counts:
            assert await rig.nights.run() == 3
    assert counts[STATEMENTS] == 2  # the other lists them


async def test_step_that_another_replica_is_running_is_left_to_it(start, clock):
    worker = Worker(gate=asyncio.Event())
    async with start(worker) as first, start(Worker(), idle=NEVER_WORKS) as second:
        await first.run_until_idle()
        clock.set(at("2026-03-02T18:00"))
        async with second.work.reading() as connection:
            read_before = await second.nights._planner.plan(connection, clock.now())
            running = asyncio.create_task(first.nights.run())
            await worker.begun.wait()
            finished = await second.nights._finish_idle(connection, read_before, clock.now())
        worker.gate.set()
        assert (await running, finished) == (1, set())
