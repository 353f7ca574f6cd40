"""Starts to maintain linked accounts: records what they hold, and makes them known by their key."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final

from services.outbound.model.accounts import CANNOT_KEEP_IDNUMBER, AccountRow
from services.outbound.model.changes import EarlierValue, build_link_change
from services.outbound.rules.account_values import build_linked_account
from services.outbound.rules.accounts import decide_takeover
from services.outbound.rules.ownership import list_lms_owned
from services.outbound.store import earlier_store, match_store
from services.outbound.sync.context import SyncContext, SyncWorker
from services.outbound.sync.execute import execute
from services.outbound.sync.handover import AccountHandover
from shared.lms.writer_port import Account, Candidate, OperationResult

_NO_ACCOUNT: Final = OperationResult("rejected", "unknown-account")

Outcome = Account | OperationResult
"""An account's new state, or the failure that prevented it."""


class AccountTakeover(SyncWorker):
    """Takes over one trust's linked accounts."""

    def __init__(self, context: SyncContext) -> None:
        super().__init__(context)
        self._handover = AccountHandover(context)

    async def take_over(self, rows: Sequence[AccountRow]) -> dict[str, Outcome]:
        """Return each person's account as it is once the bridge can address it."""
        async with self._work.reading() as connection:
            matches = await match_store.load_matches(connection, self._vpd, [row.person_id for row in rows])
        candidates = {
            person_id: candidate for person_id, match in matches.items() if (candidate := match.candidate(match.lms_id))
        }
        refusals = await self._handover.release(candidates)
        known = [row for row in rows if row.person_id in candidates and row.person_id not in refusals]
        can_link = (await self._context.fetch_abilities()).can_link
        outcomes = await (self._link if can_link else self._adopt)(known, candidates)
        await self._finish_handovers(known, outcomes)
        outcomes |= refusals
        return {row.person_id: outcomes.get(row.person_id, _NO_ACCOUNT) for row in rows}

    async def _finish_handovers(self, rows: Sequence[AccountRow], outcomes: Mapping[str, Outcome]) -> None:
        """Carry over the jobs of accounts from an old trust. One that could not be linked goes back to that trust."""
        await self._handover.give_back(
            [key for key, item in outcomes.items() if isinstance(item, OperationResult) and item.status == "rejected"]
        )
        await self._handover.carry_jobs_over(
            [
                row
                for row in rows
                if isinstance(account := outcomes.get(row.person_id), Account)
                and "jobs" not in list_lms_owned(self._trust, account, is_linked=True)
            ]
        )

    async def _link(self, rows: Sequence[AccountRow], candidates: Mapping[str, Candidate]) -> dict[str, Outcome]:
        # Matching has stored the links already, but the site may have been restored since.
        wanted = [build_link_change(self._vpd, row.person_id, candidates[row.person_id].lms_id) for row in rows]
        results = await execute(self._context, wanted)
        current = await self._context.read_accounts([link.after.key for link in wanted])
        outcomes: dict[str, Outcome] = {}
        for row, link, result in zip(rows, wanted, results, strict=True):
            if not result.is_successful:
                outcomes[row.person_id] = result
            elif link.after.key in current:
                outcomes[row.person_id] = self._build_account(row, current[link.after.key])
        await self._record_originals({key: item for key, item in outcomes.items() if isinstance(item, Account)})
        return outcomes

    async def _adopt(self, rows: Sequence[AccountRow], candidates: Mapping[str, Candidate]) -> dict[str, Outcome]:
        originals = {row.person_id: self._build_account(row, candidates[row.person_id]) for row in rows}
        changes = [
            change for key, account in originals.items() if (change := decide_takeover(self._trust, key, account))
        ]
        await self._record_originals({change.person_id: originals[change.person_id] for change in changes})
        outcomes: dict[str, Outcome] = dict.fromkeys(originals, CANNOT_KEEP_IDNUMBER)
        for change, result in zip(changes, await execute(self._context, changes), strict=True):
            adopted = replace(originals[change.person_id], own_idnumber=None)
            outcomes[change.person_id] = adopted if result.is_successful else result
        return outcomes

    async def _record_originals(self, accounts: Mapping[str, Account]) -> None:
        values = [
            EarlierValue(person_id, "account", account=account, is_takeover=True)
            for person_id, account in accounts.items()
        ]
        async with self._work.engine.begin() as connection:
            await earlier_store.record(connection, self._vpd, "link", values)
            if self._trust.is_planning:
                await earlier_store.record(connection, self._vpd, "accounts", values)

    def _build_account(self, row: AccountRow, candidate: Candidate) -> Account:
        return build_linked_account(self._trust, row, candidate, self._work.clock.today())
