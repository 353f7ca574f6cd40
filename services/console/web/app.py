"""Builds the ASGI application that serves the console's pages, mounted below the API."""

from collections.abc import Callable, Mapping
from typing import Final

import structlog
from sqlalchemy.exc import DBAPIError
from sqlalchemy.exc import TimeoutError as PoolTimeoutError
from starlette.applications import Starlette
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import HTMLResponse, Response
from starlette.routing import Match, Mount, Route, compile_path
from starlette.staticfiles import StaticFiles
from starlette.types import Scope

from services.console.web.context import SEARCH_PARAMETER, ConsoleContext, Page, PageRequest, endpoint, error_page
from services.console.web.headers import SecurityHeaders
from services.console.web.pages.accounts import lms, matches, reconciliation
from services.console.web.pages.approvals import holds, listing, upcoming
from services.console.web.pages.completions import overview as completions
from services.console.web.pages.compliance import board as compliance
from services.console.web.pages.dead_letters import letters, runs
from services.console.web.pages.files import arrivals, full_file, upload
from services.console.web.pages.frame import manual, sign_in
from services.console.web.pages.go_live import plan, task_list
from services.console.web.pages.mappings import versions as mappings
from services.console.web.pages.outcomes import misses
from services.console.web.pages.oversight import audit, settings
from services.console.web.pages.overview import acknowledge, learning_home, resync, tonight
from services.console.web.pages.people import duplicates, exemptions, training
from services.console.web.pages.privacy import erasure, retention, subject_access
from services.console.web.pages.recalls import recalls
from services.console.web.pages.requirements import versions as requirements
from services.console.web.pages.staff_list import overview as staff_list
from services.console.web.pages.starters import report as starters
from services.console.web.pages.tasks import listing as tasks
from services.console.web.pages.worklist import entries as worklist
from services.console.web.templates import WEB_DIR
from shared.common.transient_errors import get_error_code, get_sqlstate, is_transient
from shared.errors import TransientError

log = structlog.get_logger(__name__)


PAGES: Final[Mapping[tuple[str, str], Page]] = {
    route: page
    for module in (
        *(sign_in, manual, tonight, learning_home, tasks, acknowledge, resync, audit, settings),
        *(arrivals, full_file, upload, staff_list, letters, runs, completions, worklist, recalls),
        *(training, duplicates, subject_access, erasure, retention),
        *(listing, holds, upcoming, task_list, plan, matches, reconciliation, misses, lms),
        *(compliance, starters, mappings, requirements, exemptions),
    )
    for route, page in module.PAGES.items()
}
"""Every page, by method and path."""


class _SearchRoute(Route):
    """The results of a search, which share their path with its form."""

    def matches(self, scope: Scope) -> tuple[Match, Scope]:
        has_search = scope.get("query_string", b"").startswith(f"{SEARCH_PARAMETER}=".encode())
        return super().matches(scope) if has_search else (Match.NONE, {})


def create_pages_app(site: ConsoleContext, *other_routes: Route) -> SecurityHeaders:
    """Return the application, with any routes that are not pages."""
    rights = [(compile_path(path)[0], page.right) for (method, path), page in PAGES.items() if method == "GET"]
    routes: list[Route | Mount] = [
        _SearchRoute(path, endpoint(site, path, page, rights)) for (_, path), page in PAGES.items() if page.is_search
    ]
    routes += [
        Route(path, endpoint(site, path, page, rights), methods=[method]) for (method, path), page in PAGES.items()
    ]
    routes += [*other_routes, Mount("/static", StaticFiles(directory=WEB_DIR / "static"))]
    pages = Starlette(routes=routes, exception_handlers=_exception_handlers(site))
    https = site.secure and (site.config.console.address or "").startswith("https")
    return SecurityHeaders(pages, https=https)


def _exception_handlers(site: ConsoleContext) -> dict[int | type[Exception], Callable[[Request, Exception], Response]]:
    def render_error(request: Request, status: int, sentence: str) -> Response:
        return error_page(PageRequest(site, request, None), status, sentence)

    def handle_http_error(request: Request, error: Exception) -> Response:
        status = error.status_code if isinstance(error, HTTPException) else 500
        messages = {
            404: "Check the web address, or go to the home page.",
            405: "This page does not support that type of request.",
        }
        return render_error(request, status, messages.get(status, "The request could not be completed."))

    def handle_unavailable(request: Request, error: Exception) -> Response:
        if is_transient(error):
            return render_error(
                request,
                503,
                f"The database is unavailable ({get_error_code(error)}). No data has been lost. Try again in a moment.",
            )
        if get_sqlstate(error).startswith("22"):
            return render_error(
                request, 422, "A value contains something that cannot be saved. Check it and try again."
            )
        return handle_unexpected(request, error)

    def handle_unexpected(_: Request, error: Exception) -> Response:
        log.error("page request failed", error=type(error).__name__)
        return HTMLResponse(site.templates.get_template("frame/failed.html").render(), 500)

    error_types = (DBAPIError, PoolTimeoutError, TransientError, OSError)
    return {HTTPException: handle_http_error, 500: handle_unexpected, **dict.fromkeys(error_types, handle_unavailable)}
