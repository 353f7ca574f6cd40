"""``esrbridge acknowledge``: accepts an issue of the needs-attention list as it is."""

from typing import Annotated

import typer

from esrbridge.commands.options import Now, Trust, Why, answer

Where = Annotated[str, typer.Argument(metavar="TARGET", help="Folder of a one-shot bridge, or the URL of console.")]


def acknowledge(
    target: Where,
    kind: Annotated[str, typer.Argument(help="The kind of issue, as `esrbridge status` shows it: answers-odd.")],
    why: Why,
    code: Annotated[str | None, typer.Option(help="Only the issue with this code; otherwise all of the kind.")] = None,
    undo: Annotated[bool, typer.Option("--undo", help="Let the issue need attention again.")] = False,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Accept an issue as it is: it needs no attention until it gets worse."""
    from esrbridge.targets.needs import Needs

    answer(Needs(target, trust, now).acknowledge(kind, code, why, undo=undo))
