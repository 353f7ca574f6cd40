"""The page that makes every service republish a trust's state after the broker may have lost messages."""

import asyncio
from typing import Final

from starlette.responses import RedirectResponse, Response

from services.console.peers import SERVICES
from services.console.web.doing import (
    SAY_WHY,
    act,
    fetch_optional_json,
    why_of,
)
from services.console.web.site import Page, Visit
from shared.contracts import common
from shared.network.service_client import RefusedError

DONE: Final = "Every service has begun to tell again what it knows. This page shows what is left."


async def show(visit: Visit) -> Response:
    """Show how much remains to be republished."""
    return await _page(visit, done=DONE if visit.asked("done") else "")


async def ask(visit: Visit) -> Response:
    """Start a resync in every service."""
    why = why_of(visit)
    if not why:
        return await _page(visit, 422, problem=("why", SAY_WHY))
    try:
        for service in SERVICES:
            await act(visit, common.START_RESYNC.on(service).at(visit.vpd), who=visit.caller.who, why=why)
    except RefusedError as error:
        return await _page(visit, 409, problem=("why", error.sentence))
    return RedirectResponse(visit.path("retelling", done="yes"), 303)


async def _page(visit: Visit, status: int = 200, **said: object) -> Response:
    found = await asyncio.gather(
        *(fetch_optional_json(visit, common.GET_RESYNC.on(service).at(visit.vpd)) for service in SERVICES)
    )
    about = {"problem": None, "done": ""} | said
    return visit.page(
        "retelling.html", status, trust=visit.trust, left=dict(zip(SERVICES, found, strict=True)), **about
    )


_HERE: Final = "/trusts/{vpd}/retelling"
PAGES: Final[dict[tuple[str, str], Page]] = {("GET", _HERE): show, ("POST", _HERE): ask}
