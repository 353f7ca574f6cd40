"""The only code that writes accounts, jobs and training to an LMS. It first stores what each change replaces."""

import time
from collections import defaultdict
from collections.abc import Iterable, Sequence
from itertools import starmap
from typing import Any, Final, assert_never, cast, get_args
from uuid import uuid4

from services.outbound.holds.gate import Admitted, admit
from services.outbound.lms.drivers import LmsDrivers
from services.outbound.model.accounts import CANNOT_KEEP_IDNUMBER
from services.outbound.model.changes import Change, ChangeT, EarlierValue, Operation, Outcome, ReplacedBy
from services.outbound.model.copies import CANNOT_WITHDRAW
from services.outbound.rules.accounts.reversal import list_replaced_values
from services.outbound.store.go_live import earlier_store
from services.outbound.sync.context import SyncContext
from shared.errors import LmsBusyError
from shared.events import LinksChanged
from shared.events.terms import NO_CAUSE
from shared.lms.assignment_port import SupportsAssignmentRemoval
from shared.lms.linking_port import (
    AccountLink,
    IdnumberChange,
    SupportsJobAdoption,
    SupportsLinks,
    SupportsLoginMessages,
)
from shared.lms.reset_port import SupportsResets
from shared.lms.writer_port import Jobs, Learning, OperationResult, SupportsWithdrawal
from shared.messaging.tracing.tracer import TRACER

_ACCEPTED: Final = OperationResult("accepted")
_LINK_OPERATIONS: Final = frozenset({"link_accounts", "adopt", "unlink_accounts", "retract_links"})
_TRACED_AS: Final = {
    "record_completion": "deliver certification",
    "add_evidence": "deliver evidence",
    "withdraw_completion": "withdraw certification",
    "withdraw_evidence": "withdraw evidence",
}


async def execute(context: SyncContext, admitted: Admitted[ChangeT]) -> list[Outcome[ChangeT]]:
    """Send changes to the LMS in one batch for each operation, and return their outcomes in the order of execution."""
    await _keep_replaced_values(context, admitted.changes)
    batches: defaultdict[Operation, list[ChangeT]] = defaultdict(list)
    for change in admitted.changes:
        batches[change.operation].append(change)
    outcomes = []
    for operation in sorted(batches, key=get_args(Operation).index):
        batch = batches[operation]
        started = time.time_ns()
        results = await _call_driver(context, operation, batch)
        _trace(context.trust.vpd, operation, batch, started)
        outcomes += list(starmap(Outcome, zip(batch, results, strict=True)))
    await _forget_refused_retries(context, outcomes)
    await _publish_changed_links(context, outcomes)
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


async def _publish_changed_links(context: SyncContext, outcomes: Sequence[Outcome[ChangeT]]) -> None:
    """What was last read from the LMS is now under the wrong person, or under nobody."""
    done = {outcome.change.operation for outcome in outcomes if outcome.result.is_successful}
    # A live trust's starters wait for the daily read, or every night would read the whole site twice.
    has_first_accounts = context.trust.is_planning and "ensure_account" in done
    if has_first_accounts or done & _LINK_OPERATIONS:
        async with context.work.unit() as uow:
            uow.emit(LinksChanged(vpd=context.trust.vpd, cause=NO_CAUSE), uuid4().hex)


async def _call_driver(  # noqa: C901, PLR0911, PLR0912 - one case for each operation
    context: SyncContext, operation: Operation, changes: Sequence[Change[Any]]
) -> list[OperationResult]:
    """Make one operation's call. Whoever decides an optional operation has checked that the site has it."""
    site = cast("LmsDrivers", context.site)
    links = cast("SupportsLinks", site.accounts)
    jobs = cast("Jobs", site.jobs)
    learning = cast("Learning", site.learning)
    resets = cast("SupportsResets", site.learning)
    values = [change.after for change in changes]
    match operation:
        case "link_accounts":
            abilities = await context.fetch_abilities()
            if not abilities.can_link:
                return [CANNOT_KEEP_IDNUMBER] * len(changes)
            return await links.link_accounts(values)
        case "adopt":
            return [await site.accounts.adopt(it.after.lms_id, it.after.key, instead_of=it.key) for it in changes]
        case "set_idnumbers":
            return await _set_idnumbers(links, changes)
        case "reactivate":
            return await site.accounts.reactivate([account.idnumber for account in values])
        case "ensure_account":
            return await site.accounts.ensure_account(values)
        case "update_account":
            return await site.accounts.update_account(values)
        case "suspend":
            return await site.accounts.suspend([account.idnumber for account in values])
        case "send_login_messages":
            return await cast("SupportsLoginMessages", site.accounts).send_login_messages(values)
        case "put_hierarchy":
            return await jobs.put_hierarchy(values)
        case "adopt_jobs":
            return await cast("SupportsJobAdoption", jobs).adopt_jobs(values)
        case "restore_jobs":
            return await cast("SupportsJobAdoption", jobs).restore_jobs(values)
        case "put_job_assignment":
            return await jobs.put_job_assignment(values)
        case "remove_job_assignment":
            return await jobs.remove_job_assignment(values)
        case "withdraw_completion" | "withdraw_evidence" if not site.can_withdraw:
            return [OperationResult("rejected", CANNOT_WITHDRAW)] * len(changes)
        case "withdraw_completion":
            return await cast("SupportsWithdrawal", learning).withdraw_completion(values)
        case "withdraw_evidence":
            return await cast("SupportsWithdrawal", learning).withdraw_evidence(values)
        case "record_completion":
            return await learning.record_completion(values)
        case "add_evidence":
            return await learning.add_evidence(values)
        case "unlink_accounts":
            return await links.unlink_accounts(values, retracts_training=False)
        case "retract_links":
            return await links.unlink_accounts(values, retracts_training=True)
        case "set_managed_accounts":
            (managed,) = values
            await resets.set_managed_accounts(managed.prefix, managed.keys, is_planned=managed.is_planned)
            return [_ACCEPTED]
        case "approve_resets":
            await resets.approve_resets(values)
            return [_ACCEPTED] * len(changes)
        case "undo_resets":
            (prefix,) = values
            await resets.undo_resets(prefix)
            return [_ACCEPTED]
        case "remove_assignments":
            return await cast("SupportsAssignmentRemoval", learning).remove_assignments(values)
        case _:
            assert_never(operation)


async def _set_idnumbers(driver: SupportsLinks, changes: Sequence[Change[IdnumberChange]]) -> list[OperationResult]:
    """An account that an import created may be known by its idnumber alone, so it is linked before it loses that."""
    links = [AccountLink(change.key, change.after.lms_id) for change in changes if change.key]
    results = dict(zip((link.lms_id for link in links), await driver.link_accounts(links), strict=True))
    unlinked = {lms_id for lms_id, result in results.items() if not result.is_successful}
    values = [change.after for change in changes if change.after.lms_id not in unlinked]
    results |= zip((value.lms_id for value in values), await driver.set_idnumbers(values), strict=True)
    return [results[change.after.lms_id] for change in changes]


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


async def _forget_refused_retries(context: SyncContext, outcomes: Sequence[Outcome[ChangeT]]) -> None:
    """Keep a write that the LMS refuses every night from being listed as an overwrite on each."""
    refused = [outcome.change for outcome in outcomes if outcome.result.status == "rejected"]
    drifts = [change.overwrites for change in refused if change.overwrites]
    if drifts:
        async with context.work.engine.begin() as connection:
            await earlier_store.delete_retries(connection, context.trust.vpd, drifts, context.work.clock.today())
