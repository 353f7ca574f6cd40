"""Migrates the dead-letter queues of releases before 0.2, which were named after the routing key.

From RabbitMQ 4.0 they drop messages after 20 deliveries. A queue's settings cannot be changed, and a quorum queue
cannot be deleted conditionally. So the new queue is bound first, then the legacy one is drained into it and deleted.
Messages that arrive meanwhile go to both, which is harmless.
"""

import asyncio
from collections.abc import Sequence
from time import monotonic
from typing import Final

from aio_pika.exceptions import ChannelNotFoundEntity

from shared.common.backoff import compute_backoff
from shared.errors import BridgeError
from shared.messaging import rabbit_link
from shared.messaging.broker import Broker
from shared.messaging.message import Message
from shared.messaging.rabbit_link import ConnectionPool, broker_operation
from shared.messaging.topology import DEAD, Queue

BATCH_SIZE: Final = 500

RECEIVE_TIMEOUT_SECONDS: Final = 5.0
"""Seconds to wait for the next dead letter: another replica may have the last ones."""

MAX_MOVE_SECONDS: Final = 60.0
"""Seconds after which moving pauses, to report liveness."""

MIN_EMPTY_SECONDS: Final = 30.0
"""Seconds that a legacy queue must stay empty before deletion, because in-flight messages may be requeued."""


INITIAL_BACKOFF_SECONDS: Final = 60.0
"""Initial retry delay after a failed publish, doubling up to ``MAX_BACKOFF_SECONDS``.

Each attempt counts as a delivery, and a broker that is short of memory or disk may refuse for hours.
"""

MAX_BACKOFF_SECONDS: Final = 3600.0


class QueueMigration:
    """Migrates the legacy dead-letter queues of one broker."""

    def __init__(self, links: ConnectionPool, broker: Broker) -> None:
        self._links = links
        self._broker = broker
        self._empty_since: dict[str, float] = {}
        self._not_before = 0.0
        self._failures = 0

    async def migrate(self, queue: Queue) -> bool:
        """Drain a legacy dead-letter queue into the current one and delete it. Return whether it is gone.

        It stays while it has another consumer, such as another replica of the console.
        """
        if monotonic() < self._not_before:
            return False
        waiting = await self._unbind_and_count(queue)
        if waiting:
            await self._move(queue)
        return waiting is None

    async def _unbind_and_count(self, queue: Queue) -> int | None:
        """Unbind the legacy queue and return its message count, or None if it no longer exists."""
        async with self._links.channel() as channel:
            with broker_operation("migrating dead letters"):
                async with asyncio.timeout(rabbit_link.TIMEOUT_SECONDS):
                    try:
                        legacy = await channel.declare_queue(queue.dead_key, passive=True)
                    except ChannelNotFoundEntity:
                        return None
                    await legacy.unbind(DEAD, queue.dead_key)
                    declaration = (await channel.declare_queue(queue.dead_key, passive=True)).declaration_result
                    if declaration.message_count or declaration.consumer_count:
                        self._empty_since.pop(queue.name, None)
                        return declaration.message_count or 0
                    if monotonic() - self._empty_since.setdefault(queue.name, monotonic()) < MIN_EMPTY_SECONDS:
                        return 0
                    # quorum queues do not support conditional deletes
                    await legacy.delete(if_unused=False, if_empty=False)
                    return None

    async def _move(self, queue: Queue) -> None:
        """Move dead letters until no more arrive, using a single consumer.

        Closing a consumer requeues its in-flight messages, and the broker drops those requeued too often.
        """
        until = monotonic() + MAX_MOVE_SECONDS
        async with self._broker.subscribe(queue.dead_key, prefetch=BATCH_SIZE) as subscription:
            while monotonic() < until:
                try:
                    async with asyncio.timeout(RECEIVE_TIMEOUT_SECONDS):
                        dead_letters = await subscription.next(BATCH_SIZE, 0.1)
                except TimeoutError:
                    return
                await self._publish([dead_letter.to("", queue.dead) for dead_letter in dead_letters])
                await subscription.ack()

    async def _publish(self, dead_letters: Sequence[Message]) -> None:
        try:
            await self._broker.publish(dead_letters)
        except BridgeError:
            self._not_before = monotonic() + compute_backoff(
                self._failures, INITIAL_BACKOFF_SECONDS, MAX_BACKOFF_SECONDS
            )
            self._failures += 1
            raise
        self._failures = 0
