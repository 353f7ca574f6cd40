"""``esrbridge withdrawals``: decide on withdrawals that are over a trust's daily limit."""

from enum import StrEnum
from typing import Annotated

import typer

from esrbridge.commands.options import Now, Trust, Why, create_target, run_and_print
from shared.contracts.choices import MAX_ROWS

app = typer.Typer(no_args_is_help=True, help="Approve or reject withdrawals that are over the daily limit.")


class System(StrEnum):
    """The system that records would be withdrawn from."""

    ESR = "esr"
    LMS = "lms"


TargetArgument = Annotated[
    str, typer.Argument(metavar="TARGET", help="A one-shot folder, or the URL of the outbound service.")
]
From = Annotated[System, typer.Option("--from", help="The system that the records would be withdrawn from.")]
Expected = Annotated[int, typer.Option(min=1, help="Number of withdrawals you saw on hold.")]


@app.command()
def held(
    target: TargetArgument,
    trust: Trust = "",
    limit: Annotated[int, typer.Option(min=0, max=MAX_ROWS, help="Number of records to list for each system.")] = 20,
) -> None:
    """Show the withdrawals from ESR and from the LMS that are on hold."""
    from shared.contracts import withdrawals as contract

    run_and_print(create_target(target, trust).read(contract.GET_WITHDRAWALS, limit=limit))


@app.command()
def approve(
    target: TargetArgument, system: From, expected: Expected, why: Why, trust: Trust = "", now: Now = None
) -> None:
    """Approve the withdrawals on hold.

    Nothing is approved if their number differs from --expected.
    """
    from shared.contracts.withdrawals import APPROVE_WITHDRAWALS

    destination = create_target(target, trust, now)
    run_and_print(
        destination.act(APPROVE_WITHDRAWALS, who=destination.who, why=why, system=system.value, expected=expected)
    )


@app.command()
def reject(
    target: TargetArgument, system: From, expected: Expected, why: Why, trust: Trust = "", now: Now = None
) -> None:
    """Reject the withdrawals on hold. Completions that stay in ESR are written back to the LMS."""
    from shared.contracts.withdrawals import REJECT_WITHDRAWALS

    destination = create_target(target, trust, now)
    run_and_print(
        destination.act(REJECT_WITHDRAWALS, who=destination.who, why=why, system=system.value, expected=expected)
    )
