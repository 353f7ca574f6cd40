"""Updates existing accounts: compares, writes the differences and reads them back.

Moodle's responses are not enough: it silently drops an unknown profile field or menu value.
"""

from collections.abc import Callable, Iterable, Mapping
from functools import partial
from typing import Final

from shared.errors import LmsMisconfiguredError
from shared.lms.account_limits import PROTECTED_USERNAMES, make_unknown_password
from shared.lms.products.moodle.accounts.guard import PendingWrites
from shared.lms.products.moodle.accounts.rows import MoodleUser, diff_account, has_time_zone_mismatch
from shared.lms.products.moodle.accounts.search import MoodleSearch
from shared.lms.products.moodle.form import UserEntry
from shared.lms.products.moodle.write_calls import LOST, NOT_TRIED, REFUSED, UNSURE, WRITE_FAILED, MoodleWriter
from shared.lms.writer_port import Account, OperationResult

APPLIED: Final = OperationResult("applied")
ResultsByIdnumber = dict[str, OperationResult]
DesiredAccounts = Mapping[str, Account]
WriteCheck = Callable[[str, MoodleUser], bool]
"""Given an idnumber and the account as read back, whether it matches what was written."""


def rejected(code: str) -> OperationResult:
    """Return a rejected result."""
    return OperationResult("rejected", code)


def unknown(code: str = LOST) -> OperationResult:
    """Return a result for an unknown outcome."""
    return OperationResult("unknown", code)


class AccountUpdater:
    """Updates accounts on one Moodle site. All mappings are keyed by idnumber.

    Methods can raise LmsUnavailableError, LmsBusyError or LmsMisconfiguredError.
    """

    def __init__(self, search: MoodleSearch, writer: MoodleWriter, pending_writes: PendingWrites) -> None:
        self._search = search
        self._writer = writer
        self._pending_writes = pending_writes
        self._middle_names: dict[str, str] = {}

    def cache_middle_names(self, account: Account) -> None:
        """Cache the middle names that Moodle accepted. It never returns them, so there is nothing else to compare."""
        if "middle_names" not in account.unknown:
            self._middle_names[account.idnumber] = account.middle_names

    async def find(self, idnumbers: Iterable[str]) -> tuple[ResultsByIdnumber, dict[str, MoodleUser]]:
        """Return results for the accounts that cannot be changed, and the accounts that can."""
        keys = list(idnumbers)
        users_by_idnumber = await self._search.by_idnumbers(keys)
        own_id = await self._search.own_id()
        results: ResultsByIdnumber = {}
        rows: dict[str, MoodleUser] = {}
        for key in keys:
            users = users_by_idnumber.get(key, [])
            row = users[0] if users else None
            if len(users) > 1:
                results[key] = rejected("idnumber-ambiguous")
            elif self._pending_writes.is_pending(key, row):
                results[key] = unknown()
            elif row is not None and (row.id == own_id or row.username in PROTECTED_USERNAMES):
                results[key] = rejected("protected-account")
            elif row is not None:
                rows[key] = row
        return results, rows

    async def apply_changes(self, desired: DesiredAccounts, rows: Mapping[str, MoodleUser]) -> ResultsByIdnumber:
        """Write the changed values, then read them back to verify them."""
        entries = {key: self._build_entry(row, desired[key]) for key, row in rows.items()}
        results = {key: rejected("form-too-long") for key, entry in entries.items() if not self._writer.fits(entry)}
        results |= {key: APPLIED for key, entry in entries.items() if entry.is_empty}
        todo = {key: entry for key, entry in entries.items() if key not in results}
        return results | await self._write(
            {key: (rows[key], entry) for key, entry in todo.items()},
            lambda key, row: diff_account(row, desired[key]).is_empty,
            desired,
        )

    def _build_entry(self, row: MoodleUser, account: Account) -> UserEntry:
        entry = diff_account(row, account)
        if account.revokes_password:
            entry = UserEntry({**entry.values, "password": make_unknown_password()}, entry.custom)
        if "middle_names" in account.unknown or self._middle_names.get(account.idnumber) == account.middle_names:
            return entry
        return UserEntry({**entry.values, "middlename": account.middle_names}, entry.custom)

    async def set_suspended(self, rows: Mapping[str, MoodleUser], *, suspended: bool) -> ResultsByIdnumber:
        """Suspend or reactivate accounts in separate calls, because any other error would undo the suspension."""
        flag_value = "1" if suspended else "0"
        todo = {
            key: (row, UserEntry({"id": str(row.id), "suspended": flag_value}))
            for key, row in rows.items()
            if row.suspended is not suspended
        }
        done = {key: APPLIED for key in rows if key not in todo}
        return done | await self._write(todo, lambda _, row: row.suspended is suspended, {})

    async def _write(
        self, todo: Mapping[str, tuple[MoodleUser, UserEntry]], matches: WriteCheck, desired: DesiredAccounts
    ) -> ResultsByIdnumber:
        """Write entries and read them back. ``matches`` checks an account against what was written."""
        if not todo:
            return {}
        codes = await self._writer.update({row.id: entry for row, entry in todo.values()})
        results: ResultsByIdnumber = {}
        for key, (row, _) in todo.items():
            code = codes[row.id]
            if code == LOST:
                self._pending_writes.add(key, partial(_is_committed, matches, key))
            if code in (LOST, NOT_TRIED):
                results[key] = unknown(code)
            elif code == WRITE_FAILED:
                results[key] = rejected(await self._diagnose_failure(desired.get(key), row))
            elif code not in ("", UNSURE):
                results[key] = rejected(code)
        return results | await self._read_back(
            {key: codes[todo[key][0].id] for key in todo if key not in results}, matches, desired
        )

    async def _diagnose_failure(self, account: Account | None, row: MoodleUser) -> str:
        if account is None or account.username == row.username:
            return WRITE_FAILED
        return "username-taken" if await self._search.by_usernames([account.username]) else WRITE_FAILED

    async def _read_back(
        self, codes: Mapping[str, str], matches: WriteCheck, desired: DesiredAccounts
    ) -> ResultsByIdnumber:
        results, rows = await self.find(codes)
        for key, row in rows.items():
            if matches(key, row):
                results[key] = APPLIED
                if key in desired:
                    self.cache_middle_names(desired[key])
            elif key in desired and has_time_zone_mismatch(row, desired[key], self._search.zone):
                raise LmsMisconfiguredError(
                    "Moodle stores dates in a different time zone from lms.time_zone. Correct the service account's "
                    "time zone.",
                    "service-zone-wrong",
                )
            else:
                results[key] = rejected(REFUSED if codes[key] == UNSURE else "field-not-kept")
        return {key: results.get(key, unknown()) for key in codes}


def _is_committed(matches: WriteCheck, key: str, row: MoodleUser | None) -> bool:
    return row is not None and matches(key, row)
