"""Keeps track of each trust's tasks, and queues the messages for their owners."""

from collections.abc import Sequence
from datetime import date, datetime
from typing import Final

from sqlalchemy import delete, select
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.issues.collection import AttentionReport
from services.console.notifications import digest_rules, lost_access, store
from services.console.notifications.digest_rules import DigestHistory, TaskMessage
from services.console.notifications.messages import NotificationText, name_trust
from services.console.notifications.recipients import Channel, list_channels
from services.console.notifications.rules import DueNotifications, Notification
from services.console.schema import NOTIFIED, TASK_MARKS
from services.console.tasks.collection import TaskReport, collect_tasks
from services.console.tasks.gauges import TaskGauges
from services.console.tasks.rules import select_tasks
from services.console.tasks.store import record_tasks
from shared.common.clock import LONDON
from shared.config import BridgeConfig, TrustConfig
from shared.contracts.attention.declaration import Category
from shared.contracts.attention.tasks import OperatorTask
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.network.service_client import ServiceClient

RECHECK_SECONDS: Final = 900
"""How often a trust's tasks are read while the counts of its issues stay the same."""

MAX_TRUSTS_PER_POLL: Final = 50
"""The others wait for the next poll, so that reading tasks never holds up an alert for long."""

# Recorded in place of a kind of issue, with a task's key or a day as the code.
_KNOWN: Final = "task"
_KNOWN_AS_DUE: Final = "task_due"
_DIGEST: Final = "task_digest"


class TaskWatcher:
    """Tells each team about its own tasks."""

    def __init__(self, work: UnitOfWorkFactory, config: BridgeConfig, client: ServiceClient) -> None:
        self._work = work
        self._config = config
        self._client = client
        self._channels = list_channels(config)
        self._checked: dict[str, object] = {}
        self.gauges = TaskGauges()

    async def check(self, report: AttentionReport, *, one_shot: bool) -> None:
        """Check the trusts whose issues have changed, or that have not been checked lately."""
        states = {trust.vpd: self._summarise(report, trust.vpd) for trust in self._config.trusts}
        changed = [trust for trust in self._config.trusts if self._checked.get(trust.vpd) != states[trust.vpd]]
        for trust in changed if one_shot else changed[:MAX_TRUSTS_PER_POLL]:
            found = TaskReport([], list(report.unread))
            if states[trust.vpd]:
                found = await collect_tasks(self._client, self._work, trust, report)
            async with self._work.engine.begin() as connection:
                if not await store.try_lock(connection):
                    return  # another replica is polling
                await self._check_trust(connection, trust, found, one_shot=one_shot)
            self.gauges.note(trust.vpd, found.tasks)
            self._checked[trust.vpd] = states[trust.vpd]

    def _summarise(self, report: AttentionReport, vpd: str) -> list[object]:
        """Return a value that changes when the tasks should be read again. It is empty if there can be none."""
        counts = {issue.cause: issue.number for issue in report.of(vpd) if issue.category is Category.TASK}
        acknowledged = report.acknowledged_in(vpd)
        if not (counts or acknowledged):
            return []
        return [counts, acknowledged, report.unread, self._work.clock.now().timestamp() // RECHECK_SECONDS]

    async def _check_trust(
        self, connection: AsyncConnection, trust: TrustConfig, found: TaskReport, *, one_shot: bool
    ) -> None:
        now = self._work.clock.now()
        if not found.unread:
            await record_tasks(connection, trust.vpd, found.tasks, now)
            await _forget_ended(connection, trust.vpd, self._work.clock.today())
        for channel in self._channels:
            owners = digest_rules.list_owners(channel, trust, self._config)
            tasks = [task for task in select_tasks(found.tasks) if task.owner in owners]
            tasks = [task for task in tasks if not lost_access.is_covered_by_alert(task, channel)]
            if tasks:
                await self._notify(connection, channel, trust, tasks, now, one_shot=one_shot)

    async def _notify(
        self,
        connection: AsyncConnection,
        channel: Channel,
        trust: TrustConfig,
        tasks: Sequence[OperatorTask],
        now: datetime,
        *,
        one_shot: bool,
    ) -> None:
        vpd = trust.vpd
        today = now.astimezone(LONDON).date()
        history = await _load_history(connection, channel, vpd, today)
        message = digest_rules.plan_task_message(
            channel.settings, tasks, history, now, one_shot=one_shot, extra_holidays=trust.calendar.extra_holidays
        )
        if message is None:
            return
        address = self._config.console.address
        url = f"{address}/trusts/{vpd}/tasks" if address else ""
        counts = digest_rules.describe_counts(message.tasks, history, today)
        lines = digest_rules.write_task_lines(message.tasks, history, today, url)
        text = NotificationText(f"ESR Bridge, {name_trust(self._config, vpd)}: {counts}", tuple(lines))
        await store.queue_notifications(connection, channel, DueNotifications([Notification("tasks", ())]), [text], now)
        await _save_history(connection, channel, vpd, message, now)


async def _load_history(connection: AsyncConnection, channel: Channel, vpd: str, today: date) -> DigestHistory:
    query = select(NOTIFIED.c.what, NOTIFIED.c.code).where(NOTIFIED.c.vpd == vpd, NOTIFIED.c.place == channel.key)
    rows = (await connection.execute(query)).all()
    return DigestHistory(
        known={row.code for row in rows if row.what == _KNOWN},
        known_as_due={row.code for row in rows if row.what == _KNOWN_AS_DUE},
        has_todays_digest=any(row.what == _DIGEST and row.code == today.isoformat() for row in rows),
    )


async def _save_history(
    connection: AsyncConnection, channel: Channel, vpd: str, message: TaskMessage, now: datetime
) -> None:
    today = now.astimezone(LONDON).date()
    told = [{"what": _KNOWN, "code": task.key} for task in message.tasks]
    told += [{"what": _KNOWN_AS_DUE, "code": task.key} for task in message.tasks if task.due <= today]
    if message.is_digest:
        told.append({"what": _DIGEST, "code": today.isoformat()})
    rows = [{"vpd": vpd, "place": channel.key, "at": now, **entry} for entry in told]
    await connection.execute(insert(NOTIFIED).on_conflict_do_nothing(), rows)


async def _forget_ended(connection: AsyncConnection, vpd: str, today: date) -> None:
    """Forget earlier digests, and tasks that have ended, so that one that occurs again is new."""
    same_task = select(TASK_MARKS.c.key).where(
        TASK_MARKS.c.vpd == vpd, TASK_MARKS.c.key == NOTIFIED.c.code, TASK_MARKS.c.found_at <= NOTIFIED.c.at
    )
    has_ended = NOTIFIED.c.what.in_([_KNOWN, _KNOWN_AS_DUE]) & ~same_task.exists()
    is_past = (NOTIFIED.c.what == _DIGEST) & (NOTIFIED.c.code != today.isoformat())
    await connection.execute(delete(NOTIFIED).where(NOTIFIED.c.vpd == vpd, has_ended | is_past))
