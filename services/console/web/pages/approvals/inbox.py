"""The approvals page: the forms for holds, files, questions and drafts. The list of tasks links to them."""

import asyncio
from typing import Final

from starlette.responses import RedirectResponse, Response

from services.console.web.context import Page, PageError, PageRequest
from services.console.web.inbox import MAX_ROWS_SHOWN, collect_inbox
from services.console.web.page_helpers import fetch_optional, form_field, submit_action
from services.console.web.pages.accounts import questions
from services.console.web.pages.approvals.holds import fetch_hold, send_decisions
from services.console.web.pages.files import decisions as file_decisions
from shared.contracts.choices import DEFAULT_UPCOMING_DAYS
from shared.contracts.feeds import ingest
from shared.contracts.lms import accounts, approvals, suspensions
from shared.contracts.rights import Right

MAX_HISTORY_ROWS: Final = 10
PAGE_SIZE: Final = 100
SUCCESS_MESSAGES: Final = {
    "hold": "Your decision has been saved. Changes that were added or changed since you saw them stay on hold.",
    "matches": "The decisions have been saved.",
    **{f"file-{name}": words for name, words in file_decisions.SUCCESS_MESSAGES.items()},
}


async def show_inbox(context: PageRequest, status: int = 200, problem: tuple[str, str] | None = None) -> Response:
    """Show what waits, and earlier decisions on suspensions."""
    vpd = context.vpd
    inbox, upcoming, days, decisions = await asyncio.gather(
        collect_inbox(context),
        fetch_optional(context, suspensions.LIST_UPCOMING.at(vpd), limit=0),
        fetch_optional(context, accounts.LIST_GUARD_DAYS.at(vpd)),
        fetch_optional(context, accounts.LIST_DECISIONS.at(vpd), subject="suspensions", limit=MAX_HISTORY_ROWS),
    )
    return context.page(
        "approvals/inbox.html",
        status,
        trust=context.trust,
        inbox=inbox,
        max_rows=MAX_ROWS_SHOWN,
        upcoming=upcoming,
        upcoming_days=DEFAULT_UPCOMING_DAYS,
        days=(days or [])[:MAX_HISTORY_ROWS],
        decisions=decisions or [],
        problem=problem,
        done=SUCCESS_MESSAGES.get(context.query_param("done"), ""),
    )


async def show_hold(context: PageRequest, status: int = 200, problem: tuple[str, str] | None = None) -> Response:
    """Show a page of one hold. Later pages are requested by form, because their cursor contains a person ID."""
    after = form_field(context, "after", 600)
    hold = await fetch_hold(context, _read_hold_id(context), PAGE_SIZE, after)
    if hold is None:
        raise PageError(404, "This list was not found, or the outbound service did not respond.")
    return context.page("approvals/hold.html", status, trust=context.trust, hold=hold, after=after, problem=problem)


async def decide_hold(context: PageRequest) -> Response:
    """Approve or reject changes that the user was shown."""
    if problem := await send_decisions(context, _read_hold_id(context)):
        return await show_hold(context, *problem)
    return RedirectResponse(context.path("guards", done="hold"), 303)


async def decide_questions(context: PageRequest) -> Response:
    """Answer the questions about accounts that the user selected."""
    return await questions.submit_answers(context, show_inbox, context.path("guards", done="matches"))


async def decide_file(context: PageRequest) -> Response:
    """Release or discard a held file."""
    decision, form_id = form_field(context, "decision"), form_field(context, "place", 20) or "file-1"
    if decision not in file_decisions.DECISION_LABELS:
        return await show_inbox(context, 422, (f"{form_id}-decision", "Select what to do"))
    return await submit_action(
        context,
        ingest.FILE_ACTIONS[decision].at(context.request.path_params["name"]),
        f"{form_id}-why",
        show_inbox,
        context.path("guards", done=f"file-{decision}"),
        sha256=form_field(context, "sha256", 64),
    )


def _read_hold_id(context: PageRequest) -> str:
    hold_id = str(context.request.path_params["hold"])
    if hold_id.startswith("go-live"):
        raise PageError(404, "A go-live stage is approved on the page of the plan.")
    return hold_id


_PATH: Final = "/trusts/{vpd}/guards"
PAGES: Final = {
    ("GET", _PATH): Page(show_inbox, Right.SEE),
    ("GET", f"{_PATH}/holds/{{hold}}"): Page(show_hold, Right.SEE),
    ("POST", f"{_PATH}/holds/{{hold}}/more"): Page(show_hold, Right.PERSON),
    ("POST", f"{_PATH}/holds/{{hold}}"): Page(decide_hold, approvals.APPROVE_HOLD.right),
    ("POST", f"{_PATH}/questions"): Page(decide_questions, accounts.DECIDE_MATCHES.right),
    ("POST", f"{_PATH}/files/{{name}}"): Page(decide_file, ingest.RELEASE_FILE.right),
}
