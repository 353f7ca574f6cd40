"""Polls the services for issues, then queues and dispatches any notifications that are due."""

import asyncio
import time
from collections.abc import Collection, Sequence
from contextlib import suppress
from datetime import datetime
from typing import TYPE_CHECKING, Final

from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.issues import acknowledgements, history
from services.console.issues.collection import (
    AttentionReport,
    date_issues,
    fetch_service_issues,
    list_lasting,
    rank_issue,
)
from services.console.notifications import health, lost_access, rules, store
from services.console.notifications.delivery import Dispatcher
from services.console.notifications.digests import TaskWatcher
from services.console.notifications.messages import MessageWriter, NightStats
from services.console.notifications.night_stats import read_night_stats
from services.console.notifications.recipients import HOSTING, Channel, list_channels
from services.console.tasks.collection import collect_tasks
from services.console.tasks.rules import count_tasks
from shared.common.clock import LONDON
from shared.config import BridgeConfig
from shared.contracts.attention.issues import IssueCause, end_grace_periods
from shared.db.conditions import ALWAYS
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.network.service_client import ServiceClient, ServiceError
from shared.platform.service.component import IssueReader

if TYPE_CHECKING:
    from shared.contracts.administration.console import ChannelTest

JOB: Final = "notices"

POLL_SECONDS: Final = 60.0


