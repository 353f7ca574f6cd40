"""Controls the course resets that a plugin makes by itself."""

from collections.abc import Sequence

from services.outbound.holds.gate import admit
from services.outbound.model.changes import Change, ManagedAccounts
from services.outbound.model.holds import Dependency, HeldChange, HoldKind
from services.outbound.model.keys import make_idnumber
from services.outbound.model.limits import NoLimit
from services.outbound.store.to_lms import delivery_store
from services.outbound.sync.context import SyncContext
from services.outbound.sync.execute import admit_and_execute, execute
from shared.lms.reset_port import DueReset, ReadsResets


async def manage_resets(context: SyncContext) -> int:
    """Name the accounts in which a plugin may reset courses, and pass on the approvals of resets that wait.

    Call it when no training is pending, because a valid copy makes a reset unnecessary. Returns their number.
    """
    driver: object = context.site.learning
    if not isinstance(driver, ReadsResets):
        return 0
    prefix = make_idnumber(context.trust.vpd, "")
    async with context.work.reading() as connection:
        keys = await delivery_store.list_managed_accounts(connection, context.trust)
    managed = ManagedAccounts(prefix, keys, is_planned=context.trust.is_planning)
    await admit_and_execute(context, [Change("", "set_managed_accounts", managed, NoLimit.PLUGIN_LIMIT)])
    changes = [_build_approval(prefix, reset) for reset in await driver.list_waiting_resets(prefix)]
    await _hold(context, changes)
    admitted = await admit(context.holds, changes)
    if admitted.changes:
        await execute(context, admitted)
        await _hold(context, admitted.waiting)
    return len(admitted.changes)


async def _hold(context: SyncContext, changes: Sequence[Change[DueReset]]) -> None:
    await context.holds.apply_limits(HoldKind.RESETS, [change.depends_on[0].change for change in changes])


def _build_approval(prefix: str, reset: DueReset) -> Change[DueReset]:
    person_id = reset.idnumber.removeprefix(prefix)
    day = reset.completed_on
    held = HeldChange(f"{person_id}/{reset.certification}", person_id, day, reset.certification, day, "reset", "held")
    return Change(person_id, "approve_resets", reset, limit=(Dependency(HoldKind.RESETS, held),))
