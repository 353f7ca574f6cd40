"""The broker contract: one suite for both the in-memory broker and RabbitMQ."""

import asyncio
import secrets
from collections.abc import AsyncIterator
from dataclasses import dataclass

import msgspec
import pytest

from shared.errors import BrokerRefusedError, UnroutableError
from shared.messaging.broker import Broker, Subscription
from shared.messaging.frames import DEFAULT_FRAME_MAX_BYTES, FRAME_OVERHEAD_BYTES
from shared.messaging.memory import MemoryBroker
from shared.messaging.message import Message
from shared.messaging.rabbitmq import RabbitBroker
from shared.messaging.topology import DEAD, EVENTS
from tests.integration.messaging.queues import (
    MAX_QUEUE_LENGTH,
    QUIET_SECONDS,
    WAIT_SECONDS,
    assert_silent,
    drain,
    ids,
    keys,
    take,
    topology,
    wait_for_depth,
)
from tests.support.waiting import retry_while

SHORT_QUEUE_LENGTH = 5


@dataclass(frozen=True)
class BrokerBench:
    """A broker with four queues of its own."""

    name: str
    broker: Broker

    @property
    def records(self) -> str:
        """Exchange that only this test uses."""
        return f"{self.name}.records"

    def queue(self, name: str) -> str:
        return f"{self.name}.{name}"

    def message(self, key: str = "person.upsert", number: int = 0) -> Message:
        return Message(exchange=self.records, type=key, message_id=f"id-{number}", vpd="999", body=b"{}")

    def messages(self, count: int) -> list[Message]:
        return [self.message(number=number) for number in range(count)]


@pytest.fixture(params=["memory", "rabbitmq"])
async def bench(request: pytest.FixtureRequest) -> AsyncIterator[BrokerBench]:
    async for ready in _bench(request, MAX_QUEUE_LENGTH):
        yield ready


@pytest.fixture(params=["memory", "rabbitmq"])
async def short_bench(request: pytest.FixtureRequest) -> AsyncIterator[BrokerBench]:
    """The same with queues that hold five messages."""
    async for ready in _bench(request, SHORT_QUEUE_LENGTH):
        yield ready


async def _bench(request: pytest.FixtureRequest, length: int) -> AsyncIterator[BrokerBench]:
    name = f"test{secrets.token_hex(4)}"
    queues = topology(name, length)
    if request.param == "memory":
        memory = MemoryBroker(queues)
        await memory.start()
        yield BrokerBench(name, memory)
        return
    url = request.getfixturevalue("rabbitmq_url")
    broker = RabbitBroker(url, queues)
    await broker.start()
    try:
        yield BrokerBench(name, broker)
    finally:
        await broker.stop()


# --- message properties ---


FULL_MESSAGE = Message(
    exchange="",
    type="person.upsert",
    message_id="0f" * 16,
    vpd="999",
    body='{"name":"Zoë \\"Ö\\" 🙂"}'.encode(),
    stream="feed",
    file="CS_999_CST_CSF_20260302_00000001.DAT",
    file_no=2**40,
    line=2**31 - 1,
    timestamp=1_772_409_600,
    traceparent=f"00-{'a' * 32}-{'b' * 16}-01",
    code="R101",
    reason="person_id is mandatory – „quoted“, 'quoted', back\\slash\nand a second line",
    queue="people.records",
    replay=3,
)
BARE_MESSAGE = Message(exchange="", type="person.upsert", message_id="m", vpd="", body=b"")


@pytest.mark.parametrize(
    "said", [FULL_MESSAGE, BARE_MESSAGE, msgspec.structs.replace(FULL_MESSAGE, body=bytes(range(256)) * 1024)]
)
async def test_message_arrives_with_every_property_intact(bench: BrokerBench, said: Message) -> None:
    sent = msgspec.structs.replace(said, exchange=bench.records)
    await bench.broker.publish([sent])
    [received] = await drain(bench.broker, bench.queue("people"), 1)
    assert received == msgspec.structs.replace(sent, address=received.address)
    assert received.routing_key == "person.upsert"


