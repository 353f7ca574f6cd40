"""Lets the embedded mode reach a sandbox LMS in the same process, without a socket."""

from pathlib import Path
from typing import Final

import httpx2

from sandbox.lms.http import create_app
from sandbox.lms.site import SandboxLms
from services.outbound.lms.site import Site, make_site
from shared.clock import Clock
from shared.config import TrustConfig
from shared.config.secret_file import secret
from shared.lms.contexts import Records
from shared.lms.products.sandbox.product import SandboxApiDriver
from shared.lms.products.sandbox.writer import SandboxDriver

IN_PROCESS: Final = "in-process:"
"""``lms.url`` beginning so names the sandbox LMS's state file, relative to the one-shot folder."""

ACCEPTED: Final = ".token"
"""The suffix of an optional file, next to the state file, with the token that this LMS accepts."""

_TOKEN: Final = "in-process"  # noqa: S105 - both ends are this process


async def embedded_site(trust: TrustConfig, files: Path, clock: Clock, records: Records) -> Site:
    """Return the drivers of a trust; like ``make_site``, and ``in-process:`` addresses besides."""
    if trust.lms.drivers != {SandboxApiDriver.name} or not trust.lms.url.startswith(IN_PROCESS):
        return await make_site(trust, files, clock, records)
    state = files / trust.lms.url.removeprefix(IN_PROCESS)
    door = Door(
        httpx2.ASGITransport(create_app(SandboxLms(state, trust.vpd), token=_TOKEN)), state.with_suffix(ACCEPTED)
    )
    given = secret(trust.vpd, trust.lms.token_file)() if trust.lms.token_file else _TOKEN
    driver = SandboxDriver("http://lms", given, transport=door)
    return Site(driver, driver, driver)


class Door(httpx2.AsyncBaseTransport):
    """Requires the token currently stored in a file, or the in-process token if there is no file."""

    def __init__(self, behind: httpx2.AsyncBaseTransport, accepts: Path) -> None:
        self._behind = behind
        self._accepts = accepts

    async def handle_async_request(self, request: httpx2.Request) -> httpx2.Response:
        """Pass a request on, or answer 401."""
        accepted = self._accepts.read_text("utf-8").strip() if self._accepts.exists() else _TOKEN
        if request.headers["authorization"] != f"Bearer {accepted}":
            return httpx2.Response(httpx2.codes.UNAUTHORIZED, json={"error": "Unauthorized"}, request=request)
        request.headers["authorization"] = f"Bearer {_TOKEN}"
        return await self._behind.handle_async_request(request)
