"""RabbitMQ-specific failures: node death, silence, memory alarms, mismatched queues and delivery limits."""

import asyncio
import gc
import inspect
import itertools
import random
import secrets
import statistics
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import AsyncExitStack, suppress
from typing import Any

import aio_pika
import aiormq.base
import pytest
from aio_pika.exceptions import AMQPError, ChannelPreconditionFailed
from aiormq.channel import Channel
from aiormq.connection import Connection

from shared.errors import BrokerUnavailableError, TopologyError, UnroutableError
from shared.messaging import rabbit_link
from shared.messaging.deliveries import Delivery
from shared.messaging.message import Message
from shared.messaging.rabbit_link import LinkChannel
from shared.messaging.rabbitmq import RabbitBroker
from shared.messaging.topology import DEAD, Topology
from tests.integration.faulty_network import FaultyNetwork
from tests.integration.messaging.queues import (
    MAX_QUEUE_LENGTH,
    WAIT_SECONDS,
    assert_silent,
    assert_unavailable,
    drain,
    ids,
    take,
    topology,
    wait_for_depth,
)
from tests.support.waiting import retry_while
from tools.servers import LocalRabbitMQ

pytestmark = pytest.mark.sweep(3)


@pytest.fixture
def queues() -> Topology:
    return topology(f"test{secrets.token_hex(4)}")


@pytest.fixture(scope="module")
def rabbitmq_url(fresh_vhosts) -> str:
    """Never an external broker: these tests raise alarms on the node."""
    return next(fresh_vhosts)


@pytest.fixture
async def broker(rabbitmq_url: str, queues: Topology) -> AsyncIterator[RabbitBroker]:
    async for started in _started(rabbitmq_url, queues):
        yield started


@pytest.fixture
async def network(rabbitmq_url: str) -> AsyncIterator[FaultyNetwork]:
    async with FaultyNetwork(rabbitmq_url) as proxy:
        yield proxy


@pytest.fixture
async def distant(network: FaultyNetwork, queues: Topology) -> AsyncIterator[RabbitBroker]:
    """A broker behind a proxy that tests can cut or freeze."""
    async for started in _started(network.url, queues):
        yield started


async def _started(url: str, queues: Topology) -> AsyncIterator[RabbitBroker]:
    started = RabbitBroker(url, queues)
    try:
        await started.start()
        yield started
    finally:
        await started.stop()


def people_queue(queues: Topology) -> str:
    return queues.queues[0].name


def to_people(queues: Topology, number: int = 0) -> Message:
    records = queues.exchanges[0]
    return Message(exchange=records, type="person.upsert", message_id=f"id-{number}", vpd="999", body=b"{}")


# --- outages ----------------------------------------------------------------------------------------------------


async def test_confirmed_messages_and_the_client_survive_a_node_crash(
    disposable_broker: LocalRabbitMQ, queues: Topology
) -> None:
    async for broker in _started(disposable_broker.url, queues):
        await broker.publish([to_people(queues, number) for number in range(700)])
        async with broker.subscribe(people_queue(queues), prefetch=10) as subscription:
            await take(subscription, 5)
            waiting = asyncio.create_task(subscription.next(10, 60.0))
            await asyncio.to_thread(disposable_broker.kill)
            await assert_unavailable(waiting)
            await assert_unavailable(subscription.ack())
        await assert_unavailable(broker.publish([to_people(queues)]))
        await assert_unavailable(broker.depth(people_queue(queues)))
        await assert_unavailable(broker.start())
        await assert_unavailable(open_subscription(broker, queues))
        await asyncio.to_thread(disposable_broker.restart)
        await retry_while(BrokerUnavailableError, broker.start)  # it may still be electing its queues' leaders
        assert set(ids(await drain(broker, people_queue(queues), 700))) == {f"id-{number}" for number in range(700)}
        await broker.publish([to_people(queues, 1_000)])
        assert ids(await drain(broker, people_queue(queues), 1)) == ["id-1000"]


async def open_subscription(broker: RabbitBroker, queues: Topology) -> None:
    async with broker.subscribe(people_queue(queues), prefetch=1):
        pass


async def test_cut_connection_fails_waiters_and_reconnects_on_the_next_call(
    network: FaultyNetwork, distant: RabbitBroker, queues: Topology
) -> None:
    await distant.publish([to_people(queues)])
    async with distant.subscribe(people_queue(queues), prefetch=10) as subscription:
        await take(subscription, 1)
        waiting = asyncio.create_task(subscription.next(10, 60.0))
        await network.cut()
        await assert_unavailable(waiting)
        await assert_unavailable(subscription.next(10, 60.0))
    await assert_unavailable(distant.publish([to_people(queues, 1)]))
    network.restore()
    await distant.publish([to_people(queues, 2)])
    assert {"id-0", "id-2"} <= set(ids(await drain(distant, people_queue(queues), 2)))


