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

from esrbridge.local import LocalRabbitMQ
from shared.errors import BrokerUnavailableError, TopologyError, UnroutableError
from shared.messaging import rabbit_declare, rabbit_link
from shared.messaging.deliveries import Delivery
from shared.messaging.message import Message
from shared.messaging.rabbit_link import LinkChannel
from shared.messaging.rabbitmq import RabbitBroker
from shared.messaging.topology import DEAD, Topology
from tests.integration.faulty_network import Network
from tests.integration.messaging.queues import (
    LENGTH,
    SOON,
    assert_silent,
    assert_unavailable,
    depth_becomes,
    drain,
    ids,
    take,
    topology,
)
from tests.support.waiting import retry_while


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
async def network(rabbitmq_url: str) -> AsyncIterator[Network]:
    async with Network(rabbitmq_url) as between:
        yield between


@pytest.fixture
async def distant(network: Network, queues: Topology) -> AsyncIterator[RabbitBroker]:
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


def people(queues: Topology) -> str:
    return queues.queues[0].name


def to_people(queues: Topology, number: int = 0) -> Message:
    records = queues.exchanges[0]
    return Message(exchange=records, type="person.upsert", message_id=f"id-{number}", vpd="999", body=b"{}")


# --- outages ----------------------------------------------------------------------------------------------------


async def test_confirmed_messages_and_the_same_broker_object_survive_the_death_of_the_node(
    disposable_broker: LocalRabbitMQ, queues: Topology
) -> None:
    async for broker in _started(disposable_broker.url, queues):
        await broker.publish([to_people(queues, number) for number in range(700)])
        async with broker.subscribe(people(queues), prefetch=10) as subscription:
            await take(subscription, 5)
            waiting = asyncio.create_task(subscription.next(10, 60.0))
            await asyncio.to_thread(disposable_broker.kill)
            await assert_unavailable(waiting)
            await assert_unavailable(subscription.ack())
        await assert_unavailable(broker.publish([to_people(queues)]))
        await assert_unavailable(broker.depth(people(queues)))
        await assert_unavailable(broker.start())
        await assert_unavailable(enter(broker, queues))
        await asyncio.to_thread(disposable_broker.restart)
        await retry_while(BrokerUnavailableError, broker.start)  # it may still be electing its queues' leaders
        assert set(ids(await drain(broker, people(queues), 700))) == {f"id-{number}" for number in range(700)}
        await broker.publish([to_people(queues, 1_000)])
        assert ids(await drain(broker, people(queues), 1)) == ["id-1000"]


async def enter(broker: RabbitBroker, queues: Topology) -> None:
    async with broker.subscribe(people(queues), prefetch=1):
        pass


async def test_a_cut_connection_is_told_to_whoever_waits_and_is_made_anew_on_the_next_call(
    network: Network, distant: RabbitBroker, queues: Topology
) -> None:
    await distant.publish([to_people(queues)])
    async with distant.subscribe(people(queues), prefetch=10) as subscription:
        await take(subscription, 1)
        waiting = asyncio.create_task(subscription.next(10, 60.0))
        await network.cut()
        await assert_unavailable(waiting)
        await assert_unavailable(subscription.next(10, 60.0))
    await assert_unavailable(distant.publish([to_people(queues, 1)]))
    network.mend()
    await distant.publish([to_people(queues, 2)])
    assert {"id-0", "id-2"} <= set(ids(await drain(distant, people(queues), 2)))


async def test_a_network_that_passes_nothing_on_cannot_hold_publishing_past_its_deadline(
    network: Network, distant: RabbitBroker, queues: Topology
) -> None:
    await distant.publish([to_people(queues)])
    network.freeze()
    await assert_unavailable(distant.publish([to_people(queues, 1)]))
    network.mend()
    await distant.publish([to_people(queues, 2)])
    seen = set(ids(await drain(distant, people(queues), await distant.depth(people(queues)))))
    assert {"id-0", "id-2"} <= seen


@pytest.mark.parametrize("call", ["start", "subscribe", "depth"])
async def test_a_network_that_passes_nothing_on_cannot_hold_a_call_past_its_deadline(
    network: Network, distant: RabbitBroker, queues: Topology, call: str
) -> None:
    calls: dict[str, Callable[[], Awaitable[object]]] = {
        "start": distant.start,
        "subscribe": lambda: enter(distant, queues),
        "depth": lambda: distant.depth(people(queues)),
    }
    network.freeze()
    await assert_unavailable(calls[call]())
    network.mend()
    await distant.publish([to_people(queues)])


