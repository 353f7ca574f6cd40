"""The scheduler on PostgreSQL: each step runs once across replicas and crashes, and can be rerun manually."""

import asyncio
import contextlib
import os
import random
import sys
from collections.abc import AsyncIterator, Mapping
from contextlib import AbstractAsyncContextManager
from datetime import UTC, date, datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from sqlalchemy import event
from sqlalchemy.engine import Engine

from services.people.schema import NIGHTS
from shared.common.clock import FixedClock
from shared.errors import DecisionError, StorageUnavailableError
from shared.platform.scheduler.store import SchedulerStore
from shared.platform.scheduler.tasks import StepRun
from tests.service.platform.scheduler.rig import (
    MORNING,
    VPD,
    SchedulerRig,
    Worker,
    at,
    daily_step,
    evening_step,
    replica,
    trust,
)
from tests.support.sweeps import choose_part
from tests.support.waiting import TIMEOUT_SECONDS, eventually

DAY = date(2026, 3, 2)


@pytest.fixture
def clock() -> FixedClock:
    return FixedClock(at(MORNING))


@pytest.fixture
def worker() -> Worker:
    return Worker()


@pytest.fixture
async def rig(
    database: str, passwords: Mapping[str, str], clock: FixedClock, worker: Worker
) -> AsyncIterator[SchedulerRig]:
    async with replica(database, passwords, clock, worker) as rig:
        yield rig


@pytest.fixture
def another(database: str, passwords: Mapping[str, str], clock: FixedClock) -> Any:
    def start(worker: Worker, **options: Any) -> AbstractAsyncContextManager[SchedulerRig]:
        return replica(database, passwords, options.pop("clock", clock), worker, **options)

    return start


# --- once a day -------------------------------------------------------------------------------------------------


async def test_a_step_runs_once_when_its_time_has_come(rig: SchedulerRig, clock: FixedClock, worker: Worker) -> None:
    assert await rig.run_until_idle() == 0
    clock.set(at("2026-03-02T17:59"))
    assert await rig.run_until_idle() == 0
    clock.set(at("2026-03-02T18:00"))
    assert await rig.run_until_idle() == 1
    clock.set(at("2026-03-02T23:00"))
    assert await rig.run_until_idle() == 0
    assert worker.ran == [(VPD, DAY, False)]
    done, upcoming = await rig.rows()
    assert (done.state, done.result, done.attempts, done.code, done.late) == ("done", {"things": 1}, 1, "", False)
    assert done.started_at == done.ended_at == datetime(2026, 3, 2, 18, tzinfo=UTC)
    assert (upcoming.state, upcoming.due_at) == ("due", datetime(2026, 3, 3, 18, tzinfo=UTC))


@pytest.mark.parametrize(
    ("cut_off", "day", "due"),
    [("01:30", date(2026, 3, 29), "2026-03-29T01:00"), ("01:30", date(2026, 10, 25), "2026-10-25T00:30")],
)
async def test_step_in_the_hour_of_a_clock_change_runs_once(
    another: Any, clock: FixedClock, worker: Worker, cut_off: str, day: date, due: str
) -> None:
    clock.set(datetime.combine(day - timedelta(days=1), datetime.min.time()).replace(hour=12))
    ran_at: dict[date, datetime] = {}

    def record_time(step_run: StepRun) -> None:
        ran_at[step_run.day] = clock.now().astimezone(UTC)

    worker.trouble = record_time
    async with another(worker, trusts=(trust(cut_off=cut_off),)) as rig:
        await rig.nights.run()
        for minutes in range(0, 26 * 60, 10):
            clock.set(datetime.combine(day, datetime.min.time(), UTC) + timedelta(minutes=minutes - 60))
            await rig.run_until_idle()
    assert worker.days.count(f"{day:%m-%d}") == 1
    assert ran_at[day] == datetime.fromisoformat(due).replace(tzinfo=UTC)


