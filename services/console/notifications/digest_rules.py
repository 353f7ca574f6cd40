"""Decides what a channel is told about tasks, and writes it. No I/O, and no person's name or number."""

from collections import defaultdict
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from datetime import date, datetime
from typing import Final

from services.console.notifications.recipients import HOSTING, Channel
from shared.common.clock import LONDON
from shared.common.counts import format_count
from shared.common.working_days import add_working_days, is_working_day
from shared.config import BridgeConfig, TrustConfig
from shared.config.notifications import NotificationChannel
from shared.contracts.attention.declaration import Owner
from shared.contracts.attention.issues import IssueKind
from shared.contracts.attention.tasks import OperatorTask

DIGEST_TIME: Final = "07:30"
"""For a channel that has no morning summary."""


@dataclass(frozen=True, slots=True)
class DigestHistory:
    """What a channel has been told about a trust's tasks."""

    known: Collection[str] = ()
    known_as_due: Collection[str] = ()
    has_todays_digest: bool = False


@dataclass(frozen=True, slots=True)
class TaskMessage:
    """The day's digest, or a message about tasks that cannot wait for it."""

    tasks: Sequence[OperatorTask]
    is_digest: bool


def list_owners(channel: Channel, trust: TrustConfig, config: BridgeConfig) -> Collection[Owner]:
    """Return the teams whose tasks in a trust go to a channel. By default, no team's go unheard."""
    settings = channel.settings
    if channel.vpd not in (HOSTING, trust.vpd):
        return ()
    if settings.tasks is not None:
        return settings.tasks
    if not _takes_unclaimed(settings):
        return ()
    claimed = {owner for other in (*trust.notify, *config.console.notify) for owner in other.tasks or ()}
    unclaimed = set(Owner) - claimed
    if channel.vpd == HOSTING and any(map(_takes_unclaimed, trust.notify)):
        return unclaimed & {Owner.HOSTING}
    if channel.vpd != HOSTING and any(map(_takes_unclaimed, config.console.notify)):
        return unclaimed - {Owner.HOSTING}
    return unclaimed


def _takes_unclaimed(settings: NotificationChannel) -> bool:
    return settings.tasks is None and bool(settings.has_alerts or settings.summary)


def plan_task_message(
    settings: NotificationChannel,
    tasks: Sequence[OperatorTask],
    history: DigestHistory,
    now: datetime,
    *,
    one_shot: bool = False,
    extra_holidays: Collection[date] = (),
) -> TaskMessage | None:
    """Return the message that is due, if any. A ``one_shot`` run cannot wait for the digest's time."""
    local = now.astimezone(LONDON)
    time = local.strftime("%H:%M")
    today = local.date()
    next_working_day = add_working_days(today, 1, extra_holidays)
    if not is_working_day(today, extra_holidays):
        tasks = [task for task in tasks if _cannot_wait(task, history, today, extra_holidays)]
    has_news = any(task.key not in history.known or task.due < next_working_day for task in tasks)
    is_quiet = settings.quiet is not None and settings.quiet.contains(time)
    is_digest_time = one_shot or (time >= (settings.summary or DIGEST_TIME) and not is_quiet)
    if is_digest_time and not history.has_todays_digest and has_news:
        return TaskMessage(tasks, is_digest=True)
    # A known task that merely falls due at midnight is in that morning's digest.
    already_told = history.known_as_due if is_digest_time else history.known
    urgent = [task for task in tasks if task.due <= today and task.key not in already_told]
    if urgent and not is_quiet:
        return TaskMessage(urgent, is_digest=False)
    return None


def _cannot_wait(task: OperatorTask, history: DigestHistory, today: date, extra_holidays: Collection[date]) -> bool:
    """Return whether someone is affected before the next working day, and the channel has yet to hear of it."""
    # Days allowed never end on a day off, so a task that is due on one has a reason.
    affects_someone = bool(task.consequence) or not is_working_day(task.due, extra_holidays)
    next_working_day = add_working_days(today, 1, extra_holidays)
    already_told = history.known_as_due if task.due <= today else history.known
    return affects_someone and task.due < next_working_day and task.key not in already_told


def describe_counts(tasks: Sequence[OperatorTask], history: DigestHistory, today: date) -> str:
    """Return words such as ``3 tasks (1 new, 2 overdue)``."""
    counts = {
        "new": sum(task.key not in history.known for task in tasks),
        "due today": sum(task.due == today for task in tasks),
        "overdue": sum(task.due < today for task in tasks),
    }
    details = ", ".join(f"{number:,} {label}" for label, number in counts.items() if number)
    total = format_count(len(tasks), "task")
    return f"{total} ({details})" if details else total


def write_task_lines(tasks: Sequence[OperatorTask], history: DigestHistory, today: date, url: str) -> list[str]:
    """Return a paragraph for each owner and each of its kinds. A task's own text could identify someone."""
    by_owner: dict[Owner, dict[str, list[OperatorTask]]] = defaultdict(lambda: defaultdict(list))
    for task in tasks:
        by_owner[task.owner][task.what].append(task)
    lines = []
    for owner, by_kind in by_owner.items():
        where = f"{url}?owner={owner}" if url else f"run `esrbridge tasks list TARGET --owner {owner}`."
        lines.append(f"{owner.label}: {where}")
        for what, alike in by_kind.items():
            lines.append(f"{describe_counts(alike, history, today)}: {IssueKind(what).meaning}.")
    return lines
