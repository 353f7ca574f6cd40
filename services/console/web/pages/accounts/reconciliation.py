"""The reconciliation page: the latest check of the LMS, and the differences that need attention."""

from typing import Final

from starlette.responses import Response

from services.console.tasks.labels import fetch_training_names
from services.console.web.context import FormError, Page, PageRequest
from services.console.web.page_helpers import fetch_optional, fetch_people, form_field, parse_number, send_form
from services.console.web.pages.tasks.rows import find_task
from shared.contracts.lms import reconciliation as contract
from shared.contracts.rights import Right

PAGE_SIZE: Final = 50
MAX_EXPECTED: Final = 99_999_999

SUCCESS_MESSAGES: Final = {
    "run": "The check has been requested.",
    "accept": "Your decision has been saved. An accepted difference needs attention again if its details change.",
    "repair": "The repair has been requested.",
}
VIEWS: Final[dict[contract.DifferenceView, str]] = {
    "attention": "Needs attention",
    "repairs": "Repairs",
    "accepted": "Accepted",
}


async def start_run(context: PageRequest) -> Response:
    """Request a reconciliation, or a dry run."""
    is_dry_run = form_field(context, "mode") != "repair"
    await send_form(context, contract.START_RUN, "run-why", dry_run=is_dry_run)
    return context.done(SUCCESS_MESSAGES["run"], "reconciliation")


async def decide_differences(context: PageRequest) -> Response:
    """Accept or repair one difference, or all with a code. The selection is an ID, or ``<number>:<code>``."""
    decision = form_field(context, "decision")
    number, is_group, selected = form_field(context, "selection").replace("\0", "").rpartition(":")
    expected = parse_number(number, MAX_EXPECTED) if is_group else 1
    if not selected or not expected:
        raise FormError("selection-1", "Select a difference")
    if decision not in ("accept", "repair"):
        raise FormError("differences-decision", "Select what to do")
    selector = "code" if is_group else "id"
    fields = {"decision": decision, "expected": expected, selector: selected}
    await send_form(context, contract.DECIDE_DIFFERENCES, "differences-why", **fields)
    return context.done(SUCCESS_MESSAGES[decision], "reconciliation")


async def show(context: PageRequest) -> Response:
    """Show the page. Later pages of a list are requested by form, because their cursor contains a person ID."""
    requested = form_field(context, "view") or context.query_param("view")
    view = next((name for name in VIEWS if name == requested), next(iter(VIEWS)))
    after = form_field(context, "after").replace("\0", "")
    task = await find_task(context, context.query_param("task")) if context.query_param("task") else None
    if task:
        after = f"{task.person_id}/"
    current = await fetch_optional(context, contract.GET_RECONCILIATION.at(context.vpd))
    entries: list[contract.DifferenceEntry] | None = []
    if context.may(contract.LIST_DIFFERENCES.right):
        operation = contract.LIST_DIFFERENCES.at(context.vpd)
        entries = await fetch_optional(context, operation, view=view, after=after, limit=PAGE_SIZE + 1)
    if task and entries:
        entries = [entry for entry in entries if (entry.person_id, entry.code) == (task.person_id, task.code)]
    names = await fetch_training_names(context.site.client, context.vpd) if entries else {}
    return context.page(
        "accounts/reconciliation.html",
        current=current,
        entries=entries and entries[:PAGE_SIZE],
        next_cursor=entries[PAGE_SIZE - 1].cursor if entries and len(entries) > PAGE_SIZE else "",
        people=await fetch_people(context, [entry.person_id for entry in entries or ()]),
        names=names,
        is_one_task=task is not None,
        after="" if task else after,
        view=view,
        views=VIEWS,
    )


_BASE_PATH: Final = "/trusts/{vpd}/reconciliation"
PAGES: Final = {
    ("GET", _BASE_PATH): Page(show, Right.SEE),
    ("POST", _BASE_PATH): Page(show, contract.LIST_DIFFERENCES.right),
    ("POST", f"{_BASE_PATH}/run"): Page(start_run, contract.START_RUN.right, form_page=show),
    ("POST", f"{_BASE_PATH}/differences"): Page(decide_differences, contract.DECIDE_DIFFERENCES.right, form_page=show),
}