async def test_a_clock_that_jumps_back_makes_nothing_run_twice(
    rig: SchedulerRig, clock: FixedClock, worker: Worker
) -> None:
    await rig.nights.run()
    for timestamp in (
        "2026-03-02T18:01",
        "2026-03-02T17:00",
        "2026-03-02T18:00",
        "2026-03-01T18:30",
        "2026-03-03T18:00",
    ):
        clock.set(at(timestamp))
        await rig.run_until_idle()
    assert worker.days == ["03-02", "03-03"]


async def test_restart_neither_repeats_nor_skips_a_run(another: Any, clock: FixedClock, worker: Worker) -> None:
    for timestamp in (MORNING, "2026-03-02T18:00", "2026-03-02T18:00", "2026-03-03T09:00", "2026-03-03T20:00"):
        clock.set(at(timestamp))
        async with another(worker) as rig:
            await rig.run_until_idle()
    assert worker.days == ["03-02", "03-03"]


async def test_latest_missed_day_covers_earlier_ones_after_an_outage(
    rig: SchedulerRig, clock: FixedClock, worker: Worker
) -> None:
    await rig.nights.run()
    clock.set(at("2026-03-05T20:00"))
    assert await rig.run_until_idle() == 1
    assert worker.days == ["03-05"]
    assert await rig.states() == {
        "03-02": "covered", "03-03": "covered", "03-04": "covered", "03-05": "done", "03-06": "due",
    }  # fmt: skip
    assert {row.covered_by for row in await rig.rows() if row.state == "covered"} == {date(2026, 3, 5)}


async def test_each_mode_runs_every_missed_day_oldest_first(another: Any, clock: FixedClock, worker: Worker) -> None:
    async with another(worker, when=daily_step) as rig:
        await rig.nights.run()
        clock.set(at("2026-03-05T20:00"))
        assert await rig.run_until_idle() == 4
        assert worker.days == ["03-02", "03-03", "03-04", "03-05"]


async def test_changed_time_applies_from_the_next_start(another: Any, clock: FixedClock, worker: Worker) -> None:
    async with another(worker) as rig:
        await rig.nights.run()
    clock.set(at("2026-03-02T17:30"))
    async with another(worker, trusts=(trust(cut_off="17:00"),)) as rig:
        await rig.run_until_idle()
        assert worker.days == ["03-02"]
        assert [row.due_at.hour for row in await rig.rows()] == [17, 17]
    async with another(worker, trusts=(trust(cut_off="19:00"),)) as rig:
        await rig.run_until_idle()
        assert [row.due_at.hour for row in await rig.rows()] == [17, 19]
    assert worker.days == ["03-02"]


async def test_removed_trust_is_ignored(another: Any, clock: FixedClock, worker: Worker) -> None:
    async with another(worker, trusts=(trust(), trust("998"))) as rig:
        await rig.nights.run()
    clock.set(at("2026-03-02T19:00"))
    async with another(worker) as rig:
        assert await rig.run_until_idle() == 1
        assert [row.state for row in await rig.rows(vpd="998")] == ["due"]
    assert [vpd for vpd, _, _ in worker.ran] == [VPD]


# --- several replicas -------------------------------------------------------------------------------------------


async def test_only_one_of_two_replicas_runs_a_step(
    rig: SchedulerRig, another: Any, clock: FixedClock, worker: Worker
) -> None:
    async with another(worker) as second:
        await asyncio.gather(rig.nights.run(), second.nights.run())
        clock.set(at("2026-03-02T18:00"))
        worker.gate = asyncio.Event()
        first_run = asyncio.create_task(rig.nights.run())
        await asyncio.wait_for(worker.begun.wait(), TIMEOUT_SECONDS)
        assert await rig.states() == {"03-02": "running", "03-03": "due"}
        assert await second.nights.run() == 0
        worker.gate.set()
        assert await first_run == 1
        assert await second.nights.run() == 0
    assert worker.days == ["03-02"]


