"""Automatic recovery from what the broker does to queues, dead letters and messages on its own."""

import asyncio
import secrets
import time
from collections.abc import AsyncIterator, Sequence
from contextlib import suppress

import aio_pika
import pytest
from aio_pika.exceptions import ChannelNotFoundEntity

from esrbridge.local import LocalRabbitMQ
from shared.errors import BrokerUnavailableError, MessageTooLargeError
from shared.messaging import rabbit_declare, rabbit_legacy_queues, rabbit_link
from shared.messaging.message import Message
from shared.messaging.rabbitmq import RabbitBroker
from shared.messaging.topology import DEAD, Topology
from tests.integration.messaging.queues import SOON, drain, ids, topology
from tests.support.waiting import retry_while


@pytest.fixture
def queues() -> Topology:
    return topology(f"test{secrets.token_hex(4)}")


@pytest.fixture
async def broker(rabbitmq_url: str, queues: Topology) -> AsyncIterator[RabbitBroker]:
    started = RabbitBroker(rabbitmq_url, queues)
    await started.start()
    yield started
    await started.stop()


def to(queue: str, count: int, *, body: bytes = b"{}") -> list[Message]:
    return [
        Message(exchange="", address=queue, type="person.upsert", message_id=f"id-{number}", vpd="999", body=body)
        for number in range(count)
    ]


# --- dead letters -----------------------------------------------------------------------------------------------


async def test_a_dead_letter_outlasts_any_number_of_consumers_that_end_with_it_in_hand(
    broker: RabbitBroker, queues: Topology
) -> None:
    dead = queues.queues[0].dead
    await broker.publish(to(dead, 3))
    for _ in range(60):
        async with broker.subscribe(dead, prefetch=10) as subscription:
            assert await asyncio.wait_for(subscription.next(10, 0.0), SOON)
    assert sorted(ids(await drain(broker, dead, 3))) == ["id-0", "id-1", "id-2"]


@pytest.fixture
async def former(
    rabbitmq_url: str, broker: RabbitBroker, queues: Topology, monkeypatch: pytest.MonkeyPatch
) -> AsyncIterator[str]:
    """A dead-letter queue as release 0.1 declared it, with 700 messages. It is deleted soon after it is empty."""
    monkeypatch.setattr(rabbit_legacy_queues, "MIN_EMPTY_SECONDS", 1.0)
    monkeypatch.setattr(rabbit_legacy_queues, "RECEIVE_TIMEOUT_SECONDS", 1.0)
    queue = queues.queues[0]
    async with await aio_pika.connect(rabbitmq_url) as connection:
        channel = await connection.channel()
        arguments = {"x-queue-type": "quorum", "x-max-length": 1_000_000, "x-overflow": "reject-publish"}
        declared = await channel.declare_queue(f"{queue.name}.dead", durable=True, arguments=arguments)
        await declared.bind(DEAD, f"{queue.name}.dead")
        await broker.publish(to(declared.name, 700))
        yield declared.name


async def carried_over(broker: RabbitBroker) -> None:
    """Retry the carry-over as the console's job does, since a closed consumer's messages are requeued late."""
    async with asyncio.timeout(12 * SOON):  # each attempt opens several consumers
        while not await broker.carry_over():
            pass


async def test_dead_letters_of_the_former_release_come_to_todays_queue_and_theirs_goes(
    broker: RabbitBroker, queues: Topology, former: str
) -> None:
    await carried_over(broker)
    letters = await drain(broker, queues.queues[0].dead, 700)
    assert sorted(ids(letters)) == sorted(f"id-{number}" for number in range(700))
    with pytest.raises(BrokerUnavailableError) as gone:
        await broker.depth(former)
    assert isinstance(gone.value.__cause__, ChannelNotFoundEntity)
    assert await broker.carry_over()


async def test_a_former_queue_that_somebody_still_consumes_stays_and_gets_no_new_letters(
    broker: RabbitBroker, queues: Topology, former: str
) -> None:
    dead = queues.queues[0].dead
    async with broker.subscribe(former, prefetch=10) as old_console:
        await asyncio.wait_for(old_console.next(5, 0.1), SOON)
        assert not await broker.carry_over()
        *_, new = to(former, 701)
        await broker.publish([new.to(DEAD, former)])
    await carried_over(broker)
    assert sorted(ids(await drain(broker, dead, 701))) == sorted(f"id-{number}" for number in range(701))
    assert await broker.depth(dead) == 0, "the new letter had come to both queues"


