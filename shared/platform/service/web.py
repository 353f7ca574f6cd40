"""The HTTP routes common to every service, and authentication for the rest."""

import asyncio
import re
from base64 import b64encode
from collections import Counter
from collections.abc import Callable, Sequence
from typing import Any

from fastapi import APIRouter, Depends, FastAPI, Response
from prometheus_client import CONTENT_TYPE_LATEST, generate_latest
from sqlalchemy import Row, text
from starlette.routing import Match, Mount
from starlette.types import ASGIApp, Receive, Scope, Send

from shared.common.transient_errors import get_error_code
from shared.config import TrustConfig
from shared.contracts.administration import common
from shared.contracts.base import ERROR_RESPONSES, Reason
from shared.db.engine import TrustReader
from shared.errors import ConfigurationError
from shared.platform.republish.republisher import StateRepublisher
from shared.platform.service.attention import make_attention_router
from shared.platform.service.auditing import create_audit_dependency
from shared.platform.service.authentication import Guard, create_token_guard
from shared.platform.service.component import Component, Context
from shared.platform.service.database_check import make_database_router
from shared.platform.service.known_trusts import create_trust_check
from shared.platform.service.loops import ServiceLoops
from shared.platform.service.person_fields import create_lookup_dependency
from shared.platform.service.ports import is_api_path
from shared.platform.service.routing import Vpd, handle, join_routers
from shared.platform.service.scheduler_api import make_scheduler_router
from shared.settings.config_source import ConfigSource


class WakeTasksMiddleware:
    """Middleware that calls ``wake`` after each mutating request, which may have created background work."""

    def __init__(self, app: ASGIApp, wake: Callable[[], None]) -> None:
        self._app = app
        self._wake = wake

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Handle a request."""
        await self._app(scope, receive, send)
        if scope["type"] == "http" and scope["method"] not in {"GET", "HEAD"}:
            self._wake()


class _PagesMount(Mount):
    """Leaves the API's paths to the router, whose 404 and 405 are JSON."""

    def __init__(self, pages: ASGIApp) -> None:
        super().__init__("/", pages)
        self.path_regex = re.compile(self.path_regex.pattern, re.DOTALL)  # a file's name may have a line break

    def matches(self, scope: Scope) -> tuple[Match, Scope]:
        return (Match.NONE, {}) if is_api_path(scope["path"]) else super().matches(scope)


def create_http_app(
    context: Context, component: Component, loops: ServiceLoops, follower: ConfigSource, token: str
) -> FastAPI:
    """Return an app with all of a service's routes. Only the routes are used; they are copied into the real app."""
    # The console's pages serve the public document. FastAPI's own comes with viewers that load third-party scripts,
    # which must not share an origin with signed-in pages.
    openapi_url = "/openapi.json" if component.pages is None else None
    app = FastAPI(title=f"ESR Bridge: {component.name}", openapi_url=openapi_url)
    app.include_router(health_routes(component.name, context, loops, follower))
    guard = component.guard or create_token_guard(token, follower.relay_key, follower.config, component.sender_routes)
    add_api_routes(app, component, context.reader, lambda: follower.config.trusts, guard)
    if component.guard is None:  # the console tests its own login when it asks the others
        database_router = make_database_router(context.work.engine, component.name)
        app.include_router(database_router, dependencies=[Depends(guard)], responses=ERROR_RESPONSES)
    if component.pages is not None:
        app.router.routes.append(_PagesMount(component.pages))
    return app


def add_api_routes(
    app: FastAPI,
    component: Component,
    reader: TrustReader,
    trusts: Callable[[], Sequence[TrustConfig]],
    guard: Guard | None,
) -> None:
    """Add a service's own routes and the common ones, with auditing. Only in-process callers may have no ``guard``."""
    routers = [component.router]
    if component.guard is None:
        routers.append(make_attention_router(component, reader, trusts))
    if component.nights is not None:
        routers.append(make_scheduler_router(component.nights, reader, component.work.clock))
    if component.retelling is not None:
        routers.append(_make_resync_router(component.retelling, reader))
    dependencies = [Depends(guard)] if guard else []
    dependencies.append(Depends(create_trust_check(trusts, reader)))
    dependencies.append(Depends(create_audit_dependency(component, is_in_process=guard is None)))
    if component.build_lookup is not None:
        dependencies.append(Depends(create_lookup_dependency(component.name, component.build_lookup)))
    app.include_router(join_routers(*routers), dependencies=dependencies, responses=ERROR_RESPONSES if guard else None)


