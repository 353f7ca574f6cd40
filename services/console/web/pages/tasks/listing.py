"""Shows and downloads the tasks, and sets one aside."""

from typing import Final

from starlette.responses import Response

from services.console.tasks import store
from services.console.tasks.rules import count_tasks, select_tasks
from services.console.web.context import Page, PageError, PageRequest
from services.console.web.downloads import table_response
from services.console.web.page_helpers import (
    begin_own_action,
    load_person_hasher,
    parse_number,
    require_reason,
    show_refusal_at,
)
from services.console.web.pages.tasks.rows import add_labels, build_rows, find_task, read_tasks
from shared.contracts.attention.declaration import Owner
from shared.contracts.attention.tasks import LIST_TASKS, SET_TASK_ASIDE, SetAsideRequest
from shared.sheets.task_sheet import MAX_DETAILS, build_sheet

PAGE_SIZE: Final = 25
SUCCESS_MESSAGES: Final = {"aside": "The task has been set aside.", "back": "The task is back on the list."}


async def show_tasks(context: PageRequest) -> Response:
    """Show a page of one owner's tasks, or everyone's."""
    owner = _read_owner(context)
    is_aside = context.query_param("view") == "aside"
    start = parse_number(context.query_param("start"))
    report = await read_tasks(context)
    selected = select_tasks(report.tasks, owner, kind=context.query_param("kind") or None, set_aside=is_aside)
    end = start + PAGE_SIZE
    return context.page(
        "tasks/listing.html",
        rows=await build_rows(context, selected[start:end]),
        totals=count_tasks(report.tasks, context.site.clock.today()),
        unread=report.unread,
        owner=owner,
        owners=list(Owner),
        is_aside=is_aside,
        start=start,
        next_start=str(end) if end < len(selected) else "",
    )


async def download(context: PageRequest) -> Response:
    """Return all of an owner's open tasks as CSV."""
    owner = _read_owner(context)
    report = await read_tasks(context)
    if report.unread:
        raise PageError(503, "A service did not respond, so the list would be incomplete. Try again in a moment.")
    tasks = await add_labels(context, select_tasks(report.tasks, owner), MAX_DETAILS)
    name = f"tasks-{owner or 'all'}-{context.vpd}-{context.site.clock.today()}"
    return table_response(name, "csv", build_sheet(tasks))


async def show_details(context: PageRequest) -> Response:
    """Show the people and the records that a task is about."""
    (task,) = await add_labels(context, [await find_task(context, context.request.path_params["key"])])
    hash_person = await load_person_hasher(context)
    return context.page("tasks/details.html", task=task, hash_person=hash_person)


async def show_task(context: PageRequest) -> Response:
    """Show a task with the form that sets it aside or brings it back."""
    (task,) = await add_labels(context, [await find_task(context, context.request.path_params["key"])], max_items=0)
    return context.page("tasks/task.html", task=task)


async def set_aside(context: PageRequest) -> Response:
    """Set a task aside, or bring it back."""
    why = require_reason(context)
    task = await find_task(context, context.request.path_params["key"])
    request = SetAsideRequest(who=context.caller.who, why=why, key=task.key, undo=bool(context.form.get("undo")))
    operation = SET_TASK_ASIDE.at(context.vpd)
    with show_refusal_at("why"):
        begin_own_action(context, operation, key=task.key)
        async with context.site.work.engine.begin() as connection:
            await store.set_task_aside(connection, context.vpd, [task], request, context.site.clock.now())
    done = "back" if request.undo else "aside"
    return context.done(SUCCESS_MESSAGES[done], "tasks", owner=context.query_param("owner"))


def _read_owner(context: PageRequest) -> Owner | None:
    name = context.query_param("owner")
    if name and name not in list(Owner):
        raise PageError(404, "There is no such team. Choose one on the list of tasks.")
    return Owner(name) if name else None


_BASE_PATH: Final = "/trusts/{vpd}/tasks"
PAGES: Final = {
    ("GET", _BASE_PATH): Page(show_tasks, LIST_TASKS.right),
    ("GET", f"{_BASE_PATH}/download"): Page(download, LIST_TASKS.right),
    ("GET", f"{_BASE_PATH}/{{key}}"): Page(show_task, SET_TASK_ASIDE.right),
    ("GET", f"{_BASE_PATH}/{{key}}/details"): Page(show_details, LIST_TASKS.right),
    ("POST", f"{_BASE_PATH}/{{key}}"): Page(set_aside, SET_TASK_ASIDE.right, form_page=show_task),
}
