"""Windowed publishing: every message gets its confirm, in whatever order the broker sends them."""

import asyncio
import random
import secrets
from collections.abc import AsyncIterator, Iterator, Sequence
from contextlib import asynccontextmanager

import msgspec
import pytest
from pamqp import commands
from pamqp.base import Frame

from shared.errors import BrokerRefusedError, BrokerUnavailableError, UnroutableError
from shared.messaging import rabbitmq
from shared.messaging.message import Message
from shared.messaging.rabbit_publisher import MAX_WINDOW_MESSAGES, MAX_WINDOWS_IN_FLIGHT, Publisher
from shared.messaging.rabbitmq import RabbitBroker
from shared.messaging.topology import Topology
from tests.integration.faulty_network import FaultyNetwork
from tests.integration.messaging.queues import (
    QUIET_SECONDS,
    WAIT_SECONDS,
    assert_unavailable,
    drain,
    ids,
    topology,
    wait_for_depth,
)
from tests.integration.messaging.scripted_broker import Responder, ScriptedBroker

MAX_IN_FLIGHT = MAX_WINDOW_MESSAGES * MAX_WINDOWS_IN_FLIGHT
"""The maximum number of unconfirmed messages."""


def message(number: int, body: bytes = b"{}") -> Message:
    return Message(exchange="", type="people", message_id=f"id-{number}", vpd="999", body=body)


def messages(count: int, first: int = 0) -> list[Message]:
    return [message(number) for number in range(first, first + count)]


# --- scripted broker ---


@asynccontextmanager
async def scripted(respond: Responder) -> AsyncIterator[tuple[ScriptedBroker, RabbitBroker]]:
    async with ScriptedBroker(respond) as server:
        broker = RabbitBroker(server.url)
        try:
            yield server, broker
        finally:
            await broker.stop()


def ack(tag: int, *, multiple: bool = False) -> Frame:
    return commands.Basic.Ack(tag, multiple)


def nack(tag: int, *, multiple: bool = False) -> Frame:
    return commands.Basic.Nack(tag, multiple, requeue=False)


def shuffled_acks(first: int, last: int, seed: int) -> Iterator[Frame]:
    """Confirm these tags in random order, singly or with ``multiple``."""
    rng = random.Random(seed)
    pending = list(range(first, last + 1))
    rng.shuffle(pending)
    while pending:
        tag = pending.pop()
        multiple = rng.random() < 0.01
        if multiple:
            pending = [other_tag for other_tag in pending if other_tag > tag]
        yield ack(tag, multiple=multiple)


@pytest.mark.parametrize("seed", range(5))
async def test_out_of_order_single_and_multiple_confirms_are_handled(seed: int) -> None:
    def respond(count: int) -> Sequence[Frame]:
        return list(shuffled_acks(count - MAX_IN_FLIGHT + 1, count, seed)) if count % MAX_IN_FLIGHT == 0 else []

    async with scripted(respond) as (server, broker):
        for round_ in range(3):
            await asyncio.wait_for(broker.publish(messages(MAX_IN_FLIGHT, round_ * MAX_IN_FLIGHT)), WAIT_SECONDS)
        assert len(server.bodies) == 3 * MAX_IN_FLIGHT


async def test_publishing_ends_with_the_last_confirm_and_not_before() -> None:
    async with scripted(lambda count: [ack(MAX_IN_FLIGHT - 1, multiple=True)] if count == MAX_IN_FLIGHT else []) as (
        server,
        broker,
    ):
        publishing = asyncio.create_task(broker.publish(messages(MAX_IN_FLIGHT)))
        done, _ = await asyncio.wait([publishing], timeout=QUIET_SECONDS)
        assert not done
        assert len(server.bodies) == MAX_IN_FLIGHT
        server.send_frame(ack(MAX_IN_FLIGHT), 1)
        await asyncio.wait_for(publishing, WAIT_SECONDS)


async def test_windows_in_flight_are_limited() -> None:
    async with scripted(lambda _: []) as (server, broker):
        publishing = asyncio.create_task(broker.publish(messages(2 * MAX_IN_FLIGHT)))
        await asyncio.wait([publishing], timeout=QUIET_SECONDS)
        assert len(server.bodies) == MAX_IN_FLIGHT
        server.send_frame(ack(MAX_WINDOW_MESSAGES, multiple=True), 1)
        await asyncio.wait([publishing], timeout=QUIET_SECONDS)
        assert len(server.bodies) == MAX_IN_FLIGHT + MAX_WINDOW_MESSAGES
        publishing.cancel()
        await asyncio.wait([publishing])


