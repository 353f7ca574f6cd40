"""Per-test queues, and helpers that wait for their messages."""

import asyncio
from collections.abc import Awaitable, Sequence
from unittest.mock import patch

import pytest

from shared.errors import BrokerUnavailableError
from shared.messaging import rabbit_link
from shared.messaging.broker import Broker, Subscription
from shared.messaging.message import Message
from shared.messaging.topology import DEAD, EVENTS, Binding, Queue, Topology
from tests.support.waiting import eventually

MAX_QUEUE_LENGTH = 2_500
WAIT_SECONDS = 25.0
"""Seconds after which a wait fails. Less than the client's own timeout of 30, which would otherwise hide a hang."""
QUIET_SECONDS = 0.3
"""How long to wait before concluding that nothing will arrive."""


def topology(name: str, length: int = MAX_QUEUE_LENGTH) -> Topology:
    """Return a test's queues.

    ``people`` gets person records and the test's events, ``all`` every record, ``deep`` three-word keys and locations,
    and ``idle`` nothing.
    """
    records = f"{name}.records"
    return Topology(
        exchanges=(records, EVENTS, DEAD),
        queues=(
            Queue(f"{name}.people", (Binding(records, "person.*"), Binding(EVENTS, f"{name}.*"))),
            Queue(f"{name}.all", (Binding(records, "#"),)),
            Queue(f"{name}.deep", (Binding(records, "*.*.*"), Binding(records, "location.#"))),
            Queue(f"{name}.idle", ()),
        ),
        queue_length=length,
    )


def keys(messages: Sequence[Message]) -> list[str]:
    return [message.routing_key for message in messages]


def ids(messages: Sequence[Message]) -> list[str]:
    return [message.message_id for message in messages]


async def take(subscription: Subscription, count: int) -> list[Message]:
    """Return the next ``count`` messages, however many calls that takes."""
    received: list[Message] = []
    async with asyncio.timeout(WAIT_SECONDS):
        while len(received) < count:
            received += await subscription.next(count - len(received), 0.05)
    return received


async def drain(broker: Broker, queue: str, count: int) -> list[Message]:
    """Consume and acknowledge ``count`` messages."""
    async with broker.subscribe(queue, prefetch=max(count, 1)) as subscription:
        received = await take(subscription, count)
        await subscription.ack()
    return received


async def assert_silent(subscription: Subscription) -> None:
    with pytest.raises(TimeoutError):
        async with asyncio.timeout(QUIET_SECONDS):
            await subscription.next(1, 0)


async def wait_for_depth(broker: Broker, queue: str, expected: int) -> None:
    """Wait for a queue depth. A broker may report it shortly after the acknowledgement."""
    await eventually(lambda: broker.depth(queue), lambda depth: depth == expected)


async def assert_unavailable(attempt: Awaitable[object]) -> None:
    """The attempt must fail as retryable instead of hanging. Calls that must succeed keep the full deadline."""
    with patch.object(rabbit_link, "TIMEOUT_SECONDS", 1.0), pytest.raises(BrokerUnavailableError):
        await asyncio.wait_for(attempt, WAIT_SECONDS)
