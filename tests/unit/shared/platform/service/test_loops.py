"""A service's loops start and stop together, and prompt tasks wake as soon as there is work."""

import asyncio
import gc
import warnings
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest

from shared.common.metrics.registry import Metrics
from shared.errors import LmsUnavailableError
from shared.messaging.consumer import Consumer, Progress
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.messaging.topology import RECORDS
from shared.platform.service.component import BackgroundTask, Component
from shared.platform.service.loops import (
    IDLE_WAIT_FACTOR,
    INFREQUENT_POLL_FACTOR,
    MAX_IDLE_WAIT_SECONDS,
    SHUTDOWN_POLL_SECONDS,
    ServiceLoops,
)
from tests.support.waiting import TIMEOUT_SECONDS, eventually

LONG = 3600.0
QUEUE = "people.records"


def component(*jobs: BackgroundTask, consumers: Sequence[Consumer] = ()) -> Component:
    work: Any = SimpleNamespace(outbox=SimpleNamespace(sweep=nothing), metrics=Metrics())
    return Component("some", work, consumers=tuple(consumers), jobs=jobs)


async def nothing() -> int:
    return 0


def counted(results: Sequence[int] = ()) -> tuple[Callable[[], Awaitable[int]], Callable[[int], Awaitable[None]]]:
    """Return a task that returns these results and then 0, and a function that waits for a number of runs."""
    left, times, changed = list(results), 0, asyncio.Condition()

    async def run() -> int:
        nonlocal times
        async with changed:
            times += 1
            changed.notify_all()
        return left.pop(0) if left else 0

    async def ran(number: int) -> None:
        async with asyncio.timeout(TIMEOUT_SECONDS), changed:
            await changed.wait_for(lambda: times >= number)

    return run, ran


async def test_loops_that_are_ended_before_their_first_step_leave_nothing_behind() -> None:
    loops = ServiceLoops(component(BackgroundTask("one", nothing)), interval_seconds=1.0)
    with warnings.catch_warnings(record=True) as told:
        warnings.simplefilter("always")
        async with loops.running():
            pass
        gc.collect()
    assert [str(one.message) for one in told] == []


async def test_a_consumer_that_is_told_to_end_has_time_to_take_its_leave() -> None:
    said: list[str] = []

    async def run() -> None:
        try:
            said.append("here")
            await asyncio.Event().wait()
        finally:
            await asyncio.sleep(5 * SHUTDOWN_POLL_SECONDS)
            said.append("gone")

    consumer: Any = SimpleNamespace(queue=QUEUE, run=run, lanes=(Progress(QUEUE),))
    async with ServiceLoops(component(consumers=[consumer]), interval_seconds=LONG).running():
        await eventually(lambda: said)
    assert said == ["here", "gone"]


async def test_an_end_that_is_cut_short_leaves_nobody_at_work() -> None:
    said: list[str] = []

    async def work() -> int:
        said.append("at work")
        try:
            await asyncio.Event().wait()
        finally:
            said.append("ended")
        return 0

    async def leave() -> None:
        said.append("left")

    async def live() -> None:
        async with ServiceLoops(
            replace(component(BackgroundTask("one", work)), leave=leave), interval_seconds=LONG
        ).running():
            await eventually(lambda: said)

    life = asyncio.create_task(live())
    await eventually(lambda: said)
    await asyncio.wait([life], timeout=5 * SHUTDOWN_POLL_SECONDS)
    assert said == ["at work"]
    life.cancel()
    await asyncio.wait([life], timeout=TIMEOUT_SECONDS)
    assert said == ["at work", "ended", "left"]


async def test_what_jobs_hold_is_let_go_of_once_they_have_ended() -> None:
    said: list[str] = []

    async def work() -> int:
        said.append("at work")
        await asyncio.sleep(0)
        said.append("done")
        return 0

    async def leave() -> None:
        said.append("left")
        raise LmsUnavailableError("nobody there")  # must not block shutdown

    loops = ServiceLoops(replace(component(BackgroundTask("one", work)), leave=leave), interval_seconds=LONG)
    async with loops.running():
        await eventually(lambda: said)
    assert said == ["at work", "done", "left"]


