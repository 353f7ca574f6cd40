"""Reaches a simulated Totara without a socket, so that a folder needs no server beside it."""

from collections.abc import Callable
from pathlib import Path
from typing import Final

import httpx2

from sandbox.totara.http import create_app
from sandbox.totara.site import SandboxTotara
from sandbox.totara.state import TotaraSettings

_NO_LIMIT: Final = 10**12
"""Totara's allowance of points renews each minute, which never passes on a stopped clock."""


def get_secret_file(state: Path) -> Path:
    """Return the file with the client secret that a site accepts. Without it, the site accepts the default."""
    return state.with_suffix(".secret")


class InProcessTransport(httpx2.AsyncBaseTransport):
    """Answers the requests to ``url`` from the site in the file ``state``."""

    def __init__(self, url: str, state: Path, clock: Callable[[], float]) -> None:
        self._url = url
        self._secret_file = get_secret_file(state)
        self._site = SandboxTotara(state, TotaraSettings(points_per_minute=_NO_LIMIT), clock=clock)
        self._inner = httpx2.ASGITransport(create_app(self._site))

    async def handle_async_request(self, request: httpx2.Request) -> httpx2.Response:
        """Pass the request to the site, as if it had an address of its own."""
        self._follow_secret()
        path = str(request.url).removeprefix(str(httpx2.URL(self._url)))
        request.url = httpx2.URL(f"http://localhost{path}")
        return await self._inner.handle_async_request(request)

    def _follow_secret(self) -> None:
        if not self._secret_file.exists():
            return
        secret = self._secret_file.read_text("utf-8").strip()
        if secret != self._site.settings.client_secret:
            self._site.settings.client_secret = secret
            self._site.revoke_tokens()