async def test_many_trusts_and_replicas_share_the_steps_and_run_each_once(
    another: Any, clock: FixedClock, worker: Worker
) -> None:
    trusts = tuple(trust(str(vpd)) for vpd in range(101, 131))
    async with contextlib.AsyncExitStack() as stack:
        rigs = [await stack.enter_async_context(another(worker, trusts=trusts)) for _ in range(3)]
        await asyncio.gather(*(rig.nights.run() for rig in rigs))
        for day in range(2, 5):
            clock.set(at(f"2026-03-0{day}T18:00"))
            await asyncio.gather(*(rig.run_until_idle() for rig in rigs))
    assert sorted(worker.ran) == [(config.vpd, date(2026, 3, day), False) for config in trusts for day in range(2, 5)]


async def test_crash_before_marking_done_is_retried_immediately(
    rig: SchedulerRig, another: Any, clock: FixedClock, worker: Worker, monkeypatch: pytest.MonkeyPatch
) -> None:
    await rig.nights.run()
    clock.set(at("2026-03-02T18:00"))

    class SimulatedCrash(BaseException):
        pass

    async def crash(*_: Any, **__: Any) -> None:
        raise SimulatedCrash

    with monkeypatch.context() as patch:
        patch.setattr("shared.platform.scheduler.store.SchedulerStore.mark_done", crash)
        with pytest.raises(SimulatedCrash):
            await rig.nights.run()
    assert await rig.states() == {"03-02": "running", "03-03": "due"}
    async with another(worker) as second:
        assert await second.run_until_idle() == 1
        (done, _) = await second.rows()
    assert worker.days == ["03-02", "03-02"]  # the work is idempotent, and "done" is recorded once
    assert (done.state, done.attempts) == ("done", 2)


async def test_a_run_that_is_cancelled_in_the_middle_is_taken_over(
    rig: SchedulerRig, another: Any, clock: FixedClock, worker: Worker
) -> None:
    await rig.nights.run()
    clock.set(at("2026-03-02T18:00"))
    worker.gate = asyncio.Event()
    running = asyncio.create_task(rig.nights.run())
    await asyncio.wait_for(worker.begun.wait(), TIMEOUT_SECONDS)
    running.cancel()
    with pytest.raises(asyncio.CancelledError):
        await running
    successor = Worker()
    async with another(successor) as second:
        assert await second.run_until_idle() == 1
    assert (worker.days, successor.days) == ([], ["03-02"])


async def test_step_that_crashes_its_process_backs_off(another: Any, clock: FixedClock, worker: Worker) -> None:
    """Out of memory, for example: the wait is one minute after the second crash, then two, and so on."""

    class SimulatedCrash(BaseException):
        pass

    def crash(_: StepRun) -> None:
        raise SimulatedCrash

    worker.trouble = crash
    tried: list[str] = []
    async with another(worker) as rig:
        await rig.nights.run()
    for minutes in range(9):
        clock.set(at("2026-03-02T18:00") + timedelta(minutes=minutes))
        for _ in range(3):
            async with another(worker) as rig:
                with contextlib.suppress(SimulatedCrash):
                    await rig.nights.run()
                    continue
                tried.append(f"{clock.now():%H:%M}")
    assert tried == ["18:00", "18:00", "18:01", "18:03", "18:07"]


VICTIM_SCRIPT = """
import asyncio, sys
from datetime import datetime
from shared.common.clock import FixedClock
from tests.service.platform.scheduler.rig import Worker, replica

async def main():
    worker = Worker(gate=asyncio.Event())
    async with replica(sys.argv[1], {"people": sys.argv[2]}, FixedClock(datetime(2026, 3, 2, 18)), worker) as rig:
        running = asyncio.create_task(rig.nights.run())
        await worker.begun.wait()
        print("begun", flush=True)
        await running

asyncio.run(main())
"""


