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
        """Return the next batch: up to ``limit`` messages, at least one.

        Waits for a first message as long as it takes, then at most ``wait`` seconds for more.
        Raises BrokerUnavailableError when the connection is lost; unacknowledged messages are then redelivered.
        """
        ...

    async def ack(self) -> None:
        """Acknowledge everything ``next`` has returned so far. Raises BrokerUnavailableError."""
        ...


class Broker(Protocol):
    """Carries messages at least once, in no promised order."""

    #: Whether a confirmed message survives the death of this process. The embedded mode's does not, so its
    #: outbox keeps what it published until the run is idle.
    durable: bool

    #: How often exchanges and queues were declared: after each loss of the broker once more.
    declared: int

    async def start(self) -> None:
        """Connect and declare the topology. Raises BrokerUnavailableError, or TopologyError when unsafe."""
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

    def subscribe(self, queue: str, *, prefetch: int) -> AbstractAsyncContextManager[Subscription]:
        """Consume ``queue`` with at most ``prefetch`` unacknowledged messages."""
        ...

    async def depth(self, queue: str) -> int:
        """Return how many messages wait in ``queue``, those already handed out not counted."""
        ...

    async def carry_over(self) -> bool:
        """Migrate messages from earlier releases' queues. Return whether none are left."""
        ...

    async def knows(self, mark: str) -> bool:
        """Return whether the broker still has a marker. A broker that was restored empty does not."""
        ...

    async def remember(self, mark: str) -> None:
        """Store a marker on the broker, which lasts as long as the broker's state."""
        ...
