"""Automatic recovery from what the broker does to queues, dead letters and messages on its own."""

import asyncio
import secrets
import time
from collections.abc import AsyncIterator, Sequence
from contextlib import suppress

import aio_pika
import pytest
from aio_pika.exceptions import ChannelNotFoundEntity

from shared.errors import BrokerUnavailableError, MessageTooLargeError
from shared.messaging import rabbit_link
from shared.messaging.message import Message
from shared.messaging.migrations import dead_letter_queues
from shared.messaging.rabbitmq import RabbitBroker
from shared.messaging.topology import DEAD, Topology
from tests.integration.messaging.queues import WAIT_SECONDS, drain, ids, topology
from tests.support.waiting import retry_while
from tools.servers import LocalRabbitMQ

pytestmark = pytest.mark.sweep(3)


@pytest.fixture
def queues() -> Topology:
    return topology(f"test{secrets.token_hex(4)}")


@pytest.fixture
async def broker(rabbitmq_url: str, queues: Topology) -> AsyncIterator[RabbitBroker]:
    started = RabbitBroker(rabbitmq_url, queues)
    await started.start()
    yield started
    await started.stop()


def messages_to(queue: str, count: int, *, body: bytes = b"{}") -> list[Message]:
    return [
        Message(exchange="", address=queue, type="person.upsert", message_id=f"id-{number}", vpd="999", body=body)
        for number in range(count)
    ]


# --- dead letters -----------------------------------------------------------------------------------------------


async def test_dead_letter_survives_any_number_of_redeliveries(broker: RabbitBroker, queues: Topology) -> None:
    dead = queues.queues[0].dead
    await broker.publish(messages_to(dead, 3))
    for _ in range(60):
        async with broker.subscribe(dead, prefetch=10) as subscription:
            assert await asyncio.wait_for(subscription.next(10, 0.0), WAIT_SECONDS)
    assert sorted(ids(await drain(broker, dead, 3))) == ["id-0", "id-1", "id-2"]


@pytest.fixture
async def former(
    rabbitmq_url: str, broker: RabbitBroker, queues: Topology, monkeypatch: pytest.MonkeyPatch
) -> AsyncIterator[str]:
    """A dead-letter queue as release 0.1 declared it, with 700 messages. It is deleted soon after it is empty."""
    monkeypatch.setattr(dead_letter_queues, "MIN_EMPTY_SECONDS", 1.0)
    monkeypatch.setattr(dead_letter_queues, "RECEIVE_TIMEOUT_SECONDS", 1.0)
    queue = queues.queues[0]
    async with await aio_pika.connect(rabbitmq_url) as connection:
        channel = await connection.channel()
        arguments = {"x-queue-type": "quorum", "x-max-length": 1_000_000, "x-overflow": "reject-publish"}
        declared = await channel.declare_queue(f"{queue.name}.dead", durable=True, arguments=arguments)
        await declared.bind(DEAD, f"{queue.name}.dead")
        await broker.publish(messages_to(declared.name, 700))
        yield declared.name


async def carry_over_all(broker: RabbitBroker) -> None:
    """Retry the carry-over as the console's job does, since a closed consumer's messages are requeued late."""
    async with asyncio.timeout(12 * WAIT_SECONDS):  # each attempt opens several consumers
        while not await broker.carry_over():
            pass


async def test_legacy_dead_letters_are_moved_and_their_queue_is_deleted(
    broker: RabbitBroker, queues: Topology, former: str
) -> None:
    await carry_over_all(broker)
    letters = await drain(broker, queues.queues[0].dead, 700)
    assert sorted(ids(letters)) == sorted(f"id-{number}" for number in range(700))
    with pytest.raises(BrokerUnavailableError) as caught:
        await broker.depth(former)
    assert isinstance(caught.value.__cause__, ChannelNotFoundEntity)
    assert await broker.carry_over()


async def test_legacy_queue_with_a_consumer_stays_but_gets_no_new_messages(
    broker: RabbitBroker, queues: Topology, former: str
) -> None:
    dead = queues.queues[0].dead
    async with broker.subscribe(former, prefetch=10) as old_console:
        await asyncio.wait_for(old_console.next(5, 0.1), WAIT_SECONDS)
        assert not await broker.carry_over()
        *_, new = messages_to(former, 701)
        await broker.publish([new.to(DEAD, former)])
    await carry_over_all(broker)
    assert sorted(ids(await drain(broker, dead, 701))) == sorted(f"id-{number}" for number in range(701))
    assert await broker.depth(dead) == 0, "the new letter had come to both queues"


