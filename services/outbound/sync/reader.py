"""Reads what an account's desired state depends on besides ESR: the directory, and values that the LMS owns."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date

from services.outbound.matching.stray_accounts import SearchResult, classify_candidates
from services.outbound.model.accounts import AccountResult, AccountRow, MatchState, Suspension
from services.outbound.model.keys import is_stand_in_address, make_idnumber
from services.outbound.rules.accounts.account_changes import AccountDecision, decide_account
from services.outbound.rules.accounts.account_values import (
    build_desired_account,
    is_suspended_by_lms,
    list_owned_by_lms,
)
from services.outbound.rules.accounts.idnumbers import find_idnumber_edit, observe_idnumber
from services.outbound.rules.accounts.login_emails import has_edited_address
from services.outbound.rules.accounts.ownership import refresh_lms_values
from services.outbound.rules.accounts.unique_values import list_taken
from services.outbound.rules.desired_state import needs_directory_lookup
from services.outbound.rules.reconciliation.drift import add_edits
from services.outbound.store.accounts import account_store, people_store
from services.outbound.sync.context import SyncWorker
from shared.lms.writer_port import Account, AccountSearchCriteria, Candidate, ReadsAccounts


class AccountReader(SyncWorker):
    """Brings account rows up to date and decides their changes. It writes nothing to the LMS."""

    async def add_usernames(self, rows: Sequence[AccountRow]) -> list[AccountRow]:
        """Return the rows with their user names from the directory. A name that was found is not looked up again."""
        policy, directory = self._trust.accounts, self._context.directory
        missing = [row for row in rows if not row.directory_name and needs_directory_lookup(row.person, policy)]
        if not missing or directory is None:
            return list(rows)
        usernames = await directory.find_usernames([row.person.employee_number for row in missing])
        named = {}
        results = []
        for row in missing:
            name = usernames.get(row.person.employee_number)
            if name:
                named[row.person_id] = replace(row, directory_name=name)
                results.append(AccountResult(row.person_id, row.revision, done=False, directory_name=name))
        async with self._work.engine.begin() as connection:
            await account_store.save_results(connection, self._vpd, results)
        return [named.get(row.person_id, row) for row in rows]

    async def decide(self, rows: Sequence[AccountRow]) -> dict[str, AccountDecision]:
        """Decide each person's changes. An update sends every value, so what it would overwrite is read first."""
        trust = self._trust
        day = self._work.clock.today()
        abilities = await self._context.fetch_abilities_for(rows)
        taken = await self._find_taken_values([row for row in rows if row.matched == MatchState.OWN], day)
        rows = [replace(row, taken=taken.get(row.person_id, {})) if row.taken or taken else row for row in rows]
        rows = await self._check_kept_accounts([await self._check_suspension(row, day) for row in rows], day)
        decisions = {row.person_id: decide_account(trust, row, abilities, day) for row in rows}
        stale = {row.seen.idnumber: row for row in rows if row.seen and self._needs_read(decisions[row.person_id])}
        for key, observed in (await self._context.read_accounts(list(stale))).items():
            row = observe_idnumber(trust, stale[key], observed)
            decision = decisions[row.person_id] if row is stale[key] else decide_account(trust, row, abilities, day)
            row = add_edits(trust, replace(decision, row=row), observed)
            if self._keeps_values(decision):
                row = self._refresh(row, observed, day)
            row = replace(row, is_unused=observed.last_login == "")
            decisions[row.person_id] = decide_account(trust, row, abilities, day)
        return decisions

    async def _find_taken_values(self, rows: Sequence[AccountRow], day: date) -> dict[str, Mapping[str, str]]:
        """Return by person ID which of the values that each would otherwise have are another account's."""
        wanted = [build_desired_account(self._trust, replace(row, taken={}), day)[0] for row in rows]
        criteria = [AccountSearchCriteria(account.idnumber, account.username, account.email) for account in wanted]
        holders = await self._accounts.find_candidates(criteria) if rows else []
        return {
            row.person_id: list_taken(row, account, candidates, day)
            for row, account, candidates in zip(rows, wanted, holders, strict=True)
        }

    async def _check_suspension(self, row: AccountRow, day: date) -> AccountRow:
        """Notice that the LMS has reactivated an account which only it may reactivate."""
        if row.seen is None or row.is_leaver(day) or not is_suspended_by_lms(self._trust, row, day):
            return row
        current = await self._accounts.find_account(row.seen.idnumber)
        if current is None or current.suspended:
            return row
        return replace(row, seen=replace(row.seen, suspended=False), suspended_by="", is_refreshed=True)

    async def _check_kept_accounts(self, rows: list[AccountRow], day: date) -> list[AccountRow]:
        """Mark the merged records' accounts that must stay open, and those that an administrator has suspended.

        The person must keep an open account, and an undo of the merge must reopen only what the merge closed.
        """
        closing = {
            row.seen.idnumber: row.holder
            for row in rows
            if row.seen and not row.seen.suspended and row.holder not in ("", row.seen.idnumber)
        }
        observed = await self._context.read_accounts(sorted({*closing, *closing.values()}))
        open_keys = {key for key, account in observed.items() if not account.suspended}
        needed = set()
        for key, holder in closing.items():
            is_visible = holder in observed or holder.startswith(make_idnumber(self._vpd, ""))
            if key in open_keys and is_visible and holder not in open_keys and await self._stays_closed(holder, day):
                needed.add(key)
        for index, row in enumerate(rows):
            if row.seen and row.seen.idnumber in needed:
                rows[index] = replace(row, is_only_open_account=True)
            elif row.seen and row.seen.idnumber in (closing.keys() & observed.keys()) - open_keys and not row.refused:
                seen = replace(row.seen, suspended=True)
                rows[index] = replace(row, seen=seen, suspended_by=Suspension.ADMINISTRATOR, is_refreshed=True)
        return rows

    async def _stays_closed(self, key: str, day: date) -> bool:
        """Whether a suspended or missing account should be open, but the bridge will not reactivate it."""
        vpd, _, person_id = key.partition("-")
        async with self._work.reading() as connection:
            rows = await people_store.load_accounts(connection, vpd, [person_id])
        return any(
            not row.is_leaver(day)
            and (
                not row.seen.suspended
                or is_suspended_by_lms(self._trust, row, day)
                or not self._trust.accounts.reactivate_on_rehire
            )
            for row in rows
            if row.seen
        )

    def _needs_read(self, decision: AccountDecision) -> bool:
        is_kept = (step.operation == "update_account" or self._trust.is_planning for step in decision.steps)
        is_renumbered = bool(decision.idnumber and decision.row.convention)
        return any(is_kept) or is_renumbered or self._keeps_values(decision)

    def _keeps_values(self, decision: AccountDecision) -> bool:
        row, desired = decision.row, decision.desired
        has_work_email = bool(row.person.email) and not row.person.has_home_email
        keeps_values = list_owned_by_lms(self._trust, row) or is_stand_in_address(desired.email) or not has_work_email
        return bool(keeps_values) and not desired.suspended and (desired != row.seen or row.has_failed_update)

    def _refresh(self, row: AccountRow, observed: Candidate, day: date) -> AccountRow:
        if row.seen is None:
            return row
        owned = list_owned_by_lms(self._trust, row)
        seen = refresh_lms_values(row.seen, observed, owned)
        if not find_idnumber_edit(self._trust, row, observed):  # that is a repair, which has its own limit
            seen = replace(seen, own_idnumber=observed.own_idnumber, is_imported=observed.is_imported)
        if "suspended" in owned:
            seen = replace(seen, suspended=observed.suspended)
        is_edited = has_edited_address(self._trust, row, observed, day)
        return replace(row, seen=seen, is_refreshed=True, has_edited_address=is_edited)


async def search_lost_accounts(driver: ReadsAccounts, lost: Sequence[Account]) -> list[SearchResult]:
    """Search for each account by the values that were last written to it."""
    if not lost:
        return []
    criteria = [
        AccountSearchCriteria(
            account.idnumber,
            account.username,
            account.email,
            account.first_name,
            account.last_name,
            lms_id=account.lms_id,
        )
        for account in lost
    ]
    return [classify_candidates(*pair) for pair in zip(lost, await driver.find_candidates(criteria), strict=True)]
