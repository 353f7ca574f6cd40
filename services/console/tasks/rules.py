"""Turns the services' issues and causes into one list of tasks. No I/O here."""

import hashlib
from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date, datetime
from typing import Final

from services.console.issues.acknowledgements import Acknowledgement
from shared.common.clock import LONDON
from shared.common.working_days import add_working_days, is_working_day
from shared.contracts.attention.declaration import Category, Owner
from shared.contracts.attention.issues import Issue, IssueKind
from shared.contracts.attention.outcomes import Outcome
from shared.contracts.attention.tasks import OperatorTask, SetAside, TaskCause, TaskItem, TaskTotals

WORKING_DAYS_ALLOWED: Final = 5
"""For a task that is not urgent, and for which no first day or leaving day is waiting."""

_COMING_SUSPENSIONS: Final = (IssueKind.UPCOMING_SUSPENSIONS, IssueKind.ANNOUNCED_LEAVERS)


@dataclass(frozen=True, slots=True)
class TaskMark:
    """What only the console knows of a task."""

    found_at: datetime
    set_aside: SetAside | None = None
    number: int = 0
    """The task's size when it was set aside."""


@dataclass(frozen=True, slots=True)
class TaskSources:
    """What a trust's tasks are made from. ``issues`` are those that nobody has acknowledged."""

    issues: Sequence[Issue]
    causes: Sequence[TaskCause]
    acknowledged: Sequence[Acknowledgement] = ()
    extra_holidays: Collection[date] = ()


@dataclass(slots=True)
class _Entry:
    cause: TaskCause
    misses: list[TaskCause] = field(default_factory=list)


def build_tasks(
    sources: TaskSources, marks: Mapping[str, TaskMark], secret: bytes, now: datetime
) -> list[OperatorTask]:
    """Return the tasks by due date, including those set aside. ``secret`` keeps person IDs out of their keys."""
    entries = [_Entry(cause) for cause in sources.causes if not cause.consequence]
    entries += _list_undivided(sources, now)
    entries = [entry for entry in entries if not _is_covered(entry.cause, sources.issues)]
    entries += _attach_misses(entries, sources)
    tasks = []
    for entry in entries:
        key = _compute_key(secret, entry.cause.what, entry.cause.code, entry.cause.subject)
        mark = marks.get(key) or TaskMark(now)
        set_aside = _find_set_aside(entry.cause, mark, sources.acknowledged)
        items = [_date_item(item, key, marks, secret, now) for item in entry.cause.items] or _list_people(entry)
        since = _find_since(entry.cause, mark, items)
        due = _find_due_day(entry, since, sources.extra_holidays)
        tasks.append(_build_task(entry, key, since, set_aside, items, due=due))
    return sorted(tasks, key=lambda task: (task.due, not task.consequence, task.person_id, task.key))


def count_tasks(tasks: Sequence[OperatorTask], today: date) -> TaskTotals:
    """Return the totals of a trust's tasks."""
    listed = select_tasks(tasks)
    return TaskTotals(
        open=len(listed),
        due_today=sum(task.due == today for task in listed),
        overdue=sum(task.due < today for task in listed),
        set_aside=len(tasks) - len(listed),
        owners=Counter(task.owner.value for task in listed),
        kinds=Counter(task.what for task in listed),
    )


def select_tasks(
    tasks: Iterable[OperatorTask], owner: Owner | None = None, *, kind: str | None = None, set_aside: bool = False
) -> list[OperatorTask]:
    """Return one owner's tasks or everyone's, either those that are open or those that were set aside."""
    chosen = [task for task in tasks if owner in (None, task.owner) and kind in (None, task.what)]
    return [task for task in chosen if bool(task.set_aside) == set_aside]


