"""Each connection is polled at its own pace, and one that fails or hangs does not affect the others."""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field

import pytest
import structlog
from hypothesis import given
from hypothesis import strategies as st
from structlog.testing import capture_logs

from shared.common.metrics.registry import Metrics
from shared.errors import (
    LmsBusyError,
    StorageUnavailableError,
    TransportFolderError,
    TransportRefusedError,
    TransportUnavailableError,
    TransportUntrustedError,
)
from shared.network.transport.poller import ConnectionPoller, PollResult, PollSettings, PollTarget
from tests.support.waiting import TIMEOUT_SECONDS

ONE, TWO, THREE = (PollTarget(f"99{number}", "esr", f"host{number}:22") for number in (1, 2, 3))


@dataclass(slots=True)
class PollSimulation:
    """A manual clock, and fake polls whose results the test controls."""

    now: float = 1000.0
    polled: list[str] = field(default_factory=list)
    results: dict[PollTarget, PollResult | Exception] = field(default_factory=dict)
    hanging: set[PollTarget] = field(default_factory=set)
    poll_started: asyncio.Event = field(default_factory=asyncio.Event)
    resume: asyncio.Event = field(default_factory=asyncio.Event)
    in_flight: int = 0
    max_in_flight: int = 0
    metrics: Metrics = field(default_factory=Metrics)

    def make_poll(self, target: PollTarget) -> Callable[[], Awaitable[PollResult]]:
        async def poll() -> PollResult:
            self.polled.append(target.vpd)
            self.in_flight += 1
            self.poll_started.set()
            self.max_in_flight = max(self.in_flight, self.max_in_flight)
            try:
                if target in self.hanging:
                    await self.resume.wait()
            finally:
                self.in_flight -= 1
            result = self.results.get(target, PollResult(0, 60))
            if isinstance(result, Exception):
                raise result
            return result

        return poll

    def create_poller(self, *targets: PollTarget, max_polls: int = 8) -> ConnectionPoller:
        settings = PollSettings(wait_seconds=0.02, max_polls=max_polls, clock=lambda: self.now)
        return ConnectionPoller("test", {target: self.make_poll(target) for target in targets}, settings, self.metrics)


@pytest.fixture(autouse=True)
def logs_of_every_level() -> None:
    """Undo any logging configuration left by an earlier test."""
    structlog.reset_defaults()


@pytest.fixture
def world() -> PollSimulation:
    return PollSimulation()


async def until_idle(poller: ConnectionPoller) -> int:
    total = 0
    while done := await poller.run():
        total += done
    return total


async def test_connection_is_polled_again_after_its_interval(world: PollSimulation) -> None:
    poller = world.create_poller(ONE)
    world.results[ONE] = PollResult(3, 60)
    assert await poller.run() == 3
    world.now += 59
    assert await poller.run() == 0
    world.now += 1
    assert await poller.run() == 3
    assert world.polled == ["991", "991"]


async def test_a_skipped_poll_does_not_end_a_failure_and_is_soon_tried_again(world: PollSimulation) -> None:
    poller = world.create_poller(ONE)
    for result in (TransportUnavailableError("down"), PollResult(0, 3600, is_skipped=True)):
        world.results[ONE] = result
        await until_idle(poller)
        world.now += 10
        assert poller.waiting == {"991/esr": "TRANSPORT_UNAVAILABLE"}
    del world.results[ONE]
    await until_idle(poller)
    assert poller.waiting == {}


async def test_only_the_current_cause_is_reported(world: PollSimulation) -> None:
    poller = world.create_poller(ONE)
    for error in (TransportRefusedError("no"), TransportUnavailableError("away")):
        world.results[ONE] = error
        await until_idle(poller)
        assert poller.waiting == {"991/esr": error.code}
        world.now += 900


async def test_only_named_connections_are_polled(world: PollSimulation) -> None:
    poller = world.create_poller(ONE, TWO)
    await poller.run([TWO])
    assert world.polled == ["992"]


