"""The broker protocol on RabbitMQ (3.10 to 4.x).

A broker may be restored empty or a queue may be deleted, so exchanges and queues are redeclared after every failure,
before any other request. Redeclaring existing ones has no effect.
"""

import asyncio
from collections.abc import AsyncIterator, Sequence
from contextlib import aclosing, asynccontextmanager
from typing import Final

import structlog
from aio_pika.abc import AbstractQueue
from aio_pika.exceptions import ChannelNotFoundEntity, ChannelPreconditionFailed
from aiormq.exceptions import ChannelAccessRefused
from pamqp.common import FieldTable

from shared.errors import BrokerUnavailableError, TopologyError, UnroutableError, VirtualHostTakenError
from shared.messaging import rabbit_link
from shared.messaging.message import Message
from shared.messaging.migrations.dead_letter_queues import QueueMigration
from shared.messaging.rabbit_link import ConnectionPool, LinkChannel, broker_operation
from shared.messaging.rabbit_publisher import Publisher
from shared.messaging.rabbit_subscription import RabbitSubscription
from shared.messaging.topology import (
    BUNDLED_EVENTS,
    BUNDLED_KEY,
    DEAD,
    DEAD_LENGTH,
    DELIVERY_LIMIT,
    EVENT_FILTER,
    EVENTS,
    FILTERED,
    INSTALLATION,
    NO_DELIVERY_LIMIT,
    OWN_EVENTS,
    Queue,
    Topology,
    format_queue_key,
)

__all__ = ["DEAD", "DEAD_LENGTH", "DELIVERY_LIMIT", "RabbitBroker", "RabbitSubscription"]

LANES: Final = 2
"""Channels for publishing.

RabbitMQ routes each channel in one process, so concurrent publishers get a second one. A publisher that waits for each
confirm always uses the first, which keeps its messages in order.
"""

VIRTUAL_HOST_TAKEN: Final = (
    "the RabbitMQ virtual host belongs to an installation with another database. Check ESRBRIDGE_DATABASE_URL, or give "
    "this installation its own virtual host in ESRBRIDGE_BROKER_URL. If this database replaces the other, stop the "
    "other's services, then delete the virtual host and create it again. See docs/reference/postgresql.md"
)

log = structlog.get_logger(__name__)


