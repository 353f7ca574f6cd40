"""Reads tasks for a page, and works out where each one leads."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Final

from services.console.tasks.collection import TaskReport, collect_tasks
from services.console.tasks.labels import label_tasks
from services.console.web.context import PageError, PageRequest
from services.console.web.page_helpers import load_person_hasher, may_reveal
from shared.audit.scope import Fetched, get_scope
from shared.contracts.attention.issues import IssueKind
from shared.contracts.attention.task_wording import list_item_lines
from shared.contracts.attention.tasks import OperatorTask
from shared.contracts.personal import withhold_people
from shared.platform.task_causes import MAX_ITEMS

ITEMS_IN_ROW: Final = 3

_GENERAL_PAGES: Final = ("", "completions", "lms", "outcomes")
"""These say nothing about a particular task."""


@dataclass(frozen=True, slots=True)
class TaskRow:
    """A task as a list shows it. A URL is empty if there is nothing that the user may open."""

    task: OperatorTask
    lines: Sequence[str]
    person_url: str
    case_url: str
    details_url: str


async def read_tasks(context: PageRequest) -> TaskReport:
    """Return all of the trust's tasks."""
    issues = await context.site.fetch_issues([context.trust])
    return await collect_tasks(context.site.client, context.site.work, context.trust, issues)


async def find_task(context: PageRequest, key: str) -> OperatorTask:
    """Return the task with a key. Raises PageError if there is none."""
    for task in (await read_tasks(context)).tasks:
        if task.key == key:
            return task
    raise PageError(404, "This task has closed.")


async def add_labels(
    context: PageRequest, tasks: Sequence[OperatorTask], max_items: int = MAX_ITEMS
) -> list[OperatorTask]:
    """Add names and values if the user has the right to them."""
    site = context.site
    labelled = await label_tasks(
        site.client, site.work, context.vpd, tasks, reveal=may_reveal(context), max_items=max_items
    )
    shown = withhold_people(labelled)
    get_scope().responses[:] = [Fetched(shown, None)]  # the services' causes are of all tasks, and lack the names
    return shown


async def build_rows(context: PageRequest, tasks: Sequence[OperatorTask]) -> list[TaskRow]:
    """Return the rows of a table of these tasks."""
    hash_person = await load_person_hasher(context)
    return [build_row(context, task, hash_person) for task in await add_labels(context, tasks, ITEMS_IN_ROW)]


def build_row(context: PageRequest, task: OperatorTask, hash_person: Callable[[str], str]) -> TaskRow:
    """Return a task's row."""
    handle = hash_person(task.person_id) if task.person_id else ""
    person_url = context.path("people", handle) if handle else ""
    details_url = context.path("tasks", task.key, "details")
    case_url = _find_case_url(context, task, handle, details_url)
    return TaskRow(
        task=task,
        lines=list_item_lines(task.to_json(), ITEMS_IN_ROW),
        person_url=person_url if context.may_open(person_url) else "",
        case_url=case_url if context.may_open(case_url) else "",
        details_url=details_url if task.items and task.item_count > 1 and case_url != details_url else "",
    )


def _find_case_url(context: PageRequest, task: OperatorTask, handle: str, details_url: str) -> str:
    """Return the page that is about this task alone, and where it can be decided if there is one."""
    if task.what == IssueKind.MATCHES and handle:
        return context.path("matches", handle)
    if task.what == IssueKind.OUTCOME_MISSED and handle and context.may_open(context.path("people", handle)):
        return context.path("people", handle)
    if task.what == IssueKind.DIFFERENCES and handle:
        return context.path("reconciliation", task=task.key)
    if task.page == IssueKind.COMPLETIONS.page == task.what and handle:  # one that was never sent has no reference
        return context.path("completions", "people", handle)
    has_several_cases = task.item_count > 1 and any(item.page for item in task.items)
    if has_several_cases or (task.page in _GENERAL_PAGES and (task.items or handle)):
        return details_url
    return context.path(*task.page.split("/")) if task.page else ""
