"""``esrbridge resync``: republish a trust's state after the broker has lost messages."""

from typing import Annotated

import typer

from esrbridge.commands.options import Now, Trust, Why, create_target, run_and_print

Where = Annotated[str, typer.Argument(metavar="TARGET", help="A one-shot folder, or the URL of the console.")]


def resync(target: Where, why: Why, trust: Trust = "", now: Now = None) -> None:
    """Make every service republish a trust's state, for example after RabbitMQ has lost its data.

    Also resends the records of unfinished files. Use it when files are complete but accounts or training are missing.
    Nothing is written twice to ESR or the LMS.
    """
    from shared.contracts import console as contract

    bridge = create_target(target, trust, now)
    run_and_print(bridge.act(contract.START_FULL_RESYNC, who=bridge.who, why=why))


def tell_again(target: Where, why: Why, trust: Trust = "", now: Now = None) -> None:
    """Alias for resync."""
    resync(target, why, trust, now)
