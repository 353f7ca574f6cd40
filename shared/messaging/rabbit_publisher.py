"""Publishes windows of messages over one channel: one write for many messages, with confirms matched by tag.

The client library publishes message by message, with a future, a queue entry and several lookups for each, which costs
more than the broker's own work. ``docs/adr/0012-whole-windows-in-one-write.md`` lists the library internals used here.
"""

import asyncio
from collections.abc import Sequence
from operator import attrgetter
from typing import Final

from aio_pika.exceptions import ChannelPreconditionFailed
from aiormq.abc import ChannelFrame
from pamqp.body import ContentBody
from pamqp.commands import Basic
from pamqp.header import ContentHeader

from shared.errors import BrokerRefusedError, BrokerUnavailableError, MessageTooLargeError, UnroutableError
from shared.messaging.confirms import ConfirmTracker, PublishWindow
from shared.messaging.frames import FrameEncoder
from shared.messaging.message import Message
from shared.messaging.rabbit_link import LinkChannel
from shared.messaging.topology import DEAD, OWN_EVENTS, Topology

MAX_WINDOW_MESSAGES: Final = 500
"""The maximum number of messages in one write."""

MAX_WINDOW_BYTES: Final = 512 * 1024
"""A window is written once it reaches this size, even if it has room for more messages."""

MAX_WINDOWS_IN_FLIGHT: Final = 4
"""Unconfirmed windows. More would only delay confirms, not raise throughput."""

MIN_EVENTS_PER_PROBE: Final = 100
"""With fewer bundled events of each kind, publishing them all is quicker than finding out whether anyone subscribes."""

_get_kind: Final = attrgetter("type", "vpd", "stream", "file")
"""What a subscriber can select events by: the routing key, or the headers that a file's events share."""

_TOO_LARGE: Final = "message size"
"""Part of RabbitMQ's close reason for an oversized message. The reply code alone is ambiguous."""