def health_routes(name: str, context: Context, loops: ServiceLoops, follower: ConfigSource) -> APIRouter:
    """Return the health and metrics routes, which need no token and expose no personal data."""
    router = APIRouter()

    @handle(router, common.GET_LIVENESS)
    async def get_liveness(response: Response) -> common.Liveness:
        """Report whether every loop is making progress. Waiting for an unavailable dependency counts as alive."""
        stuck = [progress.name for progress in loops.progress if progress.stuck]
        dead = loops.ended
        response.status_code = 503 if stuck or dead else 200
        return common.Liveness(stuck=stuck, ended=dead)

    @handle(router, common.GET_READINESS)
    async def get_readiness(response: Response) -> common.Readiness:
        """Report whether the database and broker are available.

        A fault of a trust's folder, server or LMS is listed, but the status is still 200.
        """
        database = await _check_database(context)
        waiting = {progress.name: progress.waiting_for for progress in loops.progress if progress.waiting_for}
        response.status_code = 503 if database or loops.is_blocked else 200
        settings = {f"settings {part}": ConfigurationError.code for part in follower.faults}
        return common.Readiness(waiting=waiting | database | loops.waits | settings)

    @handle(router, common.GET_SERVING)
    async def get_serving(response: Response) -> common.Readiness:
        """Report whether HTTP requests can be served, which requires the database but not the broker."""
        waiting = await _check_database(context)
        response.status_code = 503 if waiting else 200
        return common.Readiness(waiting=waiting)

    @router.get("/metrics", response_class=Response)
    async def metrics() -> Response:
        """Return the service's Prometheus metrics. No queries are run, so this works while the database is down."""
        service_metrics = context.work.metrics
        waiting = {progress.name for progress in loops.progress if progress.waiting_for}
        stuck = {progress.name for progress in loops.progress if progress.stuck}
        reasons = Counter(progress.waiting_for for progress in loops.progress if progress.waiting_for)
        service_metrics.wait_codes.update(reasons)
        for code in service_metrics.wait_codes:
            service_metrics.loops_waiting_for.labels(name, code).set(reasons[code])
        for progress in loops.progress:
            service_metrics.loop_waiting.labels(name, progress.name).set(progress.name in waiting)
            service_metrics.loop_stuck.labels(name, progress.name).set(progress.name in stuck)
            done = service_metrics.messages_handled.labels(name, progress.name)
            done.inc(progress.handled)
            progress.handled = 0
        now = context.clock.now().timestamp()
        for queue, created_at in loops.oldest_in_flight.items():
            service_metrics.queue_seconds.labels(name, queue).set(max(0.0, now - created_at) if created_at else 0)
        service_metrics.settings_faults.clear()
        for part, faults in follower.faults.items():
            service_metrics.settings_faults.labels(part).set(len(faults))
        return Response(generate_latest(service_metrics.registry), media_type=CONTENT_TYPE_LATEST)

    return router


async def _check_database(context: Context) -> dict[str, str]:
    """Return the error code if the database is unavailable, otherwise an empty dict."""
    try:
        async with asyncio.timeout(5), context.work.reading() as connection:
            await connection.execute(text("SELECT 1"))
    except Exception as error:  # noqa: BLE001 - any failure means that the database is unusable
        return {"database": get_error_code(error)}
    return {}


def _make_resync_router(republisher: StateRepublisher, reader: TrustReader) -> APIRouter:
    router = APIRouter(tags=["resync"])

    @handle(router, common.GET_RESYNC)
    async def get_resync(vpd: Vpd) -> list[common.PendingResync]:
        """List the parts of a trust's state that have not been republished yet."""
        async with reader.trust(vpd) as connection:
            return _describe(await republisher.list_pending(connection, vpd))

    @handle(router, common.GET_DIGESTS)
    async def get_digests(vpd: Vpd) -> common.SharedDigests:
        """Show this service's side of the nightly comparison. The digests are comparable only within a release."""
        digests = await republisher.read_digests(vpd)
        if digests is None:
            return common.SharedDigests(digests=None)
        return common.SharedDigests(digests={name: b64encode(value).decode() for name, value in digests.items()})

    @handle(router, common.START_RESYNC)
    async def start_resync(vpd: Vpd, body: Reason) -> list[common.PendingResync]:
        """Republish this service's whole state for a trust."""
        return _describe(await republisher.request(vpd, body.who, body.why))

    return router


def _describe(rows: Sequence[Row[Any]]) -> list[common.PendingResync]:
    return [common.PendingResync(part=row.part, asked_at=row.asked_at, who=row.who, why=row.why) for row in rows]
