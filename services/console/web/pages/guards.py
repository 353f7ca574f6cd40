"""The approvals page: suspensions, withdrawals and files that a guard holds until an operator decides."""

import asyncio
from typing import Any, Final

from starlette.responses import RedirectResponse, Response

from services.console.web import file_decisions
from services.console.web.context import Page, PageRequest
from services.console.web.file_decisions import available_decisions
from services.console.web.page_helpers import (
    REASON_REQUIRED_MESSAGE,
    audit_as,
    call_action,
    fetch_optional,
    form_field,
    form_reason,
    parse_number,
)
from shared.contracts import accounts, ingest, suspensions, withdrawals
from shared.contracts.choices import DEFAULT_UPCOMING_DAYS
from shared.contracts.operation import AnyOperation
from shared.network.service_client import RefusedError

MAX_PEOPLE_SHOWN: Final = 20
MAX_HISTORY_ROWS: Final = 10
MAX_HELD_FILES: Final = 1000
"""The limit on held files fetched; a trust normally has only a few."""
SUCCESS_MESSAGES: Final = {
    "release": (
        "The suspensions have been approved. The accounts will be suspended within minutes. This approval does not "
        "cover later suspensions."
    ),
    "refuse": "Your decision has been saved. The suspensions will stay on hold until the cause is fixed.",
    "approve-esr": "The withdrawals have been approved. They will be sent with the next completion file.",
    "reject-esr": (
        "The withdrawals have been rejected. The records will stay in ESR, and will be written back to the LMS if "
        "the bridge sends training to it."
    ),
    "approve-lms": "The withdrawals have been approved. The records will be removed from the LMS within minutes.",
    "reject-lms": "The withdrawals have been rejected. The records will stay in the LMS.",
    **{f"file-{name}": words for name, words in file_decisions.SUCCESS_MESSAGES.items()},
}
DECIDED: Final = {
    "release": "approved",
    "refuse": "rejected",
    "approve": "approved in advance",
    "revoke": "no longer approved",
}
CHOICES: Final = (
    ("release", "Approve: the accounts will be suspended"),
    ("refuse", "Reject: the suspensions will stay on hold while the cause is fixed"),
)
WITHDRAWAL_TEXTS: Final = {
    "esr": {
        "name": "ESR",
        "source": "the LMS",
        "choices": (
            ("approve", "Approve: the records will be removed from ESR"),
            ("reject", "Reject: the LMS lost the records, so they will stay in ESR and be written back to the LMS"),
        ),
    },
    "lms": {
        "name": "the LMS",
        "source": "ESR",
        "choices": (
            ("approve", "Approve: the records will be removed from the LMS"),
            ("reject", "Reject: the records will stay in the LMS, and will need attention until ESR has them again"),
        ),
    },
}


async def show_approvals(context: PageRequest) -> Response:
    """Show pending approvals and earlier decisions."""
    return await _render(context, done=SUCCESS_MESSAGES.get(context.query_param("done"), ""))


async def _render(context: PageRequest, status: int = 200, **extra: Any) -> Response:  # noqa: ANN401 - for the template
    waiting, days, decisions, files, held_withdrawals, upcoming = await asyncio.gather(
        fetch_optional(context, accounts.GET_SUSPENSIONS.at(context.vpd), limit=MAX_PEOPLE_SHOWN),
        fetch_optional(context, accounts.LIST_GUARD_DAYS.at(context.vpd)),
        fetch_optional(context, accounts.LIST_DECISIONS.at(context.vpd), subject="suspensions"),
        _fetch_held_files(context),
        fetch_optional(context, withdrawals.GET_WITHDRAWALS.at(context.vpd), limit=MAX_PEOPLE_SHOWN),
        fetch_optional(context, suspensions.LIST_UPCOMING.at(context.vpd), limit=0),
    )
    variables = {"problem": None, "done": "", "place": ""} | extra
    return context.page(
        "guards.html",
        status,
        trust=context.trust,
        waiting=waiting,
        share=_suspension_share(waiting),
        days=(days or [])[:MAX_HISTORY_ROWS],
        decisions=(decisions or [])[:MAX_HISTORY_ROWS],
        upcoming=upcoming,
        upcoming_days=DEFAULT_UPCOMING_DAYS,
        files=files,
        withdrawals=held_withdrawals,
        withdrawal_texts=WITHDRAWAL_TEXTS,
        choices=CHOICES,
        decided=DECIDED,
        **variables,
    )


def _suspension_share(waiting: accounts.PendingSuspensions | None) -> str:
    """Return the share of active accounts that would be suspended, to one decimal place."""
    if not waiting or not waiting.accounts:
        return "0%"
    return f"{100 * waiting.suspensions / waiting.accounts:.1f}%"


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


async def decide_suspensions(context: PageRequest) -> Response:
    """Release or refuse the pending suspensions that the user was shown."""
    decision, why, expected = (
        form_field(context, "decision"),
        form_reason(context),
        parse_number(form_field(context, "expected")),
    )
    if decision not in ("release", "refuse"):
        return await _render(context, 422, problem=("suspensions-decision", "Select what to do"))
    if not why:
        return await _render(context, 422, problem=("suspensions-why", REASON_REQUIRED_MESSAGE))
    operation: AnyOperation = accounts.RELEASE_SUSPENSIONS if decision == "release" else accounts.REFUSE_SUSPENSIONS
    try:
        await call_action(context, operation.at(context.vpd), who=context.caller.who, why=why, expected=expected)
    except RefusedError as error:
        return await _render(context, 409, problem=("suspensions-why", error.sentence))
    return RedirectResponse(context.path("guards", done=decision), 303)


async def decide_withdrawals(context: PageRequest) -> Response:
    """Approve or reject the held withdrawals from one system that the user was shown."""
    system, decision, why = form_field(context, "system"), form_field(context, "decision"), form_reason(context)
    form_id = "lms-withdrawals" if system == "lms" else "esr-withdrawals"
    if system not in WITHDRAWAL_TEXTS or decision not in ("approve", "reject"):
        return await _render(context, 422, problem=(f"{form_id}-decision", "Select what to do"))
    if not why:
        return await _render(context, 422, problem=(f"{form_id}-why", REASON_REQUIRED_MESSAGE))
    operation: AnyOperation = (
        withdrawals.APPROVE_WITHDRAWALS if decision == "approve" else withdrawals.REJECT_WITHDRAWALS
    )
    expected = parse_number(form_field(context, "expected"))
    try:
        await call_action(
            context, operation.at(context.vpd), who=context.caller.who, why=why, system=system, expected=expected
        )
    except RefusedError as error:
        return await _render(context, 409, problem=(f"{form_id}-why", error.sentence))
    return RedirectResponse(context.path("guards", done=f"{decision}-{system}"), 303)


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
PAGES: Final[dict[tuple[str, str], Page]] = {
    ("GET", _BASE_PATH): show_approvals,
    ("POST", f"{_BASE_PATH}/suspensions"): decide_suspensions,
    ("POST", f"{_BASE_PATH}/withdrawals"): decide_withdrawals,
    ("POST", f"{_BASE_PATH}/files/{{name}}"): decide_file,
}
