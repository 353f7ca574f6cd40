"""The page "Approvals": what waits for a yes or a no, coming suspensions and earlier decisions."""

import asyncio
from typing import Final

from starlette.responses import Response

from services.console.tasks.approvals import collect_holds
from services.console.web.context import Page, PageRequest
from services.console.web.page_helpers import fetch_optional
from services.console.web.pages.approvals.holds import find_hold_url
from services.console.web.pages.tasks.rows import read_tasks
from shared.audit.scope import get_scope
from shared.contracts.choices import DEFAULT_UPCOMING_DAYS
from shared.contracts.lms import accounts, suspensions
from shared.contracts.rights import Right

MAX_HISTORY_ROWS: Final = 10


async def show_approvals(context: PageRequest) -> Response:
    """Show each hold, with a link to the page on which it is decided."""
    site, vpd = context.site, context.vpd
    report, upcoming, decisions = await asyncio.gather(
        read_tasks(context),
        fetch_optional(context, suspensions.LIST_UPCOMING.at(vpd), limit=0),
        fetch_optional(context, accounts.LIST_DECISIONS.at(vpd), subject="suspensions", limit=MAX_HISTORY_ROWS),
    )
    listed = await collect_holds(site.client, site.reader, vpd, report)
    get_scope().responses.clear()  # the tasks have people, but this page shows none
    return context.page(
        "approvals/listing.html",
        waiting=[hold for hold in listed.holds if not hold.is_settled],
        settled=[hold for hold in listed.holds if hold.is_settled],
        urls={hold.id: find_hold_url(context, hold) for hold in listed.holds},
        unread=listed.unread,
        upcoming=upcoming,
        upcoming_days=DEFAULT_UPCOMING_DAYS,
        decisions=decisions or [],
    )


PAGES: Final = {("GET", "/trusts/{vpd}/approvals"): Page(show_approvals, Right.SEE)}
