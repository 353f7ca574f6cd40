"""Tells a program that calls a folder's console that it has pages only. The commands work on the folder itself."""

from typing import Final

from starlette.responses import JSONResponse
from starlette.types import ASGIApp, Receive, Scope, Send

from shared.common.release import RELEASE
from shared.platform.service.ports import is_api_path

_EXPLANATION: Final = "a folder's console has no API. Run the esrbridge commands on the folder, with --json"
_DOCUMENT: Final = {
    "openapi": "3.1.0",
    "info": {"title": "ESR Bridge", "version": RELEASE, "description": _EXPLANATION},
    "paths": {},
}


class NoApiMiddleware:
    """Answers the API's addresses in JSON, even while the pages are paused."""

    def __init__(self, pages: ASGIApp) -> None:
        self._pages = pages

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Handle a request."""
        app = self._pages
        if is_api_path(scope["path"]):
            app = JSONResponse({"detail": _EXPLANATION}, 404)
        elif scope["path"] == "/openapi.json":
            app = JSONResponse(_DOCUMENT)
        await app(scope, receive, send)
