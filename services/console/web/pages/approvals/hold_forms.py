"""Fetches a hold for a page, and sends the decision that its form carries."""

from typing import Final

from services.console.web.context import PageRequest
from services.console.web.page_helpers import (
    REASON_REQUIRED_MESSAGE,
    call_action,
    fetch_optional,
    form_field,
    form_reason,
)
from shared.contracts import approvals
from shared.network.service_client import RefusedError

MAX_CHANGES_SHOWN: Final = 20

Problem = tuple[int, tuple[str, str]]
"""An HTTP status, with the ID of the field at fault and the message."""

_OPERATIONS: Final = {"approve": approvals.APPROVE_HOLD, "reject": approvals.REJECT_HOLD}


async def fetch_hold(context: PageRequest, hold_id: str) -> approvals.HoldDetails | None:
    """Return a hold's count, checksum and first changes, which are read together. None if they are unavailable."""
    return await fetch_optional(context, approvals.GET_HOLD.at(context.vpd, hold_id), limit=MAX_CHANGES_SHOWN)


async def send_decision(context: PageRequest, hold_id: str, form_id: str) -> Problem | None:
    """Approve or reject the changes that the user was shown. Return the problem if nothing was decided."""
    decision, checksum, why = form_field(context, "decision"), form_field(context, "checksum", 64), form_reason(context)
    if decision not in _OPERATIONS:
        return 422, (f"{form_id}-decision", "Select what to do")
    if not checksum:
        return 422, (f"{form_id}-decision", "Check the changes again before you decide")
    if not why:
        return 422, (f"{form_id}-why", REASON_REQUIRED_MESSAGE)
    operation = _OPERATIONS[decision].at(context.vpd, hold_id)
    try:
        await call_action(context, operation, who=context.caller.who, why=why, checksum=checksum)
    except RefusedError as error:
        return 409, (f"{form_id}-why", error.sentence)
    return None
