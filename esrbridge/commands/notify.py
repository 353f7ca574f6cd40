"""Commands about notifications: ``esrbridge admin notify``."""

from typing import Annotated, Final

import typer

from esrbridge.commands.options import (
    JsonOption,
    TargetArgument,
    Trust,
    create_target,
    print_result,
    returns,
    run_async,
)
from esrbridge.exit_codes import ATTENTION, SUCCESS
from shared.contracts.administration import console as contract
from shared.contracts.command import Table

_TEXT: Final = Table({"Channel": "{place}", "Sent": "{sent}", "Reason": "{reason}"}, empty="Nothing was sent.")


@returns(contract.TEST_NOTIFICATIONS)
def send_test(
    target: TargetArgument,
    trust: Trust = "",
    hosting: Annotated[bool, typer.Option("--hosting", help="Test the hosting team's channels instead.")] = False,
    json_: JsonOption = False,
) -> None:
    """Send a test message to each of a trust's channels. The exit code is 1 if any fails or none is configured.

    With a running console, --hosting needs an operator's token for the trust "*".
    """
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
    print_result(results, _TEXT, as_json=json_)
    if not results:
        typer.echo(f"no channel is configured under '{'console.' if hosting else ''}notify'", err=True)
    raise typer.Exit(SUCCESS if results and all(result["sent"] for result in results) else ATTENTION)
