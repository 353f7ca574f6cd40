"""The consumer: retries during outages, isolates poison messages, and acknowledges last."""

import asyncio
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager
from types import SimpleNamespace

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as st

from shared.errors import BrokerUnavailableError, LmsUnavailableError, RecordError, TopologyError
from shared.messaging import consumer as module
from shared.messaging.consumer import (
    BATCH_WAIT,
    BUSY_WAIT,
    FIRST_DELAY,
    LONGEST_DELAY,
    STUCK_SECONDS,
    Consumer,
    Progress,
)
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.messaging.topology import RECORDS
from tests.support.waiting import TIMEOUT_SECONDS

QUEUE = "people.records"


def messages(number: int) -> list[Message]:
    return [
        Message(exchange="x", type="person.upsert", message_id=str(index), vpd="999", body=b"{}")
        for index in range(number)
    ]


class FakeBroker:
    """Delivers messages until they are acknowledged, and raises the configured failures."""

    durable = True

    def __init__(self, waiting: Sequence[Message], log: list[str], *failures: Exception) -> None:
        self.waiting = list(waiting)
        self.diary = log
        self.on_subscribe: list[Exception] = list(failures)
        self.on_ack: list[Exception] = []
        self.empty = asyncio.Event()
        self.prefetch = 0

    @asynccontextmanager
    async def subscribe(self, queue: str, *, prefetch: int, priority: int = 0) -> AsyncIterator["FakeSubscription"]:
        assert queue == QUEUE
        self.prefetch = prefetch
        if self.on_subscribe:
            raise self.on_subscribe.pop(0)
        yield FakeSubscription(self)

    async def start(self) -> None: ...
    async def stop(self) -> None: ...
    async def publish(self, messages: Sequence[Message]) -> None: ...
    async def depth(self, queue: str) -> int:
        return len(self.waiting)


class FakeSubscription:
    def __init__(self, broker: FakeBroker) -> None:
        self.broker = broker
        self.unacked = 0

    async def next(self, limit: int, wait: float) -> Sequence[Message]:
        del wait
        if not self.broker.waiting:
            self.broker.empty.set()
            await asyncio.Event().wait()
        batch = self.broker.waiting[:limit]
        self.unacked = len(batch)
        return batch

    async def ack(self) -> None:
        if self.broker.on_ack:
            raise self.broker.on_ack.pop(0)
        self.broker.diary.append(f"ack {self.unacked}")
        del self.broker.waiting[: self.unacked]


class FakeService:
    """A handler with configurable poison messages and outages that logs what it does."""

    def __init__(self, poison: Sequence[str] = (), *, failures: Sequence[Exception] = ()) -> None:
        self.log: list[str] = []
        self.poison = set(poison)
        self.failures = list(failures)
        self.give_up_failures: list[Exception] = []
        self.handled: list[str] = []
        self.dead_lettered: list[tuple[str, str, str]] = []

    async def handle(self, batch: Sequence[Message]) -> None:
        ids = [message.message_id for message in batch]
        if self.failures:
            self.log.append("fail")
            raise self.failures.pop(0)
        if self.poison & set(ids):
            raise RecordError("R101", "poison")
        self.log.append(f"handle {len(batch)}")
        self.handled += ids

    async def give_up(self, message: Message, queue: str, error: Exception) -> None:
        if self.give_up_failures:
            raise self.give_up_failures.pop(0)
        self.dead_lettered.append((message.message_id, queue, str(error)))


def make_consumer(service: FakeService, broker: FakeBroker, batch: int = 100) -> Consumer:
    return Consumer(broker, QUEUE, service.handle, service.give_up, batch=batch)


async def run_until_empty(consumer: Consumer, broker: FakeBroker) -> None:
    running = asyncio.create_task(consumer.run())
    emptied = asyncio.create_task(broker.empty.wait())
    try:
        async with asyncio.timeout(TIMEOUT_SECONDS):
            await asyncio.wait([running, emptied], return_when=asyncio.FIRST_COMPLETED)
        if running.done():
            await running
    finally:
        running.cancel()
        emptied.cancel()
        await asyncio.gather(running, emptied, return_exceptions=True)


