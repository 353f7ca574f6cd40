"""``esrbridge go-live plan``, ``apply``, ``rollback`` and ``start``: see what going live would do, and approve it."""

import sys
from pathlib import Path
from typing import Annotated

import typer

from esrbridge.commands.options import (
    JsonOption,
    Now,
    TargetArgument,
    Trust,
    Why,
    create_target,
    is_terminal,
    print_result,
    returns,
    run_async,
)
from shared.contracts.choices import PlanStage
from shared.contracts.lms.plan import GET_PLAN_STATUS, GO_LIVE, LIST_PLAN_ITEMS, WENT_LIVE
from shared.contracts.staff.erasure import MAX_DAYS, NOTICE_DAYS

StageOption = Annotated[PlanStage, typer.Option("--stage", help="The stage.")]
Organisation = Annotated[
    str,
    typer.Option(
        "--organisation", metavar="WARD", help="Only this ESR organisation, by name or ID, and those beneath it."
    ),
]
Wait = Annotated[int, typer.Option(min=0, help="Seconds to wait for a running service to finish.")]


@returns(GET_PLAN_STATUS, LIST_PLAN_ITEMS, note="{}, with `vpd`, `doubts` about ESR's files, and `items`: a {}")
def plan(
    target: TargetArgument,
    json_: JsonOption = False,
    xlsx: Annotated[Path | None, typer.Option(metavar="FILE", dir_okay=False, help="Also write a workbook.")] = None,
    organisation: Organisation = "",
    reveal: Annotated[bool, typer.Option("--reveal", help="Show personal values. This is audited.")] = False,
    wait: Wait = 1800,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Show what the bridge would write to the LMS and send to ESR, for a trust in plan mode.

    For a folder, first processes pending files and reads the LMS's feed. The exit code is 1 if the plan leaves out a
    file, or if ESR's files make no sense as the profile reads them. It is 2 if the trust is live or the plan did not
    finish.
    """
    from esrbridge.go_live import GoLive

    go_live = GoLive(create_target(target, trust, now), target, organisation, wait, as_json=json_)
    raise typer.Exit(run_async(go_live.plan(xlsx, reveal=reveal)))


@returns(GET_PLAN_STATUS, note="{}, with `vpd`")
def apply(
    target: TargetArgument,
    stage: StageOption,
    why: Why,
    organisation: Organisation = "",
    number: Annotated[
        int | None,
        typer.Option("--plan", metavar="N", min=1, help="The plan you reviewed. Default: the last one asked for."),
    ] = None,
    json_: JsonOption = False,
    wait: Wait = 1800,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Approve a stage of the plan and carry it out. If the stage has changed, show the new plan instead.

    The exit code is 1 if the plan was stale or incomplete, or if work, refusals, questions or held suspensions remain.
    It is 2 if the request was refused.
    """
    from esrbridge.go_live import GoLive

    go_live = GoLive(create_target(target, trust, now), target, organisation, wait, as_json=json_)
    raise typer.Exit(run_async(go_live.apply(stage, number, why)))


@returns(GET_PLAN_STATUS, note="{}, with `vpd`")
def rollback(
    target: TargetArgument,
    stage: StageOption,
    why: Why,
    json_: JsonOption = False,
    wait: Wait = 1800,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Reverse what was written under a stage. New accounts are suspended, not deleted.

    The exit code is 1 until the rollback has finished, for example while ESR has yet to confirm withdrawals.
    """
    from esrbridge.go_live import GoLive

    go_live = GoLive(create_target(target, trust, now), target, "", wait, as_json=json_)
    raise typer.Exit(run_async(go_live.roll_back(stage, why)))


@returns(GO_LIVE)
def start(
    target: TargetArgument,
    why: Why,
    leavers_days: Annotated[
        int | None,
        typer.Option(min=NOTICE_DAYS, max=MAX_DAYS, help="Erase leavers this many days after their last day."),
    ] = None,
    keep_leavers: Annotated[
        bool, typer.Option("--keep-leavers", help="Keep leavers until someone erases them.")
    ] = False,
    json_: JsonOption = False,
    trust: Trust = "",
    now: Now = None,
) -> None:
    """Go live, once every stage is approved for everyone.

    The nightly reconciliation starts, and its first repairs wait for approval. This overrides `mode: plan`. Unless the
    settings or an option say how long leavers are kept, a terminal asks. Without one, a task asks afterwards.
    """
    if leavers_days and keep_leavers:
        raise typer.BadParameter("use --leavers-days or --keep-leavers, not both")
    destination = create_target(target, trust, now)
    if not (leavers_days or keep_leavers or json_) and _can_ask():
        status = run_async(destination.run_reads(lambda session: session.call(GET_PLAN_STATUS)))
        if status.mode == "plan" and status.is_fully_approved and status.asks_leavers_period:
            leavers_days = _ask_for_period()
            keep_leavers = leavers_days is None

    starting = destination.act(
        GO_LIVE, who=destination.who, why=why, leavers_days=leavers_days, keep_leavers=keep_leavers
    )
    print_result(run_async(starting), WENT_LIVE, as_json=json_, target=destination)


def _can_ask() -> bool:
    return is_terminal() and sys.stdin.isatty()


def _ask_for_period() -> int | None:
    """Return a number of days, or None to keep leavers."""
    while True:
        answer = typer.prompt("Days until a leaver is erased, or 'keep' to keep leavers").strip().lower()
        if answer == "keep":
            return None
        if answer.isdecimal() and NOTICE_DAYS <= int(answer) <= MAX_DAYS:
            return int(answer)
        typer.echo(f"Enter a number from {NOTICE_DAYS} to {MAX_DAYS}, or keep.", err=True)