async def test_backoff_doubles_up_to_five_minutes(world: PollSimulation) -> None:
    poller = world.create_poller(ONE)
    world.results[ONE] = TransportUnavailableError("away")
    pauses: list[float] = []
    for _ in range(9):
        begin = world.now
        await until_idle(poller)
        while len(world.polled) == len(pauses) + 1:
            world.now += 1
            await until_idle(poller)
        pauses.append(world.now - begin)
    assert pauses == [5, 10, 20, 40, 80, 160, 300, 300, 300]


@pytest.mark.parametrize("kind", [TransportRefusedError, TransportUntrustedError])
async def test_refusing_server_is_not_polled_for_15_minutes(
    world: PollSimulation, kind: type[TransportRefusedError]
) -> None:
    poller = world.create_poller(ONE)
    world.results[ONE] = kind("no")
    await poller.run()
    world.now += 899
    assert await poller.run() == 0
    assert world.polled == ["991"]
    world.now += 1
    await poller.run()
    assert world.polled == ["991", "991"]


@pytest.mark.parametrize("kind", [TransportUnavailableError, TransportFolderError, StorageUnavailableError])
async def test_other_failures_are_retried_after_seconds(world: PollSimulation, kind: type[Exception]) -> None:
    poller = world.create_poller(ONE)
    world.results[ONE] = kind("no")
    await poller.run()
    world.now += 5
    await poller.run()
    assert world.polled == ["991", "991"]


async def test_success_resets_the_backoff_and_clears_the_waiting_state(world: PollSimulation) -> None:
    poller = world.create_poller(ONE, TWO)
    world.results[ONE] = TransportUnavailableError("away")
    world.results[TWO] = TransportRefusedError("no")
    await until_idle(poller)
    assert poller.waiting == {"991/esr": "TRANSPORT_UNAVAILABLE", "992/esr": "TRANSPORT_REFUSED"}
    world.results[ONE] = PollResult(0, 60)
    world.now += 5
    await until_idle(poller)
    assert poller.waiting == {"992/esr": "TRANSPORT_REFUSED"}
    world.results[ONE] = TransportUnavailableError("away")
    world.now += 60
    await until_idle(poller)
    world.now += 5
    await until_idle(poller)
    assert world.polled.count("991") == 4


async def test_hanging_poll_blocks_no_other_and_is_counted_when_it_ends(world: PollSimulation) -> None:
    poller = world.create_poller(ONE, TWO)
    world.hanging = {ONE}
    world.results = {ONE: PollResult(5, 60), TWO: PollResult(2, 1)}
    assert await poller.run() == 2 + 1
    for _ in range(3):
        world.now += 1
        assert await poller.run() == 2 + 1
    assert await asyncio.wait_for(poller.run(), TIMEOUT_SECONDS) == 1
    assert world.polled == ["991", "992", "992", "992", "992"]
    world.resume.set()
    assert await poller.run() == 5
    assert await poller.run() == 0


async def test_concurrent_polls_are_limited(world: PollSimulation) -> None:
    targets = [PollTarget(str(number), "esr") for number in range(20)]
    poller = world.create_poller(*targets, max_polls=3)
    world.hanging = set(targets)
    await poller.run()
    assert world.max_in_flight == 3
    world.resume.set()
    await until_idle(poller)
    assert sorted(world.polled, key=int) == [target.vpd for target in targets]
    assert world.max_in_flight == 3


async def test_unexpected_error_is_raised_and_other_polls_continue(world: PollSimulation) -> None:
    poller = world.create_poller(ONE, TWO, THREE)
    world.results = {ONE: ZeroDivisionError(), TWO: PollResult(1, 60), THREE: PollResult(1, 60)}
    with pytest.raises(ZeroDivisionError):
        await until_idle(poller)
    assert await until_idle(poller) <= 2
    assert sorted(world.polled) == ["991", "992", "993"]
    world.now += 5
    with pytest.raises(ZeroDivisionError):
        await until_idle(poller)


