"""Lets the embedded mode reach a sandbox LMS in the same process, without a socket."""

from pathlib import Path
from typing import Final

import httpx2

from services.outbound.lms.drivers import LmsDrivers, create_drivers
from shared.common.clock import Clock
from shared.config import TrustConfig
from shared.config.secret_file import create_secret_reader
from shared.lms.contexts import WriterRecords
from shared.lms.products.sandbox.product import SandboxApiDriver
from shared.lms.products.sandbox.writer import SandboxDriver

IN_PROCESS: Final = "in-process:"
"""Prefix of an ``lms.url`` that points to a sandbox LMS state file, relative to the one-shot folder."""

TOKEN_FILE_SUFFIX: Final = ".token"  # noqa: S105 - part of a file name
"""The suffix of an optional file, next to the state file, with the token that this LMS accepts."""

_TOKEN: Final = "in-process"  # noqa: S105 - never leaves this process


async def embedded_site(trust: TrustConfig, files: Path, clock: Clock, records: WriterRecords) -> LmsDrivers:
    """Create a trust's drivers like ``create_drivers``, with added support for ``in-process:`` URLs."""
    if trust.lms.drivers != {SandboxApiDriver.name} or not trust.lms.url.startswith(IN_PROCESS):
        return await create_drivers(trust, files, clock, records)
    from sandbox.lms.http import create_app  # noqa: PLC0415 - imports FastAPI
    from sandbox.lms.site import SandboxLms  # noqa: PLC0415

    state = files / trust.lms.url.removeprefix(IN_PROCESS)
    transport = TokenCheckingTransport(
        httpx2.ASGITransport(create_app(SandboxLms(state, trust.vpd), token=_TOKEN)),
        state.with_suffix(TOKEN_FILE_SUFFIX),
    )
    token = create_secret_reader(trust.vpd, trust.lms.token_file)() if trust.lms.token_file else _TOKEN
    driver = SandboxDriver("http://lms", token, transport=transport)
    return LmsDrivers(driver, driver, driver)


class TokenCheckingTransport(httpx2.AsyncBaseTransport):
    """Requires the token currently stored in a file, or the in-process token if there is no file."""

    def __init__(self, inner: httpx2.AsyncBaseTransport, token_file: Path) -> None:
        self._inner = inner
        self._token_file = token_file

    async def handle_async_request(self, request: httpx2.Request) -> httpx2.Response:
        """Forward the request if its token is valid, otherwise respond with 401."""
        accepted = self._token_file.read_text("utf-8").strip() if self._token_file.exists() else _TOKEN
        if request.headers["authorization"] != f"Bearer {accepted}":
            return httpx2.Response(httpx2.codes.UNAUTHORIZED, json={"error": "Unauthorized"}, request=request)
        request.headers["authorization"] = f"Bearer {_TOKEN}"
        return await self._inner.handle_async_request(request)
