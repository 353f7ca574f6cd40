"""The only code that writes accounts, jobs and training to an LMS. It first stores what each change replaces."""

import time
from collections import defaultdict
from collections.abc import Iterable, Sequence
from itertools import starmap
from typing import Any, Final, get_args

from services.outbound.holds.gate import Admitted, admit
from services.outbound.lms.drivers import LmsDrivers
from services.outbound.model.accounts import CANNOT_KEEP_IDNUMBER
from services.outbound.model.changes import Change, ChangeT, EarlierValue, Operation, Outcome, ReplacedBy
from services.outbound.model.copies import CANNOT_WITHDRAW
from services.outbound.rules.reversal import list_replaced_values
from services.outbound.store.go_live import earlier_store
from services.outbound.sync.context import SyncContext
from shared.errors import LmsBusyError
from shared.lms.linking_port import AccountLink, IdnumberChange, SupportsLinks
from shared.lms.writer_port import OperationResult, SupportsWithdrawal
from shared.messaging.tracing.tracer import TRACER

_TRACED_AS: Final = {
    "record_completion": "deliver certification",
    "add_evidence": "deliver evidence",
    "withdraw_completion": "withdraw certification",
    "withdraw_evidence": "withdraw evidence",
}
_JOB_OPERATIONS: Final = ("put_hierarchy", "adopt_jobs", "restore_jobs", "put_job_assignment", "remove_job_assignment")


async def execute(context: SyncContext, admitted: Admitted[ChangeT]) -> list[Outcome[ChangeT]]:
    """Send changes to the LMS in one batch for each operation, and return their outcomes in the order of execution."""
    await _keep_replaced_values(context, admitted.changes)
    batches = defaultdict(list)
    for change in admitted.changes:
        batches[change.operation].append(change)
    outcomes = []
    for operation in sorted(batches, key=get_args(Operation).index):
        batch = batches[operation]
        started = time.time_ns()
        results = await _call_driver(context, operation, batch)
        _trace(context.trust.vpd, operation, batch, started)
        outcomes += list(starmap(Outcome, zip(batch, results, strict=True)))
    return outcomes


async def admit_and_execute(context: SyncContext, changes: Sequence[ChangeT]) -> list[Outcome[ChangeT]]:
    """Execute the changes that the gate admits. One that waits has no outcome."""
    admitted = await admit(context.holds, changes)
    return await execute(context, admitted)


async def execute_known(context: SyncContext, changes: Sequence[ChangeT]) -> list[Outcome[ChangeT]]:
    """Admit and execute changes that are not recorded one by one. Raises LmsBusyError if an outcome is unknown."""
    outcomes = await admit_and_execute(context, changes)
    require_known(outcome.result for outcome in outcomes)
    return outcomes


def require_known(results: Iterable[OperationResult]) -> None:
    """Raise LmsBusyError if any outcome is unknown, so that the idempotent calls are retried after a backoff."""
    if any(result.status == "unknown" for result in results):
        raise LmsBusyError("the outcome of an LMS request is unknown and will be checked later")


async def _call_driver(context: SyncContext, operation: str, changes: Sequence[Change[Any]]) -> list[OperationResult]:
    driver = _choose_driver(context.site, operation)
    values = [change.after for change in changes]
    options = {}
    if operation == "adopt":
        return [await driver.adopt(item.after.lms_id, item.after.key, instead_of=item.key) for item in changes]
    if operation == "set_idnumbers":
        return await _set_idnumbers(driver, changes)
    if operation == "approve_resets":
        await driver.approve_resets(values)
        return [OperationResult("accepted")] * len(changes)
    if operation.startswith("withdraw") and not isinstance(driver, SupportsWithdrawal):
        return [OperationResult("rejected", CANNOT_WITHDRAW)] * len(changes)
    if operation == "link_accounts" and not (await context.fetch_abilities()).can_link:
        return [CANNOT_KEEP_IDNUMBER] * len(changes)
    if operation in ("suspend", "reactivate"):
        values = [account.idnumber for account in values]
    elif operation in ("unlink_accounts", "retract_links"):
        operation, options = "unlink_accounts", {"retracts_training": operation == "retract_links"}
    results: list[OperationResult] = await getattr(driver, operation)(values, **options)
    return results


async def _set_idnumbers(driver: SupportsLinks, changes: Sequence[Change[IdnumberChange]]) -> list[OperationResult]:
    """An account from an earlier release may be known by its idnumber alone, so it is linked before it loses that."""
    links = [AccountLink(change.key, change.after.lms_id) for change in changes if change.key]
    results = dict(zip((link.lms_id for link in links), await driver.link_accounts(links), strict=True))
    unlinked = {lms_id for lms_id, result in results.items() if not result.is_successful}
    values = [change.after for change in changes if change.after.lms_id not in unlinked]
    results |= zip((value.lms_id for value in values), await driver.set_idnumbers(values), strict=True)
    return [results[change.after.lms_id] for change in changes]


def _choose_driver(site: LmsDrivers, operation: str) -> Any:  # noqa: ANN401 - the operation names its method
    if operation in _TRACED_AS or operation in ("approve_resets", "remove_assignments"):
        return site.learning
    if operation in _JOB_OPERATIONS:
        return site.jobs
    return site.accounts


def _trace(vpd: str, operation: str, changes: Sequence[Change[Any]], started: int) -> None:
    traces = (TRACER.for_person(vpd, *change.source, change.person_id) for change in changes if change.source[0])
    TRACER.record_operation(_TRACED_AS.get(operation, operation), traces, started)


async def _keep_replaced_values(context: SyncContext, changes: Sequence[Change[Any]]) -> None:
    today = context.work.clock.today()
    values: defaultdict[ReplacedBy, list[EarlierValue]] = defaultdict(list)
    for change in changes:
        for cause, value in list_replaced_values(change, today, is_planning=context.trust.is_planning):
            values[cause].append(value)
    if values:
        async with context.work.engine.begin() as connection:
            for cause, replaced in sorted(values.items()):
                await earlier_store.record(connection, context.trust.vpd, cause, replaced)