async def test_an_events_properties_arrive_intact_beside_its_cloudevents_headers(bench: BrokerBench) -> None:
    sent = msgspec.structs.replace(FULL_MESSAGE, exchange=EVENTS, type=f"{bench.name}.EmployeeHired")
    await bench.broker.publish([sent])
    [received] = await drain(bench.broker, bench.queue("people"), 1)
    assert received == msgspec.structs.replace(sent, address=received.address)


async def test_a_message_addressed_elsewhere_keeps_its_type(bench: BrokerBench) -> None:
    sent = msgspec.structs.replace(FULL_MESSAGE, exchange=bench.records, address="location.of.a.message")
    await bench.broker.publish([sent])
    assert await drain(bench.broker, bench.queue("deep"), 1) == [sent]
    assert sent.type == "person.upsert"


# --- routing ---


async def test_star_matches_one_word_and_hash_any_number(bench: BrokerBench) -> None:
    sent = ["person", "person.upsert", "person.upsert.late", "location", "location.a", "location.a.b.c", "a.b.c.d"]
    await bench.broker.publish([bench.message(key, number) for number, key in enumerate(sent)])
    assert sorted(keys(await drain(bench.broker, bench.queue("all"), 7))) == sorted(sent)
    assert keys(await drain(bench.broker, bench.queue("people"), 1)) == ["person.upsert"]
    deep = await drain(bench.broker, bench.queue("deep"), 4)
    assert sorted(keys(deep)) == ["location", "location.a", "location.a.b.c", "person.upsert.late"]
    for queue in ("all", "people", "deep", "idle"):
        await wait_for_depth(bench.broker, bench.queue(queue), 0)


async def test_every_queue_that_is_bound_gets_its_own_copy(bench: BrokerBench) -> None:
    await bench.broker.publish([bench.message()])
    assert ids(await drain(bench.broker, bench.queue("people"), 1)) == ["id-0"]
    assert ids(await drain(bench.broker, bench.queue("all"), 1)) == ["id-0"]
    await wait_for_depth(bench.broker, bench.queue("idle"), 0)


async def test_a_queue_bound_twice_to_a_message_gets_it_once(bench: BrokerBench) -> None:
    await bench.broker.publish([bench.message("location.a.b")])
    await drain(bench.broker, bench.queue("deep"), 1)
    await wait_for_depth(bench.broker, bench.queue("deep"), 0)


async def test_a_message_to_a_queues_own_name_reaches_that_queue_only(bench: BrokerBench) -> None:
    sent = bench.message().to("", bench.queue("people"))
    await bench.broker.publish([sent])
    assert await drain(bench.broker, bench.queue("people"), 1) == [sent]
    await wait_for_depth(bench.broker, bench.queue("all"), 0)


async def test_a_dead_letter_goes_to_the_dead_letters_of_its_queue_only(bench: BrokerBench) -> None:
    letter = bench.message().to(DEAD, bench.queue("people") + ".dead")
    await bench.broker.publish([letter])
    assert await drain(bench.broker, bench.queue("people") + ".dead-letters", 1) == [letter]
    for queue in ("people", "all", "all.dead-letters"):
        await wait_for_depth(bench.broker, bench.queue(queue), 0)


async def test_a_dead_letter_for_which_there_is_no_queue_is_refused_as_unroutable(bench: BrokerBench) -> None:
    with pytest.raises(UnroutableError):
        await bench.broker.publish([bench.message().to(DEAD, bench.queue("nowhere") + ".dead")])
    await bench.broker.publish([bench.message()])
    assert await bench.broker.depth(bench.queue("all")) == 1


async def test_a_message_to_a_queue_that_does_not_exist_is_refused_as_unroutable(bench: BrokerBench) -> None:
    with pytest.raises(UnroutableError):
        await bench.broker.publish([bench.message().to("", bench.queue("nowhere"))])
    await bench.broker.publish([bench.message()])
    assert await bench.broker.depth(bench.queue("all")) == 1


async def test_event_without_subscribers_is_not_an_error(bench: BrokerBench) -> None:
    await bench.broker.publish([msgspec.structs.replace(bench.message("nobody.Listens"), exchange=EVENTS)])


