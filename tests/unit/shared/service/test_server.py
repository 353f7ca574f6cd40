"""The HTTP server rests, and ends at once when it is told to."""

import asyncio
import signal

import uvicorn

from shared.service import server
from shared.service.server import Server
from tests.support.waiting import TIMEOUT_SECONDS


async def test_a_signal_wakes_the_server(monkeypatch) -> None:
    monkeypatch.setattr(server, "LOOK_SECONDS", 600.0)
    one = Server(uvicorn.Config(lambda: None))
    serving = asyncio.create_task(one.main_loop())
    assert not (await asyncio.wait([serving], timeout=0.05))[0]
    one.handle_exit(signal.SIGTERM, None)
    async with asyncio.timeout(TIMEOUT_SECONDS):
        await serving


async def test_a_signal_that_comes_before_it_serves_is_not_forgotten() -> None:
    one = Server(uvicorn.Config(lambda: None))
    one.handle_exit(signal.SIGTERM, None)
    async with asyncio.timeout(TIMEOUT_SECONDS):
        await one.main_loop()
