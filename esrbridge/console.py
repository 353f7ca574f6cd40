"""``python -m esrbridge.console``: a folder's console with an account for each role, to see what each role sees.

``esrbridge console`` is the same console for everyday use.
"""

import secrets
from datetime import datetime
from pathlib import Path
from typing import Annotated

import typer

from esrbridge.commands.options import exit_on_error
from esrbridge.folder import clock_at
from esrbridge.folder_console.server import HOST, create_console_app, serve
from services.console.web.access.demo import ACCOUNTS, DemoAccounts

__all__ = ["console", "create_console_app"]


def console(
    folder: Annotated[Path, typer.Argument(help="A folder already processed by `esrbridge demo` or `once`.")] = Path(
        "demo"
    ),
    port: Annotated[int, typer.Option(min=1, max=65535)] = 8106,
    now: Annotated[
        str, typer.Option(help="A timestamp, or 'now'. Default: the demo's last morning, or now for other folders.")
    ] = "",
) -> None:
    """Serve a folder's console on this machine, with an account for each role."""
    password = secrets.token_urlsafe(9)
    greeting = [
        f"Console:     http://{HOST}:{port}/   (press Ctrl-C to stop)",
        f"Accounts:    {', '.join(ACCOUNTS)}",
        f"Password:    {password}",
    ]
    with exit_on_error():
        clock = clock_at(None) if now == "now" else clock_at(datetime.fromisoformat(now) if now else None, folder)
        serve(folder, clock, port, lambda bridge: DemoAccounts(bridge.config, password), greeting)


if __name__ == "__main__":
    typer.run(console)
