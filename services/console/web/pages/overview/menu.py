"""The list of the pages that are not in the user's header."""

from typing import Final

from starlette.responses import Response

from services.console.web.context import Page, PageRequest
from services.console.web.navigation import list_entries
from shared.contracts.rights import Right


async def show(context: PageRequest) -> Response:
    """List the other pages that the user may open."""
    main = context.menu
    entries = [entry for entry in list_entries(context, context.trust) if entry not in main]
    return context.page("overview/menu.html", trust=context.trust, entries=entries)


PAGES: Final = {
    ("GET", "/trusts/{vpd}/menu"): Page(show, Right.SEE),
}