async def test_a_dead_peer_is_noticed_by_its_missing_heartbeats(
    network: Network, queues: Topology, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(rabbit_link, "HEARTBEAT_SECONDS", 1)
    async for distant in _started(network.url, queues):
        async with distant.subscribe(people(queues), prefetch=10) as subscription:
            network.freeze()
            await assert_unavailable(subscription.next(10, 60.0))
        network.mend()


async def test_cancelling_a_publish_that_hangs_is_prompt_and_leaves_a_broker_that_works(
    network: Network, distant: RabbitBroker, queues: Topology, monkeypatch: pytest.MonkeyPatch
) -> None:
    await distant.publish([to_people(queues)])
    monkeypatch.setattr(rabbit_link, "TIMEOUT_SECONDS", 3600.0)
    network.freeze()
    hanging = asyncio.create_task(distant.publish([to_people(queues, number) for number in range(1_000)]))
    await asyncio.wait([hanging], timeout=0.2)
    hanging.cancel()
    await asyncio.wait([hanging], timeout=SOON)
    assert hanging.cancelled()
    network.mend()
    await asyncio.wait_for(distant.publish([to_people(queues, 5_000)]), SOON)
    seen = set(ids(await drain(distant, people(queues), await distant.depth(people(queues)))))
    assert {"id-0", "id-5000"} <= seen


@pytest.mark.parametrize("call", ["publish", "subscribe", "depth", "start"])
async def test_whatever_moment_a_call_is_cancelled_at_it_ends_as_cancelled(
    broker: RabbitBroker, queues: Topology, call: str
) -> None:
    # The client library mistakes some cancellations for its own failures; a service would then never stop.
    calls: dict[str, Callable[[], Awaitable[object]]] = {
        "publish": lambda: broker.publish([to_people(queues).to("", f"{people(queues)}.dead-letters")] * 20),
        "subscribe": lambda: enter(broker, queues),
        "depth": lambda: broker.depth(people(queues)),
        "start": broker.start,
    }

    async def for_ever() -> None:
        while True:
            with suppress(BrokerUnavailableError):  # an earlier cancellation may have closed the connection
                await calls[call]()

    dice = random.Random(3)
    for _ in range(60):
        task = asyncio.create_task(for_ever())
        await asyncio.sleep(dice.random() / 50)
        task.cancel()
        await asyncio.wait([task], timeout=SOON)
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
    await asyncio.wait([opening], timeout=SOON)
    assert opening.cancelled()
    [connection] = opened
    with suppress(AMQPError):  # it reports the lost connection
        await asyncio.wait_for(connection.closing, SOON)


async def test_asking_a_queue_for_its_depth_leaves_nothing_behind(broker: RabbitBroker, queues: Topology) -> None:
    async def objects_after(questions: int) -> int:
        for _ in range(questions):
            await broker.depth(queues.queues[0].name)
        await asyncio.sleep(0)
        gc.collect()
        return len(gc.get_objects())

    counts = [await objects_after(50) for _ in range(6)]

    # A leak shows in every round. Caches and cancelled timers, which asyncio drops in batches, move single rounds.
    assert statistics.median(after - before for before, after in itertools.pairwise(counts)) < 50


async def test_a_subscription_that_is_cancelled_while_it_opens_leaves_no_consumer_behind(
    network: Network, distant: RabbitBroker, queues: Topology, monkeypatch: pytest.MonkeyPatch
) -> None:
    consume = Channel.basic_consume
    asked = asyncio.Event()

    async def consume_into_silence(self: Channel, *arguments: Any, **options: Any) -> object:
        network.freeze()
        asked.set()
        return await consume(self, *arguments, **options)

    with monkeypatch.context() as patch:
        patch.setattr(Channel, "basic_consume", consume_into_silence)
        opening = asyncio.create_task(enter(distant, queues))
        await asyncio.wait_for(asked.wait(), SOON)
        await asyncio.wait([opening], timeout=0.2)
        opening.cancel()
        await asyncio.wait([opening], timeout=0.2)
    network.mend()
    await asyncio.wait([opening], timeout=SOON)
    assert opening.cancelled()
    await distant.publish([to_people(queues, number) for number in range(3)])
    assert len(await drain(distant, people(queues), 3)) == 3


async def test_a_broker_short_of_memory_blocks_publishers_up_to_their_deadline_and_consumers_not_at_all(
    rabbitmq_server: LocalRabbitMQ, broker: RabbitBroker, queues: Topology
) -> None:
    await broker.publish([to_people(queues, number) for number in range(3)])
    try:
        await asyncio.to_thread(rabbitmq_server.control, "set_vm_memory_high_watermark", "absolute", "1")
        await assert_unavailable(broker.publish([to_people(queues, 4)]))
        taken = await drain(broker, people(queues), 3)
        assert sorted(ids(taken)) == ["id-0", "id-1", "id-2"]
    finally:
        await asyncio.to_thread(rabbitmq_server.control, "set_vm_memory_high_watermark", "0.4")
    await asyncio.wait_for(broker.publish([to_people(queues, 5)]), SOON)


async def test_a_publisher_blocked_in_the_middle_of_its_windows_goes_on_when_the_broker_has_memory_again(
    rabbitmq_server: LocalRabbitMQ, broker: RabbitBroker, queues: Topology, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(
        rabbit_link, "TIMEOUT_SECONDS", 300.0
    )  # on a busy machine rabbitmqctl alone may take half a minute
    dead = f"{people(queues)}.dead-letters"
    try:
        await asyncio.to_thread(rabbitmq_server.control, "set_vm_memory_high_watermark", "absolute", "1")
        publishing = asyncio.create_task(
            broker.publish([to_people(queues, number).to("", dead) for number in range(5_000)])
        )
        done, _ = await asyncio.wait([publishing], timeout=1)
        assert not done
    finally:
        await asyncio.to_thread(rabbitmq_server.control, "set_vm_memory_high_watermark", "0.4")
    await asyncio.wait_for(publishing, SOON)
    assert sorted(ids(await drain(broker, dead, 5_000))) == sorted(f"id-{number}" for number in range(5_000))


async def test_a_connection_is_shown_by_the_broker_under_the_name_of_what_it_is_for(
    rabbitmq_server: LocalRabbitMQ, broker: RabbitBroker, queues: Topology
) -> None:
    await broker.publish([to_people(queues)])
    shown = await asyncio.to_thread(rabbitmq_server.control, "list_connections", "client_properties")
    assert '{"connection_name","consume"}' in shown
    assert '{"connection_name","publish"}' in shown


# --- missing or mismatched queues ---


async def test_a_consumer_whose_queue_is_deleted_is_told_instead_of_waiting_for_ever(
    rabbitmq_url: str, broker: RabbitBroker, queues: Topology
) -> None:
    dead = f"{people(queues)}.dead-letters"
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


def safe(queue: str) -> dict[str, Any]:
    """The queue arguments that make dead-lettering lossless, independent of the code under test."""
    return {
        "x-queue-type": "quorum",
        "x-max-length": LENGTH,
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
        await channel.declare_queue(people(queues), durable=True, arguments=safe(people(queues)))
        dead: dict[str, Any] = {"x-queue-type": "quorum", "x-max-length": 1_000_000, "x-overflow": "reject-publish"}
        dead["x-delivery-limit"] = 2**31 - 1
        await channel.declare_queue(f"{people(queues)}.dead-letters", durable=True, arguments=dead)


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
async def test_a_queue_that_is_there_with_unsafe_settings_is_refused_at_the_start(
    rabbitmq_url: str, queues: Topology, name: str, other: object
) -> None:
    arguments = safe(people(queues)) | {name: other}
    if other is None:
        del arguments[name]
    if other == "classic":
        arguments = {"x-queue-type": "classic"}
    async with await aio_pika.connect(rabbitmq_url) as connection:
        channel = await connection.channel()
        await channel.declare_queue(people(queues), durable=True, arguments=arguments)
        with pytest.raises(ChannelPreconditionFailed):  # confirms that the broker distinguishes the two
            await channel.declare_queue(people(queues), durable=True, arguments=safe(people(queues)))
    stranger = RabbitBroker(rabbitmq_url, queues)
    try:
        with pytest.raises(TopologyError):
            await asyncio.wait_for(stranger.start(), SOON)
    finally:
        await stranger.stop()


async def test_an_exchange_of_another_kind_is_refused_at_the_start(rabbitmq_url: str, queues: Topology) -> None:
    async with await aio_pika.connect(rabbitmq_url) as connection:
        channel = await connection.channel()
        await channel.declare_exchange(queues.exchanges[0], aio_pika.ExchangeType.FANOUT, durable=True)
    stranger = RabbitBroker(rabbitmq_url, queues)
    try:
        with pytest.raises(TopologyError):
            await asyncio.wait_for(stranger.start(), SOON)
    finally:
        await stranger.stop()


async def test_starting_twice_and_from_two_replicas_at_once_declares_the_same(
    rabbitmq_url: str, broker: RabbitBroker, queues: Topology
) -> None:
    replica = RabbitBroker(rabbitmq_url, queues)
    try:
        await asyncio.gather(broker.start(), replica.start(), broker.start())
        await replica.publish([to_people(queues)])
        assert ids(await drain(broker, people(queues), 1)) == ["id-0"]
    finally:
        await replica.stop()


# --- dead-lettering by the broker ---


async def test_a_message_that_ends_its_consumer_each_time_becomes_a_dead_letter_of_the_broker(
    rabbitmq_url: str, queues: Topology, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(rabbit_declare, "DELIVERY_LIMIT", 2)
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
        await broker.publish([sent.to("", people(queues))])
        for _ in range(3):
            async with broker.subscribe(people(queues), prefetch=1) as subscription:
                assert ids(await take(subscription, 1)) == ["poison"]
        [letter] = await drain(broker, f"{people(queues)}.dead-letters", 1)
        assert letter.code == "BROKER_DELIVERY_LIMIT"
        assert letter.queue == people(queues)
        assert "the broker dead-lettered this message" in letter.reason
        said = (letter.exchange, letter.type, letter.message_id, letter.vpd, letter.file, letter.file_no, letter.line)
        assert said == (DEAD, "person.upsert", "poison", "999", sent.file, 1, 7)
        assert letter.body == sent.body
        async with broker.subscribe(people(queues), prefetch=1) as subscription:
            await assert_silent(subscription)


async def test_a_message_of_a_stranger_arrives_with_empty_identity(rabbitmq_url: str, broker: RabbitBroker) -> None:
    queue = people(broker.topology)
    async with await aio_pika.connect(rabbitmq_url) as connection:
        channel = await connection.channel(publisher_confirms=True)
        odd = aio_pika.Message(b"\xff", headers={"vpd": 999, "line": "seven", "file_no": 2, "other": {"a": [1]}})
        await channel.default_exchange.publish(odd, queue, timeout=SOON)
    await depth_becomes(broker, queue, 1)
    [heard] = await drain(broker, queue, 1)
    assert (heard.type, heard.vpd, heard.line, heard.file_no, heard.file) == (queue, "999", 0, 2, "")
    assert heard.body == b"\xff"


async def test_a_subscription_that_the_broker_ended_takes_nothing_from_a_later_one_on_a_channel_of_its_number(
    broker: RabbitBroker, queues: Topology
) -> None:
    async with AsyncExitStack() as later:
        async with broker.subscribe(people(queues), prefetch=10) as ended:
            ended._last_tag = 99  # the broker closes a channel on which something is acknowledged that it never sent
            with suppress(BrokerUnavailableError):
                await ended.ack()
            await assert_unavailable(ended.next(1, 0.0))
            living = await later.enter_async_context(broker.subscribe(people(queues), prefetch=10))
            assert living._channel.number == ended._channel.number
        await broker.publish([to_people(queues)])
        assert ids(await take(living, 1)) == ["id-0"]


async def test_a_channel_that_was_closed_takes_nothing_from_a_later_one_of_the_same_number(
    rabbitmq_url: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    links, really_close = rabbit_link.ConnectionPool(rabbitmq_url), rabbit_link.close
    waiting: list[LinkChannel] = []
    heard: asyncio.Future[Delivery] = asyncio.get_running_loop().create_future()

    async def close_and_give_the_number_away(one: LinkChannel | rabbit_link.Link) -> None:
        await really_close(one)
        if isinstance(one, LinkChannel):
            later = await links.open_channel("consume", confirms=False)
            assert later.number == one.number
            later.set_delivery_handler(heard.set_result)
            waiting.append(later)

    monkeypatch.setattr(rabbit_link, "close", close_and_give_the_number_away)
    async with links.channel() as channel:
        channel.set_delivery_handler(lambda _: None)
    [later] = waiting
    queue = await later.declare_queue(exclusive=True)
    await queue.consume(_nobody)
    await later.default_exchange.publish(aio_pika.Message(b"for the later one"), queue.name)
    assert (await asyncio.wait_for(heard, SOON)).body == b"for the later one"
    await links.close()


async def _nobody(_: object) -> None:
    raise AssertionError("the library got what was cut out for another")
