"""Offers the other services' operations at the console's address, and those that span several of them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from shared.platform.features.declaration import Feature
from shared.platform.service.component import Context

if TYPE_CHECKING:
    from fastapi import APIRouter


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.console.all_services_api import make_all_services_router
    from services.console.explanations.person import make_explanation_router
    from services.console.gateway import make_gateway_router
    from services.console.starters_api import make_starters_router
    from services.console.web.connection_checks import make_all_connections_router
    from shared.platform.features.assembly import build_scheduler
    from shared.platform.service.peers import create_peer_client

    client = context.share(create_peer_client)
    scheduler = context.share(build_scheduler)
    router.routes += make_starters_router(client, context.clock).routes
    router.routes += make_explanation_router(client, context.reader).routes
    engine = None if context.embedded else context.work.engine
    router.routes += make_all_connections_router(context.config, client, engine).routes
    router.routes += make_all_services_router(client, scheduler, context.reader, context.clock).routes
    if not context.embedded:
        router.routes += make_gateway_router(client).routes


FEATURE: Final = Feature(add_routes=_add_routes)
