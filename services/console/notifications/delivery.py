"""Delivers queued messages once to each recipient, in order within a channel and in parallel across channels."""

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any, Final
from uuid import uuid4

import structlog
from sqlalchemy import Row

from services.console.notifications import health, queue
from services.console.notifications.channels.failures import DeliveryFailure
from services.console.notifications.channels.login_backoff import LoginBackoff
from services.console.notifications.failure_codes import ACCESS_CODES
from services.console.notifications.messages import NotificationText
from services.console.notifications.queue import ChannelId
from services.console.notifications.recipients import HOSTING, Channel, list_channels
from services.console.notifications.sending import ChannelSender, Results
from shared.common.backoff import compute_backoff
from shared.common.fencing import fenced_by
from shared.common.transient_errors import get_error_code, is_transient
from shared.config import BridgeConfig
from shared.db.conditions import ALWAYS, has_rows
from shared.db.unit_of_work import UnitOfWorkFactory

FIRST_BACKOFF_SECONDS: Final = 60
MAX_BACKOFF_SECONDS: Final = 3600

MAX_ACCESS_BACKOFF_SECONDS: Final = 300
"""For e-mail, so that a new password is soon noticed. ``LoginBackoff`` keeps these retries from the server."""

MAX_AGE: Final = timedelta(days=7)
"""Older messages are dropped, because later summaries cover anything that is still relevant."""

MAX_AGE_WITHOUT_ACCESS: Final = timedelta(days=30)
"""For a message that waited for a secret, which can take longer to replace. Daily summaries still end after a week."""

LEASE_MARGIN: Final = timedelta(seconds=30)
"""Nothing is sent this close to the end of a lease, because replicas' clocks differ."""

SHUTDOWN_GRACE_SECONDS: Final = 5.0

log = structlog.get_logger(__name__)


@dataclass(frozen=True, slots=True)
class _Retry:
    at: datetime
    code: str


