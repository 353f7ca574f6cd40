"""Serves a folder's console on the loopback interface."""

import asyncio
import getpass
import signal
import socket
import sys
from collections.abc import Callable, Sequence
from datetime import datetime
from pathlib import Path
from typing import Final

import typer
import uvicorn
from starlette.middleware.trustedhost import TrustedHostMiddleware
from starlette.types import ASGIApp

from esrbridge.demo_folder import is_demo
from esrbridge.embedded import Bridge
from esrbridge.folder import clock_at
from esrbridge.folder_console.no_api import NoApiMiddleware
from esrbridge.folder_console.runner import FolderRunner
from esrbridge.folder_lock import register_console
from esrbridge.local_client import create_local_client
from services.console.attention import SettingsErrors
from services.console.web.access.demo import DemoAccounts
from services.console.web.access.local_link import SignInLinks
from services.console.web.wiring import build_folder_pages
from shared.common.clock import Clock
from shared.errors import ConfigurationError

HOST: Final = "127.0.0.1"

SignIn = DemoAccounts | SignInLinks


def create_console_app(bridge: Bridge, clock: Clock, sign_in: SignIn, faults: SettingsErrors = dict) -> ASGIApp:
    """Create the console web application for an embedded bridge."""
    work, client = bridge.components["console"].work, create_local_client(bridge, is_service=True)
    return build_folder_pages(
        bridge.config,
        work,
        bridge.readers["console"],
        clock,
        client,
        sign_in,
        is_fictional=is_demo(bridge.folder),
        faults=faults,
    )


def serve_with_links(folder: Path, now: datetime | None, port: int) -> None:
    """Serve until stopped, for the user who runs the command. Raises ConfigurationError."""
    address = f"http://{HOST}:{port}"
    links = SignInLinks(getpass.getuser(), lambda path: typer.echo(f"Signed in. The next link: {address}{path}"))
    greeting = [
        f"Open this link, which works once: {address}{links.path}",
        "New files and nightly steps are processed while the console is open. Press Ctrl-C to stop.",
    ]
    serve(folder, clock_at(now, folder), port, lambda _: links, greeting)


def serve(
    folder: Path, clock: Clock, port: int, get_sign_in: Callable[[Bridge], SignIn], greeting: Sequence[str]
) -> None:
    """Serve until stopped, running the bridge meanwhile. Raises ConfigurationError."""
    runner = FolderRunner(
        folder, clock, lambda bridge, faults: create_console_app(bridge, clock, get_sign_in(bridge), faults), typer.echo
    )
    with register_console(folder), _bind(port) as listener:
        # uvicorn re-raises the signal after shutting down. The default handler would leave PostgreSQL running.
        signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
        typer.echo("\n".join(greeting))
        asyncio.run(_serve(runner, listener))


def _bind(port: int) -> socket.socket:
    try:
        listener = socket.create_server((HOST, port))
    except OSError as error:
        raise ConfigurationError(
            f"cannot listen on port {port} ({error.strerror}). Choose another with --port"
        ) from None
    # asyncio does not do this for a socket from create_server, and each small response would wait 40 ms.
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return listener


async def _serve(runner: FolderRunner, listener: socket.socket) -> None:
    # Another site's page could otherwise reach this port by resolving its own name to the loopback address.
    app = TrustedHostMiddleware(NoApiMiddleware(runner.gate), [HOST, "localhost"])
    server = uvicorn.Server(
        uvicorn.Config(app, log_config=None, access_log=False, lifespan="off", ws="none", timeout_graceful_shutdown=5)
    )
    bridge = asyncio.create_task(runner.run())
    bridge.add_done_callback(lambda _: setattr(server, "should_exit", True))
    try:
        await server.serve([listener])
        if bridge.done():
            bridge.result()
    finally:
        bridge.cancel()
        await asyncio.gather(bridge, return_exceptions=True)
