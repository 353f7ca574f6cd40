"""``esrbridge approvals``: see what waits for a yes or a no, and give the answer."""

from collections.abc import Iterable
from datetime import datetime
from functools import partial
from typing import TYPE_CHECKING, Annotated

import typer

from esrbridge.commands.options import (
    JsonOption,
    Now,
    Reveal,
    TargetArgument,
    Trust,
    Why,
    create_target,
    print_json,
    print_lines,
    returns,
    run_async,
)
from esrbridge.commands.plan import Wait
from esrbridge.exit_codes import SUCCESS
from shared.common.person_numbers import split_at_commas
from shared.contracts.lms.approvals import APPROVE_HOLD, GET_HOLD, LIST_APPROVALS, REJECT_HOLD, Verdict, find_routes

if TYPE_CHECKING:
    from esrbridge.targets.session import Session
    from shared.contracts.base import ResponseModel


HoldId = Annotated[str, typer.Argument(metavar="ID", help="The hold's ID, as shown by 'list'.")]
Checksum = Annotated[str, typer.Option("--checksum", help="The checksum of the changes you reviewed.")]
Only = Annotated[
    list[str] | None,
    typer.Option(
        "--only",
        metavar="ID",
        help="Only this person or key. In a surge, also a course or a subject such as 'manager emptied'; for "
        "assignments, a certification or 'stays-assigned'; for a go-live stage, an organisation ID. Repeat it, or use "
        "commas.",
    ),
]


@returns(LIST_APPROVALS)
def list_holds(target: TargetArgument, json_: JsonOption = False, trust: Trust = "", now: Now = None) -> None:
    """List what waits for a yes or a no, each with its ID, number of changes and checksum."""
    from esrbridge.reports.approvals import describe_holds

    async def work(session: "Session") -> None:
        result = await session.call(LIST_APPROVALS)
        if result.unread:
            typer.echo(f"The list may be incomplete. No response from: {', '.join(result.unread)}.", err=True)
        _print(result, describe_holds(result.holds, target, session.vpd), as_json=json_)

    run_async(create_target(target, trust, now).run_reads(work))


@returns(GET_HOLD)
def show(
    target: TargetArgument,
    hold_id: HoldId,
    reveal: Reveal = False,
    json_: JsonOption = False,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Show what a hold would do. Each change has its person, and the values before and after."""
    from esrbridge.reports.approvals import describe_hold
    from shared.sheets.hold_sheet import read_whole_hold

    async def work(session: "Session") -> None:
        hold = await read_whole_hold(partial(session.call, find_routes(hold_id).show, reveal=reveal))
        _print(hold, describe_hold(hold, target, session.vpd), as_json=json_)

    run_async(create_target(target, trust, now).run_reads(work))


@returns(APPROVE_HOLD)
def approve(
    target: TargetArgument,
    hold_id: HoldId,
    checksum: Checksum,
    why: Why,
    only: Only = None,
    json_: JsonOption = False,
    wait: Wait = 1800,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Approve the changes that were shown with a checksum. Any that have changed or joined since stay on hold.

    For a go-live stage, it waits for a fresh plan, and its output and exit code are those of 'apply'.
    """
    _decide("approve", target, hold_id, checksum, why, only, as_json=json_, wait=wait, trust=trust, now=now)


@returns(REJECT_HOLD)
def reject(
    target: TargetArgument,
    hold_id: HoldId,
    checksum: Checksum,
    why: Why,
    only: Only = None,
    json_: JsonOption = False,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Reject the changes that were shown with a checksum. 'show' says what that does for this hold."""
    _decide("reject", target, hold_id, checksum, why, only, as_json=json_, wait=0, trust=trust, now=now)


def split_only(only: list[str] | None) -> list[str]:
    """Return the people or keys that ``--only`` names."""
    chosen = [part for value in only or () for part in split_at_commas(value)]
    if not all(chosen):  # a script's unset variable must not decide everything
        raise typer.BadParameter("give a person or a key, not an empty value", param_hint="--only")
    return chosen


def _decide(
    decision: Verdict,
    target: str,
    hold_id: str,
    checksum: str,
    why: str,
    only: list[str] | None,
    *,
    as_json: bool,
    wait: int,
    trust: str,
    now: datetime | None,
) -> None:
    from esrbridge.go_live import GoLive
    from esrbridge.reports.approvals import describe_decision
    from shared.contracts.lms.plan import STAGE_LABELS

    chosen = split_only(only)
    destination = create_target(target, trust, now)
    operation = find_routes(hold_id).decide(decision)

    async def work(session: "Session") -> int:
        result = await session.call(operation, who=destination.who, why=why, checksum=checksum.strip(), only=chosen)
        stage = next((stage for stage in STAGE_LABELS if result.id == f"go-live-{stage}"), None)
        if stage and decision == "approve":
            go_live = GoLive(destination, target, "".join(chosen), wait, as_json=as_json)
            return await go_live.follow_approval(session, stage, result.plan, why)
        await session.wait_until_idle()
        _print(result, describe_decision(result, target, session.vpd), as_json=as_json)
        return SUCCESS

    raise typer.Exit(run_async(destination.run_actions(work)))


def _print(result: "ResponseModel", lines: Iterable[str], *, as_json: bool) -> None:
    if as_json:
        print_json(result.to_json())
    else:
        print_lines(lines)
