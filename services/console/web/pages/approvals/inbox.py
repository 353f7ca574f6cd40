"""The approvals page: the changes and files that are on hold until an operator decides."""

import asyncio
from typing import Any, Final

from starlette.responses import RedirectResponse, Response

from services.console.web.context import Page, PageError, PageRequest
from services.console.web.page_helpers import (
    REASON_REQUIRED_MESSAGE,
    audit_as,
    call_action,
    fetch_optional,
    form_field,
    form_reason,
)
from services.console.web.pages.approvals.hold_forms import fetch_hold, send_decision
from services.console.web.pages.files import decisions as file_decisions
from services.console.web.pages.files.decisions import available_decisions
from shared.contracts import accounts, ingest, suspensions, withdrawals
from shared.contracts.choices import DEFAULT_UPCOMING_DAYS
from shared.contracts.rights import Right
from shared.network.service_client import RefusedError

MAX_HISTORY_ROWS: Final = 10
MAX_HELD_FILES: Final = 1000
"""The limit on held files fetched; a trust normally has only a few."""
HOLD_TITLES: Final = {
    "suspensions": "Account suspensions",
    "esr-withdrawals": "Withdrawals from ESR",
    "lms-withdrawals": "Withdrawals from the LMS",
    "purged-training": "Purged training",
    "resets": "Course resets",
    "erasures": "Erasures",
}
"""The holds that are decided here. Repairs, coming days and go-live stages have their own pages."""
SUCCESS_MESSAGES: Final = {
    "approve": "The changes have been approved. Any that were added or changed since you saw them stay on hold.",
    "reject": "The changes have been rejected.",
    **{f"file-{name}": words for name, words in file_decisions.SUCCESS_MESSAGES.items()},
}
DECIDED: Final = {
    "release": "approved",
    "refuse": "rejected",
    "approve": "approved in advance",
    "revoke": "no longer approved",
}


async def show_approvals(context: PageRequest) -> Response:
    """Show pending approvals and earlier decisions."""
    return await _render(context, done=SUCCESS_MESSAGES.get(context.query_param("done"), ""))


async def _render(context: PageRequest, status: int = 200, **extra: Any) -> Response:  # noqa: ANN401 - for the template
    waiting, days, decisions, files, held_withdrawals, upcoming = await asyncio.gather(
        fetch_optional(context, accounts.GET_SUSPENSIONS.at(context.vpd), limit=0),
        fetch_optional(context, accounts.LIST_GUARD_DAYS.at(context.vpd)),
        fetch_optional(context, accounts.LIST_DECISIONS.at(context.vpd), subject="suspensions"),
        _fetch_held_files(context),
        fetch_optional(context, withdrawals.GET_WITHDRAWALS.at(context.vpd), limit=0),
        fetch_optional(context, suspensions.LIST_UPCOMING.at(context.vpd), limit=0),
    )
    holds = await asyncio.gather(*(fetch_hold(context, hold_id) for hold_id in HOLD_TITLES))
    variables = {"problem": None, "done": "", "place": ""} | extra
    return context.page(
        "approvals/inbox.html",
        status,
        trust=context.trust,
        waiting=waiting,
        holds=dict(zip(HOLD_TITLES, holds, strict=True)),
        titles=HOLD_TITLES,
        decidable=[hold_id for hold_id in HOLD_TITLES if _may_decide(context, hold_id)],
        days=(days or [])[:MAX_HISTORY_ROWS],
        decisions=(decisions or [])[:MAX_HISTORY_ROWS],
        upcoming=upcoming,
        upcoming_days=DEFAULT_UPCOMING_DAYS,
        files=files,
        withdrawals=held_withdrawals,
        decided=DECIDED,
        **variables,
    )


def _may_decide(context: PageRequest, hold_id: str) -> bool:
    return context.may(Right.RELEASE) and (hold_id != "erasures" or context.may(Right.ERASE))


async def _fetch_held_files(context: PageRequest) -> list[tuple[ingest.FileDetail, list[tuple[str, str]]]] | None:
    """Return the held files that can be released, with their actions. None if ``ingest`` is unavailable."""
    files = await fetch_optional(context, ingest.LIST_FILES.at(context.vpd), status="held", limit=MAX_HELD_FILES)
    if files is None:
        return None
    names = list(dict.fromkeys(file.name for file in files if file.status == "held"))
    arrivals = await asyncio.gather(*(fetch_optional(context, ingest.GET_FILE.at(context.vpd, name)) for name in names))
    return [
        (held_file, available_decisions(held_file))
        for arrival in arrivals
        for held_file in arrival or ()
        if "release" in held_file.offers
    ]


async def decide_hold(context: PageRequest) -> Response:
    """Approve or reject the changes of one hold that the user was shown."""
    hold_id = str(context.request.path_params["hold"])
    if hold_id not in HOLD_TITLES:
        raise PageError(404, "This page has no such hold.")
    if not _may_decide(context, hold_id):
        raise PageError(403, "You do not have permission to do this at this trust.")
    if problem := await send_decision(context, hold_id, hold_id):
        return await _render(context, problem[0], problem=problem[1], place=hold_id)
    return RedirectResponse(context.path("guards", done=form_field(context, "decision")), 303)


async def decide_file(context: PageRequest) -> Response:
    """Release or discard a held file."""
    name, decision, why = (
        str(context.request.path_params["name"]),
        form_field(context, "decision"),
        form_reason(context),
    )
    form_id = form_field(context, "place", 20) or "file-1"
    if decision not in file_decisions.DECISION_LABELS:
        return await _render(context, 422, problem=(f"{form_id}-decision", "Select what to do"))
    if not why:
        return await _render(context, 422, problem=(f"{form_id}-why", REASON_REQUIRED_MESSAGE))
    operation = audit_as(ingest.FILE_ACTIONS[decision].at(context.vpd, name), f"guards: {decision} file", "{name}")
    try:
        await call_action(context, operation, who=context.caller.who, why=why, sha256=form_field(context, "sha256", 64))
    except RefusedError as error:
        return await _render(context, 409, problem=(f"{form_id}-why", error.sentence))
    return RedirectResponse(context.path("guards", done=f"file-{decision}"), 303)


_BASE_PATH: Final = "/trusts/{vpd}/guards"
PAGES: Final = {
    ("GET", _BASE_PATH): Page(show_approvals, Right.SEE),
    ("POST", f"{_BASE_PATH}/holds/{{hold}}"): Page(decide_hold, Right.RELEASE),
    ("POST", f"{_BASE_PATH}/files/{{name}}"): Page(decide_file, Right.RELEASE),
}