@pytest.mark.parametrize("refusal", [nack(MAX_WINDOW_MESSAGES + 7), nack(MAX_WINDOW_MESSAGES + 7, multiple=True)])
async def test_nack_within_a_window_raises_and_the_next_call_succeeds(refusal: Frame) -> None:
    def respond(count: int) -> Sequence[Frame]:
        if count == MAX_IN_FLIGHT:
            return [ack(MAX_WINDOW_MESSAGES, multiple=True), refusal, ack(MAX_IN_FLIGHT, multiple=True)]
        return [ack(count)] if count > MAX_IN_FLIGHT else []

    async with scripted(respond) as (server, broker):
        with pytest.raises(BrokerRefusedError):
            await asyncio.wait_for(broker.publish(messages(MAX_IN_FLIGHT)), WAIT_SECONDS)
        await asyncio.wait_for(broker.publish(messages(3)), WAIT_SECONDS)
        assert len(server.bodies) == MAX_IN_FLIGHT + 3


async def test_nack_affects_only_the_publisher_of_that_message(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(rabbitmq, "LANES", 1)

    def respond(count: int) -> Sequence[Frame]:
        return [ack(5), nack(15), ack(20, multiple=True)] if count == 20 else []

    async with scripted(respond) as (_, broker):
        outcomes = await asyncio.wait_for(
            asyncio.gather(broker.publish(messages(10)), broker.publish(messages(10, 10)), return_exceptions=True),
            WAIT_SECONDS,
        )
        assert [type(result) for result in outcomes] == [type(None), BrokerRefusedError]


async def test_sequential_calls_use_one_channel_and_concurrent_calls_two(
    broker: RabbitBroker, monkeypatch: pytest.MonkeyPatch
) -> None:
    used: list[int | None] = []
    publish = Publisher.publish

    async def recording_publish(self: Publisher, sent: Sequence[Message], deadline: float) -> None:
        used.append(self.channel.number)
        await publish(self, sent, deadline)

    monkeypatch.setattr(Publisher, "publish", recording_publish)
    queue = queue_of(broker.topology, "people")
    for number in range(3):
        await asyncio.wait_for(broker.publish(address_to(queue, messages(1, number))), WAIT_SECONDS)
    assert len(set(used)) == 1
    await asyncio.wait_for(
        asyncio.gather(*(broker.publish(address_to(queue, messages(500, 500 * number))) for number in range(1, 5))),
        WAIT_SECONDS,
    )
    assert sorted(used[3:].count(channel) for channel in set(used)) == [2, 2]


async def test_publishing_pauses_while_blocked_and_resumes_afterwards() -> None:
    async with scripted(lambda count: [ack(count)]) as (server, broker):
        await broker.publish(messages(1))
        server.send_frame(commands.Connection.Blocked("low on memory"), 0)
        await asyncio.sleep(QUIET_SECONDS)
        publishing = asyncio.create_task(broker.publish(messages(3)))
        await asyncio.wait([publishing], timeout=QUIET_SECONDS)
        assert len(server.bodies) == 1
        server.send_frame(commands.Connection.Unblocked(), 0)
        await asyncio.wait_for(publishing, WAIT_SECONDS)
        assert len(server.bodies) == 4


async def test_a_broker_that_blocks_publishers_for_too_long_counts_as_unavailable() -> None:
    async with scripted(lambda count: [ack(count)]) as (server, broker):
        await broker.publish(messages(1))
        server.send_frame(commands.Connection.Blocked("low on disk"), 0)
        await asyncio.sleep(QUIET_SECONDS)
        await assert_unavailable(broker.publish(messages(3)))
        server.send_frame(commands.Connection.Unblocked(), 0)
        server.bodies.clear()  # a new channel restarts its delivery tags
        await asyncio.wait_for(broker.publish(messages(1)), WAIT_SECONDS)


async def test_missing_confirm_times_out() -> None:
    async with scripted(lambda count: [ack(1)] if count == 1 else []) as (server, broker):
        await assert_unavailable(broker.publish(messages(2)))
        server.bodies.clear()  # a new channel restarts its delivery tags
        await asyncio.wait_for(broker.publish(messages(1)), WAIT_SECONDS)


async def test_cancelled_publishers_windows_are_freed_once_confirmed() -> None:
    delayed_acks = [ack(MAX_IN_FLIGHT, multiple=True)]

    def respond(count: int) -> Sequence[Frame]:
        return [ack(count)] if count > MAX_IN_FLIGHT else []

    async with scripted(respond) as (server, broker):
        publishing = asyncio.create_task(broker.publish(messages(2 * MAX_IN_FLIGHT)))
        await asyncio.wait([publishing], timeout=QUIET_SECONDS)
        publishing.cancel()
        await asyncio.wait([publishing], timeout=WAIT_SECONDS)
        assert publishing.cancelled()
        server.send_frame(delayed_acks[0], 1)
        await asyncio.wait_for(broker.publish(messages(MAX_IN_FLIGHT)), WAIT_SECONDS)
        assert len(server.bodies) == 2 * MAX_IN_FLIGHT


async def test_publishers_cancelled_before_writing_hold_no_window() -> None:
    async with scripted(lambda count: [ack(count)]) as (server, broker):
        await broker.publish(messages(1))
        server.send_frame(commands.Connection.Blocked("low on memory"), 0)
        await asyncio.sleep(QUIET_SECONDS)
        waiting = [asyncio.create_task(broker.publish(messages(1))) for _ in range(2 * MAX_WINDOWS_IN_FLIGHT)]
        await asyncio.wait(waiting, timeout=QUIET_SECONDS)
        for task in waiting:
            task.cancel()
        await asyncio.wait(waiting, timeout=WAIT_SECONDS)
        server.send_frame(commands.Connection.Unblocked(), 0)
        await asyncio.wait_for(broker.publish(messages(3)), WAIT_SECONDS)
        assert len(server.bodies) == 4


# --- RabbitMQ ---------------------------------------------------------------------------------------------------


@pytest.fixture
def queues() -> Topology:
    return topology(f"test{secrets.token_hex(4)}", 50_000)


@asynccontextmanager
async def started(url: str, queues: Topology) -> AsyncIterator[RabbitBroker]:
    broker = RabbitBroker(url, queues)
    await broker.start()
    try:
        yield broker
    finally:
        await broker.stop()


@pytest.fixture
async def broker(rabbitmq_url: str, queues: Topology) -> AsyncIterator[RabbitBroker]:
    async with started(rabbitmq_url, queues) as ready:
        yield ready


def address_to(queue: str, batch: Sequence[Message]) -> list[Message]:
    return [item.to("", queue) for item in batch]


def queue_of(queues: Topology, name: str) -> str:
    return next(queue.name for queue in queues.queues if queue.name.endswith(f".{name}"))


async def test_bodies_larger_than_a_frame_arrive_whole_between_small_ones(broker: RabbitBroker) -> None:
    queue = queue_of(broker.topology, "people")
    rng = random.Random(1)
    sizes = [0, 10, 131_064, 131_065, 7, 1_000_000, 3, 400_000, 0]
    sent = address_to(queue, [message(number, rng.randbytes(size)) for number, size in enumerate(sizes)])
    await asyncio.wait_for(broker.publish(sent), WAIT_SECONDS)
    received = {item.message_id: item.body for item in await drain(broker, queue, len(sent))}
    assert received == {item.message_id: item.body for item in sent}


async def test_messages_are_queued_in_publishing_order(
    broker: RabbitBroker,
) -> None:
    queue = queue_of(broker.topology, "people")
    sent = address_to(queue, messages(3 * MAX_WINDOW_MESSAGES + 1))
    await asyncio.wait_for(broker.publish(sent), WAIT_SECONDS)
    assert ids(await drain(broker, queue, len(sent))) == ids(sent)


async def test_unroutable_message_within_a_window_raises_and_the_rest_arrive(
    broker: RabbitBroker,
) -> None:
    queue = queue_of(broker.topology, "people")
    sent = address_to(queue, messages(2 * MAX_WINDOW_MESSAGES))
    sent[MAX_WINDOW_MESSAGES // 2] = sent[MAX_WINDOW_MESSAGES // 2].to("", f"{queue}.nowhere")
    with pytest.raises(UnroutableError):
        await asyncio.wait_for(broker.publish(sent), WAIT_SECONDS)
    received = await drain(broker, queue, 2 * MAX_WINDOW_MESSAGES - 1)
    assert set(ids(received)) == set(ids(sent)) - {f"id-{MAX_WINDOW_MESSAGES // 2}"}
    await asyncio.wait_for(broker.publish(address_to(queue, messages(1))), WAIT_SECONDS)


async def test_full_queue_within_a_window_raises_and_other_queues_receive(
    rabbitmq_url: str,
) -> None:
    queues = topology(f"test{secrets.token_hex(4)}", 100)
    async with started(rabbitmq_url, queues) as broker:
        full, free = queue_of(queues, "people"), queue_of(queues, "idle")
        sent = (
            address_to(free, messages(20)) + address_to(full, messages(460, 20)) + address_to(free, messages(20, 480))
        )

        async def publish_until_refused() -> None:
            while True:  # a quorum queue may exceed its limit before it refuses
                await broker.publish(sent)
                await drain(broker, free, 40)

        with pytest.raises(BrokerRefusedError):
            await asyncio.wait_for(publish_until_refused(), WAIT_SECONDS)
        assert {f"id-{number}" for number in (*range(20), *range(480, 500))} == set(ids(await drain(broker, free, 40)))
        await asyncio.wait_for(broker.publish(address_to(free, messages(1))), WAIT_SECONDS)


async def test_concurrent_publishers_get_only_their_own_errors(broker: RabbitBroker) -> None:
    queue = queue_of(broker.topology, "people")
    good = [address_to(queue, messages(700, 1_000 * number)) for number in range(4)]
    bad = [*address_to(queue, messages(700, 9_000)), *address_to(f"{queue}.nowhere", messages(1, 9_999))]
    outcomes = await asyncio.wait_for(
        asyncio.gather(*(broker.publish(batch) for batch in (*good[:2], bad, *good[2:])), return_exceptions=True),
        2 * WAIT_SECONDS,
    )
    assert [type(result).__name__ for result in outcomes] == [
        "NoneType",
        "NoneType",
        "UnroutableError",
        "NoneType",
        "NoneType",
    ]
    received = ids(await drain(broker, queue, 5 * 700))
    assert sorted(received) == sorted(item.message_id for part in (*good, bad[:-1]) for item in part)


@pytest.mark.parametrize("moment", [0.0, 0.01, 0.03, 0.1])
async def test_connection_cut_in_flight_raises_and_loses_nothing_confirmed(
    rabbitmq_url: str, queues: Topology, moment: float
) -> None:
    queue = queue_of(queues, "people")
    async with FaultyNetwork(rabbitmq_url) as network, started(network.url, queues) as broker:
        confirmed: list[str] = []

        async def publish_for_ever() -> None:
            for start in range(0, 40_000, MAX_IN_FLIGHT):
                part = address_to(queue, messages(MAX_IN_FLIGHT, start))
                await broker.publish(part)
                confirmed.extend(ids(part))

        publishing = asyncio.create_task(publish_for_ever())
        await asyncio.wait([publishing], timeout=moment)
        await network.cut()
        with pytest.raises(BrokerUnavailableError):
            await asyncio.wait_for(publishing, WAIT_SECONDS)
        network.restore()
        retried = address_to(queue, messages(MAX_IN_FLIGHT, len(confirmed)))
        await asyncio.wait_for(broker.publish(retried), WAIT_SECONDS)
        depth = await broker.depth(queue)
        received = set(ids(await drain(broker, queue, depth)))
        assert received >= {*confirmed, *ids(retried)}


async def test_closed_channel_raises_at_once(broker: RabbitBroker) -> None:
    misaddressed = [msgspec.structs.replace(message(1), exchange="no.such.exchange")]
    with pytest.raises(BrokerUnavailableError):
        await asyncio.wait_for(broker.publish(misaddressed), WAIT_SECONDS)
    queue = queue_of(broker.topology, "people")
    await asyncio.wait_for(broker.publish(address_to(queue, messages(1))), WAIT_SECONDS)
    await wait_for_depth(broker, queue, 1)
