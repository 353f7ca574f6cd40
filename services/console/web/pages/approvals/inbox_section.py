"""The inbox's section for holds, including the stages of a go-live."""

import asyncio
from typing import Final

from services.console.web.context import PageRequest
from services.console.web.inbox import MAX_ROWS_SHOWN, InboxSection, SectionContent
from services.console.web.page_helpers import fetch_optional
from services.console.web.pages.approvals.holds import fetch_hold
from shared.contracts.lms import accounts, approvals, plan, withdrawals


async def _fetch(context: PageRequest) -> SectionContent | None:
    vpd = context.vpd
    listed, suspended, withdrawn = await asyncio.gather(
        fetch_optional(context, approvals.LIST_HOLDS.at(vpd)),
        fetch_optional(context, accounts.GET_SUSPENSIONS.at(vpd), limit=0),
        fetch_optional(context, withdrawals.GET_WITHDRAWAL_LIMITS.at(vpd)),
    )
    if listed is None:
        return None
    stages = [hold for hold in listed.holds if hold.kind == "go-live"]
    names = [hold.id for hold in listed.holds if hold not in stages]
    holds = await asyncio.gather(*(fetch_hold(context, name, MAX_ROWS_SHOWN) for name in names))
    is_complete = None not in holds
    status = None
    if context.trust.is_planning:
        status = await fetch_optional(context, plan.GET_PLAN_STATUS.at(vpd))
        is_complete &= status is not None
    values = {
        "holds": [hold for hold in holds if hold and hold.count and not hold.is_settled],
        "settled": [hold for hold in holds if hold and hold.is_settled],
        "suspended": suspended,
        "withdrawn": withdrawn,
        "stages": stages,
        "plan": status,
        "stage_labels": plan.STAGE_LABELS,
        "kind_labels": plan.KIND_LABELS,
    }
    return SectionContent(values, is_complete)


SECTION: Final = InboxSection(20, "outbound", _fetch)
