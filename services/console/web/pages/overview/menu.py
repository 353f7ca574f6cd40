"""The list of the pages that are not in the user's header."""

from starlette.responses import Response

from services.console.web.context import PageRequest
from services.console.web.navigation import list_entries


async def show(context: PageRequest) -> Response:
    """List the other pages that the user may open."""
    main = context.menu
    entries = [entry for entry in list_entries(context.caller, context.trust) if entry not in main]
    return context.page("menu.html", trust=context.trust, entries=entries)
