"""``esrbridge go-live plan``, ``apply`` and ``rollback``: see what going live would do, and approve it in stages."""

from pathlib import Path
from typing import Annotated

import typer

from esrbridge.commands.options import JsonOption, Now, TargetArgument, Trust, Why, create_target, returns, run_async
from shared.contracts.choices import PlanStage
from shared.contracts.lms.plan import GET_PLAN_STATUS, LIST_PLAN_ITEMS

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
