"""``esrbridge admin acknowledge``: acknowledge an issue on the needs-attention list."""

from typing import Annotated, Final

import typer

from esrbridge.commands.options import (
    JsonOption,
    Now,
    TargetArgument,
    Trust,
    Why,
    create_target,
    exit_on_error,
    print_result,
    returns,
    run_async,
)
from shared.contracts.administration import console as contract
from shared.contracts.attention.issue_kinds import list_kinds
from shared.contracts.command import Each
from shared.errors import DecisionError

_TEXT: Final = (
    Each("Acknowledged until it gets worse: {meaning} ({what}[, {code}]).", of="acknowledged"),
    Each("No longer acknowledged: {meaning} ({what}[, {code}]).", of="unacknowledged"),
)


@returns(contract.ACKNOWLEDGE_ISSUE, contract.UNACKNOWLEDGE_ISSUE)
def acknowledge(
    target: TargetArgument,
    kind: Annotated[
        str, typer.Argument(help="The kind of issue, as shown by `esrbridge status`, for example answers-odd.")
    ],
    why: Why,
    code: Annotated[
        str | None, typer.Option(help="Only the issue with this code. Default: all issues of this kind.")
    ] = None,
    number: Annotated[
        int | None, typer.Option(min=0, help="The count that you saw. If it has grown, nothing is acknowledged.")
    ] = None,
    undo: Annotated[bool, typer.Option("--undo", help="Undo the acknowledgement.")] = False,
    trust: Trust = "",
    now: Now = None,
    json_: JsonOption = False,
) -> None:
    """Acknowledge an issue, so that it does not need attention unless it gets worse.

    The exit code is 2 if no such issue needs attention.
    """
    from shared.contracts.attention.issues import IssueKind

    with exit_on_error():
        if kind not in list_kinds():
            raise DecisionError(f"unknown kind of issue. Choose one of: {', '.join(list_kinds())}")
    destination, operation = (
        create_target(target, trust, now),
        contract.UNACKNOWLEDGE_ISSUE if undo else contract.ACKNOWLEDGE_ISSUE,
    )
    shown = {} if undo or number is None else {"number": number}
    result = run_async(
        destination.run_actions(
            lambda session: session.fetch_json(
                operation, who=destination.who, why=why, what=IssueKind(kind), code=code, **shown
            )
        )
    )
    print_result(result, _TEXT, as_json=json_)
