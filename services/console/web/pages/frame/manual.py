"""Shows the manual."""

import asyncio
from typing import Final

from starlette.responses import FileResponse, Response

from services.console.web import manual
from services.console.web.access.rights import OpenAccess
from services.console.web.context import Page, PageError, PageRequest


async def show(context: PageRequest) -> Response:
    """Show a page of the manual, or send one of its images or examples."""
    name = context.request.path_params["name"] or manual.INDEX
    if name not in manual.list_files():
        raise PageError(404, "The manual has no such page.")
    if not name.endswith(".md"):
        return FileResponse(manual.list_files()[name])
    body = await asyncio.to_thread(manual.render_page, name)
    return context.page("frame/manual.html", heading=manual.read_title(name), body=body, is_index=name == manual.INDEX)


PAGES: Final = {("GET", f"{manual.MANUAL_URL}/{{name:path}}"): Page(show, OpenAccess.SIGNED_IN)}