class RabbitBroker:
    """The broker protocol on RabbitMQ. After a connection loss, the next call reconnects."""

    durable = True

    def __init__(self, url: str, topology: Topology | None = None) -> None:
        self.topology = topology or Topology()
        self._links = ConnectionPool(url)
        self._migration = QueueMigration(self._links, self)
        self._publishers: list[Publisher | None] = [None] * LANES
        self._busy = [0] * LANES
        self._opening = asyncio.Lock()
        self._declaring = asyncio.Lock()
        self._needs_redeclare = False
        """Whether the broker may have lost the exchanges and queues."""
        self._installation = ""
        self.declared = 0
        self.filters_events = EVENTS in self.topology.exchanges

    async def start(self) -> None:
        """Connect and declare all exchanges and queues. Redeclaring with the same arguments has no effect."""
        if self._installation:
            await self.claim(self._installation)
        async with self._links.channel() as channel:
            with broker_operation("declaring queues"):
                try:
                    async with asyncio.timeout(rabbit_link.TIMEOUT_SECONDS):
                        await declare(channel, self.topology)
                except ChannelPreconditionFailed as error:
                    raise TopologyError(
                        "a queue or exchange on the broker has different settings from the ones this release "
                        "declares. Delete it when it is empty, or remove the policy that changes it"
                    ) from error
        self.declared += 1

    async def claim(self, installation: str) -> None:
        """Reserve the virtual host, now and after every loss of the broker. Raises VirtualHostTakenError.

        The ID is stored as an exchange's alternate exchange, because RabbitMQ compares that argument on every
        declaration. Of two installations that start together, exactly one therefore succeeds.
        """
        self._installation = installation
        arguments: FieldTable = {"alternate-exchange": f"{INSTALLATION}.{installation}"}
        async with self._links.channel() as channel:
            with broker_operation("claiming the virtual host"):
                try:
                    async with asyncio.timeout(rabbit_link.TIMEOUT_SECONDS):
                        await channel.declare_exchange(
                            INSTALLATION, "fanout", durable=True, internal=True, arguments=arguments
                        )
                except ChannelPreconditionFailed as error:
                    raise VirtualHostTakenError(VIRTUAL_HOST_TAKEN) from error

    async def stop(self) -> None:
        """Close both connections."""
        await self._links.close()

    async def publish(self, messages: Sequence[Message]) -> None:
        """Publish in windows and wait for all confirms. Raises if a queue is full or the connection is lost."""
        if not messages:
            return
        async with self._with_topology():
            await self._publish_on_least_busy(messages)

    async def _publish_on_least_busy(self, messages: Sequence[Message]) -> None:
        index = self._busy.index(min(self._busy))
        self._busy[index] += 1
        try:
            await self._publish(index, messages)
        finally:
            self._busy[index] -= 1

    async def _publish(self, index: int, messages: Sequence[Message]) -> None:
        publisher = await self._get_publisher(index)
        try:
            with broker_operation("publishing"):
                await publisher.publish(messages, rabbit_link.TIMEOUT_SECONDS)
        except BrokerUnavailableError as error:
            # The outcome of the writes is unknown: abandon the channel, so that late confirms are ignored.
            if self._publishers[index] is publisher:
                self._publishers[index] = None
            if isinstance(error.__cause__, TimeoutError):
                await publisher.channel.link.abandon()
            await rabbit_link.close(publisher.channel)
            raise

    @asynccontextmanager
    async def subscribe(self, queue: str, *, prefetch: int, priority: int = 0) -> AsyncIterator[RabbitSubscription]:
        """Consume ``queue`` on a dedicated channel. Unacknowledged messages are requeued on exit."""
        subscription = RabbitSubscription(self._links, queue, prefetch, priority)
        async with self._with_topology(), aclosing(subscription):
            await subscription.open()
            yield subscription

    async def depth(self, queue: str) -> int:
        """Return the number of ready messages, using a passive declare."""
        async with self._with_topology(), self._links.channel() as channel:
            with broker_operation("reading the queue depth"):
                async with asyncio.timeout(rabbit_link.TIMEOUT_SECONDS):
                    declared_queue = await channel.declare_queue(queue, passive=True)
            return declared_queue.declaration_result.message_count or 0

    async def carry_over(self) -> bool:
        """Take a step of the broker's migration. Return whether it is complete."""
        return all([await self._migration.migrate(queue) for queue in self.topology.queues])

    async def knows(self, mark: str) -> bool:
        """Return whether the marker exchange that ``remember`` declared exists."""
        async with self._with_topology(), self._links.channel() as channel:
            with broker_operation("checking the marker exchange"):
                async with asyncio.timeout(rabbit_link.TIMEOUT_SECONDS):
                    try:
                        await channel.get_exchange(mark, ensure=True)
                    except (ChannelNotFoundEntity, ChannelAccessRefused):  # a user may see only its own marker
                        return False
                    return True

    async def remember(self, mark: str) -> None:
        """Declare an otherwise unused exchange as a marker."""
        async with self._with_topology(), self._links.channel() as channel:
            with broker_operation("declaring the marker exchange"):
                async with asyncio.timeout(rabbit_link.TIMEOUT_SECONDS):
                    await channel.declare_exchange(mark, "fanout", durable=True, internal=True)

    async def _get_publisher(self, index: int) -> Publisher:
        async with _lock_with_timeout(self._opening):
            publisher = self._publishers[index]
            if publisher is None or publisher.channel.is_closed or publisher.channel.link.is_closed:
                channel = await self._links.open_channel("publish", confirms=True)
                publisher = self._publishers[index] = Publisher(channel, self.topology)
            return publisher

    @asynccontextmanager
    async def _with_topology(self) -> AsyncIterator[None]:
        """Run a block that needs the topology, redeclaring it first if the previous operation failed."""
        self._needs_redeclare |= self._links.lost
        if self._needs_redeclare:
            async with _lock_with_timeout(self._declaring):
                if self._needs_redeclare:  # no other task has redeclared in the meantime
                    self._links.discard_lost()
                    await self.start()
                    self._needs_redeclare = False
        try:
            yield
        except (BrokerUnavailableError, UnroutableError):
            self._needs_redeclare = True
            raise


