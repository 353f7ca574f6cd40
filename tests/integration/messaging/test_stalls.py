"""A broker node that answers heartbeats but has stopped working, and other ways of stalling without an error."""

import asyncio
import secrets
from contextlib import asynccontextmanager, suppress

import aio_pika
import pytest
from pamqp import frame

from shared.errors import BrokerUnavailableError
from shared.messaging import rabbit_link, rabbit_subscription
from shared.messaging.consumer import Consumer
from shared.messaging.message import Message
from shared.messaging.rabbitmq import RabbitBroker
from tests.integration.faulty_network import FaultyNetwork
from tests.integration.messaging.queues import WAIT_SECONDS, assert_unavailable, drain, ids, take, topology
from tests.support.waiting import eventually, retry_while

DELIVERIES = {"Basic.Deliver", "ContentHeader", "ContentBody"}


class FaultyNode(FaultyNetwork):
    """Drops some of the broker's frames on the connections that are open now. Later ones reach a healthy node."""

    def __init__(self, url):
        super().__init__(url)
        self._dropped = {}
        self.has_dropped = False

    def drop(self, names, *, only_last=False):
        for dropped in list(self._dropped.values())[-1 if only_last else 0 :]:
            dropped.update(names)

    def heal(self):
        for dropped in self._dropped.values():
            dropped.clear()

    async def _pipe(self, reader, writer):
        if writer.get_extra_info("peername")[1] == self._target.port:
            await super()._pipe(reader, writer)
            return
        dropped = self._dropped[writer] = set()
        with suppress(OSError, asyncio.IncompleteReadError):
            while True:
                data = await reader.readexactly(7)
                data += await reader.readexactly(int.from_bytes(data[3:], "big") + 1)
                await self._flowing.wait()
                if frame.unmarshal(data)[2].name in dropped:
                    self.has_dropped = True
                else:
                    writer.write(data)


@pytest.fixture
def queues():
    return topology(f"test{secrets.token_hex(4)}")


@pytest.fixture
def queue(queues):
    return queues.queues[0].name


@pytest.fixture
async def node(rabbitmq_url):
    async with FaultyNode(rabbitmq_url) as proxy:
        yield proxy


@asynccontextmanager
async def connected(url, queues):
    started = RabbitBroker(url, queues)
    try:
        await started.start()
        yield started
    finally:
        await started.stop()


@pytest.fixture
async def broker(node, queues):
    async with connected(node.url, queues) as started:
        yield started


@pytest.fixture
async def direct(rabbitmq_url, queues):
    async with connected(rabbitmq_url, queues) as started:
        yield started


@asynccontextmanager
async def consuming(broker, queue):
    """Run a consumer, and yield it with the set of message IDs that it has handled."""
    handled = set()

    async def handle(batch):
        handled.update(ids(batch))

    consumer = Consumer(broker, queue, handle, None)
    task = asyncio.create_task(consumer.run())
    try:
        yield consumer, handled
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)


def message(queue, name):
    return [Message(exchange="", address=queue, type="person.upsert", message_id=name, vpd="999", body=b"{}")]


@pytest.mark.parametrize(
    "lost",
    [DELIVERIES, DELIVERIES | {"Basic.Cancel"}, DELIVERIES | {"Channel.OpenOk", "Channel.CloseOk"}],
    ids=["deliveries", "cancellation", "everything-but-heartbeats"],
)
async def test_consumer_that_silently_gets_nothing_recovers(
    node, broker, direct, queue, rabbitmq_url, monkeypatch, lost
):
    monkeypatch.setattr(rabbit_subscription, "MAX_SILENCE_SECONDS", 1.0)
    monkeypatch.setattr(rabbit_link, "CLOSE_TIMEOUT_SECONDS", 1.0)
    async with consuming(broker, queue) as (consumer, handled):
        await direct.publish(message(queue, "first"))
        await eventually(lambda: consumer.handled)
        node.drop(lost)
        if "Basic.Cancel" in lost:
            async with await aio_pika.connect(rabbitmq_url) as connection:
                await (await connection.channel()).queue_delete(queue)
            await direct.start()
        await direct.publish(message(queue, "second"))
        if "Channel.OpenOk" not in lost:
            await eventually(lambda: node.has_dropped, timeout_seconds=WAIT_SECONDS)
            node.heal()
        await eventually(lambda: "second" in handled, timeout_seconds=WAIT_SECONDS)


async def test_renewal_keeps_unacknowledged_messages_and_reports_no_error(broker, direct, queue, monkeypatch):
    monkeypatch.setattr(rabbit_subscription, "MAX_SILENCE_SECONDS", 0.05)
    async with broker.subscribe(queue, prefetch=10) as subscription:
        first_channel, waiting = subscription._channel, asyncio.create_task(take(subscription, 1))
        await eventually(lambda: subscription._channel is not first_channel)
        monkeypatch.setattr(rabbit_subscription, "MAX_SILENCE_SECONDS", 60)
        await direct.publish(message(queue, "first"))
        assert ids(await waiting) == ["first"]
        monkeypatch.setattr(rabbit_subscription, "MAX_SILENCE_SECONDS", 0)
        await direct.publish(message(queue, "second"))
        assert ids(await take(subscription, 1)) == ["second"]
        await subscription.ack()
    await direct.publish(message(queue, "third"))
    assert ids(await drain(direct, queue, 1)) == ["third"]


@pytest.mark.parametrize("lost", [{"Basic.Ack"}, {"Basic.Ack", "Channel.OpenOk"}], ids=["confirms", "channels"])
async def test_publisher_leaves_a_node_that_confirms_nothing(node, broker, queue, lost):
    await broker.publish(message(queue, "first"))
    if "Channel.OpenOk" in lost:
        await broker._publishers[0].channel.close()
    node.drop(lost, only_last=True)
    await assert_unavailable(broker.publish(message(queue, "second")))
    await asyncio.wait_for(broker.publish(message(queue, "third")), WAIT_SECONDS)


async def test_call_on_a_connection_that_misses_its_heartbeats_fails_and_is_not_cancelled(
    node, queues, queue, monkeypatch
):
    monkeypatch.setattr(rabbit_link, "HEARTBEAT_SECONDS", 1)
    async with connected(node.url, queues) as broker:
        node.freeze()
        (outcome,) = await asyncio.gather(asyncio.create_task(broker.depth(queue)), return_exceptions=True)
        node.restore()
    assert isinstance(outcome, BrokerUnavailableError)


async def test_topology_is_redeclared_once_after_a_loss(node, broker, queue):
    await broker.publish(message(queue, "first"))
    await node.cut()
    node.restore()
    await eventually(lambda: all(link.is_closed for link in broker._links._connections.values()))
    await retry_while(BrokerUnavailableError, lambda: broker.depth(queue))
    declared = broker.declared
    await broker.depth(queue)
    assert broker.declared == declared
