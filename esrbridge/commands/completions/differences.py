"""``esrbridge completions differences``: compare confirmed completions with ESR's latest full file."""

from typing import Annotated

import typer

from esrbridge.commands.completions.actions import app
from esrbridge.commands.options import Trust, create_target, run_and_print

__all__ = ["app"]


@app.command()
def differences(
    target: Annotated[
        str, typer.Argument(metavar="TARGET", help="A one-shot folder, or the URL of the competency service.")
    ],
    trust: Trust = "",
    limit: Annotated[int, typer.Option(min=0, max=1000, help="Maximum differences to list. All are counted.")] = 100,
) -> None:
    """List differences between ESR's latest full file and the completions that ESR confirmed."""
    from shared.contracts import competency as contract

    run_and_print(create_target(target, trust).read(contract.GET_COMPARISON, limit=limit))
