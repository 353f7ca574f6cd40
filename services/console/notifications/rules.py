"""Decides which notifications are due for a channel. No I/O here.

An alert lists each cause once, however many records it affects, and its resolution is reported too. The morning summary
lists every open issue, or states that there are none.
"""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from typing import Literal

from shared.common.clock import LONDON
from shared.config.notifications import NotificationChannel
from shared.contracts.attention.issues import Issue, IssueCause, IssueKind

NotificationKind = Literal["alert", "over", "summary", "board_pack"]


StoredMonth = tuple[str, date]
"""A trust, and the last day of a month whose compliance figures it has stored."""


@dataclass(frozen=True, slots=True)
class TrackedIssue:
    """An issue and the time it was first detected."""

    issue: Issue
    found_at: datetime

    @property
    def cause(self) -> IssueCause:
        """The key that deduplicates alerts: one alert is sent per cause."""
        return self.issue.cause


@dataclass(frozen=True, slots=True)
class Notification:
    """The content of a notification."""

    kind: NotificationKind
    issues: Sequence[Issue]
    unread: Sequence[str] = ()
    """Services that did not respond, so their issues are unknown."""
    day: date | None = None
    """The date that a summary covers."""
    month: StoredMonth | None = None
    """The month whose board pack is ready."""


@dataclass(frozen=True, slots=True)
class DueNotifications:
    """The notifications now due for a channel, with the causes they raise and resolve."""

    notifications: Sequence[Notification]
    alerted: Collection[IssueCause] = ()
    resolved: Collection[IssueCause] = ()


def plan_notifications(
    channel: NotificationChannel,
    tracked: Iterable[TrackedIssue],
    alerted: Collection[IssueCause],
    unread: Sequence[str],
    last_summary: date | None,
    now: datetime,
    *,
    one_shot: bool = False,
    new_months: Iterable[StoredMonth] = (),
) -> DueNotifications:
    """Return the notifications that a channel is due now. ``alerted``: the causes it has had an alert for.

    A ``one_shot`` run cannot wait: it alerts without delay, and before the summary's time it sends yesterday's summary
    if that was missed. Otherwise a run scheduled for six o'clock would never send one.
    """
    local = now.astimezone(LONDON)
    time = local.strftime("%H:%M")
    issues = {issue.cause: issue for issue in tracked}
    notifications: list[Notification] = []
    if channel.summary and (one_shot or time >= channel.summary):
        day = local.date()
        if time < channel.summary:
            day -= timedelta(days=1)
        if last_summary is None or last_summary < day:
            notifications.append(Notification("summary", [issue.issue for issue in issues.values()], unread, day))
    if channel.quiet is not None and channel.quiet.contains(time):
        return DueNotifications(notifications)
    notifications += [Notification("board_pack", (), month=month) for month in new_months]
    kinds = set(channel.alerts)
    if IssueKind.FILE_STUCK in kinds:
        kinds.add(IssueKind.WORK_STOPPED)  # settings from before ``work-stopped`` cannot name it
    new = [
        issue
        for cause, issue in issues.items()
        if cause not in alerted and issue.issue.what in kinds and (one_shot or _has_lasted(issue, now))
    ]
    resolved = [] if unread else [cause for cause in alerted if cause not in issues]
    if new:
        notifications.append(Notification("alert", [issue.issue for issue in new]))
    if resolved:
        notifications.append(Notification("over", [Issue(vpd, what, 0, code) for vpd, what, code in sorted(resolved)]))
    return DueNotifications(notifications, [issue.cause for issue in new], resolved)


def _has_lasted(issue: TrackedIssue, now: datetime) -> bool:
    return now - issue.found_at >= issue.issue.what.declaration.notify_after
