"""Dead letters and the runs that replay them."""

from typing import Any

from services.console.dead_letters.search import Selection
from services.console.runs.planning import RunOptions
from tests.service.console.dead_letters.rig import (
    ALL_OPEN,
    VPD,
    DeadLetterRig,
)


async def create_fixed_letters(rig: DeadLetterRig, *names: str) -> list[str]:
    """Create dead letters whose cause is then fixed, so that both the profile and the record service accept them."""
    letters = await rig.create_letters(*names)
    rig.owner.error_code_for = lambda fields: "R103" if "?" in fields["last_name"] else ""
    return letters


async def create_plan(rig: DeadLetterRig, selection: Selection = ALL_OPEN, **options: Any) -> int:
    plan = await rig.planner.plan(VPD, "replay", selection, "ann", "the owner was mended", RunOptions(**options))
    return int(plan.operation)


async def start_run(rig: DeadLetterRig, selection: Selection = ALL_OPEN, **options: Any) -> int:
    number = await create_plan(rig, selection, **options)
    await rig.planner.start(VPD, number, "ann", "go")
    return number
