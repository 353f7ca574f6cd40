"""Tracks publisher confirms. Bookkeeping only: nothing here waits or writes."""

import asyncio
from collections import deque
from collections.abc import Callable, Sequence

from shared.messaging.message import Message


class PublishWindow:
    """Messages that were written together. ``done`` is set once all are confirmed, rejected or lost."""

    def __init__(self, messages: Sequence[Message], first: int, on_done: Callable[[], None]) -> None:
        self.done = asyncio.Event()
        self.first = first
        self.refused = False
        """The broker rejected one of them: a queue is full."""
        self.unroutable = False
        """The broker returned a message because no queue is bound for it."""
        self.lost = False
        """The channel closed before all were confirmed."""
        self.size = len(messages)
        self._messages = messages
        self._on_done = on_done
        self._unconfirmed = set(range(first, first + len(messages)))

    @property
    def failed(self) -> bool:
        """Whether any message is known to have failed."""
        return self.refused or self.unroutable or self.lost

    def record_confirm(self, tag: int, *, multiple: bool, acked: bool) -> None:
        """Record an ack or nack for the message ``tag`` and, with ``multiple``, all before it."""
        confirmed = (
            {pending_tag for pending_tag in self._unconfirmed if pending_tag <= tag}
            if multiple
            else self._unconfirmed & {tag}
        )
        self._unconfirmed -= confirmed
        self.refused |= bool(confirmed) and not acked
        if not self._unconfirmed:
            self._finish()

    def mark_lost(self) -> None:
        """Mark the unconfirmed messages as lost."""
        self.lost = bool(self._unconfirmed)
        self._unconfirmed.clear()
        self._finish()

    def contains(self, exchange: str, routing_key: str, message_id: str) -> bool:
        """Return whether the window contains this message."""
        return any(
            (message.message_id, message.routing_key, message.exchange) == (message_id, routing_key, exchange)
            for message in self._messages
        )

    def _finish(self) -> None:
        if not self.done.is_set():
            self.done.set()
            self._on_done()


class ConfirmTracker:
    """The windows in flight on one channel, oldest first. Tags number its messages from 1."""

    def __init__(self) -> None:
        self._windows: deque[PublishWindow] = deque()
        self._next_tag = 1

    def record_sent(self, messages: Sequence[Message], on_done: Callable[[], None]) -> PublishWindow:
        """Record that these messages were written, in this order, after all earlier ones."""
        window = PublishWindow(messages, self._next_tag, on_done)
        self._next_tag += len(messages)
        self._windows.append(window)
        return window

    def record_confirm(self, tag: int, *, multiple: bool, acked: bool) -> None:
        """Record an ack (``acked``) or a nack. Tag 0 with ``multiple`` covers everything written."""
        last = tag or self._next_tag - 1
        for window in self._windows:
            if window.first > last:
                break
            window.record_confirm(last, multiple=multiple, acked=acked)
        while self._windows and self._windows[0].done.is_set():
            self._windows.popleft()

    def record_return(self, exchange: str, routing_key: str, message_id: str) -> None:
        """Record an unroutable message that the broker returned. The broker still confirms it afterwards."""
        for window in self._windows:
            if not window.unroutable and window.contains(exchange, routing_key, message_id):
                window.unroutable = True

    def fail_all(self) -> None:
        """Fail all unconfirmed windows, because the channel has closed."""
        while self._windows:
            self._windows.popleft().mark_lost()