# --- consuming and acknowledging ---


async def test_unacknowledged_messages_are_requeued_on_close(bench: BrokerBench) -> None:
    await bench.broker.publish(bench.messages(3))
    async with bench.broker.subscribe(bench.queue("people"), prefetch=10) as first:
        assert sorted(ids(await take(first, 3))) == ["id-0", "id-1", "id-2"]
    assert sorted(ids(await drain(bench.broker, bench.queue("people"), 3))) == ["id-0", "id-1", "id-2"]


async def test_acknowledged_messages_are_not_redelivered(bench: BrokerBench) -> None:
    await bench.broker.publish(bench.messages(3))
    async with bench.broker.subscribe(bench.queue("people"), prefetch=10) as first:
        acknowledged = ids(await take(first, 2))
        await first.ack()
        await take(first, 1)
    async with bench.broker.subscribe(bench.queue("people"), prefetch=10) as second:
        redelivered = ids(await take(second, 1))
        assert sorted(acknowledged + redelivered) == ["id-0", "id-1", "id-2"]
        await second.ack()
        await assert_silent(second)


async def test_an_acknowledgement_covers_every_batch_since_the_last_one(bench: BrokerBench) -> None:
    await bench.broker.publish(bench.messages(4))
    async with bench.broker.subscribe(bench.queue("people"), prefetch=10) as subscription:
        await take(subscription, 2)
        await take(subscription, 2)
        await subscription.ack()
    async with bench.broker.subscribe(bench.queue("people"), prefetch=10) as subscription:
        await assert_silent(subscription)


async def test_acknowledging_when_there_is_nothing_new_does_no_harm(bench: BrokerBench) -> None:
    await bench.broker.publish(bench.messages(2))
    async with bench.broker.subscribe(bench.queue("people"), prefetch=10) as subscription:
        await subscription.ack()
        await take(subscription, 1)
        await subscription.ack()
        await subscription.ack()
        await take(subscription, 1)
    assert len(await drain(bench.broker, bench.queue("people"), 1)) == 1


async def test_a_batch_has_at_most_the_limit_and_at_least_one(bench: BrokerBench) -> None:
    await bench.broker.publish(bench.messages(5))
    async with bench.broker.subscribe(bench.queue("people"), prefetch=10) as subscription:
        seen: list[str] = []
        async with asyncio.timeout(WAIT_SECONDS):
            while len(seen) < 5:
                batch = await subscription.next(2, 0.05)
                assert 1 <= len(batch) <= 2
                seen += ids(batch)
        await subscription.ack()
    assert len(set(seen)) == 5


async def test_a_consumer_of_an_empty_queue_waits_for_the_first_message(bench: BrokerBench) -> None:
    async with bench.broker.subscribe(bench.queue("people"), prefetch=10) as subscription:
        waiting = asyncio.create_task(take(subscription, 1))
        done, _ = await asyncio.wait([waiting], timeout=QUIET_SECONDS)
        assert not done
        await bench.broker.publish([bench.message()])
        assert ids(await waiting) == ["id-0"]
        await subscription.ack()


async def test_single_message_does_not_wait_for_a_full_batch(bench: BrokerBench) -> None:
    await bench.broker.publish([bench.message()])
    async with (
        bench.broker.subscribe(bench.queue("people"), prefetch=10) as subscription,
        asyncio.timeout(WAIT_SECONDS),
    ):
        assert ids(await subscription.next(500, 0.05)) == ["id-0"]


async def test_prefetch_limits_unacknowledged_deliveries(bench: BrokerBench) -> None:
    await bench.broker.publish(bench.messages(5))
    async with bench.broker.subscribe(bench.queue("people"), prefetch=3) as subscription:
        first = ids(await take(subscription, 3))
        await assert_silent(subscription)
        await subscription.ack()
        rest = ids(await take(subscription, 2))
        await subscription.ack()
    assert len(set(first + rest)) == 5


