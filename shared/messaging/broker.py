"""The broker port that every service uses, implemented for RabbitMQ and in memory (embedded mode).

Both pass the same conformance suite (``tests/integration/messaging/test_conformance.py``).
"""

from collections.abc import Sequence
from contextlib import AbstractAsyncContextManager
from typing import Protocol

from shared.messaging.message import Message


class Subscription(Protocol):
    """A consumer of one queue. Unacknowledged messages are requeued when it closes."""

    async def next(self, limit: int, wait: float) -> Sequence[Message]:
        """Return the next batch of between 1 and ``limit`` messages.

        Waits indefinitely for the first message, then up to ``wait`` seconds for more. Raises BrokerUnavailableError if
        the connection is lost, in which case unacknowledged messages are redelivered.
        """
        ...

    async def ack(self) -> None:
        """Acknowledge everything ``next`` has returned so far. Raises BrokerUnavailableError."""
        ...


class Broker(Protocol):
    """A message broker with at-least-once delivery and no ordering guarantee."""

    #: Whether confirmed messages survive a crash of this process. They do not in embedded mode, so there the outbox
    #: retains published messages until the run is idle.
    durable: bool

    #: The number of times the topology has been declared. It increases after each loss of the broker.
    declared: int

    #: Whether the bridge's own queues skip the events and records that are marked as ``bundled``.
    filters_events: bool

    async def start(self) -> None:
        """Connect and declare the topology.

        Raises BrokerUnavailableError, or TopologyError if the existing topology is unsafe.
        """
        ...

    async def stop(self) -> None:
        """Disconnect; unacknowledged messages go back to their queues."""
        ...

    async def publish(self, messages: Sequence[Message]) -> None:
        """Publish and wait until every message is confirmed.

        Raises BrokerUnavailableError or BrokerRefusedError (some or all may have been published: publish again). Raises
        UndeliverableError if retrying cannot help: UnroutableError if the broker lacks a queue that the topology has,
        or MessageTooLargeError.
        """
        ...

    def subscribe(self, queue: str, *, prefetch: int, priority: int = 0) -> AbstractAsyncContextManager[Subscription]:
        """Consume ``queue`` with at most ``prefetch`` unacknowledged messages.

        A broker may prefer the subscription with the highest ``priority`` that has room.
        """
        ...

    async def depth(self, queue: str) -> int:
        """Return the number of ready messages in ``queue``, excluding those already delivered."""
        ...

    async def carry_over(self) -> bool:
        """Take a step of the broker's migration. Return whether it is complete."""
        ...

    async def knows(self, mark: str) -> bool:
        """Return whether the broker still has a marker. A broker that was restored empty does not."""
        ...

    async def remember(self, mark: str) -> None:
        """Store a marker on the broker, which lasts as long as the broker's state."""
        ...
