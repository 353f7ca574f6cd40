"""Lets the embedded mode reach a simulated LMS in the same process, without a socket."""

from pathlib import Path
from typing import Final

import httpx2

from services.outbound.lms.drivers import LmsDrivers, create_drivers
from shared.common.clock import Clock
from shared.config import TrustConfig
from shared.lms.contexts import WriterRecords
from shared.lms.products.sandbox.product import SandboxApiDriver
from shared.lms.products.sandbox.writer import SandboxDriver
from shared.lms.settings import IN_PROCESS

_TOKEN: Final = "in-process"  # noqa: S105 - never leaves this process


def find_simulated_site(folder: Path, clock: Clock, url: str) -> httpx2.AsyncBaseTransport | None:
    """Return the transport to the simulated Totara that a URL names, or None for any other URL."""
    if not url.startswith(IN_PROCESS):
        return None
    from sandbox.totara.in_process import InProcessTransport  # noqa: PLC0415 - imports FastAPI

    return InProcessTransport(url, folder / url.removeprefix(IN_PROCESS), lambda: clock.now().timestamp())


async def embedded_site(trust: TrustConfig, files: Path, clock: Clock, records: WriterRecords) -> LmsDrivers:
    """Create a trust's drivers like ``create_drivers``, with added support for ``in-process:`` URLs."""
    if trust.lms.drivers != {SandboxApiDriver.name} or not trust.lms.url.startswith(IN_PROCESS):
        return await create_drivers(trust, files, clock, records, find_simulated_site(files, clock, trust.lms.url))
    from sandbox.lms.http import create_app  # noqa: PLC0415 - imports FastAPI
    from sandbox.lms.site import SandboxLms  # noqa: PLC0415

    state = files / trust.lms.url.removeprefix(IN_PROCESS)
    app = create_app(SandboxLms(state, trust.vpd), token=_TOKEN)
    driver = SandboxDriver("http://lms", _TOKEN, transport=httpx2.ASGITransport(app))
    return LmsDrivers(driver, driver, driver)