class Publisher:
    """Publishes over a dedicated channel in confirm mode. Several tasks may publish concurrently."""

    def __init__(self, channel: LinkChannel, topology: Topology) -> None:
        self.channel = channel
        self._raw_channel = channel.raw_channel
        self._topology = topology
        self._frames = FrameEncoder(
            self._raw_channel.number, self._raw_channel.connection.connection_tune.frame_max or 0, self._is_mandatory
        )
        self._confirms = ConfirmTracker()
        self._window_slots = asyncio.Semaphore(MAX_WINDOWS_IN_FLIGHT)
        self._writing = asyncio.Lock()
        self._returned: Basic.Return | None = None
        self._forward_frame = self._raw_channel.frames.put
        self._raw_channel.frames.put = self._intercept_frame  # type: ignore[assignment, method-assign]
        channel.on_closed(lambda _: self._confirms.fail_all())

    async def publish(self, messages: Sequence[Message], deadline: float) -> None:
        """Publish messages and wait until the broker has confirmed them all.

        Raises TimeoutError if writing a window or receiving its confirms takes longer than ``deadline`` seconds. Also
        raises BrokerRefusedError, UndeliverableError, or BrokerUnavailableError if the channel has closed.
        """
        windows: list[PublishWindow] = []
        start = await self._skip_unsubscribed(messages, deadline)
        while start < len(messages) and not any(window.failed for window in windows):
            window, payload = self._marshal(messages, start)
            async with asyncio.timeout(deadline):
                windows.append(await self._write(window, payload))
            start += len(window)
        for sent in windows:
            async with asyncio.timeout(deadline):
                await sent.done.wait()
        if any(window.lost for window in windows):
            self._raise_if_too_large()
        _raise_for_failures(windows)

    async def _skip_unsubscribed(self, messages: Sequence[Message], deadline: float) -> int:
        """Return how many of the first messages need no more publishing.

        Bundled events are published singly only for other subscribers, and usually there are none. So the first event
        of each kind goes alone, and if the broker returns it, the others of that kind are left out. Once one has been
        routed, everything after it is published, which keeps the order.
        """
        if not all(message.bundled for message in messages):
            return 0
        first_of_kind: dict[object, int] = {}
        for index, message in enumerate(messages):
            first_of_kind.setdefault(_get_kind(message), index)
        if len(messages) < MIN_EVENTS_PER_PROBE * len(first_of_kind):
            return 0
        for index in first_of_kind.values():
            if await self._publish_probe(messages[index], deadline):
                return index + 1
        return len(messages)

    async def _publish_probe(self, event: Message, deadline: float) -> bool:
        """Publish one bundled event, and return False if the broker had no queue for it."""
        async with asyncio.timeout(deadline):
            window = await self._write([event], self._frames.encode(event, is_probe=True))
            await window.done.wait()
        if window.unroutable:
            return False
        if window.lost:
            self._raise_if_too_large()
        _raise_for_failures([window])
        return True

    def _marshal(self, messages: Sequence[Message], start: int) -> tuple[Sequence[Message], bytes]:
        """Return the messages from ``start`` that fit in one write, and their encoded frames."""
        parts: list[bytes] = []
        size = 0
        for message in messages[start : start + MAX_WINDOW_MESSAGES]:
            parts.append(self._frames.encode(message))
            size += len(parts[-1])
            if size >= MAX_WINDOW_BYTES:
                break
        return messages[start : start + len(parts)], b"".join(parts)

    async def _write(self, window: Sequence[Message], payload: bytes) -> PublishWindow:
        """Write a window once a slot is free and the broker is not blocking publishers."""
        await self._window_slots.acquire()
        try:
            async with self._writing:
                await self._wait_until_unblocked()
                # Never awaited. It makes the library's writer drain the socket after writing the bytes.
                drained = self._raw_channel.loop.create_future()
                await self._raw_channel.write_queue.put(ChannelFrame(payload, should_close=False, drain_future=drained))
                # Do not await between the write and this call, because delivery tags are assigned in write order.
                return self._confirms.record_sent(window, self._window_slots.release)
        except BaseException:
            self._window_slots.release()
            raise

    async def _wait_until_unblocked(self) -> None:
        """Wait while the broker is blocking publishers because it is low on memory or disk."""
        await self._raw_channel.connection.ready()
        if self.channel.is_closed:
            raise BrokerUnavailableError("the publishing channel was closed")

    async def _intercept_frame(self, received: tuple[int, object]) -> None:
        """Intercept a frame from the connection's reader: handle confirms and returns, and forward the rest."""
        frame = received[1]
        if isinstance(frame, Basic.Ack | Basic.Nack):
            acked = isinstance(frame, Basic.Ack)
            self._confirms.record_confirm(frame.delivery_tag or 0, multiple=bool(frame.multiple), acked=acked)
        elif isinstance(frame, Basic.Return):
            self._returned = frame
        elif isinstance(frame, ContentHeader) and self._returned is not None:
            returned = self._returned
            self._confirms.record_return(
                returned.exchange or "", returned.routing_key or "", frame.properties.message_id or ""
            )
        elif not isinstance(frame, ContentBody):
            await self._forward_frame(received)

    def _raise_if_too_large(self) -> None:
        """Raise MessageTooLargeError if that is why the broker closed the channel, as it is not transient."""
        closing = self._raw_channel.closing
        why = closing.exception() if closing.done() and not closing.cancelled() else None
        if isinstance(why, ChannelPreconditionFailed) and _TOO_LARGE in str(why):
            raise MessageTooLargeError(
                "the message is too large for the broker. Increase max_message_size in the RabbitMQ settings"
            )

    def _is_mandatory(self, exchange: str, routing_key: str) -> bool:
        """Return whether a message must be routable. An event may have no subscriber; all else was declared."""
        return exchange in ("", DEAD, OWN_EVENTS) or bool(self._topology.routes(exchange, routing_key))


def _raise_for_failures(windows: Sequence[PublishWindow]) -> None:
    if any(window.lost for window in windows):
        raise BrokerUnavailableError("the connection was lost before all messages were confirmed")
    if any(window.unroutable for window in windows):
        raise UnroutableError("the broker has no queue for a message that this release sends")
    if any(window.refused for window in windows):
        raise BrokerRefusedError("a queue is full, so publishing must wait for its consumer to catch up")
