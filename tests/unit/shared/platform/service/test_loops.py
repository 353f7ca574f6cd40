"""A service's loops start and stop together, and prompt tasks wake as soon as there is work."""

import asyncio
import gc
import signal
import warnings
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest

from shared.common.metrics.registry import Metrics
from shared.db.conditions import NEVER
from shared.errors import LmsUnavailableError
from shared.messaging.consumer import Consumer, Progress
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.messaging.topology import RECORDS
from shared.platform.service.component import BackgroundTask, Component
from shared.platform.service.loops import (
    IDLE_WAIT_FACTOR,
    MAX_IDLE_WAIT_SECONDS,
    SHUTDOWN_POLL_SECONDS,
    ServiceLoops,
)
from tests.support.waiting import TIMEOUT_SECONDS, eventually

LONG_SECONDS = 3600.0
QUEUE = "people.records"


def component(*jobs: BackgroundTask, consumers: Sequence[Consumer] = ()) -> Component:
    work: Any = SimpleNamespace(
        outbox=SimpleNamespace(sweep=do_nothing, delete_received=None, stuck={}, has_overdue=NEVER), metrics=Metrics()
    )
    return Component("some", work, consumers=tuple(consumers), jobs=jobs)


async def do_nothing() -> int:
    return 0


def make_counted_task(
    results: Sequence[int] = (),
) -> tuple[Callable[[], Awaitable[int]], Callable[[int], Awaitable[None]]]:
    """Return a task that returns these results and then 0, and a function that waits for a number of runs."""
    left, times, changed = list(results), 0, asyncio.Condition()

    async def run() -> int:
        nonlocal times
        async with changed:
            times += 1
            changed.notify_all()
        return left.pop(0) if left else 0

    async def wait_for_runs(number: int) -> None:
        async with asyncio.timeout(TIMEOUT_SECONDS), changed:
            await changed.wait_for(lambda: times >= number)

    return run, wait_for_runs


async def test_stopping_loops_before_their_first_step_raises_no_warnings() -> None:
    loops = ServiceLoops(component(BackgroundTask("one", do_nothing)), interval_seconds=1.0)
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        async with loops.running():
            pass
        gc.collect()
    assert [str(warning.message) for warning in caught] == []


async def test_stopped_consumer_has_time_to_clean_up() -> None:
    events: list[str] = []

    async def run() -> None:
        try:
            events.append("here")
            await asyncio.Event().wait()
        finally:
            await asyncio.sleep(5 * SHUTDOWN_POLL_SECONDS)
            events.append("gone")

    consumer: Any = SimpleNamespace(queue=QUEUE, run=run, lanes=(Progress(QUEUE),))
    async with ServiceLoops(component(consumers=[consumer]), interval_seconds=LONG_SECONDS).running():
        await eventually(lambda: events)
    assert events == ["here", "gone"]


async def test_cancelled_shutdown_leaves_no_task_running() -> None:
    events: list[str] = []

    async def work() -> int:
        events.append("at work")
        try:
            await asyncio.Event().wait()
        finally:
            events.append("ended")
        return 0

    async def leave() -> None:
        events.append("left")

    async def run_service() -> None:
        async with ServiceLoops(
            replace(component(BackgroundTask("one", work)), releases=(leave,)), interval_seconds=LONG_SECONDS
        ).running():
            await eventually(lambda: events)

    service_task = asyncio.create_task(run_service())
    await eventually(lambda: events)
    await asyncio.wait([service_task], timeout=5 * SHUTDOWN_POLL_SECONDS)
    assert events == ["at work"]
    service_task.cancel()
    await asyncio.wait([service_task], timeout=TIMEOUT_SECONDS)
    assert events == ["at work", "ended", "left"]


async def test_resources_are_released_after_the_tasks_end() -> None:
    events: list[str] = []

    async def work() -> int:
        events.append("at work")
        await asyncio.sleep(0)
        events.append("done")
        return 0

    async def leave() -> None:
        events.append("left")
        raise LmsUnavailableError("nobody there")  # must not block shutdown

    loops = ServiceLoops(
        replace(component(BackgroundTask("one", work)), releases=(leave,)), interval_seconds=LONG_SECONDS
    )
    async with loops.running():
        await eventually(lambda: events)
    assert events == ["at work", "done", "left"]