@asynccontextmanager
async def _lock_with_timeout(lock: asyncio.Lock) -> AsyncIterator[None]:
    """Acquire a lock with a timeout, so that callers do not queue behind an unresponsive broker."""
    with broker_operation("waiting for the broker"):
        async with asyncio.timeout(rabbit_link.TIMEOUT_SECONDS):
            await lock.acquire()
    try:
        yield
    finally:
        lock.release()


async def declare(channel: LinkChannel, topology: Topology) -> None:
    """Declare the topology. Raises ChannelPreconditionFailed if anything exists with different settings."""
    for exchange in topology.exchanges:
        await channel.declare_exchange(exchange, topology.kind(exchange), durable=True)
    if EVENTS in topology.exchanges:
        await _declare_event_filter(channel)
    for queue in topology.queues:
        dead = await channel.declare_queue(
            queue.dead,
            durable=True,
            arguments={
                "x-queue-type": "quorum",
                "x-max-length": DEAD_LENGTH,
                "x-overflow": "reject-publish",
                "x-delivery-limit": NO_DELIVERY_LIMIT,
            },
        )
        await dead.bind(DEAD, queue.dead_key)
        declared = await channel.declare_queue(
            queue.name,
            durable=True,
            arguments={
                "x-queue-type": "quorum",
                "x-max-length": topology.queue_length,
                # All three settings are needed for lossless dead-lettering. RabbitMQ's defaults can lose messages.
                "x-dead-letter-strategy": "at-least-once",
                "x-overflow": "reject-publish",
                "x-dead-letter-exchange": DEAD,
                "x-dead-letter-routing-key": queue.dead_key,
                "x-delivery-limit": DELIVERY_LIMIT,
            },
        )
        await _bind_queue(channel, topology, queue, declared)


async def _declare_event_filter(channel: LinkChannel) -> None:
    """Pass the events that are not marked as bundled to ``OWN_EVENTS``."""
    otherwise: FieldTable = {"alternate-exchange": OWN_EVENTS}
    await channel.declare_exchange(OWN_EVENTS, "topic", durable=True)
    dead_end = await channel.declare_exchange(BUNDLED_EVENTS, "fanout", durable=True, internal=True)
    event_filter = await channel.declare_exchange(
        EVENT_FILTER, "direct", durable=True, internal=True, arguments=otherwise
    )
    await dead_end.bind(EVENT_FILTER, BUNDLED_KEY)
    await event_filter.bind(EVENTS, "#")


async def _bind_queue(channel: LinkChannel, topology: Topology, queue: Queue, declared: AbstractQueue) -> None:
    filtered = FILTERED if EVENTS in topology.exchanges else frozenset()
    if any(binding.exchange in filtered for binding in queue.bindings):
        await declared.bind(OWN_EVENTS, format_queue_key(queue.name))
    event_filter = await channel.get_exchange(EVENT_FILTER, ensure=False)
    for binding in queue.bindings:
        for key in topology.keys(binding):
            if binding.exchange not in filtered:
                await declared.bind(binding.exchange, key)
                continue
            # A direct binding would deliver each event twice. It goes last, so a message always has a route.
            await declared.bind(OWN_EVENTS, key)
            if binding.exchange != EVENTS:  # the filter takes all events, but a direct exchange has no wildcard
                await event_filter.bind(binding.exchange, key)
            await declared.unbind(binding.exchange, key)