@pytest.fixture
def impatient(monkeypatch: pytest.MonkeyPatch) -> None:
    """Shorten the retry delays to a millisecond."""
    monkeypatch.setattr(module, "FIRST_DELAY", 0.001)
    monkeypatch.setattr(module, "LONGEST_DELAY", 0.002)


async def test_a_batch_is_acknowledged_after_it_was_handled_and_never_before() -> None:
    service = FakeService()
    broker = FakeBroker(messages(5), service.log)
    await run_until_empty(make_consumer(service, broker, batch=2), broker)
    assert service.log == ["handle 2", "ack 2", "handle 2", "ack 2", "handle 1", "ack 1"]


async def test_handled_messages_are_counted_once_acknowledged() -> None:
    service = FakeService()
    broker = FakeBroker(messages(5), service.log)
    consumer = make_consumer(service, broker, batch=2)
    await run_until_empty(consumer, broker)
    assert consumer.lanes[0].handled == 5
    assert broker.prefetch == 4


@pytest.mark.usefixtures("impatient")
@pytest.mark.parametrize(
    "error", [BrokerUnavailableError("x"), LmsUnavailableError("x"), ConnectionResetError(), TimeoutError()]
)
async def test_batch_is_retried_during_an_outage_and_never_dead_lettered(error: Exception) -> None:
    service = FakeService(failures=[error] * 12)
    broker = FakeBroker(messages(3), service.log)
    await run_until_empty(make_consumer(service, broker), broker)
    assert service.log == ["fail"] * 12 + ["handle 3", "ack 3"]
    assert service.dead_lettered == []


@pytest.mark.usefixtures("impatient")
async def test_a_loop_that_waits_tells_what_for_until_it_is_there_again() -> None:
    service = FakeService(failures=[ConnectionResetError()])
    broker = FakeBroker([], service.log)
    consumer = make_consumer(service, broker)
    seen: list[str] = []

    async def handle(batch: Sequence[Message]) -> None:
        seen.append(consumer.lanes[0].waiting_for)
        await service.handle(batch)

    consumer._handle = handle
    await consumer.settle(messages(1), consumer.lanes[0])
    assert seen == ["", "DATABASE_UNAVAILABLE"]
    assert consumer.lanes[0].waiting_for == ""
    assert consumer.lanes[0].busy_since is None


async def test_only_the_poison_message_is_dead_lettered() -> None:
    service = FakeService(poison=["41"])
    broker = FakeBroker(messages(100), service.log)
    await run_until_empty(make_consumer(service, broker), broker)
    assert service.dead_lettered == [("41", QUEUE, "R101: poison")]
    assert sorted(service.handled, key=int) == [str(index) for index in range(100) if index != 41]
    assert service.log[-1] == "ack 100"


@given(st.integers(1, 40), st.data())
async def test_all_poison_is_dead_lettered_and_everything_else_is_handled(number: int, data: st.DataObject) -> None:
    batch = messages(number)
    poison = data.draw(st.sets(st.sampled_from([message.message_id for message in batch])))
    service = FakeService(poison=sorted(poison))
    consumer = make_consumer(service, FakeBroker([], []))
    await consumer.settle(batch, consumer.lanes[0])
    assert {message_id for message_id, _, _ in service.dead_lettered} == poison
    assert len(service.dead_lettered) == len(poison)
    assert sorted(service.handled, key=int) == [
        message.message_id for message in batch if message.message_id not in poison
    ]


async def test_unexpected_exception_dead_letters_only_its_message() -> None:
    service = FakeService()

    async def handle(batch: Sequence[Message]) -> None:
        if any(message.message_id == "2" for message in batch):
            raise KeyError("a defect of ours")
        await service.handle(batch)

    consumer = Consumer(FakeBroker([], []), QUEUE, handle, service.give_up)
    await consumer.settle(messages(4), consumer.lanes[0])
    assert [message_id for message_id, _, _ in service.dead_lettered] == ["2"]
    assert service.handled == ["0", "1", "3"]


@pytest.mark.usefixtures("impatient")
async def test_something_that_goes_down_while_the_poison_is_sought_does_not_make_others_poison() -> None:
    service = FakeService(poison=["3"])
    attempts = 0

    async def handle(batch: Sequence[Message]) -> None:
        nonlocal attempts
        attempts += 1
        if attempts % 2 == 0:
            raise ConnectionResetError
        await service.handle(batch)

    consumer = Consumer(FakeBroker([], []), QUEUE, handle, service.give_up)
    await consumer.settle(messages(8), consumer.lanes[0])
    assert [message_id for message_id, _, _ in service.dead_lettered] == ["3"]
    assert len(service.handled) == 7