class Notifier:
    """Notifies the channels of all trusts and of the hosting team."""

    def __init__(
        self, work: UnitOfWorkFactory, config: BridgeConfig, client: ServiceClient, read_own_issues: IssueReader
    ) -> None:
        """Create a notifier. ``read_own_issues`` returns the console's own issues."""
        self._work = work
        self._config = config
        self._client = client
        self._read_own_issues = read_own_issues
        self._channels = list_channels(config)
        self._dispatcher = Dispatcher(work, config)
        self._task_watcher = TaskWatcher(work, config, client)
        self.read_metrics = self._task_watcher.gauges.read
        self._trusts = {trust.vpd: trust for trust in config.trusts}
        self._next_poll = 0.0

    def get_condition(self) -> str:
        """Return the SQL condition under which ``start_due`` has something to do."""
        return ALWAYS if time.monotonic() >= self._next_poll else self._dispatcher.get_condition()

    async def start_due(self) -> int:
        """Poll if the interval has elapsed, start due deliveries and return their count.

        The caller must call ``close`` when finished.
        """
        started = await self._dispatcher.start_due()  # dispatch first so that a failed poll cannot delay retries
        if time.monotonic() >= self._next_poll:
            await self.poll()
            self._next_poll = time.monotonic() + POLL_SECONDS
            started += await self._dispatcher.start_due()
        return started

    async def close(self) -> None:
        """Stop any deliveries in progress."""
        await self._dispatcher.close()

    async def run(self) -> int:
        """Like ``start_due``, but wait for the deliveries."""
        started = await self.start_due()
        await self._dispatcher.wait()
        return started

    async def run_one_shot(self, *, is_after_pause: bool = False) -> None:
        """Send all due notifications at the end of ``esrbridge once``. The next run retries any failures."""
        await self._dispatcher.release_all()
        await self.poll(one_shot=True, is_after_pause=is_after_pause)
        await self._dispatcher.start_due()
        await self._dispatcher.wait()
        if self._dispatcher.has_lacked_access:  # the other channels would not hear of it until the next run
            await self.poll(one_shot=True)
            await self._dispatcher.start_due()
            await self._dispatcher.wait()

    async def poll(self, *, one_shot: bool = False, is_after_pause: bool = False) -> None:
        """Store the current issues, and queue the notifications that are due."""
        vpds = [trust.vpd for trust in self._config.trusts]
        now = self._work.clock.now()
        reported = await fetch_service_issues(self._client)
        unavailable = [service for service, service_issues in reported.items() if service_issues is None]
        async with self._work.engine.begin() as connection:
            if not await store.try_lock(connection):
                return  # another replica is polling
            await health.prune_failures(connection, self._channels)
            reported["console"] = list(await self._read_own_issues(connection, self._config.trusts, now))
            current = [item for service_issues in reported.values() for item in service_issues or () if item.number]
            covered = await acknowledgements.reconcile_acknowledgements(connection, current, complete=not unavailable)
            for service, service_issues in reported.items():
                if service_issues is not None:
                    await store.replace_issues(
                        connection, service, [m for m in service_issues if m.cause not in covered], now
                    )
            await store.prune(connection, now, vpds)
            issues = await store.list_tracked(connection)
            served = [issue.issue for issue in issues if issue.issue.vpd in vpds]
            await history.record_night_issues(connection, served, now)
            stored = await acknowledgements.load_all(connection) if covered else {}
            current = end_grace_periods(current) if one_shot else await date_issues(connection, current)
            unacknowledged, acknowledged = acknowledgements.split_acknowledged(current, stored)
            report = AttentionReport(unacknowledged, unavailable, acknowledged)
            await self._queue_due(
                connection, issues, covered, report, now, one_shot=one_shot, is_after_pause=is_after_pause
            )
        await self._task_watcher.check(report, one_shot=one_shot)

    async def test_channels(self, vpd: str) -> list["ChannelTest"]:
        """Send a test message to each channel of a trust, or of ``HOSTING``, and return the results."""
        self._dispatcher.allow_login()
        return await asyncio.gather(*(self._test_channel(channel) for channel in self._channels if channel.vpd == vpd))

    async def _queue_due(
        self,
        connection: AsyncConnection,
        issues: Sequence[rules.TrackedIssue],
        acknowledged: Collection[IssueCause],
        report: AttentionReport,
        now: datetime,
        *,
        one_shot: bool,
        is_after_pause: bool,
    ) -> None:
        unavailable = report.unread
        today = now.astimezone(LONDON).date()
        worst_first = sorted(issues, key=lambda issue: rank_issue(issue.issue))
        if any(map(rules.is_refused_login, acknowledged)):
            acknowledged = {*acknowledged, rules.SHARED_LOGIN}
        on_page = {issue.cause for issue in list_lasting(report.issues, now)}
        stats: dict[str, NightStats] = {}
        failing = []
        if any(rules.is_lack_of_access(issue.issue) for issue in issues):
            failing = await health.list_failing_recipients(connection, self._channels)
        for channel in self._channels:
            relevant = [issue for issue in worst_first if channel.vpd in (HOSTING, issue.issue.vpd)]
            alerted = await store.list_alerted(connection, channel)
            last_summary = await store.find_last_summary(connection, channel, today)
            months = await self._list_new_months(connection, channel, unavailable)
            due = rules.plan_notifications(
                channel.settings,
                relevant,
                alerted,
                unavailable,
                last_summary,
                now,
                one_shot=one_shot,
                is_after_pause=is_after_pause,
                new_months=months,
                unserved={issue.issue.vpd for issue in relevant} - self._trusts.keys(),
                not_in_summary={issue.cause for issue in relevant} - on_page,
                is_hosting=channel.vpd == HOSTING,
                has_lost_access=lost_access.has_lost_access(channel, failing),
            )
            if any(notice.kind == "summary" for notice in due.notifications):
                vpds = {trust.vpd for trust in self._config.trusts if channel.vpd in (HOSTING, trust.vpd)}
                stats |= await self._read_stats(vpds - stats.keys(), report, now)
            writer = MessageWriter(self._config, channel.vpd, acknowledged)
            texts = [
                lost_access.add_reasons(notification, writer.write(notification, today, stats), failing)
                for notification in due.notifications
            ]
            await store.queue_notifications(connection, channel, due, texts, now)

    async def _read_stats(self, vpds: set[str], report: AttentionReport, now: datetime) -> dict[str, NightStats]:
        stats = await read_night_stats(self._client, vpds, report.unread, now)
        for vpd in vpds:
            found = await collect_tasks(self._client, self._work, self._trusts[vpd], report)
            stats[vpd] = stats[vpd]._replace(tasks=count_tasks(found.tasks, self._work.clock.today()))
        return stats

    async def _list_new_months(
        self, connection: AsyncConnection, channel: Channel, unavailable: Sequence[str]
    ) -> list[rules.StoredMonth]:
        """Return each trust's last stored month, if the channel wants its board pack and has not been told of it."""
        if not channel.settings.board_pack or "competency" in unavailable:
            return []
        from shared.contracts.reporting.board import LIST_MONTH_ENDS  # noqa: PLC0415 - most nights do not need it

        announced = await store.list_announced(connection, channel)
        months = []
        for vpd in (trust.vpd for trust in self._config.trusts if channel.vpd in (HOSTING, trust.vpd)):
            with suppress(ServiceError):  # the next poll asks again
                months += [(vpd, day) for day in (await self._client.call(LIST_MONTH_ENDS.at(vpd)))[-1:]]
        return [month for month in months if month not in announced]

    async def _test_channel(self, channel: Channel) -> "ChannelTest":
        from shared.contracts.administration.console import ChannelTest  # noqa: PLC0415 - a folder's night does not need it

        results = await self._dispatcher.send_test(channel, MessageWriter(self._config, channel.vpd).write_test())
        failures = [results[key] for key in channel.recipients]
        if len(set(failures)) == 1:
            reasons = [failure.reason for failure in failures[:1] if failure]
        else:  # identify recipients by position, as the CLI never prints e-mail addresses
            reasons = [f"recipient {n}: {failure.reason}" for n, failure in enumerate(failures, 1) if failure]
        return ChannelTest(place=channel.name, sent=not reasons, reason="; ".join(reasons))
