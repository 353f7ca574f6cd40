"""Consumes one RabbitMQ queue.

The client library starts a task for each delivery and decodes it in full. This module instead buffers raw deliveries
from the connection's byte stream and decodes them in batches. See ``docs/adr/0012-whole-windows-in-one-write.md``.
"""

import asyncio
from collections import deque
from collections.abc import Sequence
from contextlib import suppress
from typing import Final

from aio_pika.abc import AbstractQueue

from shared.errors import BrokerUnavailableError
from shared.messaging import rabbit_link, wire
from shared.messaging.deliveries import Delivery
from shared.messaging.message import Message
from shared.messaging.rabbit_link import ConnectionPool, LinkChannel

MAX_SILENCE_SECONDS: Final = 60.0
"""A consumer that receives nothing for this long subscribes again on a new channel.

It cannot tell an empty queue from a node that has lost its consumer, its deliveries or its cluster. Closing the channel
requeues whatever the broker believes it delivered, and subscribing succeeds only if the queue has a majority.
"""

MAX_BATCH_BYTES: Final = 8 * 1024 * 1024
"""A batch ends at this size, because a backlog of bundles would take too much memory to unpack at once."""


class RabbitSubscription:
    """A consumer with a dedicated channel."""

    def __init__(self, links: ConnectionPool, queue: str, prefetch: int, priority: int = 0) -> None:
        self._priority = priority
        self._links = links
        self._queue_name = queue
        self._max_prefetch = prefetch
        self._channel: LinkChannel | None = None
        self._queue: AbstractQueue | None = None
        self._buffer: deque[Delivery] = deque()
        self._changed = asyncio.Event()
        self._ended = True
        self._consumer = ""
        self._last_tag = self._unacked = self._prefetch = 0

    async def open(self) -> None:
        """Start consuming with a prefetch of 1, because the broker counts deliveries when a process dies.

        With a large prefetch, a message that crashes the process would take the others with it to the dead letters. So
        the prefetch opens fully once a first-time delivery arrives, and otherwise doubles each time redelivered
        messages are acknowledged.
        """
        channel = self._channel = await self._links.open_channel("consume", confirms=False)

        def take(delivery: Delivery) -> None:
            if channel is self._channel:
                self._buffer.append(delivery)
                self._changed.set()

        def end(_: object) -> None:
            if channel is self._channel:
                self._ended = True
                self._changed.set()

        self._ended, self._consumer, self._prefetch = False, "", 0
        channel.set_delivery_handler(take)
        channel.on_closed(end)
        # Without this, a consumer whose queue was deleted would wait on a healthy channel.
        channel.raw_channel.on_consumer_cancel_callbacks.add(end)
        with rabbit_link.broker_operation("consuming"):
            self._queue = await channel.get_queue(self._queue_name, ensure=False)
        await self._raise_prefetch(1)

    async def aclose(self) -> None:
        """Close the channel, which requeues its unacknowledged messages."""
        channel, self._channel, self._ended = self._channel, None, True
        self._buffer.clear()
        if channel is not None:
            await rabbit_link.close_channel(channel)

    async def next(self, limit: int, wait: float) -> Sequence[Message]:
        """Return the next batch; see ``Subscription.next``. A cancelled call consumes no messages."""
        if self._last_tag:  # the caller is fetching more before acknowledging
            await self._raise_prefetch(self._max_prefetch)
        await self._wait_for_first_delivery()
        if not self._buffer[0].redelivered:
            await self._raise_prefetch(self._max_prefetch)
        with suppress(TimeoutError):
            async with asyncio.timeout(wait):
                await self._wait_for_deliveries(limit)
        batch = self._take_batch(limit)
        self._last_tag = batch[-1].tag
        self._unacked += len(batch)
        return [wire.from_frames(delivery.method, delivery.content, delivery.body) for delivery in batch]

    def _take_batch(self, limit: int) -> list[Delivery]:
        batch: list[Delivery] = []
        size = 0
        while self._buffer and len(batch) < limit and size < MAX_BATCH_BYTES:
            batch.append(self._buffer.popleft())
            size += len(batch[-1].body)
        return batch

    async def ack(self) -> None:
        """Acknowledge all messages returned so far, using a single frame."""
        if (
            not self._last_tag or self._channel is None
        ):  # tag 0 would acknowledge everything, and repeating a tag is an error
            return
        with rabbit_link.broker_operation("acknowledging"):
            async with asyncio.timeout(rabbit_link.TIMEOUT_SECONDS):
                await self._channel.raw_channel.basic_ack(self._last_tag, multiple=True)
        self._last_tag = self._unacked = 0
        await self._raise_prefetch(2 * self._prefetch)

    async def _raise_prefetch(self, count: int) -> None:
        """Raise the prefetch limit, which needs a new consumer each time."""
        count = min(count, self._max_prefetch)
        if count <= self._prefetch or self._queue is None or self._channel is None:
            return
        with rabbit_link.broker_operation("consuming"):
            async with asyncio.timeout(rabbit_link.TIMEOUT_SECONDS):
                if self._consumer:
                    await self._queue.cancel(self._consumer)
                # In-flight messages belong to the previous consumer and do not count against the new one.
                await self._channel.set_qos(prefetch_count=count - self._unacked - len(self._buffer))
                # Deliveries bypass the library, so this callback is never invoked.
                self._consumer = await self._queue.consume(
                    _unreachable_callback, arguments={"x-priority": self._priority}
                )
        self._prefetch = count

    async def _wait_for_first_delivery(self) -> None:
        """Wait for a delivery, replacing a channel that is silent while the caller holds none of its messages."""
        while not self._buffer:
            with suppress(TimeoutError):
                async with asyncio.timeout(None if self._last_tag else MAX_SILENCE_SECONDS):
                    await self._wait_for_deliveries(1)
            if not self._buffer:
                await self.aclose()
                await self.open()

    async def _wait_for_deliveries(self, count: int) -> None:
        """Wait until ``count`` deliveries are buffered. Raises BrokerUnavailableError if the consumer has ended."""
        while len(self._buffer) < count:
            if self._ended:
                raise BrokerUnavailableError("the consumer's channel was closed")
            self._changed.clear()
            await self._changed.wait()


async def _unreachable_callback(_: object) -> None:
    raise AssertionError("a delivery unexpectedly reached the client library")
