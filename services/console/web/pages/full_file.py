"""The page for requesting a full file from ESR, to make up for missing files."""

from typing import Final

from starlette.responses import RedirectResponse, Response

from services.console.web.doing import (
    SAY_WHY,
    act,
    fetch_optional_json,
    why_of,
)
from services.console.web.site import Page, Visit
from shared.contracts import ingest
from shared.network.service_client import RefusedError

DONE: Final = "ESR is asked. The request leaves with the next delivery, and the full file comes with a later one."


async def show(visit: Visit) -> Response:
    """Show earlier requests."""
    return await _page(visit, done=DONE if visit.asked("done") else "")


async def ask(visit: Visit) -> Response:
    """Request a full file."""
    why = why_of(visit)
    if not why:
        return await _page(visit, 422, problem=("why", SAY_WHY))
    try:
        await act(visit, ingest.REQUEST_FULL_FILE.at(visit.vpd), who=visit.caller.who, why=why)
    except RefusedError as error:
        return await _page(visit, 409, problem=("why", error.sentence))
    return RedirectResponse(visit.path("full-file", done="yes"), 303)


async def _page(visit: Visit, status: int = 200, **said: object) -> Response:
    asked = await fetch_optional_json(visit, ingest.LIST_FULL_FILE_REQUESTS.at(visit.vpd))
    about = {"problem": None, "done": ""} | said
    return visit.page("full_file.html", status, trust=visit.trust, asked=asked, **about)


_HERE: Final = "/trusts/{vpd}/full-file"
PAGES: Final[dict[tuple[str, str], Page]] = {("GET", _HERE): show, ("POST", _HERE): ask}
