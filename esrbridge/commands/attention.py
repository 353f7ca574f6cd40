"""``esrbridge admin acknowledge``: acknowledge an incident."""

from typing import Annotated, Final

import typer

from esrbridge.commands.options import (
    JsonOption,
    Now,
    TargetArgument,
    Trust,
    Why,
    create_target,
    print_result,
    returns,
    run_async,
)
from esrbridge.commands.tasks import read_kind
from shared.contracts.administration import console as contract
from shared.contracts.command import Each

_TEXT: Final = (
    Each("Acknowledged until it gets worse: {meaning} ({what}[, {code}]).", of="acknowledged"),
    Each("No longer acknowledged: {meaning} ({what}[, {code}]).", of="unacknowledged"),
)


@returns(contract.ACKNOWLEDGE_ISSUE, contract.UNACKNOWLEDGE_ISSUE)
def acknowledge(
    target: TargetArgument,
    kind: Annotated[
        str, typer.Argument(help="The kind of issue, as shown by `esrbridge status`, for example lms-waits.")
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
    """Acknowledge an incident, so that it does not need attention unless it gets worse.

    The exit code is 2 if no such incident needs attention. For a task, use `tasks set-aside`.
    """
    what = read_kind(kind)
    destination, operation = (
        create_target(target, trust, now),
        contract.UNACKNOWLEDGE_ISSUE if undo else contract.ACKNOWLEDGE_ISSUE,
    )
    shown = {} if undo or number is None else {"number": number}
    result = run_async(
        destination.run_actions(
            lambda session: session.fetch_json(operation, who=destination.who, why=why, what=what, code=code, **shown)
        )
    )
    print_result(result, _TEXT, as_json=json_)