def select_listed(issues: Iterable[Issue], tasks: Sequence[OperatorTask]) -> list[Issue]:
    """Return the incidents and notes, and the other issues as far as they have open tasks. A status shows these."""
    listed = []
    for issue in issues:
        own = [task for task in tasks if task.what == issue.what and issue.code in ("", task.code)]
        open_tasks = select_tasks(own)
        if issue.category is not Category.TASK or (own and len(open_tasks) == len(own)):
            listed.append(issue)
        elif open_tasks:
            listed.append(replace(issue, number=sum(task.number for task in open_tasks)))
    return listed


def _list_undivided(sources: TaskSources, now: datetime) -> list[_Entry]:
    """Return an entry for each issue that its service does not divide into causes."""
    divided = {(cause.what, code) for cause in sources.causes for code in ("", cause.code)}
    acknowledged = [Issue(item.vpd, item.what, item.number, item.code) for item in sources.acknowledged]
    entries = []
    for issue in (*sources.issues, *acknowledged):
        if issue.category is not Category.TASK or issue.is_transient(now) or (issue.what, issue.code) in divided:
            continue
        cause = TaskCause(what=issue.what, code=issue.code, number=issue.number, since=issue.since)
        if issue.what in _COMING_SUSPENSIONS:
            cause.due = add_working_days(date.fromisoformat(issue.code), -1, sources.extra_holidays)
            cause.page = f"approvals/upcoming/{issue.code}"
        if issue.what is IssueKind.UPCOMING_SUSPENSIONS:
            cause.hold = f"suspensions-{issue.code}"
        entries.append(_Entry(cause))
    return entries


def _is_covered(cause: TaskCause, issues: Iterable[Issue]) -> bool:
    cover = IssueKind(cause.what).declaration.covered_by
    if cover is None:
        return False
    codes = (cause.code,) if cover.has_same_code else cover.codes
    return any(issue.what == cover.kind and (not codes or issue.code in codes) for issue in issues)


def _attach_misses(entries: Sequence[_Entry], sources: TaskSources) -> list[_Entry]:
    """Give each missed outcome to the task that would put it right, and return entries for the others."""
    by_person: dict[tuple[str, str], _Entry] = {}
    for entry in entries:
        for person_id in entry.cause.person_ids or [""]:
            by_person.setdefault((entry.cause.what, person_id), entry)
    incidents = {issue.what for issue in sources.issues if issue.is_incident}
    unexplained: dict[tuple[str, str], list[TaskCause]] = defaultdict(list)
    for miss in sources.causes:
        if not miss.consequence or miss.explained_by in incidents:
            continue
        remedy = by_person.get((miss.explained_by, miss.person_ids[0])) or by_person.get((miss.explained_by, ""))
        if remedy:
            remedy.misses.append(miss)
        elif miss.explained_by:
            continue  # its task has been done since the night's check
        elif miss.owner or not _is_covered(miss, sources.issues):  # with an owner, it has a cause of its own
            unexplained[miss.code, miss.subject].append(miss)
    return [_Entry(misses[0].model_copy(update={"number": len(misses)}), misses) for misses in unexplained.values()]


def _compute_key(secret: bytes, *parts: str) -> str:
    return hashlib.blake2b("\x1f".join(parts).encode(), key=secret, digest_size=6).hexdigest()


def _date_item(item: TaskItem, task_key: str, marks: Mapping[str, TaskMark], secret: bytes, now: datetime) -> TaskItem:
    """Give an entry of a running list the time at which it was first seen."""
    if not item.key:
        return item
    key = _compute_key(secret, task_key, item.key)
    mark = marks.get(key) or TaskMark(now)
    return item.model_copy(update={"key": key, "since": mark.found_at})


def _find_since(cause: TaskCause, mark: TaskMark, items: Sequence[TaskItem]) -> datetime:
    """Return when a task began. A running list may never be empty, so it is as old as its oldest entry."""
    times = [item.since for item in items if item.since]
    return min(times) if times else min(mark.found_at, cause.since or mark.found_at)


