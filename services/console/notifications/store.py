"""Queries for current issues and each channel's notification history."""

from collections.abc import Collection, Iterable, Sequence
from datetime import date, datetime, timedelta
from typing import Final

from sqlalchemy import delete, func, insert, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.notifications.messages import NotificationText
from services.console.notifications.recipients import HOSTING, Channel
from services.console.notifications.rules import DueNotifications, StoredMonth, TrackedIssue
from services.console.schema import ISSUES, NOTICES, NOTIFIED
from shared.contracts.attention.issue_kinds import list_kinds
from shared.contracts.attention.issues import Issue, IssueCause, IssueKind
from shared.db import locks

RETENTION: Final = timedelta(days=30)
"""How long finished notifications are kept."""

_BOARD_PACK: Final = "board_pack"
"""Recorded in place of a kind of issue, so that each month is announced once."""

_WITHOUT_SERVED_TRUST: Final = (
    IssueKind.TRUST_REMOVED,
    IssueKind.TRUST_PAUSED,
    IssueKind.SETTINGS,
    IssueKind.NOTIFICATIONS_FAILING,
)
"""Issue kinds that may not belong to a served trust. Such issues go only to the hosting team."""


async def try_lock(connection: AsyncConnection) -> bool:
    """Try to acquire the notification planning lock for the current transaction."""
    return await locks.try_lock_for_transaction(connection, locks.NOTICE_PLANNING)


async def replace_issues(connection: AsyncConnection, service: str, issues: Iterable[Issue], now: datetime) -> None:
    """Replace a service's stored issues, preserving the start time of existing ones."""
    rows = {(issue.vpd, issue.what.value, issue.code): issue.number for issue in issues if issue.number}
    keys = sorted(rows)
    columns = {
        "service": service,
        "vpd": [vpd for vpd, _, _ in keys],
        "what": [what for _, what, _ in keys],
        "code": [code for _, _, code in keys],
    }
    await connection.execute(_DELETE_ENDED, columns)
    await connection.execute(_UPSERT, columns | {"number": [rows[key] for key in keys], "now": now})


async def list_tracked(connection: AsyncConnection) -> list[TrackedIssue]:
    """Return the stored issues, oldest first."""
    since = func.min(ISSUES.c.found_at)
    query = (
        select(ISSUES.c.vpd, ISSUES.c.what, ISSUES.c.code, func.sum(ISSUES.c.number), since)
        .group_by(ISSUES.c.vpd, ISSUES.c.what, ISSUES.c.code)
        .order_by(since, ISSUES.c.vpd, ISSUES.c.what, ISSUES.c.code)
    )
    return [
        TrackedIssue(Issue(vpd, IssueKind(what), int(number), code, found_at), found_at)
        for vpd, what, code, number, found_at in await connection.execute(query)
    ]


async def list_alerted(connection: AsyncConnection, channel: Channel) -> set[IssueCause]:
    """Return the causes that a channel has already been alerted to."""
    query = select(NOTIFIED.c.vpd, NOTIFIED.c.what, NOTIFIED.c.code).where(
        NOTIFIED.c.place == channel.key, NOTIFIED.c.what.in_(list_kinds())
    )
    if channel.vpd != HOSTING:
        query = query.where(NOTIFIED.c.vpd == channel.vpd)
    return {(vpd, IssueKind(what), code) for vpd, what, code in await connection.execute(query)}


async def list_announced(connection: AsyncConnection, channel: Channel) -> set[StoredMonth]:
    """Return the months whose board pack a channel has been told of."""
    query = select(NOTIFIED.c.vpd, NOTIFIED.c.code).where(
        NOTIFIED.c.place == channel.key, NOTIFIED.c.what == _BOARD_PACK
    )
    return {(vpd, date.fromisoformat(day)) for vpd, day in await connection.execute(query)}


async def find_last_summary(connection: AsyncConnection, channel: Channel, today: date) -> date | None:
    """Return the date of a channel's latest summary on or before ``today``."""
    query = select(func.max(NOTICES.c.day)).where(
        NOTICES.c.vpd == channel.vpd, NOTICES.c.place == channel.key, NOTICES.c.day <= today
    )
    day: date | None = await connection.scalar(query)
    return day


async def queue_notifications(
    connection: AsyncConnection,
    channel: Channel,
    due: DueNotifications,
    texts: Sequence[NotificationText],
    now: datetime,
) -> None:
    """Queue a channel's notifications with their texts, and record which causes were alerted or resolved."""
    channel_key = channel.key
    for notification, message in zip(due.notifications, texts, strict=True):
        await connection.execute(
            insert(NOTICES).values(
                vpd=channel.vpd, place=channel_key, kind=notification.kind, day=notification.day,
                title=message.title, lines=list(message.lines), made_at=now, next_at=now,
            )
        )  # fmt: skip
    told = [(vpd, what.value, code) for vpd, what, code in due.alerted]
    told += [(month[0], _BOARD_PACK, month[1].isoformat()) for item in due.notifications if (month := item.month)]
    for vpd, subject, code in told:
        await connection.execute(insert(NOTIFIED).values(vpd=vpd, place=channel_key, what=subject, code=code, at=now))
    for vpd, what, code in due.resolved:
        is_cause = (NOTIFIED.c.vpd == vpd) & (NOTIFIED.c.what == what.value) & (NOTIFIED.c.code == code)
        await connection.execute(delete(NOTIFIED).where(NOTIFIED.c.place == channel_key, is_cause))


async def prune(connection: AsyncConnection, now: datetime, served: Collection[str]) -> None:
    """Delete old notifications and the issues of removed trusts, without reporting those as resolved."""
    await connection.execute(delete(NOTICES).where(NOTICES.c.next_at.is_(None), NOTICES.c.made_at < now - RETENTION))
    for table in (ISSUES, NOTIFIED):
        has_left = table.c.vpd.not_in(list(served)) & table.c.what.not_in(_WITHOUT_SERVED_TRUST)
        await connection.execute(delete(table).where(has_left))


_DELETE_ENDED: Final = text("""
DELETE FROM console.matters m WHERE m.service = :service
    AND (m.vpd, m.what, m.code) NOT IN (
        SELECT * FROM unnest(CAST(:vpd AS text[]), CAST(:what AS text[]), CAST(:code AS text[])) AS t
    )
""")

_UPSERT: Final = text("""
INSERT INTO console.matters AS held (vpd, service, what, code, number, found_at)
SELECT t.vpd, :service, t.what, t.code, t.number, CAST(:now AS timestamptz)
FROM unnest(CAST(:vpd AS text[]), CAST(:what AS text[]), CAST(:code AS text[]), CAST(:number AS int[]))
    AS t(vpd, what, code, number) ORDER BY 1, 3, 4
ON CONFLICT (vpd, service, what, code) DO UPDATE SET number = excluded.number
""")
