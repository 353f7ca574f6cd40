"""Queries for the delivery queue.

A replica leases all of a channel's pending messages at once, which preserves their order.
"""

from collections.abc import Collection
from datetime import datetime, timedelta
from typing import Any, Final

from sqlalchemy import ColumnElement, Row, func, select, tuple_, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.schema import NOTICES
from shared.db import locks

LEASE: Final = timedelta(minutes=5)
"""The lease is renewed during delivery, so this is how long messages are delayed if a replica dies."""

ChannelId = tuple[str, str]
"""A (VPD, channel key) tuple."""

_CHANNEL: Final = tuple_(NOTICES.c.vpd, NOTICES.c.place)
_IS_WAITING: Final = NOTICES.c.next_at.is_not(None)


async def claim_due(
    connection: AsyncConnection, busy: Collection[ChannelId], now: datetime
) -> dict[ChannelId, list[Row[Any]]]:
    """Lease and return pending messages by channel, oldest first.

    Only channels that have a due message and are neither leased nor in ``busy`` are claimed.
    """
    due_channels = (
        select(NOTICES.c.vpd, NOTICES.c.place)
        .where(_IS_WAITING, _CHANNEL.not_in(list(busy)))
        .group_by(NOTICES.c.vpd, NOTICES.c.place)
        .having(func.min(NOTICES.c.next_at) <= now, ~func.bool_or(NOTICES.c.leased & (NOTICES.c.next_at > now)))
    )
    if not await locks.try_lock_for_transaction(connection, locks.NOTICE_CLAIMS):
        return {}
    lease = update(NOTICES).where(_IS_WAITING, _CHANNEL.in_(due_channels)).values(leased=True, next_at=now + LEASE)
    claimed: dict[ChannelId, list[Row[Any]]] = {}
    for row in sorted(await connection.execute(lease.returning(NOTICES)), key=lambda row: row.id):
        claimed.setdefault((row.vpd, row.place), []).append(row)
    return claimed


async def renew_lease(connection: AsyncConnection, channel: ChannelId, expires: datetime, now: datetime) -> bool:
    """Extend the lease that ends at ``expires``. Return False if another replica has taken the channel."""
    renewal = update(NOTICES).where(_is_leased_until(expires), _CHANNEL.in_([channel])).values(next_at=now + LEASE)
    return bool((await connection.execute(renewal)).rowcount)


async def release_leases(connection: AsyncConnection, channels: Collection[ChannelId], now: datetime) -> None:
    """Release the leases on these channels' messages and make them due immediately."""
    is_ours = NOTICES.c.leased & _IS_WAITING & _CHANNEL.in_(list(channels))
    await connection.execute(update(NOTICES).where(is_ours).values(leased=False, next_at=now))


async def retry_now(connection: AsyncConnection, channel: ChannelId, now: datetime) -> None:
    """End the backoff of a channel's waiting messages."""
    is_backing_off = ~NOTICES.c.leased & _IS_WAITING & _CHANNEL.in_([channel])
    await connection.execute(update(NOTICES).where(is_backing_off).values(next_at=now))


async def update_message(connection: AsyncConnection, message: Row[Any], expires: datetime, **values: Any) -> bool:  # noqa: ANN401 - columns
    """Record an attempt's outcome and release the message. Return False if another replica has taken it."""
    is_ours = (NOTICES.c.vpd == message.vpd) & (NOTICES.c.id == message.id) & _is_leased_until(expires)
    return bool((await connection.execute(update(NOTICES).where(is_ours).values(leased=False, **values))).rowcount)


def _is_leased_until(expires: datetime) -> ColumnElement[bool]:
    """Tell a lease from its successor, which cannot have begun before ``expires``."""
    return NOTICES.c.leased & (NOTICES.c.next_at < expires + LEASE)