async def test_prompt_task_runs_as_soon_as_a_batch_is_handled() -> None:
    broker, handled = MemoryBroker(), asyncio.Event()
    await broker.start()

    async def handle(_: Sequence[Message]) -> None:
        handled.set()

    async def give_up(*_: object) -> None:
        raise AssertionError

    consumer = Consumer(broker, QUEUE, handle, give_up)
    prompt, prompt_ran = make_counted_task()
    slow, slow_ran = make_counted_task()
    service = component(
        BackgroundTask("prompt", prompt, prompt=True), BackgroundTask("slow", slow), consumers=[consumer]
    )
    async with ServiceLoops(service, interval_seconds=LONG_SECONDS).running():
        await prompt_ran(1)
        await slow_ran(1)
        message = Message(exchange=RECORDS, type="person.upsert", message_id="1", vpd="999", body=b"{}")
        await broker.publish([message])
        await prompt_ran(2)
        assert handled.is_set()
        waiting = asyncio.ensure_future(slow_ran(2))
        assert not (await asyncio.wait([waiting], timeout=0.1))[0], "it looks when its time has come"
        waiting.cancel()


async def test_task_that_did_work_wakes_prompt_tasks_and_runs_again() -> None:
    first, first_ran = make_counted_task([0])
    second, second_ran = make_counted_task()
    begun = asyncio.Event()

    async def after_the_other() -> int:
        await begun.wait()
        return await first()

    service = component(BackgroundTask("first", after_the_other), BackgroundTask("second", second, prompt=True))
    async with ServiceLoops(service, interval_seconds=LONG_SECONDS).running():
        await second_ran(1)
        begun.set()
        await first_ran(1)
        waiting = asyncio.ensure_future(second_ran(2))
        assert not (await asyncio.wait([waiting], timeout=0.1))[0], "nothing was done, so nobody is woken"
        waiting.cancel()

    third, third_ran = make_counted_task([5])
    fourth, fourth_ran = make_counted_task()
    async with ServiceLoops(
        component(BackgroundTask("third", third), BackgroundTask("fourth", fourth, prompt=True)),
        interval_seconds=LONG_SECONDS,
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
async def test_idle_prompt_task_is_throttled_in_proportion_to_its_duration(clock, duration, pause) -> None:
    async def find_nothing() -> int:
        clock.seconds += duration
        loops.wake()
        return 0

    loops = ServiceLoops(component(BackgroundTask("job", find_nothing, prompt=True)), interval_seconds=LONG_SECONDS)
    async with loops.running():
        await eventually(lambda: len(clock.pauses) >= 2)
    assert clock.pauses[:2] == pytest.approx([pause, pause])


@pytest.mark.parametrize("steps", range(5))
async def test_loop_woken_during_shutdown_still_stops(steps: int) -> None:
    loops = ServiceLoops(component(BackgroundTask("prompt", do_nothing, prompt=True)), interval_seconds=LONG_SECONDS)
    async with asyncio.timeout(TIMEOUT_SECONDS):
        async with loops.running():
            await asyncio.sleep(0.05)
            loops.wake()
            for _ in range(steps):
                await asyncio.sleep(0)


async def test_cancellation_that_nobody_asked_for_ends_the_process(monkeypatch) -> None:
    signals = []
    monkeypatch.setattr(signal, "raise_signal", signals.append)

    async def lose_connection() -> int:
        raise asyncio.CancelledError

    service = component(BackgroundTask("broken", lose_connection), BackgroundTask("well", do_nothing))
    async with ServiceLoops(service, interval_seconds=LONG_SECONDS).running():
        await eventually(lambda: signals)
    assert signals == [signal.SIGTERM]


async def test_a_successor_inherits_before_the_rest_is_released() -> None:
    events: list[object] = []

    async def leave() -> None:
        events.append("left")

    old: Any = "the old part"
    new: Any = SimpleNamespace(inherit=events.append)
    loops = ServiceLoops(
        replace(component(), releases=(leave,), reloadables={"one": old}), interval_seconds=LONG_SECONDS
    )
    async with loops.running():
        loops.successor = replace(component(), reloadables={"one": new, "added": new})
    assert events == [old, "left"]
