"""``esrbridge acknowledge``: acknowledge an issue on the needs-attention list."""

from typing import Annotated

import typer

from esrbridge.commands.options import Now, Trust, Why, create_target, exit_on_error, run_and_print
from shared.errors import DecisionError

TargetArgument = Annotated[str, typer.Argument(metavar="TARGET", help="A one-shot folder, or the URL of the console.")]


def acknowledge(
    target: TargetArgument,
    kind: Annotated[
        str, typer.Argument(help="The kind of issue, as shown by `esrbridge status`, for example answers-odd.")
    ],
    why: Why,
    code: Annotated[
        str | None, typer.Option(help="Only the issue with this code. Default: all issues of this kind.")
    ] = None,
    undo: Annotated[bool, typer.Option("--undo", help="Undo the acknowledgement.")] = False,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Acknowledge an issue, so that it does not need attention unless it gets worse.

    The exit code is 2 if no such issue needs attention.
    """
    from shared.contracts import console as contract
    from shared.contracts.issues import IssueKind

    with exit_on_error():
        if kind not in list(IssueKind):
            raise DecisionError(f"unknown kind of issue. Choose one of: {', '.join(IssueKind)}")
    destination, operation = (
        create_target(target, trust, now),
        contract.UNACKNOWLEDGE_ISSUE if undo else contract.ACKNOWLEDGE_ISSUE,
    )
    run_and_print(
        destination.run_actions(
            lambda session: session.fetch_json(operation, who=destination.who, why=why, what=IssueKind(kind), code=code)
        )
    )
