"""Reads what an account's desired state depends on besides ESR: the directory, and values that the LMS owns."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date
from typing import Final

from services.outbound.accounts import pending
from services.outbound.accounts.directory import Directory
from services.outbound.accounts.driver_calls import read_accounts
from services.outbound.accounts.ownership import refresh_lms_values
from services.outbound.accounts.pending import AccountResult, AccountRow
from services.outbound.accounts.steps import build_desired_account, is_suspended_by_lms, list_lms_owned
from services.outbound.accounts.taken_values import find_taken_values
from services.outbound.desired_state import is_stand_in_address, make_idnumber, needs_directory_lookup
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.lms.writer_port import Accounts, Candidate

PAGE_SIZE: Final = 1_000


class AccountReader:
    """Brings account rows up to date before their next step is chosen. It writes nothing to the LMS."""

    def __init__(
        self, work: UnitOfWorkFactory, trust: TrustConfig, accounts: Accounts, directory: Directory | None = None
    ) -> None:
        self._work = work
        self._trust = trust
        self._accounts = accounts
        self._directory = directory

    async def look_up_usernames(self, rows: Sequence[AccountRow]) -> dict[str, str]:
        """Return directory user names by person ID. A name that was found is not looked up again."""
        needing_lookup = [row for row in rows if needs_directory_lookup(row.person, self._trust.accounts)]
        names = {row.person_id: row.directory_name for row in needing_lookup if row.directory_name}
        missing = [row for row in needing_lookup if not row.directory_name]
        if missing and self._directory is not None:
            usernames = await self._directory.find_usernames([row.person.employee_number for row in missing])
            updates = [
                AccountResult(row.person_id, row.revision, done=False, directory_name=name)
                for row in missing
                if (name := usernames.get(row.person.employee_number))
            ]
            async with self._work.engine.begin() as connection:
                await pending.save_results(connection, self._trust.vpd, updates)
            names |= {update.person_id: update.directory_name or "" for update in updates}
        return names

    async def look_up_all_usernames(self) -> None:
        """Store the directory user name of everyone who lacks one."""
        after = ""
        while self._directory is not None:
            async with self._work.reading() as connection:
                rows = await pending.load_page(connection, self._trust.vpd, after, PAGE_SIZE)
            if not rows:
                return
            await self.look_up_usernames(rows)
            after = rows[-1].person_id

    async def refresh(self, rows: Sequence[AccountRow], names: Mapping[str, str], day: date) -> list[AccountRow]:
        """Return the rows with the LMS's current values, where those decide what is written.

        An update sends every value, so a stale copy of one that the LMS owns would overwrite it.
        """
        own = [
            (row, build_desired_account(self._trust, replace(row, taken={}), names.get(row.person_id, ""), day)[0])
            for row in rows
            if row.matched == "own"
        ]
        taken = await find_taken_values(self._accounts, own, day)
        rows = [replace(row, taken=taken.get(row.person_id, {})) if row.taken or taken else row for row in rows]
        rows = [await self._check_suspension(row, day) for row in rows]
        rows = await self._check_kept_accounts(rows, day)
        keys = [
            row.seen.idnumber for row in rows if row.seen and self._needs_read(row, names.get(row.person_id, ""), day)
        ]
        observed = await read_accounts(self._accounts, keys)
        return [self._apply(row, observed.get(row.seen.idnumber)) if row.seen else row for row in rows]

    async def _check_suspension(self, row: AccountRow, day: date) -> AccountRow:
        """Notice that the LMS has reactivated an account which only it may reactivate."""
        is_leaver = row.closes_on is not None and row.closes_on <= day
        if row.seen is None or is_leaver or not is_suspended_by_lms(self._trust, row):
            return row
        current = await self._accounts.find_account(row.seen.idnumber)
        if current is None or current.suspended:
            return row
        return replace(row, seen=replace(row.seen, suspended=False), is_refreshed=True)

    async def _check_kept_accounts(self, rows: list[AccountRow], day: date) -> list[AccountRow]:
        """Mark the merged records' accounts whose suspension would leave the person without an open one."""
        closing = {
            row.seen.idnumber: row.holder
            for row in rows
            if row.seen and not row.seen.suspended and row.holder not in ("", row.seen.idnumber)
        }
        observed = await read_accounts(self._accounts, sorted({*closing, *closing.values()}))
        open_keys = {key for key, account in observed.items() if not account.suspended}
        needed = set()
        for key, holder in closing.items():
            is_visible = holder in observed or holder.startswith(make_idnumber(self._trust.vpd, ""))
            if key in open_keys and is_visible and holder not in open_keys and await self._stays_closed(holder, day):
                needed.add(key)
        return [
            replace(row, is_only_open_account=True) if row.seen and row.seen.idnumber in needed else row for row in rows
        ]

    async def _stays_closed(self, key: str, day: date) -> bool:
        """Whether a suspended or missing account should be open, but the bridge will not reactivate it."""
        vpd, _, person_id = key.partition("-")
        async with self._work.reading() as connection:
            rows = await pending.load_accounts(connection, vpd, [person_id])
        return any(
            (row.closes_on is None or row.closes_on > day)
            and (
                not row.seen.suspended
                or is_suspended_by_lms(self._trust, row)
                or not self._trust.accounts.reactivate_on_rehire
            )
            for row in rows
            if row.seen
        )

    def _needs_read(self, row: AccountRow, directory_name: str, day: date) -> bool:
        desired, _ = build_desired_account(self._trust, row, directory_name, day)
        if desired.suspended:
            return False
        has_work_email = bool(row.person.email) and not row.person.has_home_email
        keeps_values = list_lms_owned(self._trust, row) or is_stand_in_address(desired.email) or not has_work_email
        return bool(keeps_values) and desired != row.seen

    def _apply(self, row: AccountRow, observed: Candidate | None) -> AccountRow:
        if row.seen is None or observed is None:
            return row
        seen = refresh_lms_values(row.seen, observed, list_lms_owned(self._trust, row))
        if "suspended" in list_lms_owned(self._trust, row):
            seen = replace(seen, suspended=observed.suspended)
        return replace(row, seen=seen, is_refreshed=True)
