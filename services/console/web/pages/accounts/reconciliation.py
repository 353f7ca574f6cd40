"""The reconciliation page: the latest check of the LMS, held repairs, and the differences that need attention."""

import asyncio
from typing import Final

from starlette.responses import RedirectResponse, Response

from services.console.web.context import Page, PageRequest
from services.console.web.page_helpers import (
    REASON_REQUIRED_MESSAGE,
    call_action,
    fetch_optional,
    form_field,
    form_reason,
    parse_number,
)
from services.console.web.pages.approvals.hold_forms import fetch_hold, send_decision
from shared.contracts import reconciliation as contract
from shared.contracts.operation import AnyOperation
from shared.contracts.rights import Right
from shared.network.service_client import RefusedError

PAGE_SIZE: Final = 50
MAX_EXPECTED: Final = 99_999_999

SUCCESS_MESSAGES: Final = {
    "run": "The check has been requested. Refresh this page in a few minutes to see the result.",
    "approve": "The repairs have been approved. The LMS will be checked again and repaired.",
    "reject": "Your decision has been saved. The repairs will stay on hold.",
    "accept": "Your decision has been saved. An accepted difference needs attention again if its details change.",
    "repair": "The repair has been requested. Refresh this page in a few minutes to see the result.",
}
VIEWS: Final[dict[contract.DifferenceView, str]] = {
    "attention": "Needs attention",
    "repairs": "Repairs",
    "accepted": "Accepted",
}


async def show(context: PageRequest) -> Response:
    """Show the page. Later pages of a list are requested by form, because their cursor contains a person ID."""
    return await _render(context, done=SUCCESS_MESSAGES.get(context.query_param("done"), ""))


async def start_run(context: PageRequest) -> Response:
    """Request a reconciliation, or a dry run."""
    return await _act(context, "run", "run", contract.START_RUN, dry_run=form_field(context, "mode") != "repair")


async def decide_repairs(context: PageRequest) -> Response:
    """Approve or reject the held repairs that the user was shown."""
    if problem := await send_decision(context, "repairs", "repairs"):
        return await _render(context, problem[0], problem=problem[1])
    return RedirectResponse(context.path("reconciliation", done=form_field(context, "decision")), 303)


async def decide_differences(context: PageRequest) -> Response:
    """Accept or repair one difference, or all with a code. The selection is an ID, or ``<number>:<code>``."""
    decision = form_field(context, "decision")
    number, is_group, selected = form_field(context, "selection").replace("\0", "").rpartition(":")
    expected = parse_number(number, MAX_EXPECTED) if is_group else 1
    if not selected or not expected:
        return await _render(context, 422, problem=("selection-1", "Select a difference"))
    if decision not in ("accept", "repair"):
        return await _render(context, 422, problem=("differences-decision", "Select what to do"))
    fields = {"decision": decision, "expected": expected, "code" if is_group else "id": selected}
    return await _act(context, "differences", decision, contract.DECIDE_DIFFERENCES, **fields)


async def _act(context: PageRequest, form: str, done: str, operation: AnyOperation, /, **fields: object) -> Response:
    why = form_reason(context)
    if not why:
        return await _render(context, 422, problem=(f"{form}-why", REASON_REQUIRED_MESSAGE))
    try:
        await call_action(context, operation.at(context.vpd), who=context.caller.who, why=why, **fields)
    except RefusedError as error:
        return await _render(context, 409, problem=(f"{form}-why", error.sentence))
    return RedirectResponse(context.path("reconciliation", done=done), 303)


async def _render(context: PageRequest, status: int = 200, **extra: object) -> Response:
    requested = form_field(context, "view") or context.query_param("view")
    view = next((name for name in VIEWS if name == requested), next(iter(VIEWS)))
    after = form_field(context, "after").replace("\0", "")
    current, entries = await asyncio.gather(
        fetch_optional(context, contract.GET_RECONCILIATION.at(context.vpd)),
        fetch_optional(context, contract.LIST_DIFFERENCES.at(context.vpd), view=view, after=after, limit=PAGE_SIZE + 1),
    )
    return context.page(
        "accounts/reconciliation.html",
        status,
        trust=context.trust,
        current=current,
        hold=await fetch_hold(context, "repairs") if current and current.held else None,
        entries=entries and entries[:PAGE_SIZE],
        next_cursor=entries[PAGE_SIZE - 1].cursor if entries and len(entries) > PAGE_SIZE else "",
        after=after,
        view=view,
        views=VIEWS,
        **({"problem": None, "done": ""} | extra),
    )


_BASE_PATH: Final = "/trusts/{vpd}/reconciliation"
PAGES: Final = {
    ("GET", _BASE_PATH): Page(show, Right.SEE),
    ("POST", _BASE_PATH): Page(show, Right.SEE),
    ("POST", f"{_BASE_PATH}/run"): Page(start_run, Right.RESOLVE),
    ("POST", f"{_BASE_PATH}/repairs"): Page(decide_repairs, Right.RELEASE),
    ("POST", f"{_BASE_PATH}/differences"): Page(decide_differences, Right.RESOLVE),
}
