"""An in-memory broker for the embedded mode and for simulation tests.

It gives the real broker's guarantees and no more: at-least-once delivery, no order across consumers, and redelivery of
unacknowledged messages. A ``Chaos`` injects the seeded faults that those guarantees allow.
"""

import asyncio
import random
from collections import deque
from collections.abc import AsyncIterator, Callable, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, field

from shared.errors import BrokerRefusedError, BrokerUnavailableError, UnroutableError
from shared.messaging.message import Message
from shared.messaging.topology import DEAD, Topology


@dataclass(slots=True)
class Chaos:
    """Fault injection settings: probabilities between 0 and 1, drawn from ``seed``."""

    seed: int
    duplicate: float = 0.0
    reorder: float = 0.0
    lose_ack: float = 0.0
    dice: random.Random = field(init=False)

    def __post_init__(self) -> None:
        """Create the seeded random number generator."""
        self.dice = random.Random(self.seed)  # noqa: S311 - reproducible fault injection, not security

    def happens(self, share: float) -> bool:
        """Return True with probability ``share``, to decide whether to inject a fault."""
        return share > 0 and self.dice.random() < share


@dataclass(slots=True)
class _MemoryQueue:
    limit: int
    ready: deque[Message] = field(default_factory=deque)
    unacked: int = 0
    arrived: asyncio.Event = field(default_factory=asyncio.Event)


class MemorySubscription:
    """A consumer of one in-memory queue."""

    def __init__(self, broker: "MemoryBroker", queue: _MemoryQueue, prefetch: int) -> None:
        self._broker = broker
        self._queue = queue
        self._prefetch = prefetch
        self._unacked: list[Message] = []

    async def next(self, limit: int, wait: float) -> Sequence[Message]:
        """Return the ready messages, blocking only while there are none. ``wait`` is ignored."""
        del wait
        while not self._queue.ready or len(self._unacked) >= self._prefetch:
            self._queue.arrived.clear()
            self._broker.wake_idle()
            await self._queue.arrived.wait()
        self._broker.check()
        count = min(limit, self._prefetch - len(self._unacked), len(self._queue.ready))
        batch = [self._queue.ready.popleft() for _ in range(count)]
        self._unacked += batch
        self._queue.unacked += len(batch)
        return batch

    async def ack(self) -> None:
        """Acknowledge the delivered messages. If chaos loses an acknowledgement, the message is redelivered."""
        self._broker.check()
        lost = [
            m for m in self._unacked if self._broker.chaos and self._broker.chaos.happens(self._broker.chaos.lose_ack)
        ]
        self._queue.unacked -= len(self._unacked)
        self._unacked.clear()
        self._queue.arrived.set()  # wake a consumer that was at its prefetch limit
        self._broker.put_back(self._queue, lost)

    def close(self) -> None:
        """Requeue unacknowledged messages."""
        self._queue.unacked -= len(self._unacked)
        self._broker.put_back(self._queue, self._unacked)
        self._unacked = []


class MemoryBroker:
    """The broker protocol in memory. Setting ``down`` simulates an unavailable broker."""

    durable = False
    filters_events = False
    declared = 0

    def __init__(
        self,
        topology: Topology | None = None,
        chaos: Chaos | None = None,
        tap: Callable[[Message], None] = lambda _: None,
    ) -> None:
        self.topology = topology or Topology()
        self.chaos = chaos
        self._tap = tap
        self.down = False
        self._idle = asyncio.Event()
        self._queues: dict[str, _MemoryQueue] = {}

    async def start(self) -> None:
        """Create the queues. Nothing persists from previous runs."""
        for queue in self.topology.queues:
            self._queues.setdefault(queue.name, _MemoryQueue(self.topology.queue_length))
            self._queues.setdefault(queue.dead, _MemoryQueue(self.topology.queue_length))

    async def stop(self) -> None:
        """Nothing to disconnect."""

    async def publish(self, messages: Sequence[Message]) -> None:
        """Route each message to its bound queues. If any queue is full, nothing is published."""
        self.check()
        targets = [(message, self._targets(message)) for message in messages]
        if any(len(queue.ready) >= queue.limit for _, queues in targets for queue in queues):
            raise BrokerRefusedError("a queue is full, so publishing must wait for its consumer to catch up")
        for message, queues in targets:
            self._tap(message)
            for queue in queues:
                self._put(queue, message)
        await asyncio.sleep(0)

    @asynccontextmanager
    async def subscribe(self, queue: str, *, prefetch: int, priority: int = 0) -> AsyncIterator[MemorySubscription]:
        """Consume ``queue``. On exit, unacknowledged messages return to the front of the queue."""
        self.check()
        subscription = MemorySubscription(self, self._queues[queue], prefetch)
        try:
            yield subscription
        finally:
            subscription.close()

    async def depth(self, queue: str) -> int:
        """Return how many messages are ready in ``queue``."""
        return len(self._queues[queue].ready)

    async def carry_over(self) -> bool:
        """Return True, because an in-memory broker keeps nothing to migrate."""
        return True

    async def knows(self, mark: str) -> bool:
        """Return True: data loss is expected here, and unfinished work is resent on start."""
        return True

    async def remember(self, mark: str) -> None:
        """Nothing is kept."""

    async def idle(self) -> None:
        """Wait until every queue is empty and all deliveries are acknowledged."""
        while any(queue.ready or queue.unacked for queue in self._queues.values()):
            self._idle.clear()
            await self._idle.wait()

    def wake_idle(self) -> None:
        """Wake ``idle`` to check again, because a consumer found nothing to do."""
        self._idle.set()

    def check(self) -> None:
        """Raise BrokerUnavailableError if the broker is down."""
        if self.down:
            raise BrokerUnavailableError("the in-memory broker is down")

    def put_back(self, queue: _MemoryQueue, messages: Sequence[Message]) -> None:
        """Return messages to the front of a queue."""
        queue.ready.extendleft(reversed(messages))
        if messages:
            queue.arrived.set()

    def _targets(self, message: Message) -> list[_MemoryQueue]:
        if message.exchange == "":
            names: tuple[str, ...] = (message.routing_key,)
        else:
            names = self.topology.routes(message.exchange, message.routing_key)
        missing = [name for name in names if name not in self._queues]
        if missing or (not names and message.exchange == DEAD):
            raise UnroutableError(f"no queue for {message.routing_key!r}")
        return [self._queues[name] for name in names]

    def _put(self, queue: _MemoryQueue, message: Message) -> None:
        chaos = self.chaos
        copies = 2 if chaos and chaos.happens(chaos.duplicate) else 1
        for _ in range(copies):
            if chaos and queue.ready and chaos.happens(chaos.reorder):
                queue.ready.insert(chaos.dice.randrange(len(queue.ready) + 1), message)
            else:
                queue.ready.append(message)
        queue.arrived.set()
