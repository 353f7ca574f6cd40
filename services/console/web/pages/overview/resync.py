"""The page that makes every service republish a trust's state after the broker may have lost messages."""

import asyncio
from typing import Final

from starlette.responses import Response

from services.console.peers import SERVICES
from services.console.web.context import Page, PageError, PageRequest
from services.console.web.page_helpers import begin_own_action, fetch_optional, require_reason
from shared.contracts.administration import common
from shared.contracts.administration.console import START_FULL_RESYNC
from shared.contracts.rights import Right
from shared.network.service_client import ServiceError

SUCCESS_MESSAGE: Final = "All services have started to resync. This page shows the remaining work."


async def show(context: PageRequest) -> Response:
    """Show how much remains to be republished."""
    progress = await asyncio.gather(
        *(fetch_optional(context, common.GET_RESYNC.on(service).at(context.vpd)) for service in SERVICES)
    )
    return context.page("overview/resync.html", left=dict(zip(SERVICES, progress, strict=True)))


async def start_resync(context: PageRequest) -> Response:
    """Start a resync in every service."""
    why = require_reason(context)
    begin_own_action(context, START_FULL_RESYNC.at(context.vpd))
    try:
        for service in SERVICES:
            await context.site.client.call(
                common.START_RESYNC.on(service).at(context.vpd), who=context.caller.who, why=why
            )
    except ServiceError as error:
        raise PageError(503, f"The {error.service} service did not respond. It is safe to try again.") from None
    return context.done(SUCCESS_MESSAGE, "retelling")


_BASE_PATH: Final = "/trusts/{vpd}/retelling"
PAGES: Final = {
    ("GET", _BASE_PATH): Page(show, Right.SEE),
    ("POST", _BASE_PATH): Page(start_resync, START_FULL_RESYNC.right, form_page=show),
}
