"""Decides how the other channels hear that a channel may not send at all. No I/O here."""

from collections.abc import Iterable, Sequence
from dataclasses import replace

from services.console.notifications.failure_codes import ACCESS_CODES, LOGIN_REFUSED
from services.console.notifications.health import FailingRecipient
from services.console.notifications.messages import NotificationText
from services.console.notifications.recipients import HOSTING, Channel
from services.console.notifications.rules import Notification, is_lack_of_access
from shared.contracts.attention.issues import IssueKind
from shared.contracts.attention.tasks import OperatorTask


def has_lost_access(channel: Channel, failing: Iterable[FailingRecipient]) -> bool:
    """Return whether a channel is known to reach none of its recipients until its access is restored."""
    refused = [entry for entry in failing if entry.channel == channel and entry.failure.code in ACCESS_CODES]
    return len(refused) >= len(channel.recipients)


def add_reasons(
    notification: Notification, text: NotificationText, failing: Sequence[FailingRecipient]
) -> NotificationText:
    """Return an alert that also says which settings were refused, and why."""
    if notification.kind != "alert":
        return text
    reasons = set()
    for issue in filter(is_lack_of_access, notification.issues):
        for entry in (entry for entry in failing if entry.failure.code == issue.code):
            if issue.code == LOGIN_REFUSED and issue.vpd in (HOSTING, entry.channel.vpd):
                reasons.add(f"console.mail: {entry.failure.reason}.")
            elif issue.vpd == entry.channel.vpd:
                reasons.add(f"{entry.channel.name}: {entry.failure.reason}.")
    return replace(text, lines=(*text.lines, *sorted(reasons)))


def is_covered_by_alert(task: OperatorTask, channel: Channel) -> bool:
    """Return whether a digest leaves a task out. One refused login would otherwise cause a digest for every trust."""
    is_lost_access = task.what == IssueKind.NOTIFICATIONS_FAILING and task.code in ACCESS_CODES
    return is_lost_access and channel.settings.has_alerts