async def test_failed_carry_over_backs_off(
    broker: RabbitBroker, queues: Topology, former: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    batch_sizes = []

    async def refuse(letters: Sequence[Message]) -> None:
        batch_sizes.append(len(letters))
        raise BrokerUnavailableError("out of disk")

    with monkeypatch.context() as patch:
        patch.setattr(broker, "publish", refuse)
        with pytest.raises(BrokerUnavailableError):
            await broker.carry_over()
        for _ in range(30):
            assert not await broker.carry_over()
    assert len(batch_sizes) == 1
    monkeypatch.setattr(
        dead_letter_queues, "monotonic", lambda: time.monotonic() + dead_letter_queues.INITIAL_BACKOFF_SECONDS
    )
    await carry_over_all(broker)
    assert len(await drain(broker, queues.queues[0].dead, 700)) == 700


async def test_callers_queued_for_an_unresponsive_broker_time_out(
    broker: RabbitBroker, queues: Topology, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(rabbit_link, "TIMEOUT_SECONDS", 0.5)
    async with broker._opening, asyncio.timeout(WAIT_SECONDS):
        waiting = [broker.publish(messages_to(queues.queues[0].name, 1)) for _ in range(20)]
        results = await asyncio.gather(*waiting, return_exceptions=True)
    assert {type(result) for result in results} == {BrokerUnavailableError}


# --- consumers that stop ---


async def test_only_the_message_that_crashes_its_consumer_is_dead_lettered(
    rabbitmq_url: str, queues: Topology, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("shared.messaging.rabbitmq.DELIVERY_LIMIT", 25)
    broker = RabbitBroker(rabbitmq_url, queues)
    await broker.start()
    queue, handled = queues.queues[0], set[str]()
    try:
        await broker.publish(messages_to(queue.name, 300))
        while await broker.depth(queue.dead) == 0:
            with suppress(TimeoutError):  # the broker takes a moment to dead-letter it
                async with broker.subscribe(queue.name, prefetch=1_000) as subscription, asyncio.timeout(3):
                    while "id-150" not in (batch := ids(await subscription.next(500, 0.01))):
                        await subscription.ack()
                        handled.update(batch)
        if rest := await broker.depth(queue.name):
            handled.update(ids(await drain(broker, queue.name, rest)))
        assert ids(await drain(broker, queue.dead, 1)) == ["id-150"]
        assert len(handled) == 299
        assert await broker.depth(queue.dead) == 0
    finally:
        await broker.stop()


async def test_repeatedly_cancelled_consumer_loses_no_message(broker: RabbitBroker, queues: Topology) -> None:
    queue = queues.queues[0].name

    async def consume() -> None:
        async with broker.subscribe(queue, prefetch=10) as subscription:
            await subscription.next(1, 0)
            await asyncio.Event().wait()

    for _ in range(5):
        await broker.publish(messages_to(queue, 1))
        consumer_task = asyncio.create_task(consume())
        async with asyncio.timeout(WAIT_SECONDS):
            while await broker.depth(queue):
                pass
        while not consumer_task.done():  # cancel repeatedly, as when a service's grace period has run out
            consumer_task.cancel()
            await asyncio.sleep(0)
        assert len(await drain(broker, queue, 1)) == 1


async def test_consumer_on_a_lost_connection_closes_without_waiting(
    broker: RabbitBroker, queues: Topology, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(rabbit_link, "CLOSE_TIMEOUT_SECONDS", 10 * WAIT_SECONDS)

    async def consume() -> None:
        async with broker.subscribe(queues.queues[0].name, prefetch=10) as subscription:
            broker._links._connections["consume"].deliveries.abort()
            await subscription.next(1, 0)

    with pytest.raises(BrokerUnavailableError):
        await asyncio.wait_for(consume(), WAIT_SECONDS)


# --- a broker that has lost its state ---


async def test_queues_are_redeclared_after_a_broker_reset(disposable_broker: LocalRabbitMQ, queues: Topology) -> None:
    queue = queues.queues[0].name
    publisher, consumer = RabbitBroker(disposable_broker.url, queues), RabbitBroker(disposable_broker.url, queues)
    await publisher.start()
    await consumer.start()
    try:
        await publisher.publish(messages_to(queue, 1))
        for command in ("stop_app", "reset", "start_app"):
            await asyncio.to_thread(disposable_broker.control, command)
        await retry_while(BrokerUnavailableError, lambda: publisher.publish(messages_to(queue, 2)))
        await retry_while(BrokerUnavailableError, lambda: drain(consumer, queue, 2))
    finally:
        await publisher.stop()
        await consumer.stop()


async def test_deleted_queue_is_redeclared_on_the_second_attempt(
    rabbitmq_url: str, broker: RabbitBroker, queues: Topology
) -> None:
    queue = queues.queues[0].name
    async with await aio_pika.connect(rabbitmq_url) as connection:
        await (await connection.channel()).queue_delete(queue)
    with pytest.raises(BrokerUnavailableError):
        async with broker.subscribe(queue, prefetch=10):
            pass
    await broker.publish(messages_to(queue, 1))
    assert ids(await drain(broker, queue, 1)) == ["id-0"]


# --- oversized messages ---


async def test_oversized_message_raises_a_specific_error_each_time(
    disposable_broker: LocalRabbitMQ, queues: Topology
) -> None:
    # RabbitMQ 4 caches the limit as a persistent term.
    lower_limit = "application:set_env(rabbit, max_message_size, 10000), persistent_term:put(max_message_size, 10000)."
    await asyncio.to_thread(disposable_broker.control, "eval", lower_limit)
    broker = RabbitBroker(disposable_broker.url, queues)
    await broker.start()
    try:
        queue = queues.queues[0].name
        for _ in range(2):
            with pytest.raises(MessageTooLargeError, match="max_message_size"):
                await asyncio.wait_for(broker.publish(messages_to(queue, 1, body=b"x" * 10_001)), WAIT_SECONDS)
        await broker.publish(messages_to(queue, 1, body=b"x" * 10_000))
    finally:
        await broker.stop()