async def test_cancelling_the_poller_cancels_polls_in_flight(world: PollSimulation) -> None:
    poller = ConnectionPoller(
        "test", {ONE: world.make_poll(ONE)}, PollSettings(wait_seconds=60, clock=lambda: world.now), world.metrics
    )
    world.hanging = {ONE}
    job = asyncio.create_task(poller.run())
    await world.poll_started.wait()
    job.cancel()
    with pytest.raises(asyncio.CancelledError):
        await job
    assert world.in_flight == 0


async def test_a_failure_is_logged_once_an_attempt_with_trust_code_and_reason(world: PollSimulation) -> None:
    poller = world.create_poller(ONE)
    world.results[ONE] = TransportRefusedError("the server refuses our login")
    with capture_logs() as logs:
        for _ in range(10):
            await poller.run()
            world.now += 1
    assert logs == [
        {
            "event": "connection failed, retrying",
            "log_level": "warning",
            "job": "test",
            "vpd": "991",
            "origin": "esr",
            "host": "host1:22",
            "code": "TRANSPORT_REFUSED",
            "error": "the server refuses our login",
            "seconds": 900.0,
        }
    ]
    world.now += 900
    world.results[ONE] = PollResult(0, 60)
    with capture_logs() as logs:
        await poller.run()
    assert [(entry["event"], entry["vpd"]) for entry in logs] == [("connection restored", "991")]


async def test_metrics_show_which_connection_waits_and_why(world: PollSimulation) -> None:
    def value(name: str, **labels: str) -> float | None:
        return world.metrics.registry.get_sample_value(name, {"job": "test", "vpd": "777", "folder": "lms"} | labels)

    target = PollTarget("777", "lms")
    poller = world.create_poller(target)
    world.results[target] = TransportRefusedError("no")
    await poller.run()
    assert value("esrbridge_connection_waiting") == 1
    assert value("esrbridge_connection_failures_total", code="TRANSPORT_REFUSED") == 1
    world.results[target] = PollResult(0, 60)
    world.now += 900
    await poller.run()
    assert value("esrbridge_connection_waiting") == 0


@given(st.lists(st.sampled_from(["well", "away", "refused"]), max_size=30))
def test_connection_is_never_polled_before_its_delay_has_passed(story: list[str]) -> None:
    async def simulate() -> None:
        world = PollSimulation()
        poller = world.create_poller(ONE)
        results: dict[str, PollResult | Exception] = {
            "well": PollResult(0, 60),
            "away": TransportUnavailableError("x"),
            "refused": TransportRefusedError("x"),
        }
        for step in story:
            world.results[ONE] = results[step]
            polls_before = len(world.polled)
            while len(world.polled) == polls_before:
                await until_idle(poller)
                world.now += 1
            pause = {"well": 60, "away": 5, "refused": 900}[step]
            world.now += pause - 2
            await until_idle(poller)
            assert len(world.polled) == polls_before + 1

    asyncio.run(simulate())


async def test_retry_after_is_respected(world: PollSimulation) -> None:
    poller = world.create_poller(ONE)
    world.results[ONE] = LmsBusyError("not now", retry_after_seconds=1800)
    for seconds, polls in ((0, 1), (1799, 1), (1, 2)):
        world.now += seconds
        await poller.run()
        assert len(world.polled) == polls


async def test_a_trust_that_is_made_due_during_its_poll_is_polled_once_more(world: PollSimulation) -> None:
    poller = world.create_poller(ONE, TWO)
    world.hanging.add(ONE)
    await poller.run()
    poller.make_due(ONE.vpd)
    world.resume.set()
    for _ in range(3):
        await poller.run()
    assert world.polled == [ONE.vpd, TWO.vpd, ONE.vpd]
