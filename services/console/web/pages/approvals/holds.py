"""Fetches a hold for a page, and reads the decisions that its form carries."""

from typing import Any, Final

from services.console.web.context import PageRequest
from services.console.web.page_helpers import (
    REASON_REQUIRED_MESSAGE,
    call_action,
    fetch_visible,
    form_field,
    form_reason,
)
from shared.contracts.lms import approvals
from shared.network.service_client import RefusedError

Problem = tuple[int, tuple[str, str]]
"""An HTTP status, with the ID of the field at fault and the message."""

_ROW_FIELD: Final = "change:"
# Rejections go first: approving part of a coming day settles the rest of it.
_OPERATIONS: Final = {"reject": approvals.REJECT_HOLD, "approve": approvals.APPROVE_HOLD}


async def fetch_hold(context: PageRequest, hold_id: str, limit: int, after: str = "") -> approvals.HoldDetails | None:
    """Return a hold's count, checksum and some changes, which are read together. None if they are unavailable."""
    return await fetch_visible(context, approvals.GET_HOLD.at(context.vpd, hold_id), limit=limit, after=after)


async def send_decisions(context: PageRequest, hold_id: str) -> Problem | None:
    """Decide all the changes that the user was shown, or the rows that they chose. Return the problem, if any."""
    checksum, why, field = form_field(context, "checksum", 64), form_reason(context), f"{hold_id}-decision"
    for_all = form_field(context, "decision")
    choices = {
        name.removeprefix(_ROW_FIELD): value for name, value in context.form.items() if name.startswith(_ROW_FIELD)
    }
    if for_all in _OPERATIONS and set(choices.values()) - {for_all}:
        return 422, (field, f"Some rows have another choice. Change them to {for_all} all, or decide only the rows")
    rows = {verdict: [key for key, value in choices.items() if value == verdict] for verdict in _OPERATIONS}
    decisions: dict[str, dict[str, Any]] = (
        {for_all: {}} if for_all in _OPERATIONS else {verdict: {"only": keys} for verdict, keys in rows.items() if keys}
    )
    if not decisions:
        return 422, (field, "Select what to do with at least one row, or with all of them")
    if not checksum:
        return 422, (field, "Check the changes again before you decide")
    if not why:
        return 422, (f"{hold_id}-why", REASON_REQUIRED_MESSAGE)
    for position, (verdict, fields) in enumerate(decisions.items()):
        operation = _OPERATIONS[verdict].at(context.vpd, hold_id)
        try:
            await call_action(context, operation, who=context.caller.who, why=why, checksum=checksum, **fields)
        except RefusedError as error:
            saved = "The rejections were saved, but not the approvals. " if position else ""
            return 409, (f"{hold_id}-why", saved + error.sentence)
    return None
