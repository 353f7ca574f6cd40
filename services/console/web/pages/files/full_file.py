"""The page for requesting a full file from ESR, to make up for missing files."""

from typing import Final

from starlette.responses import RedirectResponse, Response

from services.console.web.context import Page, PageRequest
from services.console.web.page_helpers import (
    REASON_REQUIRED_MESSAGE,
    call_action,
    fetch_optional,
    form_reason,
)
from shared.contracts import ingest
from shared.contracts.rights import Right
from shared.network.service_client import RefusedError

SUCCESS_MESSAGE: Final = (
    "A full file has been requested. The request will go to ESR in the next delivery, and the file will arrive in a "
    "later one."
)


async def show(context: PageRequest) -> Response:
    """Show earlier requests."""
    return await _render(context, done=SUCCESS_MESSAGE if context.query_param("done") else "")


async def request_full_file(context: PageRequest) -> Response:
    """Request a full file."""
    why = form_reason(context)
    if not why:
        return await _render(context, 422, problem=("why", REASON_REQUIRED_MESSAGE))
    try:
        await call_action(context, ingest.REQUEST_FULL_FILE.at(context.vpd), who=context.caller.who, why=why)
    except RefusedError as error:
        return await _render(context, 409, problem=("why", error.sentence))
    return RedirectResponse(context.path("full-file", done="yes"), 303)


async def _render(context: PageRequest, status: int = 200, **extra: object) -> Response:
    requests = await fetch_optional(context, ingest.LIST_FULL_FILE_REQUESTS.at(context.vpd))
    variables = {"problem": None, "done": ""} | extra
    return context.page("files/full_file.html", status, trust=context.trust, asked=requests, **variables)


_BASE_PATH: Final = "/trusts/{vpd}/full-file"
PAGES: Final = {
    ("GET", _BASE_PATH): Page(show, Right.SEE),
    ("POST", _BASE_PATH): Page(request_full_file, Right.RESOLVE),
}