async def test_two_subscriptions_never_get_the_same_message(bench: BrokerBench) -> None:
    queue = bench.queue("people")
    async with (
        bench.broker.subscribe(queue, prefetch=10) as first,
        bench.broker.subscribe(queue, prefetch=10) as second,
    ):
        seen: list[str] = []

        async def work(subscription: Subscription) -> None:
            while len(seen) < 200:
                seen.extend(ids(await subscription.next(5, 0.01)))
                await subscription.ack()
                await asyncio.sleep(0)

        workers = [asyncio.create_task(work(subscription)) for subscription in (first, second)]
        await bench.broker.publish(bench.messages(200))
        async with asyncio.timeout(WAIT_SECONDS):
            await asyncio.wait(workers, return_when=asyncio.FIRST_COMPLETED)
        for worker in workers:
            worker.cancel()
        await asyncio.gather(*workers, return_exceptions=True)
    assert len(seen) == len(set(seen)) == 200


async def test_message_goes_to_the_second_consumer_when_the_first_is_full(bench: BrokerBench) -> None:
    queue = bench.queue("people")
    await bench.broker.publish(bench.messages(2))
    async with bench.broker.subscribe(queue, prefetch=1) as full, bench.broker.subscribe(queue, prefetch=1) as free:
        first = ids(await take(full, 1))
        second = ids(await take(free, 1))
    assert sorted(first + second) == ["id-0", "id-1"]


async def test_cancelling_a_waiting_consumer_loses_no_message(bench: BrokerBench) -> None:
    async with bench.broker.subscribe(bench.queue("people"), prefetch=10) as subscription:
        waiting = asyncio.create_task(subscription.next(10, 5.0))
        await asyncio.wait([waiting], timeout=QUIET_SECONDS)
        waiting.cancel()
        async with asyncio.timeout(WAIT_SECONDS):
            await asyncio.wait([waiting])
        assert waiting.cancelled()
    await bench.broker.publish([bench.message()])
    assert ids(await drain(bench.broker, bench.queue("people"), 1)) == ["id-0"]


async def test_messages_of_a_cancelled_partial_batch_are_not_acknowledged(bench: BrokerBench) -> None:
    await bench.broker.publish([bench.message()])
    async with bench.broker.subscribe(bench.queue("people"), prefetch=10) as subscription:
        returned: list[Message] = []

        async def fill() -> None:
            while True:  # the in-memory broker does not wait to fill a batch, so call it again
                returned.extend(await subscription.next(10, 60.0))

        with pytest.raises(TimeoutError):
            await asyncio.wait_for(fill(), QUIET_SECONDS)
        await bench.broker.publish([bench.message(number=1)])
        returned += await take(subscription, 1)
        await subscription.ack()
    async with bench.broker.subscribe(bench.queue("people"), prefetch=10) as subscription:
        while len(returned) < 2:
            returned += await take(subscription, 1)
    assert sorted(ids(returned)) == ["id-0", "id-1"]


# --- depth, limits, volume and restarts ---


async def test_depth_excludes_delivered_messages(bench: BrokerBench) -> None:
    queue = bench.queue("people")
    assert await bench.broker.depth(queue) == 0
    await bench.broker.publish(bench.messages(5))
    await wait_for_depth(bench.broker, queue, 5)
    async with bench.broker.subscribe(queue, prefetch=2) as subscription:
        await take(subscription, 2)
        await wait_for_depth(bench.broker, queue, 3)
    await wait_for_depth(bench.broker, queue, 5)


async def test_full_queue_refuses_loses_nothing_and_accepts_once_drained(short_bench: BrokerBench) -> None:
    broker, queue = short_bench.broker, short_bench.queue("people")
    confirmed: set[str] = set()

    async def publish_until_refused() -> None:
        for message in short_bench.messages(50 * SHORT_QUEUE_LENGTH):
            await broker.publish([message.to("", queue)])
            confirmed.add(message.message_id)

    with pytest.raises(BrokerRefusedError):
        await asyncio.wait_for(publish_until_refused(), WAIT_SECONDS)
    assert len(confirmed) >= SHORT_QUEUE_LENGTH
    received = await drain(broker, queue, len(confirmed))
    assert confirmed <= set(ids(received))
    later = short_bench.message(number=1_000_000).to("", queue)
    await retry_while(BrokerRefusedError, lambda: broker.publish([later]))
    await wait_for_depth(broker, queue, 1)


