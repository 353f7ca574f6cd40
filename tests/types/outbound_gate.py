"""Ways around the gate that mypy must refuse. It reports an unused ``ignore`` if one opens. Nothing here is run."""

from services.outbound.holds.gate import Admitted
from services.outbound.model.changes import Change
from services.outbound.sync.context import SyncContext
from services.outbound.sync.execute import execute
from shared.lms.assignment_port import ReadsOwnAssignments
from shared.lms.linking_port import ReadsJobs, ReadsLinks
from shared.lms.reset_port import ReadsResets


async def write_directly(context: SyncContext) -> None:
    site = context.site
    await site.accounts.suspend([])  # type: ignore[attr-defined]
    if site.jobs is not None:
        await site.jobs.remove_job_assignment([])  # type: ignore[attr-defined]
    if site.learning is not None:
        await site.learning.record_completion([])  # type: ignore[attr-defined]


async def write_through_a_reader(
    links: ReadsLinks, jobs: ReadsJobs, resets: ReadsResets, assignments: ReadsOwnAssignments
) -> None:
    await links.set_idnumbers([])  # type: ignore[attr-defined]
    await jobs.restore_jobs([])  # type: ignore[attr-defined]
    await resets.undo_resets("")  # type: ignore[attr-defined]
    await assignments.remove_assignments([])  # type: ignore[attr-defined]


def leave_out_the_limit() -> None:
    Change("9000001", "suspend", None)  # type: ignore[call-arg]
    Change("9000001", "suspend", None, ())  # type: ignore[arg-type]


async def skip_admission(context: SyncContext, change: Change[None]) -> None:
    await execute(context, [change])  # type: ignore[arg-type]
    Admitted()  # type: ignore[abstract]