async def test_former_letters_that_cannot_be_published_are_not_taken_out_again_and_again(
    broker: RabbitBroker, queues: Topology, former: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    taken = []

    async def refuse(letters: Sequence[Message]) -> None:
        taken.append(len(letters))
        raise BrokerUnavailableError("out of disk")

    with monkeypatch.context() as patch:
        patch.setattr(broker, "publish", refuse)
        with pytest.raises(BrokerUnavailableError):
            await broker.carry_over()
        for _ in range(30):
            assert not await broker.carry_over()
    assert len(taken) == 1
    monkeypatch.setattr(
        rabbit_legacy_queues, "monotonic", lambda: time.monotonic() + rabbit_legacy_queues.INITIAL_BACKOFF_SECONDS
    )
    await carried_over(broker)
    assert len(await drain(broker, queues.queues[0].dead, 700)) == 700


async def test_whoever_waits_behind_others_for_a_broker_that_does_not_answer_is_told_in_time(
    broker: RabbitBroker, queues: Topology, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(rabbit_link, "TIMEOUT_SECONDS", 0.5)
    async with broker._opening, asyncio.timeout(SOON):
        waiting = [broker.publish(to(queues.queues[0].name, 1)) for _ in range(20)]
        found = await asyncio.gather(*waiting, return_exceptions=True)
    assert {type(one) for one in found} == {BrokerUnavailableError}


# --- consumers that stop ---


async def test_of_many_messages_only_the_one_that_ends_its_consumer_each_time_is_given_up(
    rabbitmq_url: str, queues: Topology, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(rabbit_declare, "DELIVERY_LIMIT", 25)
    broker = RabbitBroker(rabbitmq_url, queues)
    await broker.start()
    queue, handled = queues.queues[0], set[str]()
    try:
        await broker.publish(to(queue.name, 300))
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


async def test_a_consumer_that_is_ended_in_a_hurry_takes_no_messages_with_it(
    broker: RabbitBroker, queues: Topology
) -> None:
    queue = queues.queues[0].name

    async def consume() -> None:
        async with broker.subscribe(queue, prefetch=10) as subscription:
            await subscription.next(1, 0)
            await asyncio.Event().wait()

    for _ in range(5):
        await broker.publish(to(queue, 1))
        ending = asyncio.create_task(consume())
        async with asyncio.timeout(SOON):
            while await broker.depth(queue):
                pass
        while not ending.done():  # cancel repeatedly, as when a service's grace period has run out
            ending.cancel()
            await asyncio.sleep(0)
        assert len(await drain(broker, queue, 1)) == 1


async def test_who_consumed_over_a_lost_connection_does_not_wait_for_the_broker_to_let_go(
    broker: RabbitBroker, queues: Topology, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(rabbit_link, "CLOSE_TIMEOUT_SECONDS", 10 * SOON)

    async def consume() -> None:
        async with broker.subscribe(queues.queues[0].name, prefetch=10) as subscription:
            broker._links._connections["consume"].deliveries.abort()
            await subscription.next(1, 0)

    with pytest.raises(BrokerUnavailableError):
        await asyncio.wait_for(consume(), SOON)


# --- a broker that has lost its state ---


async def test_a_broker_that_comes_back_empty_gets_its_queues_again_from_whoever_speaks_first(
    disposable_broker: LocalRabbitMQ, queues: Topology
) -> None:
    queue = queues.queues[0].name
    speaker, listener = RabbitBroker(disposable_broker.url, queues), RabbitBroker(disposable_broker.url, queues)
    await speaker.start()
    await listener.start()
    try:
        await speaker.publish(to(queue, 1))
        for command in ("stop_app", "reset", "start_app"):
            await asyncio.to_thread(disposable_broker.control, command)
        await retry_while(BrokerUnavailableError, lambda: speaker.publish(to(queue, 2)))
        await retry_while(BrokerUnavailableError, lambda: drain(listener, queue, 2))
    finally:
        await speaker.stop()
        await listener.stop()


async def test_a_queue_that_somebody_deleted_is_there_again_at_the_second_try(
    rabbitmq_url: str, broker: RabbitBroker, queues: Topology
) -> None:
    queue = queues.queues[0].name
    async with await aio_pika.connect(rabbitmq_url) as connection:
        await (await connection.channel()).queue_delete(queue)
    with pytest.raises(BrokerUnavailableError):
        async with broker.subscribe(queue, prefetch=10):
            pass
    await broker.publish(to(queue, 1))
    assert ids(await drain(broker, queue, 1)) == ["id-0"]


# --- oversized messages ---


async def test_a_message_larger_than_the_broker_allows_is_told_as_such_each_time(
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
                await asyncio.wait_for(broker.publish(to(queue, 1, body=b"x" * 10_001)), SOON)
        await broker.publish(to(queue, 1, body=b"x" * 10_000))
    finally:
        await broker.stop()