async def test_one_full_queue_among_two_refuses_the_message_and_the_other_queue_stays_in_use(
    short_bench: BrokerBench,
) -> None:
    broker = short_bench.broker

    async def fill() -> None:
        for message in short_bench.messages(50 * SHORT_QUEUE_LENGTH):
            await broker.publish([message.to("", short_bench.queue("all"))])

    with pytest.raises(BrokerRefusedError):
        await asyncio.wait_for(fill(), WAIT_SECONDS)
    with pytest.raises(BrokerRefusedError):
        await asyncio.wait_for(broker.publish([short_bench.message()]), WAIT_SECONDS)
    alone = short_bench.message(number=7).to("", short_bench.queue("people"))
    await asyncio.wait_for(broker.publish([alone]), WAIT_SECONDS)


async def test_two_thousand_messages_in_one_call_all_arrive(bench: BrokerBench) -> None:
    await asyncio.wait_for(bench.broker.publish(bench.messages(2_000)), WAIT_SECONDS)
    assert len(set(ids(await drain(bench.broker, bench.queue("people"), 2_000)))) == 2_000
    await wait_for_depth(bench.broker, bench.queue("people"), 0)


async def test_a_body_of_any_length_arrives_whole_also_where_it_takes_several_frames(bench: BrokerBench) -> None:
    max_body_bytes = DEFAULT_FRAME_MAX_BYTES - FRAME_OVERHEAD_BYTES
    sizes = (0, 1, max_body_bytes - 1, max_body_bytes, max_body_bytes + 1, 3 * max_body_bytes + 5)
    bodies = [bytes(number % 251 for number in range(size)) for size in sizes]
    sent = [msgspec.structs.replace(bench.message(number=number), body=body) for number, body in enumerate(bodies)]
    await asyncio.wait_for(bench.broker.publish(sent), WAIT_SECONDS)
    received = await drain(bench.broker, bench.queue("people"), len(sent))
    assert {message.message_id: message.body for message in received} == {
        message.message_id: message.body for message in sent
    }


async def test_publishing_an_empty_list_does_nothing(bench: BrokerBench) -> None:
    await bench.broker.publish([])
    assert await bench.broker.depth(bench.queue("all")) == 0


async def test_several_tasks_may_publish_at_once(bench: BrokerBench) -> None:
    sent = [bench.message(number=number) for number in range(100)]
    await asyncio.gather(*(bench.broker.publish(sent[start : start + 10]) for start in range(0, 100, 10)))
    assert len(set(ids(await drain(bench.broker, bench.queue("people"), 100)))) == 100


async def test_restarted_broker_keeps_its_messages(bench: BrokerBench) -> None:
    await bench.broker.publish([bench.message(number=1)])
    await bench.broker.stop()
    await bench.broker.start()
    await bench.broker.publish([bench.message(number=2)])
    assert sorted(ids(await drain(bench.broker, bench.queue("people"), 2))) == ["id-1", "id-2"]


@pytest.mark.parametrize("bench", ["rabbitmq"], indirect=True)
async def test_subscription_with_a_lower_priority_gets_only_the_overflow(bench: BrokerBench) -> None:
    queue = bench.queue("people")
    async with bench.broker.subscribe(queue, prefetch=4, priority=-1) as second:
        await bench.broker.publish(bench.messages(1))  # a first delivery opens the prefetch
        await take(second, 1)
        await second.ack()
        async with bench.broker.subscribe(queue, prefetch=4) as first:
            await bench.broker.publish(bench.messages(1))
            await take(first, 1)
            await first.ack()
            await bench.broker.publish(bench.messages(3))
            assert ids(await take(first, 3)) == ["id-0", "id-1", "id-2"]
            await bench.broker.publish(bench.messages(2))
            assert await second.next(2, QUIET_SECONDS)
