"""The only code that writes accounts, jobs and training to an LMS. It first stores what each change replaces."""

import time
from collections import defaultdict
from collections.abc import Iterable, Sequence
from typing import Any, Final, get_args

from services.outbound.model.accounts import CANNOT_KEEP_IDNUMBER
from services.outbound.model.changes import Change, EarlierValue, Operation, ReplacedBy
from services.outbound.model.copies import CANNOT_WITHDRAW
from services.outbound.rules.reversal import list_replaced_values
from services.outbound.store.go_live import earlier_store
from services.outbound.sync.context import SyncContext
from shared.errors import LmsBusyError
from shared.lms.writer_port import OperationResult, SupportsWithdrawal
from shared.messaging.tracing.tracer import TRACER

_TRACED_AS: Final = {
    "record_completion": "deliver certification",
    "add_evidence": "deliver evidence",
    "withdraw_completion": "withdraw certification",
    "withdraw_evidence": "withdraw evidence",
}
_JOB_OPERATIONS: Final = ("put_hierarchy", "adopt_jobs", "restore_jobs", "put_job_assignment", "remove_job_assignment")


async def execute(context: SyncContext, changes: Sequence[Change[Any]]) -> list[OperationResult]:
    """Send changes to the LMS in one batch for each operation, and return their results in the order given."""
    await _keep_replaced_values(context, changes)
    results: dict[int, OperationResult] = {}
    for operation in sorted({change.operation for change in changes}, key=get_args(Operation).index):
        batch = {index: change for index, change in enumerate(changes) if change.operation == operation}
        started = time.time_ns()
        results.update(zip(batch, await _call_driver(context, operation, list(batch.values())), strict=True))
        traces = (
            TRACER.for_person(context.trust.vpd, *change.source, change.person_id)
            for change in batch.values()
            if change.source[0]
        )
        TRACER.record_operation(_TRACED_AS.get(operation, operation), traces, started)
    return [results[index] for index in range(len(changes))]


async def execute_known(context: SyncContext, changes: Sequence[Change[Any]]) -> list[OperationResult]:
    """Execute changes that are not recorded one by one. Raises LmsBusyError unless every outcome is known."""
    results = await execute(context, changes)
    require_known(results)
    return results


def require_known(results: Iterable[OperationResult]) -> None:
    """Raise LmsBusyError if any outcome is unknown, so that the idempotent calls are retried after a backoff."""
    if any(result.status == "unknown" for result in results):
        raise LmsBusyError("the outcome of an LMS request is unknown and will be checked later")


async def _call_driver(context: SyncContext, operation: str, changes: Sequence[Change[Any]]) -> list[OperationResult]:
    site, values = context.site, [change.after for change in changes]
    driver: Any = (
        site.learning if operation in _TRACED_AS else site.jobs if operation in _JOB_OPERATIONS else site.accounts
    )
    options = {}
    if operation == "adopt":
        return [await driver.adopt(item.after.lms_id, item.after.key, instead_of=item.key) for item in changes]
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


async def _keep_replaced_values(context: SyncContext, changes: Sequence[Change[Any]]) -> None:
    today, values = context.work.clock.today(), defaultdict[ReplacedBy, list[EarlierValue]](list)
    for change in changes:
        for cause, value in list_replaced_values(change, today, is_planning=context.trust.is_planning):
            values[cause].append(value)
    if values:
        async with context.work.engine.begin() as connection:
            for cause, replaced in sorted(values.items()):
                await earlier_store.record(connection, context.trust.vpd, cause, replaced)