class Dispatcher:
    """Runs one task per channel with due messages, so that a slow channel does not delay the others."""

    def __init__(self, work: UnitOfWorkFactory, config: BridgeConfig) -> None:
        self._work = work
        self._login_backoff = LoginBackoff(work.clock)
        self._sender = ChannelSender(config.console, self._login_backoff)
        self.has_lacked_access = False
        """Whether a delivery has failed with one of ``ACCESS_CODES``."""
        self._channels = {(channel.vpd, channel.key): channel for channel in list_channels(config)}
        self._tasks: dict[ChannelId, asyncio.Task[None]] = {}
        self._expires: dict[ChannelId, datetime] = {}
        """When this process's last lease on each channel ends."""

    def get_condition(self) -> str:
        """Return the SQL condition under which ``start_due`` has a delivery to start or a lease to renew."""
        return ALWAYS if self._tasks else has_rows("console.notices", "next_at <= :now")

    async def start_due(self) -> int:
        """Start delivering due messages in the background and return their count."""
        self._tasks = {channel_id: task for channel_id, task in self._tasks.items() if not task.done()}
        for channel_id in list(self._tasks):
            await self._renew_lease(channel_id)
        now = self._work.clock.now()
        async with self._work.engine.begin() as connection:
            claimed = await queue.claim_due(connection, self._tasks, now)
        for channel_id, messages in claimed.items():
            self._expires[channel_id] = now + queue.LEASE
            self._tasks[channel_id] = asyncio.create_task(self._deliver(channel_id, messages))
        return sum(map(len, claimed.values()))

    async def wait(self) -> None:
        """Wait for in-progress deliveries to finish."""
        await asyncio.gather(*self._tasks.values())

    async def close(self) -> None:
        """Wait briefly for running deliveries, then leave their messages for the next process to claim."""
        if not self._tasks:
            return
        await asyncio.wait(self._tasks.values(), timeout=SHUTDOWN_GRACE_SECONDS)
        cancelled = [
            channel_id for channel_id, task in self._tasks.items() if task.cancel() and self._has_lease(channel_id)
        ]
        await asyncio.gather(*self._tasks.values(), return_exceptions=True)
        if cancelled:
            async with self._work.engine.begin() as connection:
                await queue.release_leases(connection, cancelled, self._work.clock.now())

    async def release_all(self) -> None:
        """Release the leases left by a killed run.

        Call this only if no other process is using the database.
        """
        async with self._work.engine.begin() as connection:
            await queue.release_leases(connection, self._channels, self._work.clock.now())

    def allow_login(self) -> None:
        """Let the next message try a refused login again, because someone has asked for a test."""
        self._login_backoff.reset()

    async def send_test(self, channel: Channel, text: NotificationText) -> Results:
        """Send a test message immediately, without retries, and record the results in the channel's health."""
        results = await self._sender.send(channel, channel.recipients, f"test-{uuid4().hex}", text, set())
        try:
            async with self._work.engine.begin() as connection:
                await health.record_results(connection, channel.vpd, results, self._work.clock.now())
                if None in results.values():
                    await queue.retry_now(connection, (channel.vpd, channel.key), self._work.clock.now())
        except Exception as error:
            if not is_transient(error):  # channels can be tested while the database is down
                raise
        return results

    def _has_lease(self, channel_id: ChannelId) -> bool:
        return self._work.clock.now() < self._expires[channel_id] - LEASE_MARGIN

    async def _renew_lease(self, channel_id: ChannelId) -> None:
        """Extend a lease that is half over, unless another replica has taken the channel."""
        now, expires = self._work.clock.now(), self._expires[channel_id]
        if expires - now < queue.LEASE / 2:
            async with self._work.engine.begin() as connection:
                is_renewed = await queue.renew_lease(connection, channel_id, expires, now)
            if is_renewed:
                self._expires[channel_id] = now + queue.LEASE

    async def _deliver(self, channel_id: ChannelId, messages: Sequence[Row[Any]]) -> None:
        channel = self._channels.get(channel_id)
        retries: dict[str, _Retry] = {}
        try:
            for message in messages:
                await self._renew_lease(channel_id)
                if not self._has_lease(channel_id):
                    return
                if channel is None or self._work.clock.now() - message.made_at > _get_max_age(message):
                    async with self._work.engine.begin() as connection:
                        await queue.update_message(connection, message, self._expires[channel_id], next_at=None)
                else:
                    await self._attempt(channel, message, retries)
        except Exception as error:  # noqa: BLE001 - remaining messages are reclaimed when the lease expires
            report = log.warning if is_transient(error) else log.exception
            report("notification delivery interrupted", vpd=channel_id[0], code=get_error_code(error))

    async def _attempt(self, channel: Channel, message: Row[Any], retries: dict[str, _Retry]) -> None:
        """Send a message to the recipients that have not received it.

        Recipients in ``retries`` are skipped because they are still waiting for an earlier message.
        """
        channel_id = (channel.vpd, channel.key)
        finished = set(message.finished)
        recipients = [key for key in channel.recipients if key not in finished and key not in retries]
        results: Results = {}
        if recipients:
            text = NotificationText(message.title, tuple(message.lines))
            with fenced_by(lambda: self._has_lease(channel_id)):
                results = await self._sender.send(channel, recipients, _make_message_id(message), text, finished)
        now, code = self._work.clock.now(), message.code
        for key, failure in results.items():
            if failure is not None:
                code = failure.code
                log.warning("notification not delivered", vpd=channel.vpd, code=code, error=failure.reason)
                if not failure.is_final:
                    retries[key] = _Retry(now + _compute_delay(channel, failure, message.attempts), code)
        waiting = [retries[key] for key in channel.recipients if key not in finished]
        # A message keeps such a code through other failures, because it decides how long the message may wait.
        access_codes = ACCESS_CODES & {message.code, *(retry.code for retry in waiting)}
        self.has_lacked_access |= any(retry.code in ACCESS_CODES for retry in waiting)
        async with self._work.engine.begin() as connection:
            is_ours = await queue.update_message(
                connection,
                message,
                self._expires[channel_id],
                finished=sorted(finished),
                attempts=message.attempts + bool(results),
                next_at=min((retry.at for retry in waiting), default=None),
                code=max(access_codes, default=code),
                sent_at=now if None in results.values() else message.sent_at,
            )
            if is_ours:
                await health.record_results(connection, channel.vpd, results, now)


def _compute_delay(channel: Channel, failure: DeliveryFailure, attempts: int) -> timedelta:
    is_held_back = bool(channel.settings.mail) and failure.code in ACCESS_CODES
    limit = MAX_ACCESS_BACKOFF_SECONDS if is_held_back else MAX_BACKOFF_SECONDS
    return timedelta(seconds=compute_backoff(attempts, FIRST_BACKOFF_SECONDS, limit))


def _get_max_age(message: Row[Any]) -> timedelta:
    return MAX_AGE_WITHOUT_ACCESS if message.code in ACCESS_CODES and message.kind != "summary" else MAX_AGE


def _make_message_id(message: Row[Any]) -> str:
    """Build a unique message ID.

    It includes the timestamp because a restored database reuses IDs, and receivers drop duplicates.
    """
    return f"{'all' if message.vpd == HOSTING else message.vpd}-{message.id}-{int(message.made_at.timestamp())}"
