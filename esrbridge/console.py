"""Serves the console of a one-shot folder with local accounts, for a demonstration on your own machine.

Run with ``python -m esrbridge.console demo``. It calls the other services' routes in this process.
"""

import asyncio
import secrets
import signal
import sys
from datetime import datetime
from pathlib import Path
from typing import Annotated, Any, Final

import typer
import uvicorn
from rich.console import Console
from starlette.types import ASGIApp

from esrbridge.commands.options import exit_on_error
from esrbridge.embedded import Bridge
from esrbridge.local_client import create_local_client
from esrbridge.once import CONFIG, clock_at, with_bridge
from services.console.notifications.notifier import Notifier
from services.console.web.access.demo import ACCOUNTS, DemoAccounts
from services.console.web.wiring import build_demo_pages
from shared.common.clock import Clock
from shared.config import load_config
from shared.config.loading import read_settings
from shared.errors import ConfigurationError
from shared.settings.parts import split_config
from shared.settings.watching import FileSignatures, read_signatures

HOST: Final = "127.0.0.1"
AFTER_THE_DEMO: Final = "2026-03-04 06:45"
"""A time just after the demo's last night, so that the pages show that night as "tonight"."""


def create_console_app(bridge: Bridge, clock: Clock, accounts: DemoAccounts) -> ASGIApp:
    """Create the console web application for an embedded bridge."""
    console = bridge.components["console"]
    client = create_local_client(bridge)
    return build_demo_pages(bridge.config, console.work, bridge.readers["console"], clock, client, accounts)


async def serve_console(folder: Path, now: datetime | None, port: int, screen: Console) -> None:
    """Serve until stopped, running the bridge meanwhile. Raises ConfigurationError.

    A configuration change recreates the bridge and the pages; users stay signed in.
    """
    clock, password = clock_at(now), secrets.token_urlsafe(9)
    greeting = [
        f"Console:     http://{HOST}:{port}/   (press Ctrl-C to stop)",
        f"Accounts:    {', '.join(ACCOUNTS)}",
        f"Password:    {password}",
    ]

    async def work(bridge: Bridge) -> dict[str, Any]:
        pages = create_console_app(bridge, clock, DemoAccounts(bridge.config, password))
        server = uvicorn.Server(uvicorn.Config(pages, host=HOST, port=port, log_config=None, access_log=False))
        settings = asyncio.create_task(_watch_config(folder / CONFIG, known_signatures, server, screen))
        tasks = (settings, asyncio.create_task(_run_bridge(bridge, clock)))
        while greeting:
            screen.print(greeting.pop(0))
        try:
            await server.serve()
            return {"changed": settings.done()}
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)

    changed = True
    while changed:
        known_signatures = read_signatures(split_config(read_settings(folder / CONFIG)).files)
        changed = (await with_bridge(folder, clock, work))["changed"]


async def _watch_config(
    config: Path, known_signatures: FileSignatures, server: uvicorn.Server, screen: Console
) -> None:
    """Stop the server once the configuration files have changed and are valid."""
    while True:
        await asyncio.sleep(1)
        signatures = await asyncio.to_thread(read_signatures, known_signatures)
        if signatures == known_signatures:
            continue
        known_signatures = signatures
        try:
            load_config(config)
        except ConfigurationError as error:
            screen.print(f"The previous settings are still active. {error}")
            continue
        server.should_exit = True
        return


async def _run_bridge(bridge: Bridge, clock: Clock) -> None:
    """Process operator actions in the background, so that a replayed record is applied within seconds."""
    console = bridge.components["console"]
    notices = Notifier(console.work, bridge.config, create_local_client(bridge), console.attention)
    while True:
        await bridge.until_idle(at_once=False)
        await notices.run()
        await asyncio.sleep(1)


def console(
    folder: Annotated[Path, typer.Argument(help="A folder already processed by `esrbridge demo` or `once`.")] = Path(
        "demo"
    ),
    port: Annotated[int, typer.Option(min=1, max=65535)] = 8106,
    now: Annotated[str, typer.Option(help="Time to use in the console: a timestamp, or 'now'.")] = AFTER_THE_DEMO,
) -> None:
    """Serve a folder's console on this machine, with demo accounts."""
    # uvicorn re-raises the signal after shutting down. The default handler would leave PostgreSQL running.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    with exit_on_error():
        timestamp = None if now == "now" else datetime.fromisoformat(now)
        asyncio.run(serve_console(folder, timestamp, port, Console(soft_wrap=True)))


if __name__ == "__main__":
    typer.run(console)
