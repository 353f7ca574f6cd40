"""Synchronises a Moodle site's accounts with the desired state, updating or creating each."""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from shared.lms.products.moodle.accounts.create import AccountCreator
from shared.lms.products.moodle.accounts.guard import PendingWrites
from shared.lms.products.moodle.accounts.rows import MoodleUser
from shared.lms.products.moodle.accounts.search import MoodleSearch
from shared.lms.products.moodle.accounts.update import (
    APPLIED,
    AccountUpdater,
    DesiredAccounts,
    ResultsByIdnumber,
    rejected,
    unknown,
)
from shared.lms.products.moodle.write_calls import NOT_TRIED, MoodleWriter


class AccountSynchroniser:
    """Synchronises one site's accounts. Each idnumber appears once per batch, and callers hold its locks."""

    def __init__(self, search: MoodleSearch, writer: MoodleWriter, pending_writes: PendingWrites) -> None:
        self._updater = AccountUpdater(search, writer, pending_writes)
        self._creator = AccountCreator(search, writer, self._updater, pending_writes)

    async def ensure(self, desired: DesiredAccounts) -> ResultsByIdnumber:
        """Create missing accounts and update the others."""
        results, rows = await self._updater.find(desired)
        missing = [desired[key] for key in desired if key not in results and key not in rows]
        created = await self._creator.create(missing)
        results |= {key: result for key, result in created.items() if result is not None}
        if any(result is not None and result.status == "unknown" for result in created.values()):
            return results | {key: unknown(NOT_TRIED) for key in desired if key not in results}
        if created:
            # Read back and compare the new accounts, including any that another call of ours created meanwhile.
            reread_results, reread_rows = await self._updater.find([key for key in created if key not in results])
            results |= reread_results
            rows |= reread_rows
            results |= {key: unknown() for key in created if key not in results and key not in reread_rows}
        return results | await self._apply_changes(
            desired, {key: row for key, row in rows.items() if key not in results}
        )

    async def update(self, desired: DesiredAccounts) -> ResultsByIdnumber:
        """Update existing accounts."""
        results, rows = await self._updater.find(desired)
        results |= {key: rejected("unknown-account") for key in desired if key not in results and key not in rows}
        return results | await self._apply_changes(
            desired, {key: row for key, row in rows.items() if key not in results}
        )

    async def suspend(self, idnumbers: Sequence[str], *, suspended: bool) -> ResultsByIdnumber:
        """Suspend or reactivate accounts by idnumber."""
        results, rows = await self._updater.find(idnumbers)
        results |= {key: rejected("unknown-account") for key in idnumbers if key not in results and key not in rows}
        todo = {key: row for key, row in rows.items() if key not in results}
        return results | _with_lms_ids(await self._updater.set_suspended(todo, suspended=suspended), rows)

    async def _apply_changes(self, desired: DesiredAccounts, rows: Mapping[str, MoodleUser]) -> ResultsByIdnumber:
        """Write the differences. Suspended accounts stay suspended."""
        results = _with_lms_ids(await self._updater.apply_changes(desired, rows), rows)
        to_suspend = {
            key: row
            for key, row in rows.items()
            if results[key] == APPLIED and desired[key].suspended and not row.suspended
        }
        if any(result.status == "unknown" for result in results.values()):
            # The site may be unavailable, so the remaining work is reported as not tried.
            return results | {key: unknown(NOT_TRIED) for key in to_suspend}
        return results | _with_lms_ids(await self._updater.set_suspended(to_suspend, suspended=True), rows)


def _with_lms_ids(results: ResultsByIdnumber, rows: Mapping[str, MoodleUser]) -> ResultsByIdnumber:
    """Add each account's LMS id. Even if rejected, the account exists and must be suspended eventually."""
    return {key: replace(result, account_exists=True, lms_id=str(rows[key].id)) for key, result in results.items()}
