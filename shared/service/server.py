"""The HTTP server of a process that rests most of the time."""

import asyncio
import socket
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from types import FrameType
from typing import Final, cast

import structlog
import uvicorn

LOOK_SECONDS: Final = 1.0
"""How often the time is taken that answers bear."""

log = structlog.get_logger(__name__)


def _sleep_on() -> None:
    """It is not serving yet, and will see that it is to end."""


class Server(uvicorn.Server):
    """Wakes when it is told to end. uvicorn's own looks ten times a second whether it was."""

    def __init__(self, config: uvicorn.Config, public_port: int | None = None) -> None:
        super().__init__(config)
        self._public_port = public_port
        self._wake: Callable[[], object] = _sleep_on

    async def startup(self, sockets: list[socket.socket] | None = None) -> None:
        """Start the application, then listen. Until then both ports refuse connections, as probes expect."""
        await super().startup(sockets)
        if self.started and self._public_port is not None:
            try:
                self.servers.append(await self._listen(self._public_port))
            except OSError as error:
                log.error("cannot listen on the public port", port=self._public_port, error=error.strerror)  # noqa: TRY400
                await self.shutdown(sockets)
                self.started, self.should_exit = False, True

    async def _listen(self, port: int) -> asyncio.Server:
        config = self.config
        create_protocol = partial(
            cast("Callable[..., asyncio.Protocol]", config.http_protocol_class),
            config=config,
            server_state=self.server_state,
            app_state=self.lifespan.state,
        )
        return await asyncio.get_running_loop().create_server(
            create_protocol, config.host, port, backlog=config.backlog
        )

    async def main_loop(self) -> None:
        """Serve until told to end."""
        told = asyncio.Event()
        self._wake = partial(asyncio.get_running_loop().call_soon_threadsafe, told.set)
        while not await self.on_tick(0):
            with suppress(TimeoutError):
                async with asyncio.timeout(LOOK_SECONDS):
                    await told.wait()

    def handle_exit(self, sig: int, frame: FrameType | None) -> None:
        """A signal has come."""
        super().handle_exit(sig, frame)
        self._wake()
