"""Consumes one RabbitMQ queue.

The client library starts a task for each delivery and decodes it in full. This module instead buffers raw deliveries
from the connection's byte stream and decodes them in batches. See ``docs/adr/0012-whole-windows-in-one-write.md``.
"""

import asyncio
from collections import deque
from collections.abc import Sequence
from contextlib import suppress

from aio_pika.abc import AbstractQueue

from shared.errors import BrokerUnavailableError
from shared.messaging import rabbit_link, wire
from shared.messaging.deliveries import Delivery
from shared.messaging.message import Message
from shared.messaging.rabbit_link import LinkChannel


class RabbitSubscription:
    """A consumer with a dedicated channel."""

    def __init__(self, channel: LinkChannel) -> None:
        self._channel = channel
        self._buffer: deque[Delivery] = deque()
        self._changed = asyncio.Event()
        self._ended = False
        self._last_tag = 0
        self._queue: AbstractQueue | None = None
        self._consumer = ""
        self._unacked = self._prefetch = self._max_prefetch = 0
        channel.set_delivery_handler(self.take)
        channel.on_closed(self._end)
        # Without this, a consumer whose queue was deleted would wait forever on a healthy channel.
        channel.raw_channel.on_consumer_cancel_callbacks.add(self._end)

    async def consume(self, queue: str, prefetch: int) -> None:
        """Start consuming with a prefetch of 1, because the broker counts deliveries when a process dies.

        With a large prefetch, a message that crashes the process would take the others with it to the dead letters. So
        the prefetch opens fully once a first-time delivery arrives, and otherwise doubles each time redelivered
        messages are acknowledged.
        """
        self._queue = await self._channel.get_queue(queue, ensure=False)
        self._max_prefetch = prefetch
        await self._raise_prefetch(1)

    def take(self, delivery: Delivery) -> None:
        """Buffer a new delivery."""
        self._buffer.append(delivery)
        self._changed.set()

    async def next(self, limit: int, wait: float) -> Sequence[Message]:
        """Return the next batch; see ``Subscription.next``. A cancelled call consumes no messages."""
        if self._last_tag:  # the caller is fetching more before acknowledging
            await self._raise_prefetch(self._max_prefetch)
        await self._wait_for_deliveries(1)
        if not self._buffer[0].redelivered:
            await self._raise_prefetch(self._max_prefetch)
        with suppress(TimeoutError):
            async with asyncio.timeout(wait):
                await self._wait_for_deliveries(limit)
        batch = [self._buffer.popleft() for _ in range(min(limit, len(self._buffer)))]
        self._last_tag = batch[-1].tag
        self._unacked += len(batch)
        return [wire.from_frames(delivery.method, delivery.content, delivery.body) for delivery in batch]

    async def ack(self) -> None:
        """Acknowledge all messages returned so far, using a single frame."""
        if not self._last_tag:  # tag 0 would acknowledge everything, and repeating a tag is an error
            return
        with rabbit_link.broker_operation("acknowledging"):
            async with asyncio.timeout(rabbit_link.TIMEOUT_SECONDS):
                await self._channel.raw_channel.basic_ack(self._last_tag, multiple=True)
        self._last_tag = self._unacked = 0
        await self._raise_prefetch(2 * self._prefetch)

    async def _raise_prefetch(self, count: int) -> None:
        """Raise the prefetch limit, which needs a new consumer each time."""
        count = min(count, self._max_prefetch)
        if count <= self._prefetch or self._queue is None:
            return
        with rabbit_link.broker_operation("consuming"):
            async with asyncio.timeout(rabbit_link.TIMEOUT_SECONDS):
                if self._consumer:
                    await self._queue.cancel(self._consumer)
                # In-flight messages belong to the previous consumer and do not count against the new one.
                await self._channel.set_qos(prefetch_count=count - self._unacked - len(self._buffer))
                # Deliveries bypass the library, so this callback is never invoked.
                self._consumer = await self._queue.consume(_unreachable_callback)
        self._prefetch = count

    async def _wait_for_deliveries(self, count: int) -> None:
        """Wait until ``count`` deliveries are buffered. Raises BrokerUnavailableError if the consumer has ended."""
        while len(self._buffer) < count:
            if self._ended:
                raise BrokerUnavailableError("the consumer's channel was closed")
            self._changed.clear()
            await self._changed.wait()

    def _end(self, _: object) -> None:
        self._ended = True
        self._changed.set()


async def _unreachable_callback(_: object) -> None:
    raise AssertionError("a delivery unexpectedly reached the client library")
