"""``esrbridge approvals``: see the changes that wait for an operator, and approve or reject them."""

from collections.abc import Iterable
from datetime import datetime
from typing import TYPE_CHECKING, Annotated, Literal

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
from shared.contracts.lms.approvals import APPROVE_HOLD, GET_HOLD, LIST_HOLDS, MAX_CHANGES, REJECT_HOLD
from shared.contracts.personal import is_withheld
from shared.contracts.training import recalls
from shared.errors import BridgeError, DecisionError

if TYPE_CHECKING:
    from esrbridge.targets.session import Session
    from shared.contracts.base import ResponseModel
    from shared.contracts.lms.approvals import Hold, HoldDetails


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


@returns(LIST_HOLDS)
def list_holds(target: TargetArgument, json_: JsonOption = False, trust: Trust = "", now: Now = None) -> None:
    """List the holds, each with its ID, number of changes and checksum."""
    from esrbridge.reports.approvals import describe_holds

    async def work(session: "Session") -> None:
        result = await session.call(LIST_HOLDS)
        result.holds += await _fetch_recalls(session)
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
    """Show every change of a hold: the person, and the values before and after."""
    from esrbridge.reports.approvals import describe_hold

    async def work(session: "Session") -> None:
        hold = await _fetch_all_pages(session, hold_id, reveal=reveal)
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


async def _fetch_recalls(session: "Session") -> "list[Hold]":
    """Return the recalls that wait. The other holds are listed even if ``competency`` is down or too old."""
    try:
        return (await session.call(recalls.LIST_HOLDS)).holds
    except BridgeError as error:
        typer.echo(f"Recalls are not listed: {error.sentence}", err=True)
        return []


async def _fetch_all_pages(session: "Session", hold_id: str, *, reveal: bool) -> "HoldDetails":
    operation = recalls.GET_HOLD if hold_id.startswith(recalls.HOLD_PREFIX) else GET_HOLD
    page = first = await session.call(operation.at(hold_id), reveal=reveal, limit=MAX_CHANGES)
    if is_withheld(first, "changes"):
        return first
    changes = list(first.changes)
    while page.next:
        page = await session.call(operation.at(hold_id), reveal=reveal, limit=MAX_CHANGES, after=page.next)
        if page.checksum != first.checksum:
            raise DecisionError("the hold changed while it was being read. Run the command again")
        changes += page.changes
    return page.model_copy(update={"changes": changes})


def _decide(
    decision: Literal["approve", "reject"],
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

    chosen = [part for value in only or () for part in split_at_commas(value)]
    if not all(chosen):  # a script's unset variable must not decide everything
        raise typer.BadParameter("give a person or a key, not an empty value", param_hint="--only")
    destination = create_target(target, trust, now)
    operations = {"approve": APPROVE_HOLD, "reject": REJECT_HOLD}
    if hold_id.startswith(recalls.HOLD_PREFIX):
        operations = {"approve": recalls.APPROVE_HOLD, "reject": recalls.REJECT_HOLD}
    operation = operations[decision].at(hold_id)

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