def _list_people(entry: _Entry) -> list[TaskItem]:
    """Return the people of a cause that lists no records, with what it means for each."""
    items = [TaskItem(person_id=miss.person_ids[0], detail=miss.consequence) for miss in entry.misses]
    affected = {item.person_id for item in items}
    items += [TaskItem(person_id=person_id) for person_id in entry.cause.person_ids if person_id not in affected]
    return items if len(items) > 1 else []


def _find_set_aside(cause: TaskCause, mark: TaskMark, acknowledged: Iterable[Acknowledgement]) -> SetAside | None:
    for item in acknowledged:
        if item.what == cause.what and item.code in ("", cause.code):
            return SetAside(who=item.who, why=item.why, at=item.at)
    return mark.set_aside if cause.number <= mark.number else None


def _build_task(
    entry: _Entry, key: str, since: datetime, set_aside: SetAside | None, items: list[TaskItem], *, due: date
) -> OperatorTask:
    cause = entry.cause
    kind = IssueKind(cause.what)
    people = {person_id for part in (cause, *entry.misses) for person_id in part.person_ids} - {""}
    affected = {miss.person_ids[0] for miss in entry.misses}
    if len(affected) == 1 == cause.number:  # of two duplicate records, name the one that is waiting
        people = affected
    meaning = (cause.meaning or kind.meaning).rstrip(".")
    owner = Owner(cause.owner or kind.get_owner(cause.code))
    own_page = items[0].page if len(items) == 1 else ""
    return OperatorTask(
        key=key,
        what=kind.value,
        code=cause.code,
        owner=owner,
        needs_decision=kind.declaration.needs_decision and owner is not Owner.HR,
        person_id=min(people) if len(people) == 1 else "",
        people=len(people),
        number=cause.number,
        since=since,
        due=due,
        consequence=_describe_consequence(entry.misses, len(people)),
        text=f"{meaning[:1].upper()}{meaning[1:]}.",
        advice=cause.advice or kind.get_advice(cause.code),
        page=own_page or cause.page or kind.page,
        hold=cause.hold,
        set_aside=set_aside,
        items=items,
        item_count=_count_items(cause, items),
    )


def _count_items(cause: TaskCause, items: Sequence[TaskItem]) -> int:
    """Count what a task could list. A service gives only the first of many records, except in a running list."""
    if cause.items and not cause.items[0].key:
        return max(cause.number, len(items))
    return len(items)


def _find_due_day(entry: _Entry, since: datetime, extra_holidays: Collection[date]) -> date:
    """Return the day on which someone is first affected, or else the last of the working days allowed."""
    found_on = since.astimezone(LONDON).date()
    parts = (entry.cause, *entry.misses)
    deadlines = [_adjust_deadline(part, part.due, found_on, extra_holidays) for part in parts if part.due]
    if IssueKind(entry.cause.what).declaration.is_due_at_once:
        deadlines.append(found_on)
    return min(deadlines, default=add_working_days(found_on, WORKING_DAYS_ALLOWED, extra_holidays))


def _adjust_deadline(cause: TaskCause, due: date, found_on: date, extra_holidays: Collection[date]) -> date:
    if cause.code == Outcome.STARTERS_READY:
        return due  # they have waited since their first day, however late the bridge heard of them
    due = max(due, found_on)
    is_fixed = bool(cause.consequence) or cause.what in _COMING_SUSPENSIONS
    if is_fixed or is_working_day(due, extra_holidays):
        return due
    return add_working_days(due, 1, extra_holidays)


def _describe_consequence(misses: Sequence[TaskCause], people: int) -> str:
    if not misses:
        return ""
    # Someone who has no account lacks their training because of that.
    first = min(misses, key=lambda miss: (miss.due or date.max, miss.code != Outcome.STARTERS_READY))
    if people == 1:
        return first.consequence
    alike = len({miss.person_ids[0] for miss in misses if miss.consequence == first.consequence})
    subject = "each" if alike == people else "at least one of them"
    return f"{subject} {first.consequence}"