@pytest.mark.usefixtures("impatient")
async def test_giving_up_is_tried_again_while_the_database_is_down() -> None:
    service = FakeService(poison=["0"])
    service.give_up_failures = [ConnectionRefusedError(), TimeoutError(), ConnectionResetError()]
    broker = FakeBroker(messages(1), service.log)
    await run_until_empty(make_consumer(service, broker), broker)
    assert [message_id for message_id, _, _ in service.dead_lettered] == ["0"]
    assert service.log == ["ack 1"]


async def test_message_that_cannot_be_dead_lettered_is_not_acknowledged() -> None:
    service = FakeService(poison=["0"])
    service.give_up_failures = [KeyError("dead letters")]
    broker = FakeBroker(messages(1), service.log)
    with pytest.raises(KeyError, match="dead letters"):
        await run_until_empty(make_consumer(service, broker), broker)
    assert service.log == []
    assert len(broker.waiting) == 1


@pytest.mark.usefixtures("impatient")
async def test_a_lost_connection_is_made_again() -> None:
    service = FakeService()
    broker = FakeBroker(messages(2), service.log, *[BrokerUnavailableError("x") for _ in range(3)])
    await run_until_empty(make_consumer(service, broker), broker)
    assert service.log == ["handle 2", "ack 2"]


@pytest.mark.usefixtures("impatient")
async def test_a_batch_whose_acknowledgement_failed_is_handled_again() -> None:
    service = FakeService()
    broker = FakeBroker(messages(2), service.log)
    broker.on_ack = [BrokerUnavailableError("x")]
    consumer = make_consumer(service, broker)
    await run_until_empty(consumer, broker)
    assert service.log == ["handle 2", "handle 2", "ack 2"]
    assert consumer.lanes[0].handled == 2


async def test_topology_mismatch_ends_the_loop() -> None:
    broker = FakeBroker(messages(2), [], TopologyError("other arguments"))
    with pytest.raises(TopologyError):
        await run_until_empty(make_consumer(FakeService(), broker), broker)


async def test_being_stopped_while_handling_is_no_failure_of_the_message() -> None:
    service = FakeService()
    begun = asyncio.Event()

    async def handle(batch: Sequence[Message]) -> None:
        del batch
        begun.set()
        await asyncio.Event().wait()

    broker = FakeBroker(messages(1), service.log)
    running = asyncio.create_task(Consumer(broker, QUEUE, handle, service.give_up).run())
    await begun.wait()
    running.cancel()
    with pytest.raises(asyncio.CancelledError):
        await running
    assert service.dead_lettered == []
    assert len(broker.waiting) == 1


