"""Decides which notifications are due for a channel. No I/O here.

An alert lists each cause once, however many records it affects, and its resolution is reported too. The morning summary
lists every incident.
"""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from typing import Final, Literal

from services.console.notifications.failure_codes import ACCESS_CODES, LOGIN_REFUSED
from services.console.notifications.recipients import HOSTING
from shared.common.clock import LONDON
from shared.config.notifications import NotificationChannel
from shared.contracts.attention.issues import Issue, IssueCause, IssueKind

NotificationKind = Literal["alert", "over", "summary", "board_pack", "tasks"]

NIGHT_BEGINS: Final = "20:00"

SHARED_LOGIN: Final[IssueCause] = (HOSTING, IssueKind.NOTIFICATIONS_FAILING, LOGIN_REFUSED)
"""All trusts share the mail account, so its refusal is one cause for the hosting team."""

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
    is_after_pause: bool = False,
    new_months: Iterable[StoredMonth] = (),
    unserved: Collection[str] = (),
    not_in_summary: Collection[IssueCause] = (),
    is_hosting: bool = False,
    has_lost_access: bool = False,
) -> DueNotifications:
    """Return the notifications that a channel is due now. ``alerted``: the causes it has had an alert for.

    A ``one_shot`` run cannot wait: it alerts without delay, and before the summary's time it sends yesterday's summary
    if that was missed. Otherwise a run scheduled for six o'clock would never send one. A run at night that
    ``is_after_pause`` of some hours is the nightly one, and sends a summary whatever was sent by day.
    The summary has all issues of the ``unserved`` VPDs, which have no list of tasks. ``not_in_summary`` has the causes
    that the console does not show, because they may yet resolve themselves or their service did not respond.
    A channel that ``has_lost_access`` is not alerted to that, because the alert would arrive only once it is over.
    """
    local = now.astimezone(LONDON)
    time = local.strftime("%H:%M")
    issues = {issue.cause: issue for issue in tracked}
    notifications: list[Notification] = []
    day = _find_summary_day(channel.summary, last_summary, local, one_shot=one_shot, is_after_pause=is_after_pause)
    if day:
        current = [entry.issue for entry in issues.values() if entry.cause not in not_in_summary]
        reported = [issue for issue in current if issue.is_incident or issue.vpd in unserved]
        notifications.append(Notification("summary", reported, unread, day))
    if channel.quiet is not None and channel.quiet.contains(time):
        return DueNotifications(notifications)
    notifications += [Notification("board_pack", (), month=month) for month in new_months]
    if is_hosting:
        issues = _merge_refused_logins(issues)
    new = [
        issue
        for cause, issue in issues.items()
        if cause not in alerted
        and not (has_lost_access and is_lack_of_access(issue.issue))
        and _raises_alert(channel, issue.issue)
        and (one_shot or _has_lasted(issue, now))
    ]
    resolved = [] if unread else [cause for cause in alerted if cause not in issues]
    if new:
        notifications.append(Notification("alert", [issue.issue for issue in new]))
    if resolved:
        notifications.append(Notification("over", [Issue(vpd, what, 0, code) for vpd, what, code in sorted(resolved)]))
    return DueNotifications(notifications, [issue.cause for issue in new], resolved)


def _find_summary_day(
    summary_time: str, last_summary: date | None, local: datetime, *, one_shot: bool, is_after_pause: bool
) -> date | None:
    """Return the day of the summary that is due, if one is."""
    time = local.strftime("%H:%M")
    is_early = time < summary_time
    if not summary_time or (is_early and not one_shot):
        return None
    if is_after_pause and (is_early or time >= NIGHT_BEGINS):
        return local.date()
    day = local.date() - timedelta(days=1) if is_early else local.date()
    return day if last_summary is None or last_summary < day else None


def is_lack_of_access(issue: Issue) -> bool:
    """Whether an issue is that a channel cannot send at all. Its own alerts wait, so the others must say so."""
    return issue.what is IssueKind.NOTIFICATIONS_FAILING and issue.code in ACCESS_CODES


def is_refused_login(cause: IssueCause) -> bool:
    """Whether a cause is that the mail account was refused."""
    _, what, code = cause
    return (HOSTING, what, code) == SHARED_LOGIN


def _merge_refused_logins(issues: dict[IssueCause, TrackedIssue]) -> dict[IssueCause, TrackedIssue]:
    """Each trust meets the refusal with its next message, which would otherwise be another alert."""
    refused = [entry for cause, entry in issues.items() if is_refused_login(cause)]
    if not refused:
        return issues
    recipients = sum(entry.issue.number for entry in refused)
    merged = Issue(HOSTING, IssueKind.NOTIFICATIONS_FAILING, recipients, LOGIN_REFUSED)
    others = {cause: entry for cause, entry in issues.items() if not is_refused_login(cause)}
    return others | {SHARED_LOGIN: TrackedIssue(merged, min(entry.found_at for entry in refused))}


def _raises_alert(channel: NotificationChannel, issue: Issue) -> bool:
    if is_lack_of_access(issue):
        return channel.has_alerts
    if channel.alerts is not None:
        return issue.what in channel.alerts
    return issue.is_incident and issue.what is not IssueKind.TRUST_PAUSED  # the summary is enough for a pause


def _has_lasted(issue: TrackedIssue, now: datetime) -> bool:
    return now - issue.found_at >= issue.issue.what.declaration.notify_after
