"""The dead-letter queues of releases before 0.2, which were named for the routing key.

From RabbitMQ 4.0 on they drop letters after 20 deliveries. The settings of a queue cannot be changed, nor can a quorum
queue be deleted on condition that it is empty. So today's queue of another name is bound first, and the former one is
emptied into it and goes; what comes meanwhile comes to both, which does no harm.
"""

import asyncio
from collections.abc import Sequence
from time import monotonic
from typing import Final

from aio_pika.exceptions import ChannelNotFoundEntity

from shared.backoff import compute_backoff
from shared.errors import BridgeError
from shared.messaging import rabbit_link
from shared.messaging.broker import Broker
from shared.messaging.message import Message
from shared.messaging.rabbit_link import Links, talk
from shared.messaging.topology import DEAD, Queue

BATCH: Final = 500

PATIENCE: Final = 5.0
"""Seconds to wait for the next letter: another replica may have the last ones."""

LONGEST: Final = 60.0
"""Seconds after which moving letters pauses: that is a sign of life."""

REST: Final = 30.0
"""Seconds for which a former queue must have been empty before it goes: what a consumer had in hand may come back."""


PAUSE: Final = 60.0
"""Seconds until letters are tried again that could not be published; twice as long each time, up to ``LONGEST_PAUSE``.
Each attempt is a delivery, and brokers that are short of memory or disk may refuse for hours."""

LONGEST_PAUSE: Final = 3600.0


class Former:
    """The former dead-letter queues of one broker."""

    def __init__(self, links: Links, broker: Broker) -> None:
        self._links = links
        self._broker = broker
        self._empty_since: dict[str, float] = {}
        self._not_before = 0.0
        self._failures = 0

    async def carry_over(self, queue: Queue) -> bool:
        """Empty the former dead-letter queue of ``queue`` into today's and delete it; tell whether it is gone.

        It stays while anybody else consumes it, such as a console of the former release.
        """
        if monotonic() < self._not_before:
            return False
        waiting = await self._waiting(queue)
        if waiting:
            await self._move(queue)
        return waiting is None

    async def _waiting(self, queue: Queue) -> int | None:
        """Unbind the former queue and return how many letters wait in it; None when it is gone, now or since long."""
        async with self._links.channel() as channel:
            with talk("carrying dead letters over"):
                async with asyncio.timeout(rabbit_link.DEADLINE):
                    try:
                        former = await channel.declare_queue(queue.dead_key, passive=True)
                    except ChannelNotFoundEntity:
                        return None
                    await former.unbind(DEAD, queue.dead_key)
                    found = (await channel.declare_queue(queue.dead_key, passive=True)).declaration_result
                    if found.message_count or found.consumer_count:
                        self._empty_since.pop(queue.name, None)
                        return found.message_count or 0
                    if monotonic() - self._empty_since.setdefault(queue.name, monotonic()) < REST:
                        return 0
                    await former.delete(if_unused=False, if_empty=False)  # quorum queues know no conditions
                    return None

    async def _move(self, queue: Queue) -> None:
        """Move letters until no more come, by one consumer: each that ends gives back what it had in hand, and the
        broker drops a letter that was given back too often.
        """
        until = monotonic() + LONGEST
        async with self._broker.subscribe(queue.dead_key, prefetch=BATCH) as subscription:
            while monotonic() < until:
                try:
                    async with asyncio.timeout(PATIENCE):
                        letters = await subscription.next(BATCH, 0.1)
                except TimeoutError:
                    return
                await self._publish([letter.to("", queue.dead) for letter in letters])
                await subscription.ack()

    async def _publish(self, letters: Sequence[Message]) -> None:
        try:
            await self._broker.publish(letters)
        except BridgeError:
            self._not_before = monotonic() + compute_backoff(self._failures, PAUSE, LONGEST_PAUSE)
            self._failures += 1
            raise
        self._failures = 0
