"""Keeps the console's port open while its bridge is closed for a command or for new settings."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from typing import Final

from starlette.responses import HTMLResponse
from starlette.types import ASGIApp, Receive, Scope, Send

MAX_WAIT_SECONDS: Final = 20.0
"""How long a request waits for the pages to return. Most commands are done sooner."""

_BUSY_PAGE: Final = """<!DOCTYPE html>
<html lang="en"><head><meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<title>The console is paused</title></head>
<body><main><h1>The console is paused</h1>
<p>A command is working on this folder, or the console is starting. Its terminal shows any error.</p>
<p>Nothing was changed. Reload this page in a moment.</p></main></body></html>
"""


class PageGate:
    """An ASGI application that passes requests to the current pages, and holds them while there are none."""

    def __init__(self) -> None:
        self.action_received = asyncio.Event()
        """Set after each request that may have changed something."""
        self._pages: ASGIApp | None = None
        self._active_requests = 0
        self._changed = asyncio.Condition()

    @asynccontextmanager
    async def serve(self, pages: ASGIApp) -> AsyncIterator[None]:
        """Serve these pages. On exit, wait for the requests that are using them."""
        async with self._changed:
            self._pages = pages
            self._changed.notify_all()
        try:
            yield
        finally:
            self._pages = None
            await self._wait_for(lambda: not self._active_requests)

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        """Handle a request."""
        await self._wait_for(lambda: self._pages is not None)
        if self._pages is None:
            await HTMLResponse(_BUSY_PAGE, 503, {"Cache-Control": "no-store"})(scope, receive, send)
            return
        self._active_requests += 1
        try:
            await self._pages(scope, receive, send)
        finally:
            self._active_requests -= 1
            if scope.get("method") == "POST":
                self.action_received.set()
            async with self._changed:
                self._changed.notify_all()

    async def _wait_for(self, condition: Callable[[], bool]) -> None:
        with suppress(TimeoutError):
            async with asyncio.timeout(MAX_WAIT_SECONDS), self._changed:
                await self._changed.wait_for(condition)