async def test_a_process_that_is_killed_in_the_middle_is_replaced(
    rig: SchedulerRig, clock: FixedClock, worker: Worker, database: str, passwords: Mapping[str, str]
) -> None:
    await rig.nights.run()
    clock.set(at("2026-03-02T18:00"))
    root = Path(__file__).parents[4]
    victim = await asyncio.create_subprocess_exec(
        sys.executable, "-c", VICTIM_SCRIPT, database, passwords["people"],
        stdout=asyncio.subprocess.PIPE, env=os.environ | {"PYTHONPATH": str(root)},
    )  # fmt: skip
    assert victim.stdout is not None
    assert await victim.stdout.readline() == b"begun\n"
    assert await rig.nights.run() == 0
    victim.kill()
    await victim.communicate()
    await eventually(rig.nights.run)  # PostgreSQL notices the lost connection a little later
    assert worker.days == ["03-02"]
    assert (await rig.states())["03-02"] == "done"


async def test_disconnected_replica_does_not_record_a_step_taken_over(
    rig: SchedulerRig, another: Any, clock: FixedClock, worker: Worker, database: str
) -> None:
    await rig.nights.run()
    clock.set(at("2026-03-02T18:00"))
    worker.gate = asyncio.Event()
    running = asyncio.create_task(rig.nights.run())
    await asyncio.wait_for(worker.begun.wait(), TIMEOUT_SECONDS)
    await _terminate_lock_holder(database)
    successor = Worker(ran=[(VPD, DAY, False)])
    async with another(successor) as second:
        assert await second.run_until_idle() == 1
        worker.gate.set()
        with pytest.raises(Exception, match=r"(?i)connection|closed"):
            await running
        (done, _) = await second.rows()
    assert (done.state, done.attempts, done.result) == ("done", 2, {"things": 2})


async def _terminate_lock_holder(database: str) -> None:
    """Terminate the database connection that holds a step's lock."""
    import asyncpg  # noqa: PLC0415

    connection = await asyncpg.connect(database)  # type: ignore[no-untyped-call]
    await connection.execute(
        "SELECT pg_terminate_backend(pid) FROM pg_locks WHERE locktype = 'advisory' "
        "AND database = (SELECT oid FROM pg_database WHERE datname = current_database())"
    )
    await connection.close()