async def test_backoff_doubles_up_to_a_limit_with_jitter_and_resets_on_success(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    pauses: list[float] = []

    async def sleep(seconds: float) -> None:
        pauses.append(seconds)

    monkeypatch.setattr(module, "asyncio", SimpleNamespace(sleep=sleep))
    delays = module._ExponentialBackoff()
    for _ in range(12):
        await delays.wait()
    full = [min(FIRST_DELAY * 2**number, LONGEST_DELAY) for number in range(12)]
    assert full[-1] == LONGEST_DELAY
    assert all(limit / 2 <= pause <= limit for pause, limit in zip(pauses, full, strict=True))
    assert pauses != full
    delays.reset()
    await delays.wait()
    assert pauses[-1] <= FIRST_DELAY


def progress_at(*timestamps: float) -> Progress:
    clock: Callable[[], float] = iter(timestamps).__next__
    return Progress("people.records", clock=clock)


def test_a_loop_that_waits_for_messages_is_not_stuck() -> None:
    assert not progress_at().stuck


def test_an_attempt_that_goes_on_for_too_long_is_stuck() -> None:
    progress = progress_at(100.0, 100.0 + STUCK_SECONDS, 100.5 + STUCK_SECONDS)
    progress.begin()
    assert not progress.stuck
    assert progress.stuck


def test_a_loop_whose_attempt_ended_waiting_is_not_stuck() -> None:
    progress = progress_at(100.0)
    progress.begin()
    progress.end("BROKER_UNAVAILABLE")
    assert not progress.stuck
    assert progress.waiting_for == "BROKER_UNAVAILABLE"


# --- concurrent batches ---


async def memory_broker_with(number: int) -> MemoryBroker:
    broker = MemoryBroker()
    await broker.start()
    await broker.publish([msgspec.structs.replace(message, exchange=RECORDS) for message in messages(number)])
    return broker


async def test_workers_handle_batches_concurrently_and_share_one_count() -> None:
    both, rounds = asyncio.Barrier(2), asyncio.Semaphore(0)

    async def handle(batch: Sequence[Message]) -> None:
        assert len(batch) == 1
        async with asyncio.timeout(TIMEOUT_SECONDS):
            await both.wait()  # passes only when two batches are in flight

    consumer = Consumer(await memory_broker_with(6), QUEUE, handle, FakeService().give_up, batch=1, lanes=2)
    consumer.after = rounds.release
    running = asyncio.create_task(consumer.run())
    async with asyncio.timeout(TIMEOUT_SECONDS):
        for _ in range(6):
            await rounds.acquire()
    running.cancel()
    await asyncio.gather(running, return_exceptions=True)
    assert consumer.handled == 6
    assert [lane.name for lane in consumer.lanes] == [QUEUE, QUEUE]


async def test_fatal_error_in_one_worker_stops_the_others() -> None:
    service = FakeService(poison=["0"])
    service.give_up_failures = [KeyError("dead letters")]
    stopped = asyncio.Event()

    async def handle(batch: Sequence[Message]) -> None:
        if batch[0].message_id == "0":
            await service.handle(batch)
        try:
            await asyncio.Event().wait()
        finally:
            stopped.set()

    consumer = Consumer(await memory_broker_with(2), QUEUE, handle, service.give_up, batch=1, lanes=2)
    with pytest.raises(KeyError, match="dead letters"):
        await asyncio.wait_for(consumer.run(), TIMEOUT_SECONDS)
    assert stopped.is_set()


async def test_worker_reports_its_oldest_in_flight_message_ignoring_replays() -> None:
    batch = [
        msgspec.structs.replace(message, timestamp=timestamp, replay=replay)
        for message, timestamp, replay in zip(messages(3), (100, 900, 800), (1, 0, 0), strict=True)
    ]
    service = FakeService()
    broker = FakeBroker(batch, service.log)
    seen = []

    async def handle(_: Sequence[Message]) -> None:
        seen.append(consumer.lanes[0].oldest)

    consumer = Consumer(broker, QUEUE, handle, service.give_up)
    await run_until_empty(consumer, broker)
    assert (seen, consumer.lanes[0].oldest) == ([800], 0)


class WaitRecordingBroker(FakeBroker):
    """Records the wait requested for each batch, and delivers at most a hundred messages at a time."""

    @asynccontextmanager
    async def subscribe(
        self, queue: str, *, prefetch: int, priority: int = 0
    ) -> AsyncIterator["WaitRecordingSubscription"]:
        self.waits: list[float] = []
        yield WaitRecordingSubscription(self)


class WaitRecordingSubscription(FakeSubscription):
    async def next(self, limit: int, wait: float) -> Sequence[Message]:
        self.broker.waits.append(wait)
        return await super().next(min(limit, 100), wait)


@pytest.mark.parametrize(
    ("came", "waits"),
    [(300, [BATCH_WAIT] * 3), (2_000, [BATCH_WAIT] * 11 + [BUSY_WAIT] * 9)],
    ids=["a changes file is handled at once", "of a full file batches fill up"],
)
async def test_batch_waits_to_fill_only_under_load(came: int, waits: list[float]) -> None:
    service = FakeService()
    broker = WaitRecordingBroker(messages(came), service.log)
    await run_until_empty(make_consumer(service, broker, batch=1_000), broker)
    assert broker.waits[:-1] == waits


async def test_batch_wait_is_recomputed_for_each_batch() -> None:
    service, waits = FakeService(), iter([0.5, 0.02, 0.5])
    broker = WaitRecordingBroker(messages(200), service.log)
    consumer = Consumer(broker, QUEUE, service.handle, service.give_up, wait=lambda: next(waits))
    await run_until_empty(consumer, broker)
    assert broker.waits == [0.5, 0.02, 0.5]
