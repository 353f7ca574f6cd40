"""Gives accounts and job assignments their earlier values."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

import structlog

from services.outbound.accounts.driver_calls import call_driver, get_link_driver, read_accounts
from services.outbound.accounts.linking import NOT_FOUND_CODES
from services.outbound.accounts.pending import AccountRow
from services.outbound.accounts.steps import list_lms_owned
from services.outbound.desired_state import make_unlinked_idnumber
from services.outbound.reverting import targets
from services.outbound.reverting.earlier_store import EarlierValue
from shared.config import TrustConfig
from shared.errors import LmsBusyError
from shared.lms.linking_port import IdnumberChange, SupportsJobAdoption
from shared.lms.writer_port import Account, Accounts, JobAssignment, Jobs, OperationResult

NOT_IMPORTED_YET = "not-imported-yet"

log = structlog.get_logger(__name__)


@dataclass(frozen=True, slots=True)
class AccountReversal:
    """An account to revert. ``original`` is None if the bridge created it."""

    row: AccountRow
    written: Account
    original: Account | None
    is_unlink: bool
    """Whether the account stops being the person's, so that it must give up their key."""


async def revert_accounts(driver: Accounts, trust: TrustConfig, reversals: Sequence[AccountReversal]) -> dict[str, str]:
    """Revert accounts, and return a code for each person whose account is not done and must be tried again."""
    observed = await read_accounts(driver, [reversal.written.idnumber for reversal in reversals])
    current = {
        reversal.row.person_id: targets.merge_observed(reversal.written, observed.get(reversal.written.idnumber))
        for reversal in reversals
    }
    steps = [
        (person_id, step)
        for reversal in reversals
        for person_id in (reversal.row.person_id,)
        for step in targets.list_steps(current[person_id], _build_target(trust, reversal, current[person_id]))
    ]
    unfinished: dict[str, str] = {}
    for operation in ("reactivate", "update_account", "suspend"):
        due = [(person, step.account) for person, step in steps if step.operation == operation]
        results = await call_driver(driver, operation, [account for _, account in due]) if due else []
        for (person_id, account), result in zip(due, results, strict=True):
            # An import finds the account by its idnumber, which therefore has to stay until the import has run.
            if result.status == "accepted" and account.idnumber in observed:
                unfinished[person_id] = NOT_IMPORTED_YET
            elif code := _get_failure(result):
                unfinished[person_id] = code
    changes = {
        person_id: change
        for reversal in reversals
        if (person_id := reversal.row.person_id) not in unfinished
        and (change := _plan_idnumber(reversal, current[person_id]))
    }
    return unfinished | await _restore_idnumbers(driver, changes, current)


async def revert_jobs(
    driver: Jobs, vpd: str, written: Mapping[str, JobAssignment], earlier: Sequence[EarlierValue]
) -> None:
    """Restore the jobs that were there before, and remove the others in ``written``. Raises LmsBusyError."""
    adopted = [value.adopted_job for value in earlier if value.adopted_job]
    changed = [value.job for value in earlier if value.job and not value.adopted_job]
    existed = {value.key for value in earlier if value.job or value.adopted_job}
    results: list[OperationResult] = []
    if adopted and isinstance(driver, SupportsJobAdoption):
        results += await driver.restore_jobs(adopted)
    if changed:
        results += await driver.put_job_assignment(changed)
    if added := [job for key, job in written.items() if key not in existed]:
        results += await driver.remove_job_assignment(added)
    report_failures(vpd, results)


def report_failures(vpd: str, results: Sequence[OperationResult]) -> None:
    """Log what the LMS refused to revert. Raises LmsBusyError if an outcome is unknown."""
    if any(result.status == "unknown" for result in results):
        raise LmsBusyError("the outcome of an LMS request is unknown and will be checked later")
    codes = [code for result in results if (code := _get_failure(result))]
    for code in sorted(set(codes)):
        log.warning("LMS refused to revert records", vpd=vpd, code=code, count=codes.count(code))


def _build_target(trust: TrustConfig, reversal: AccountReversal, current: Account) -> Account:
    if reversal.original is None:
        return targets.build_retired(current) if reversal.is_unlink else replace(current, suspended=True)
    lms_owned = list_lms_owned(trust, reversal.row)
    return targets.build_restored(current, reversal.written, reversal.original, lms_owned, reversal.row.person.email)


def _plan_idnumber(reversal: AccountReversal, current: Account) -> IdnumberChange | None:
    original = reversal.original
    if original is None or original.own_idnumber is None:
        needs_other = reversal.is_unlink and current.own_idnumber is None and bool(current.lms_id)
        unlinked = IdnumberChange(current.lms_id, make_unlinked_idnumber(current), is_imported=False)
        return unlinked if needs_other else None
    is_ours = current.own_idnumber in (None, original.own_idnumber)
    is_changed = (current.own_idnumber, current.is_imported) != (original.own_idnumber, original.is_imported)
    change = IdnumberChange(current.lms_id or original.lms_id, original.own_idnumber, original.is_imported)
    return change if is_ours and is_changed else None


async def _restore_idnumbers(
    driver: Accounts, changes: Mapping[str, IdnumberChange], current: Mapping[str, Account]
) -> dict[str, str]:
    if not changes:
        return {}
    if links := await get_link_driver(driver):
        results = await links.set_idnumbers(list(changes.values()))
    else:  # these drivers cannot set an empty idnumber
        results = [
            await driver.adopt(
                change.lms_id,
                change.idnumber or make_unlinked_idnumber(current[person_id]),
                instead_of=current[person_id].idnumber,
            )
            for person_id, change in changes.items()
        ]
    return {person: code for person, result in zip(changes, results, strict=True) if (code := _get_failure(result))}


def _get_failure(result: OperationResult) -> str:
    """Return the code of a failure. An account that is gone has nothing to revert."""
    return "" if result.is_successful or result.code in NOT_FOUND_CODES else result.code or result.status
