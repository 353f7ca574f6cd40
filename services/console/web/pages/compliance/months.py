"""The ledger of months, and an approver's decisions on one."""

import re
from contextlib import suppress
from datetime import date
from typing import Final

from starlette.responses import Response

from services.console.web.context import FormError, PageError, PageRequest
from services.console.web.page_helpers import fetch, form_field, send_form
from shared.contracts.reporting import months as contract
from shared.contracts.reporting.board import EARLIEST_MONTH

STATES: Final = {state: words.capitalize() for state, words in contract.STATES.items()}

_ENTRY_CHOICE: Final = re.compile(r"entry-([1-9][0-9]{0,5})")
_NOT_FOUND: Final = "This month was not found."


async def show_months(context: PageRequest) -> Response:
    """List the months that have ended."""
    months = await fetch(context, contract.LIST_MONTHS.at(context.vpd))
    return context.page("compliance/months.html", months=months, states=STATES)


async def show_month(context: PageRequest) -> Response:
    """Show a month's ledger, with the form for a decision."""
    month = await _fetch_month(context)
    return context.page("compliance/month.html", month=month, states=STATES)


async def decide(context: PageRequest) -> Response:
    """Restate a month, leave it out, or use one of its figures."""
    day = _parse_day(context)
    choice = form_field(context, "decision")
    if choice in ("restate", "restate-current"):
        await send_form(context, contract.RESTATE_MONTH, "why", month=day, current_rules=choice == "restate-current")
    elif choice == "leave-out":
        await send_form(context, contract.LEAVE_OUT_MONTH, "why", month=day)
    elif entry := _ENTRY_CHOICE.fullmatch(choice):
        await send_form(context, contract.KEEP_MONTH, "why", month=day, entry=int(entry[1]))
    else:
        raise FormError("decision", "Select what to do with this month")
    return context.done("Your decision has been saved.", "compliance", "month", day=day.isoformat())


async def _fetch_month(context: PageRequest) -> contract.MonthStatus:
    for month in await fetch(context, contract.LIST_MONTHS.at(context.vpd)):
        if month.day == _parse_day(context):
            return month
    raise PageError(404, _NOT_FOUND)


def _parse_day(context: PageRequest) -> date:
    with suppress(ValueError):
        day = date.fromisoformat(context.query_param("day"))
        if day >= EARLIEST_MONTH:
            return day
    raise PageError(404, _NOT_FOUND)