async def test_publishing_times_out_on_a_frozen_network(
    network: FaultyNetwork, distant: RabbitBroker, queues: Topology
) -> None:
    await distant.publish([to_people(queues)])
    network.freeze()
    await assert_unavailable(distant.publish([to_people(queues, 1)]))
    network.restore()
    await distant.publish([to_people(queues, 2)])
    seen = set(ids(await drain(distant, people_queue(queues), await distant.depth(people_queue(queues)))))
    assert {"id-0", "id-2"} <= seen


@pytest.mark.parametrize("call", ["start", "subscribe", "depth"])
async def test_calls_time_out_on_a_frozen_network(
    network: FaultyNetwork, distant: RabbitBroker, queues: Topology, call: str
) -> None:
    calls: dict[str, Callable[[], Awaitable[object]]] = {
        "start": distant.start,
        "subscribe": lambda: open_subscription(distant, queues),
        "depth": lambda: distant.depth(people_queue(queues)),
    }
    network.freeze()
    await assert_unavailable(calls[call]())
    network.restore()
    await distant.publish([to_people(queues)])


async def test_a_dead_peer_is_noticed_by_its_missing_heartbeats(
    network: FaultyNetwork, queues: Topology, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(rabbit_link, "HEARTBEAT_SECONDS", 1)
    async for distant in _started(network.url, queues):
        async with distant.subscribe(people_queue(queues), prefetch=10) as subscription:
            network.freeze()
            await assert_unavailable(subscription.next(10, 60.0))
        network.restore()


async def test_cancelling_a_publish_that_hangs_is_prompt_and_leaves_a_broker_that_works(
    network: FaultyNetwork, distant: RabbitBroker, queues: Topology, monkeypatch: pytest.MonkeyPatch
) -> None:
    await distant.publish([to_people(queues)])
    monkeypatch.setattr(rabbit_link, "TIMEOUT_SECONDS", 3600.0)
    network.freeze()
    hanging = asyncio.create_task(distant.publish([to_people(queues, number) for number in range(1_000)]))
    await asyncio.wait([hanging], timeout=0.2)
    hanging.cancel()
    await asyncio.wait([hanging], timeout=WAIT_SECONDS)
    assert hanging.cancelled()
    network.restore()
    await asyncio.wait_for(distant.publish([to_people(queues, 5_000)]), WAIT_SECONDS)
    seen = set(ids(await drain(distant, people_queue(queues), await distant.depth(people_queue(queues)))))
    assert {"id-0", "id-5000"} <= seen


@pytest.mark.parametrize("call", ["publish", "subscribe", "depth", "start"])
async def test_cancellation_propagates_at_any_point_of_a_call(
    broker: RabbitBroker, queues: Topology, call: str
) -> None:
    # The client library mistakes some cancellations for its own failures; a service would then never stop.
    calls: dict[str, Callable[[], Awaitable[object]]] = {
        "publish": lambda: broker.publish([to_people(queues).to("", f"{people_queue(queues)}.dead-letters")] * 20),
        "subscribe": lambda: open_subscription(broker, queues),
        "depth": lambda: broker.depth(people_queue(queues)),
        "start": broker.start,
    }

    async def call_repeatedly() -> None:
        while True:
            with suppress(BrokerUnavailableError):  # an earlier cancellation may have closed the connection
                await calls[call]()

    rng = random.Random(3)
    for _ in range(60):
        task = asyncio.create_task(call_repeatedly())
        await asyncio.sleep(rng.random() / 50)
        task.cancel()
        await asyncio.wait([task], timeout=WAIT_SECONDS)
        assert task.cancelled()


async def test_a_connection_whose_opening_is_cancelled_as_it_succeeds_is_not_left_open(
    rabbitmq_url: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    connect = inspect.unwrap(Connection.connect)

    @aiormq.base.task
    async def connect_too_late(self: Connection, *arguments: Any, **options: Any) -> object:
        connected = await connect(self, *arguments, **options)
        asyncio.get_running_loop().call_soon(opening.cancel)
        opened.append(self)
        return connected

    opened: list[Connection] = []
    monkeypatch.setattr(Connection, "connect", connect_too_late)
    links = rabbit_link.ConnectionPool(rabbitmq_url)
    opening = asyncio.create_task(links.open_channel("consume", confirms=False))
    await asyncio.wait([opening], timeout=WAIT_SECONDS)
    assert opening.cancelled()
    [connection] = opened
    with suppress(AMQPError):  # it reports the lost connection
        await asyncio.wait_for(connection.closing, WAIT_SECONDS)


async def test_depth_queries_do_not_leak_objects(broker: RabbitBroker, queues: Topology) -> None:
    async def objects_after(queries: int) -> int:
        for _ in range(queries):
            await broker.depth(queues.queues[0].name)
        await asyncio.sleep(0)
        gc.collect()
        return len(gc.get_objects())

    counts = [await objects_after(50) for _ in range(6)]

    # A leak shows in every round. Caches and cancelled timers, which asyncio drops in batches, move single rounds.
    assert statistics.median(after - before for before, after in itertools.pairwise(counts)) < 50


async def test_a_subscription_that_is_cancelled_while_it_opens_leaves_no_consumer_behind(
    network: FaultyNetwork, distant: RabbitBroker, queues: Topology, monkeypatch: pytest.MonkeyPatch
) -> None:
    consume = Channel.basic_consume
    consuming = asyncio.Event()

    async def freeze_and_consume(self: Channel, *arguments: Any, **options: Any) -> object:
        network.freeze()
        consuming.set()
        return await consume(self, *arguments, **options)

    with monkeypatch.context() as patch:
        patch.setattr(Channel, "basic_consume", freeze_and_consume)
        opening = asyncio.create_task(open_subscription(distant, queues))
        await asyncio.wait_for(consuming.wait(), WAIT_SECONDS)
        await asyncio.wait([opening], timeout=0.2)
        opening.cancel()
        await asyncio.wait([opening], timeout=0.2)
    network.restore()
    await asyncio.wait([opening], timeout=WAIT_SECONDS)
    assert opening.cancelled()
    await distant.publish([to_people(queues, number) for number in range(3)])
    assert len(await drain(distant, people_queue(queues), 3)) == 3


async def test_memory_alarm_times_out_publishers_but_not_consumers(
    rabbitmq_server: LocalRabbitMQ, broker: RabbitBroker, queues: Topology
) -> None:
    await broker.publish([to_people(queues, number) for number in range(3)])
    try:
        await asyncio.to_thread(rabbitmq_server.control, "set_vm_memory_high_watermark", "absolute", "1")
        await assert_unavailable(broker.publish([to_people(queues, 4)]))
        received = await drain(broker, people_queue(queues), 3)
        assert sorted(ids(received)) == ["id-0", "id-1", "id-2"]
    finally:
        await asyncio.to_thread(rabbitmq_server.control, "set_vm_memory_high_watermark", "0.4")
    await asyncio.wait_for(broker.publish([to_people(queues, 5)]), WAIT_SECONDS)


async def test_blocked_publisher_resumes_when_the_memory_alarm_clears(
    rabbitmq_server: LocalRabbitMQ, broker: RabbitBroker, queues: Topology, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(
        rabbit_link, "TIMEOUT_SECONDS", 300.0
    )  # on a busy machine rabbitmqctl alone may take half a minute
    dead = f"{people_queue(queues)}.dead-letters"
    try:
        await asyncio.to_thread(rabbitmq_server.control, "set_vm_memory_high_watermark", "absolute", "1")
        publishing = asyncio.create_task(
            broker.publish([to_people(queues, number).to("", dead) for number in range(5_000)])
        )
        done, _ = await asyncio.wait([publishing], timeout=1)
        assert not done
    finally:
        await asyncio.to_thread(rabbitmq_server.control, "set_vm_memory_high_watermark", "0.4")
    await asyncio.wait_for(publishing, WAIT_SECONDS)
    assert sorted(ids(await drain(broker, dead, 5_000))) == sorted(f"id-{number}" for number in range(5_000))


async def test_connections_are_named_after_their_purpose(
    rabbitmq_server: LocalRabbitMQ, broker: RabbitBroker, queues: Topology
) -> None:
    await broker.publish([to_people(queues)])
    listing = await asyncio.to_thread(rabbitmq_server.control, "list_connections", "client_properties")
    assert '{"connection_name","consume"}' in listing
    assert '{"connection_name","publish"}' in listing


# --- missing or mismatched queues ---


async def test_consumer_of_a_deleted_queue_fails_instead_of_hanging(
    rabbitmq_url: str, broker: RabbitBroker, queues: Topology
) -> None:
    dead = f"{people_queue(queues)}.dead-letters"
    async with broker.subscribe(dead, prefetch=10) as subscription:
        waiting = asyncio.create_task(subscription.next(10, 60.0))
        async with await aio_pika.connect(rabbitmq_url) as connection:
            await (await connection.channel()).queue_delete(dead)
        await assert_unavailable(waiting)
    await assert_unavailable(broker.depth(dead))
    await broker.start()
    assert await broker.depth(dead) == 0


async def test_a_message_whose_binding_was_removed_from_the_broker_is_refused_as_unroutable(
    rabbitmq_url: str, broker: RabbitBroker, queues: Topology
) -> None:
    records = queues.exchanges[0]
    async with await aio_pika.connect(rabbitmq_url) as connection:
        channel = await connection.channel()
        for name in ("people", "all"):
            queue = await channel.get_queue(f"{records.partition('.')[0]}.{name}")
            for pattern in ("person.*", "#"):
                await queue.unbind(records, pattern)
    with pytest.raises(UnroutableError):
        await broker.publish([to_people(queues)])
    await broker.start()
    await broker.publish([to_people(queues)])


def lossless_arguments(queue: str) -> dict[str, Any]:
    """The queue arguments that make dead-lettering lossless, independent of the code under test."""
    return {
        "x-queue-type": "quorum",
        "x-max-length": MAX_QUEUE_LENGTH,
        "x-overflow": "reject-publish",
        "x-dead-letter-strategy": "at-least-once",
        "x-dead-letter-exchange": "bridge.dead",
        "x-dead-letter-routing-key": f"{queue}.dead",
        "x-delivery-limit": 50,
    }


async def test_a_queue_is_declared_with_the_settings_that_make_dead_lettering_lossless(
    rabbitmq_url: str, broker: RabbitBroker, queues: Topology
) -> None:
    assert broker.topology is queues
    async with await aio_pika.connect(rabbitmq_url) as connection:
        channel = await connection.channel()
        await channel.declare_queue(
            people_queue(queues), durable=True, arguments=lossless_arguments(people_queue(queues))
        )
        dead: dict[str, Any] = {"x-queue-type": "quorum", "x-max-length": 1_000_000, "x-overflow": "reject-publish"}
        dead["x-delivery-limit"] = 2**31 - 1
        await channel.declare_queue(f"{people_queue(queues)}.dead-letters", durable=True, arguments=dead)


@pytest.mark.parametrize(
    ("name", "other"),
    [
        ("x-dead-letter-strategy", "at-most-once"),
        ("x-dead-letter-strategy", None),
        ("x-overflow", "drop-head"),
        ("x-dead-letter-exchange", "amq.fanout"),
        ("x-dead-letter-routing-key", "elsewhere"),
        ("x-max-length", 7),
        ("x-delivery-limit", 1),
        ("x-queue-type", "classic"),
    ],
)
async def test_existing_queue_with_unsafe_settings_is_refused_at_start_up(
    rabbitmq_url: str, queues: Topology, name: str, other: object
) -> None:
    arguments = lossless_arguments(people_queue(queues)) | {name: other}
    if other is None:
        del arguments[name]
    if other == "classic":
        arguments = {"x-queue-type": "classic"}
    async with await aio_pika.connect(rabbitmq_url) as connection:
        channel = await connection.channel()
        await channel.declare_queue(people_queue(queues), durable=True, arguments=arguments)
        with pytest.raises(ChannelPreconditionFailed):  # confirms that the broker distinguishes the two
            await channel.declare_queue(
                people_queue(queues), durable=True, arguments=lossless_arguments(people_queue(queues))
            )
    new_broker = RabbitBroker(rabbitmq_url, queues)
    try:
        with pytest.raises(TopologyError):
            await asyncio.wait_for(new_broker.start(), WAIT_SECONDS)
    finally:
        await new_broker.stop()


async def test_an_exchange_of_another_kind_is_refused_at_the_start(rabbitmq_url: str, queues: Topology) -> None:
    async with await aio_pika.connect(rabbitmq_url) as connection:
        channel = await connection.channel()
        await channel.declare_exchange(queues.exchanges[0], aio_pika.ExchangeType.FANOUT, durable=True)
    new_broker = RabbitBroker(rabbitmq_url, queues)
    try:
        with pytest.raises(TopologyError):
            await asyncio.wait_for(new_broker.start(), WAIT_SECONDS)
    finally:
        await new_broker.stop()


async def test_starting_twice_and_from_two_replicas_at_once_declares_the_same(
    rabbitmq_url: str, broker: RabbitBroker, queues: Topology
) -> None:
    replica = RabbitBroker(rabbitmq_url, queues)
    try:
        await asyncio.gather(broker.start(), replica.start(), broker.start())
        await replica.publish([to_people(queues)])
        assert ids(await drain(broker, people_queue(queues), 1)) == ["id-0"]
    finally:
        await replica.stop()


# --- dead-lettering by the broker ---


async def test_broker_dead_letters_a_message_that_keeps_crashing_its_consumer(
    rabbitmq_url: str, queues: Topology, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("shared.messaging.rabbitmq.DELIVERY_LIMIT", 2)
    async for broker in _started(rabbitmq_url, queues):
        sent = Message(
            exchange=queues.exchanges[0],
            type="person.upsert",
            message_id="poison",
            vpd="999",
            body=b'{"person_id":"1"}',
            stream="feed",
            file="CS_999_CST_CSF_20260302_00000001.DAT",
            file_no=1,
            line=7,
        )
        await broker.publish([sent.to("", people_queue(queues))])
        for _ in range(3):
            async with broker.subscribe(people_queue(queues), prefetch=1) as subscription:
                assert ids(await take(subscription, 1)) == ["poison"]
        [letter] = await drain(broker, f"{people_queue(queues)}.dead-letters", 1)
        assert letter.code == "BROKER_DELIVERY_LIMIT"
        assert letter.queue == people_queue(queues)
        assert "the broker dead-lettered this message" in letter.reason
        identity = (
            letter.exchange,
            letter.type,
            letter.message_id,
            letter.vpd,
            letter.file,
            letter.file_no,
            letter.line,
        )
        assert identity == (DEAD, "person.upsert", "poison", "999", sent.file, 1, 7)
        assert letter.body == sent.body
        async with broker.subscribe(people_queue(queues), prefetch=1) as subscription:
            await assert_silent(subscription)


async def test_foreign_message_arrives_with_default_properties(rabbitmq_url: str, broker: RabbitBroker) -> None:
    queue = people_queue(broker.topology)
    async with await aio_pika.connect(rabbitmq_url) as connection:
        channel = await connection.channel(publisher_confirms=True)
        foreign = aio_pika.Message(b"\xff", headers={"vpd": 999, "line": "seven", "file_no": 2, "other": {"a": [1]}})
        await channel.default_exchange.publish(foreign, queue, timeout=WAIT_SECONDS)
    await wait_for_depth(broker, queue, 1)
    [received] = await drain(broker, queue, 1)
    assert (received.type, received.vpd, received.line, received.file_no, received.file) == (queue, "999", 0, 2, "")
    assert received.body == b"\xff"


async def test_closed_subscription_does_not_affect_a_reused_channel_number(
    broker: RabbitBroker, queues: Topology
) -> None:
    async with AsyncExitStack() as later:
        async with broker.subscribe(people_queue(queues), prefetch=10) as ended:
            ended._last_tag = 99  # the broker closes a channel on which something is acknowledged that it never sent
            with suppress(BrokerUnavailableError):
                await ended.ack()
            await assert_unavailable(ended.next(1, 0.0))
            active = await later.enter_async_context(broker.subscribe(people_queue(queues), prefetch=10))
            assert active._channel.number == ended._channel.number
        await broker.publish([to_people(queues)])
        assert ids(await take(active, 1)) == ["id-0"]


async def test_closed_channel_does_not_affect_a_later_one_with_its_number(
    rabbitmq_url: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    links, really_close = rabbit_link.ConnectionPool(rabbitmq_url), rabbit_link.close
    waiting: list[LinkChannel] = []
    received: asyncio.Future[Delivery] = asyncio.get_running_loop().create_future()

    async def close_and_reuse_number(resource: LinkChannel | rabbit_link.Link) -> None:
        await really_close(resource)
        if isinstance(resource, LinkChannel):
            later = await links.open_channel("consume", confirms=False)
            assert later.number == resource.number
            later.set_delivery_handler(received.set_result)
            waiting.append(later)

    monkeypatch.setattr(rabbit_link, "close", close_and_reuse_number)
    async with links.channel() as channel:
        channel.set_delivery_handler(lambda _: None)
    [later] = waiting
    queue = await later.declare_queue(exclusive=True)
    await queue.consume(_unexpected_delivery)
    await later.default_exchange.publish(aio_pika.Message(b"for the later one"), queue.name)
    assert (await asyncio.wait_for(received, WAIT_SECONDS)).body == b"for the later one"
    await links.close()


async def _unexpected_delivery(_: object) -> None:
    raise AssertionError("the library got what was cut out for another")
