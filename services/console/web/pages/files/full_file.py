"""The page for requesting a full file from ESR, to make up for missing files."""

from typing import Final

from starlette.responses import Response

from services.console.web.context import Page, PageRequest
from services.console.web.page_helpers import fetch_optional, send_form
from shared.contracts.feeds import ingest
from shared.contracts.rights import Right

SUCCESS_MESSAGE: Final = (
    "A full file has been requested. The request will go to ESR in the next delivery, and the file will arrive in a "
    "later one."
)


async def request_full_file(context: PageRequest) -> Response:
    """Request a full file."""
    await send_form(context, ingest.REQUEST_FULL_FILE, "why")
    return context.done(SUCCESS_MESSAGE, "full-file")


async def show(context: PageRequest) -> Response:
    """Show earlier requests."""
    requests = await fetch_optional(context, ingest.LIST_FULL_FILE_REQUESTS.at(context.vpd))
    return context.page("files/full_file.html", asked=requests)


_BASE_PATH: Final = "/trusts/{vpd}/full-file"
PAGES: Final = {
    ("GET", _BASE_PATH): Page(show, Right.SEE),
    ("POST", _BASE_PATH): Page(request_full_file, ingest.REQUEST_FULL_FILE.right, form_page=show),
}