@pytest.mark.parametrize("seed", [*choose_part([0, 2], 2, "evening steps"), *choose_part([1, 3], 2, "daily steps")])
async def test_each_day_is_recorded_once_despite_clock_jumps_and_crashes(
    another: Any, clock: FixedClock, seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Run two replicas at a time with random clock jumps, replacing any that crash."""
    rng = random.Random(seed)
    finish = SchedulerStore.mark_done
    recorded: list[date] = []

    class SimulatedCrash(BaseException):
        pass

    async def crashing_mark_done(
        self: SchedulerStore, connection: Any, key: Any, run: Any, *rest: Any, **kwargs: Any
    ) -> None:
        if rng.random() < 0.3:
            raise SimulatedCrash
        await finish(self, connection, key, run, *rest, **kwargs)
        if rng.random() < 0.2:
            raise SimulatedCrash  # after the statement, and before its commit
        recorded.append(run.day)

    worker = Worker()
    when = daily_step if seed % 2 else evening_step
    with monkeypatch.context() as patch:
        patch.setattr(SchedulerStore, "mark_done", crashing_mark_done)
        for _ in range(40):
            clock.set(clock.now() + timedelta(minutes=rng.choice((-3000, -60, 0, 0, 5, 60, 700, 1440, 4000))))
            async with another(worker, when=when) as first, another(worker, when=when) as second:
                for done in await asyncio.gather(first.nights.run(), second.nights.run(), return_exceptions=True):
                    assert isinstance(done, int | SimulatedCrash)
    clock.set(clock.now() + timedelta(days=30))
    async with another(worker, when=when) as rig:
        await rig.run_until_idle()
        rows = await rig.rows()
    *finished, upcoming = rows
    assert [row.day for row in rows] == [rows[0].day + timedelta(days=n) for n in range(len(rows))]
    assert upcoming.state == "due"
    assert upcoming.due_at > clock.now() >= finished[-1].due_at
    assert {row.state for row in finished} <= {"done", "covered"}
    assert len(recorded) == len(set(recorded))
    assert set(recorded) <= {row.day for row in finished if row.state == "done"}
    assert {row.day for row in finished if row.state == "done"} <= {run_day for _, run_day, _ in worker.ran}


# --- failures ---------------------------------------------------------------------------------------------------


async def test_failing_step_backs_off_and_is_reported_as_late(
    rig: SchedulerRig, clock: FixedClock, worker: Worker
) -> None:
    def raise_disk_full(_: StepRun) -> None:
        raise StorageUnavailableError("the disk is full")

    await rig.nights.run()
    worker.trouble = raise_disk_full
    tried = []
    for minutes in range(40):
        clock.set(at("2026-03-02T18:00") + timedelta(minutes=minutes))
        if await rig.run_until_idle():
            tried.append(minutes)
    assert tried == [0, 1, 3, 7, 15, 31]
    assert rig.nights.waiting == {"evening 999": "STORAGE_UNAVAILABLE"}
    assert (
        rig.work.metrics.registry.get_sample_value(
            "esrbridge_late_steps", {"service": "people", "step": "evening", "vpd": VPD}
        )
        == 1
    )
    async with rig.work.engine.connect() as connection:
        (late,) = await rig.nights.history.list_late(connection, VPD)
    assert (late.step, late.state, late.late, late.code) == (
        "evening",
        "failed",
        True,
        "STORAGE_UNAVAILABLE",
    )

    worker.trouble = lambda _: None
    clock.set(at("2026-03-02T19:10"))
    assert await rig.run_until_idle() == 1
    assert rig.nights.waiting == {}
    assert (
        rig.work.metrics.registry.get_sample_value(
            "esrbridge_late_steps", {"service": "people", "step": "evening", "vpd": VPD}
        )
        == 0
    )
    (done, _) = await rig.rows()
    assert (done.state, done.code, done.late, done.attempts) == ("done", "", True, 7)


async def test_a_step_that_fails_for_one_trust_holds_up_no_other(
    another: Any, clock: FixedClock, worker: Worker
) -> None:
    def fail_for_one_trust(step_run: StepRun) -> None:
        if step_run.vpd == "101":
            raise ValueError("a mistake of ours")

    worker.trouble = fail_for_one_trust
    async with another(worker, trusts=tuple(trust(vpd) for vpd in ("101", "102", "103"))) as rig:
        await rig.nights.run()
        clock.set(at("2026-03-02T18:00"))
        await rig.run_until_idle()
        assert [vpd for vpd, _, _ in worker.ran] == ["102", "103"]
        assert rig.nights.waiting == {"evening 101": "ValueError"}


async def test_the_next_day_takes_over_from_one_that_never_succeeded(
    rig: SchedulerRig, clock: FixedClock, worker: Worker
) -> None:
    def raise_disk_full(_: StepRun) -> None:
        raise StorageUnavailableError("the disk is full")

    await rig.nights.run()
    worker.trouble = raise_disk_full
    clock.set(at("2026-03-03T17:59"))
    await rig.run_until_idle()
    worker.trouble = lambda _: None
    clock.set(at("2026-03-03T18:00"))
    assert await rig.run_until_idle() == 1
    assert await rig.states() == {"03-02": "covered", "03-03": "done", "03-04": "due"}


# --- many trusts ------------------------------------------------------------------------------------------------


async def test_idle_pass_costs_one_query_for_any_number_of_trusts(
    another: Any, clock: FixedClock, worker: Worker
) -> None:
    async with another(worker, trusts=tuple(trust(str(vpd)) for vpd in range(101, 401))) as rig:
        await rig.nights.run()
        statements: list[str] = []

        def count(_connection: Any, _cursor: Any, statement: str, *_: Any) -> None:
            statements.append(statement)

        event.listen(Engine, "before_cursor_execute", count)
        try:
            await rig.nights.run()
        finally:
            event.remove(Engine, "before_cursor_execute", count)
        assert len(statements) == 1
        assert len(await rig.rows(NIGHTS, "400")) == 1


# --- manual runs ------------------------------------------------------------------------------------------------


async def test_manual_rerun_is_recorded_with_who_and_why(rig: SchedulerRig, clock: FixedClock, worker: Worker) -> None:
    await rig.nights.run()
    clock.set(at("2026-03-02T18:00"))
    await rig.run_until_idle()
    clock.set(at("2026-03-04T09:00"))
    await rig.run_until_idle()
    result = await rig.nights.run_manually(VPD, "evening", DAY, "a.nother", "the server had lost it")

    assert worker.ran[-1] == (VPD, DAY, True)
    (step,) = result.steps
    assert (step.state, step.late, step.result) == ("done", False, {"things": 3})
    assert [(manual_run.who, manual_run.why, manual_run.code) for manual_run in step.asked] == [
        ("a.nother", "the server had lost it", "")
    ]
    assert step.asked[0].to_json()["ended_at"] == "2026-03-04T09:00:00+00:00"
    assert await rig.run_until_idle() == 0


async def test_a_day_before_the_trust_was_served_can_be_run_by_hand(rig: SchedulerRig, worker: Worker) -> None:
    result = await rig.nights.run_manually(VPD, "evening", date(2026, 2, 1), "a.nother", "moving over")
    assert [entry.state for entry in result.steps] == ["done"]
    assert worker.ran == [(VPD, date(2026, 2, 1), True)]


async def test_manual_run_replaces_only_that_days_scheduled_run(
    rig: SchedulerRig, clock: FixedClock, worker: Worker
) -> None:
    await rig.nights.run()
    clock.set(at("2026-03-02T18:00"))
    await rig.nights.run_manually(VPD, "evening", DAY, "a.nother", "in a hurry")
    assert await rig.states() == {"03-02": "done", "03-03": "due"}
    assert await rig.run_until_idle() == 0
    clock.set(at("2026-03-03T18:00"))
    assert await rig.run_until_idle() == 1
    assert worker.days == ["03-02", "03-03"]


@pytest.mark.parametrize(
    ("name", "day", "why"),
    [("evening", date(2026, 3, 2), "is not due yet"), ("morning", date(2026, 3, 1), "has no step morning")],
)
async def test_manual_run_of_an_unknown_or_future_step_is_rejected(
    rig: SchedulerRig, name: str, day: date, why: str
) -> None:
    with pytest.raises(DecisionError, match=why):
        await rig.nights.run_manually(VPD, name, day, "a.nother", "to see")
    assert await rig.runs() == []


async def test_a_step_that_is_being_run_is_not_run_by_hand_at_the_same_time(
    rig: SchedulerRig, another: Any, clock: FixedClock, worker: Worker
) -> None:
    await rig.nights.run()
    clock.set(at("2026-03-02T18:00"))
    worker.gate = asyncio.Event()
    running = asyncio.create_task(rig.nights.run())
    await asyncio.wait_for(worker.begun.wait(), TIMEOUT_SECONDS)
    async with another(Worker()) as second:
        with pytest.raises(DecisionError, match="is already running"):
            await second.nights.run_manually(VPD, "evening", DAY, "a.nother", "in a hurry")
    worker.gate.set()
    await running


async def test_failed_manual_run_is_reported_and_the_day_stays_done(
    rig: SchedulerRig, clock: FixedClock, worker: Worker
) -> None:
    def raise_disk_full(_: StepRun) -> None:
        raise StorageUnavailableError("the disk is full")

    await rig.nights.run()
    clock.set(at("2026-03-02T18:00"))
    await rig.run_until_idle()
    worker.trouble = raise_disk_full
    result = await rig.nights.run_manually(VPD, "evening", DAY, "a.nother", "to see")
    assert result.code == "STORAGE_UNAVAILABLE"
    assert [entry.state for entry in result.steps] == ["done"]
    assert [run.code for run in await rig.runs()] == ["STORAGE_UNAVAILABLE"]