async def test_a_prompt_job_looks_for_work_as_soon_as_a_batch_was_handled() -> None:
    broker, handled = MemoryBroker(), asyncio.Event()
    await broker.start()

    async def handle(_: Sequence[Message]) -> None:
        handled.set()

    async def give_up(*_: object) -> None:
        raise AssertionError

    consumer = Consumer(broker, QUEUE, handle, give_up)
    prompt, prompt_ran = counted()
    slow, slow_ran = counted()
    some = component(BackgroundTask("prompt", prompt, prompt=True), BackgroundTask("slow", slow), consumers=[consumer])
    async with ServiceLoops(some, interval_seconds=LONG).running():
        await prompt_ran(1)
        await slow_ran(1)
        message = Message(exchange=RECORDS, type="person.upsert", message_id="1", vpd="999", body=b"{}")
        await broker.publish([message])
        await prompt_ran(2)
        assert handled.is_set()
        waiting = asyncio.ensure_future(slow_ran(2))
        assert not (await asyncio.wait([waiting], timeout=0.1))[0], "it looks when its time has come"
        waiting.cancel()


async def test_a_job_that_did_something_wakes_the_prompt_ones_and_is_asked_again_itself() -> None:
    first, first_ran = counted([0])
    second, second_ran = counted()
    begun = asyncio.Event()

    async def after_the_other() -> int:
        await begun.wait()
        return await first()

    some = component(BackgroundTask("first", after_the_other), BackgroundTask("second", second, prompt=True))
    async with ServiceLoops(some, interval_seconds=LONG).running():
        await second_ran(1)
        begun.set()
        await first_ran(1)
        waiting = asyncio.ensure_future(second_ran(2))
        assert not (await asyncio.wait([waiting], timeout=0.1))[0], "nothing was done, so nobody is woken"
        waiting.cancel()

    third, third_ran = counted([5])
    fourth, fourth_ran = counted()
    async with ServiceLoops(
        component(BackgroundTask("third", third), BackgroundTask("fourth", fourth, prompt=True)), interval_seconds=LONG
    ).running():
        await third_ran(2)
        await fourth_ran(2)


@pytest.fixture
def clock(monkeypatch: pytest.MonkeyPatch) -> SimpleNamespace:
    """Provide a manual clock that also records the sleeps of the loop named "job"."""
    clock = SimpleNamespace(seconds=0.0, monotonic=lambda: clock.seconds, pauses=[])
    sleep = asyncio.sleep

    async def record_pause(seconds: float) -> None:
        if asyncio.current_task().get_name() == "job":
            clock.pauses.append(seconds)
        await sleep(seconds)

    monkeypatch.setattr("shared.platform.service.loops.time", clock)
    monkeypatch.setattr(asyncio, "sleep", record_pause)
    return clock


@pytest.mark.parametrize(("duration", "pause"), [(0.01, IDLE_WAIT_FACTOR * 0.01), (5, MAX_IDLE_WAIT_SECONDS)])
async def test_a_prompt_job_that_is_slow_to_find_nothing_is_not_asked_all_the_time(clock, duration, pause) -> None:
    async def find_nothing() -> int:
        clock.seconds += duration
        loops.wake()
        return 0

    loops = ServiceLoops(component(BackgroundTask("job", find_nothing, prompt=True)), interval_seconds=LONG)
    async with loops.running():
        await eventually(lambda: len(clock.pauses) >= 2)
    assert clock.pauses[:2] == pytest.approx([pause, pause])


async def test_a_job_for_what_only_time_brings_rests_longer(clock) -> None:
    async with ServiceLoops(component(BackgroundTask("job", nothing, seldom=True)), interval_seconds=LONG).running():
        assert await eventually(lambda: clock.pauses) == [INFREQUENT_POLL_FACTOR * LONG]


@pytest.mark.parametrize("steps", range(5))
async def test_a_loop_that_is_woken_as_it_is_told_to_end_ends(steps: int) -> None:
    loops = ServiceLoops(component(BackgroundTask("prompt", nothing, prompt=True)), interval_seconds=LONG)
    async with asyncio.timeout(TIMEOUT_SECONDS):
        async with loops.running():
            await asyncio.sleep(0.05)
            loops.wake()
            for _ in range(steps):
                await asyncio.sleep(0)
