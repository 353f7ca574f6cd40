"""The ledger of months, and an approver's decisions on one."""

from typing import Final

from starlette.responses import Response

from services.console.web.context import PageError, PageRequest
from services.console.web.page_helpers import fetch, form_field, submit_action
from shared.contracts import months as contract

STATES: Final = {state: words.capitalize() for state, words in contract.STATES.items()}


async def show_months(context: PageRequest) -> Response:
    """List the months that have ended."""
    months = await fetch(context, contract.LIST_MONTHS.at(context.vpd))
    return context.page("compliance/months.html", trust=context.trust, months=months, states=STATES)


async def show_month(context: PageRequest, status: int = 200, problem: tuple[str, str] | None = None) -> Response:
    """Show a month's ledger, with the form for a decision."""
    month = await _fetch_month(context)
    return context.page(
        "compliance/month.html", status, trust=context.trust, month=month, states=STATES, problem=problem
    )


async def decide(context: PageRequest) -> Response:
    """Restate a month, leave it out, or use one of its figures."""
    month = await _fetch_month(context)
    choice = form_field(context, "decision")
    done = context.path("compliance", "month", day=month.day.isoformat())
    entries = {f"entry-{entry.number}": entry.number for entry in month.entries}
    if choice in ("restate", "restate-current"):
        fields = {"month": month.day, "current_rules": choice == "restate-current"}
        return await submit_action(context, contract.RESTATE_MONTH, "why", show_month, done, **fields)
    if choice == "leave-out":
        return await submit_action(context, contract.LEAVE_OUT_MONTH, "why", show_month, done, month=month.day)
    if choice in entries:
        fields = {"month": month.day, "entry": entries[choice]}
        return await submit_action(context, contract.KEEP_MONTH, "why", show_month, done, **fields)
    return await show_month(context, 422, ("decision", "Select what to do with this month"))


async def _fetch_month(context: PageRequest) -> contract.MonthStatus:
    for month in await fetch(context, contract.LIST_MONTHS.at(context.vpd)):
        if month.day.isoformat() == context.query_param("day"):
            return month
    raise PageError(404, "This month was not found.")
