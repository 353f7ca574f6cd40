"""``esrbridge tell-again``: brings a trust to the state that its facts imply, whatever the broker forgot."""

from typing import Annotated

import typer

from esrbridge.commands.options import Now, Trust, Why, answer, create_target

Where = Annotated[str, typer.Argument(metavar="TARGET", help="Folder of a one-shot bridge, or the URL of console.")]


def tell_again(target: Where, why: Why, trust: Trust = "", now: Now = None) -> None:
    """Have every service tell again what it knows of a trust, as after RabbitMQ has lost its data."""
    from shared.contracts import console as contract

    bridge = create_target(target, trust, now)
    answer(bridge.act(contract.START_FULL_RESYNC, who=bridge.who, why=why))
