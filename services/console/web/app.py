"""Builds the ASGI application that serves the console's pages, mounted below the API."""

from collections.abc import Callable
from typing import Final

import structlog
from sqlalchemy.exc import DBAPIError
from sqlalchemy.exc import TimeoutError as PoolTimeoutError
from starlette.applications import Starlette
from starlette.exceptions import HTTPException
from starlette.requests import Request
from starlette.responses import HTMLResponse, Response
from starlette.routing import Mount, Route
from starlette.staticfiles import StaticFiles

from services.console.web.access.oidc import IdentityProvider
from services.console.web.context import WEB_DIR, ConsoleContext, Page, PageRequest, endpoint, error_page
from services.console.web.headers import SecurityHeaders
from services.console.web.pages import (
    audit,
    dead_letter_pages,
    duplicates,
    files,
    full_file,
    guards,
    lms,
    matches,
    person,
    plan,
    reconciliation,
    resync,
    runs,
    settings,
    sign_in,
    starters,
    upcoming_suspensions,
    upload,
)
from services.console.web.pages.completions import overview as completions
from services.console.web.pages.compliance import board as compliance
from services.console.web.pages.mappings import versions as mappings
from services.console.web.pages.overview import acknowledge, menu, tonight
from services.console.web.pages.people import training
from services.console.web.pages.requirements import versions as requirements
from shared.common.transient_errors import get_error_code, get_sqlstate, is_transient
from shared.config import BridgeConfig
from shared.errors import ConfigurationError, TransientError
from shared.formats.parsing.secrets import read_secret

log = structlog.get_logger(__name__)


async def accessibility(context: PageRequest) -> Response:
    """Show the accessibility statement."""
    return context.page("frame/accessibility.html")


_TRUST: Final = "/trusts/{vpd}"
_RUN: Final = f"{_TRUST}/dead-letter-runs/{{number}}"
_LETTER: Final = f"{_TRUST}/dead-letters/{{letter}}"
_PAGES: Final[dict[tuple[str, str], Page]] = {
    ("GET", "/sign-in"): sign_in.sign_in,
    ("POST", "/sign-in"): sign_in.sign_in_locally,
    ("GET", "/sign-in/start"): sign_in.start,
    ("GET", "/sign-in/callback"): sign_in.callback,
    ("GET", "/signed-out"): sign_in.signed_out,
    ("GET", "/accessibility"): accessibility,
    ("POST", "/sign-out"): sign_in.sign_out,
    ("GET", "/"): tonight.home,
    ("GET", "/switch"): tonight.switch,
    ("GET", f"{_TRUST}/menu"): menu.show,
    ("GET", f"{_TRUST}/tonight"): tonight.tonight,
    ("GET", f"{_TRUST}/files"): files.list_files,
    ("GET", f"{_TRUST}/files/{{name}}"): files.show,
    ("POST", f"{_TRUST}/files/{{name}}"): files.decide,
    ("GET", f"{_TRUST}/dead-letters"): dead_letter_pages.list_dead_letters,
    ("POST", f"{_TRUST}/dead-letters"): dead_letter_pages.find_staff,
    ("GET", _LETTER): dead_letter_pages.show,
    ("POST", f"{_LETTER}/reveal"): dead_letter_pages.reveal,
    ("POST", f"{_LETTER}/edit"): dead_letter_pages.edit,
    ("POST", f"{_LETTER}/replay"): dead_letter_pages.replay,
    ("POST", f"{_LETTER}/discard"): dead_letter_pages.discard,
    ("POST", f"{_LETTER}/undo"): dead_letter_pages.undo,
    ("POST", f"{_LETTER}/look-after"): dead_letter_pages.annotate,
    ("GET", f"{_TRUST}/dead-letter-runs"): runs.list_plans,
    ("POST", f"{_TRUST}/dead-letter-runs"): runs.create_plan,
    ("POST", f"{_TRUST}/dead-letter-runs/new"): runs.prepare,
    ("GET", _RUN): runs.show,
    ("POST", f"{_RUN}/approve"): runs.approve,
    ("POST", f"{_RUN}/start"): runs.start,
    ("POST", f"{_RUN}/pause"): runs.pause,
    ("POST", f"{_RUN}/resume"): runs.resume,
    ("POST", f"{_RUN}/stop"): runs.stop,
    ("POST", f"{_RUN}/undo"): runs.undo,
    ("GET", f"{_TRUST}/audit"): audit.list_entries,
    ("POST", f"{_TRUST}/audit"): audit.find_person,
    ("GET", f"{_TRUST}/audit/download"): audit.download,
    ("GET", f"{_TRUST}/person"): person.show_form,
    ("POST", f"{_TRUST}/person"): person.find,
    ("POST", f"{_TRUST}/person/file"): person.reveal,
    ("GET", f"{_TRUST}/settings"): settings.show,
    **acknowledge.PAGES,
    **compliance.PAGES,
    **completions.PAGES,
    **matches.PAGES,
    **duplicates.PAGES,
    **training.PAGES,
    **guards.PAGES,
    **starters.PAGES,
    **upcoming_suspensions.PAGES,
    **full_file.PAGES,
    **upload.PAGES,
    **lms.PAGES,
    **reconciliation.PAGES,
    **plan.PAGES,
    **resync.PAGES,
    **mappings.PAGES,
    **requirements.PAGES,
}


def create_pages_app(site: ConsoleContext) -> SecurityHeaders:
    """Return the application. Raises KeyError if a page is missing from the permissions table."""
    routes: list[Route | Mount] = [
        Route(path, endpoint(site, method, path, page), methods=[method]) for (method, path), page in _PAGES.items()
    ]
    routes.append(Mount("/static", StaticFiles(directory=WEB_DIR / "static")))
    pages = Starlette(routes=routes, exception_handlers=_exception_handlers(site))
    https = site.secure and (site.config.console.address or "").startswith("https")
    return SecurityHeaders(pages, (site.provider.origin,) if site.provider else (), https=https)


def create_identity_provider(config: BridgeConfig) -> IdentityProvider | None:
    """Return the configured identity provider. Raises ConfigurationError if its secret cannot be read."""
    console = config.console
    if console.sign_in is None:
        return None
    path = console.sign_in.client_secret_file

    def read_client_secret() -> str:
        try:
            return read_secret(path) if path else ""
        except ConfigurationError as error:
            raise ConfigurationError(f"'console.sign_in.client_secret_file': {error.sentence}") from None

    read_client_secret()
    return IdentityProvider(console, read_client_secret, [trust.vpd for trust in config.trusts])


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
