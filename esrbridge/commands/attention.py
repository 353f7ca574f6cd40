"""``esrbridge acknowledge``: accepts an issue of the needs-attention list as it is."""

from typing import Annotated

import typer

from esrbridge.commands.options import Now, Trust, Why, create_target, exit_on_error, run_and_print
from shared.errors import DecisionError

TargetArgument = Annotated[
    str, typer.Argument(metavar="TARGET", help="Folder of a one-shot bridge, or the URL of console.")
]


def acknowledge(
    target: TargetArgument,
    kind: Annotated[str, typer.Argument(help="The kind of issue, as `esrbridge status` shows it: answers-odd.")],
    why: Why,
    code: Annotated[str | None, typer.Option(help="Only the issue with this code; otherwise all of the kind.")] = None,
    undo: Annotated[bool, typer.Option("--undo", help="Let the issue need attention again.")] = False,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Accept an issue as it is: it needs no attention until it gets worse."""
    from shared.contracts import console as contract
    from shared.contracts.issues import IssueKind

    with exit_on_error():
        if kind not in list(IssueKind):
            raise DecisionError(f"there is no such kind of issue; the kinds are: {', '.join(IssueKind)}")
    destination, operation = (
        create_target(target, trust, now),
        contract.UNACKNOWLEDGE_ISSUE if undo else contract.ACKNOWLEDGE_ISSUE,
    )
    run_and_print(
        destination.run_actions(
            lambda session: session.fetch_json(operation, who=destination.who, why=why, what=IssueKind(kind), code=code)
        )
    )
