"""Commands about notifications: ``esrbridge notify``."""

from typing import Annotated

import typer

from esrbridge.commands.options import Trust, create_target, print_json, run_async
from esrbridge.exit_codes import ATTENTION, SUCCESS

app = typer.Typer(no_args_is_help=True, help="Test the notification channels.")


@app.callback()
def notify() -> None:
    """Test the notification channels."""


@app.command("test")
def send_test(
    target: Annotated[str, typer.Argument(help="A one-shot folder, or the URL of the console.")],
    trust: Trust = "",
    hosting: Annotated[bool, typer.Option("--hosting", help="Test the hosting team's channels instead.")] = False,
) -> None:
    """Send a test message to each of a trust's channels. The exit code is 1 if any fails or none is configured.

    With a running console, --hosting needs the shared token.
    """
    from shared.contracts import console as contract

    if hosting and trust:
        raise typer.BadParameter("use --trust or --hosting, not both")
    destination, operation = (
        create_target(target, trust),
        contract.TEST_HOSTING_NOTIFICATIONS if hosting else contract.TEST_NOTIFICATIONS,
    )
    results = run_async(
        destination.run_actions(
            lambda session: session.fetch_json(operation, who=destination.who, why="test notification")
        )
    )
    print_json(results)
    if not results:
        typer.echo(f"no channel is configured under '{'console.' if hosting else ''}notify'", err=True)
    raise typer.Exit(SUCCESS if results and all(result["sent"] for result in results) else ATTENTION)
