"""Starts to maintain linked accounts: records what they hold, and gives them the bridge's idnumber if it owns that."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Final

from services.outbound.accounts import match_store, ownership
from services.outbound.accounts.driver_calls import CANNOT_KEEP_IDNUMBER, get_link_driver, read_accounts
from services.outbound.accounts.pending import AccountRow
from services.outbound.accounts.steps import build_linked_account
from services.outbound.desired_state import make_idnumber
from services.outbound.mergers.handover import AccountHandover
from services.outbound.reverting import earlier_store
from services.outbound.reverting.earlier_store import EarlierValue
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.lms.linking_port import AccountLink, SupportsLinks
from shared.lms.writer_port import Account, Accounts, Candidate, OperationResult

_NO_ACCOUNT: Final = OperationResult("rejected", "unknown-account")

Outcome = Account | OperationResult
"""An account's new state, or the failure that prevented it."""


class AccountTakeover:
    """Takes over one trust's linked accounts."""

    def __init__(
        self, work: UnitOfWorkFactory, trust: TrustConfig, accounts: Accounts, handover: AccountHandover
    ) -> None:
        self._handover = handover
        self._work = work
        self._trust = trust
        self._accounts = accounts

    async def take_over(self, rows: Sequence[AccountRow]) -> dict[str, Outcome]:
        """Return each person's account as it is once the bridge can address it."""
        async with self._work.reading() as connection:
            matches = await match_store.load_matches(connection, self._trust.vpd, [row.person_id for row in rows])
        candidates = {
            person_id: candidate for person_id, match in matches.items() if (candidate := match.candidate(match.lms_id))
        }
        refusals = await self._handover.release(candidates)
        known = [row for row in rows if row.person_id in candidates and row.person_id not in refusals]
        links = await get_link_driver(self._accounts)
        outcomes = await (self._link(links, known, candidates) if links else self._adopt(known, candidates))
        await self._finish_handovers(known, outcomes)
        outcomes |= refusals
        return {row.person_id: outcomes.get(row.person_id, _NO_ACCOUNT) for row in rows}

    async def write_idnumbers(self, accounts: Mapping[str, Account]) -> dict[str, Outcome]:
        """Change the idnumbers that need it, and return the outcome for those people."""
        changes = {
            person_id: change
            for person_id, account in accounts.items()
            if (change := ownership.plan_idnumber_change(self._trust, account))
        }
        if not changes or (links := await get_link_driver(self._accounts)) is None:
            return {}
        await self.record_for_rollback({person_id: accounts[person_id] for person_id in changes})
        results = await links.set_idnumbers(list(changes.values()))
        return {
            person_id: ownership.apply_idnumber_change(accounts[person_id], change) if result.is_successful else result
            for (person_id, change), result in zip(changes.items(), results, strict=True)
        }

    async def record_for_rollback(self, accounts: Mapping[str, Account | None]) -> None:
        """In plan mode, record these people's accounts before they are changed or created."""
        if self._trust.is_planning and accounts:
            values = [EarlierValue(person_id, "account", account=account) for person_id, account in accounts.items()]
            async with self._work.engine.begin() as connection:
                await earlier_store.record(connection, self._trust.vpd, "accounts", values)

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
                and "jobs" not in ownership.list_lms_owned(self._trust, account, is_linked=True)
            ]
        )

    async def _link(
        self, links: SupportsLinks, rows: Sequence[AccountRow], candidates: Mapping[str, Candidate]
    ) -> dict[str, Outcome]:
        # Matching has stored the links already, but the site may have been restored since.
        wanted = [AccountLink(self._get_key(row), candidates[row.person_id].lms_id) for row in rows]
        results = await links.link_accounts(wanted) if wanted else []
        current = await read_accounts(self._accounts, [link.key for link in wanted])
        outcomes: dict[str, Outcome] = {}
        for row, link, result in zip(rows, wanted, results, strict=True):
            if not result.is_successful:
                outcomes[row.person_id] = result
            elif link.key in current:
                outcomes[row.person_id] = self._build_account(row, current[link.key])
        await self._record_originals({key: item for key, item in outcomes.items() if isinstance(item, Account)})
        return outcomes

    async def _adopt(self, rows: Sequence[AccountRow], candidates: Mapping[str, Candidate]) -> dict[str, Outcome]:
        originals = {row.person_id: self._build_account(row, candidates[row.person_id]) for row in rows}
        outcomes: dict[str, Outcome] = {
            person_id: CANNOT_KEEP_IDNUMBER
            for person_id, account in originals.items()
            if account.own_idnumber is not None
            and ownership.keeps_idnumber(self._trust, is_imported=account.is_imported)
        }
        originals = {person_id: account for person_id, account in originals.items() if person_id not in outcomes}
        await self._record_originals(originals)
        for person_id, account in originals.items():
            result = await self._accounts.adopt(account.lms_id, account.idnumber)
            outcomes[person_id] = replace(account, own_idnumber=None) if result.is_successful else result
        return outcomes

    async def _record_originals(self, accounts: Mapping[str, Account]) -> None:
        values = [
            EarlierValue(person_id, "account", account=account, is_takeover=True)
            for person_id, account in accounts.items()
        ]
        async with self._work.engine.begin() as connection:
            await earlier_store.record(connection, self._trust.vpd, "link", values)
            if self._trust.is_planning:
                await earlier_store.record(connection, self._trust.vpd, "accounts", values)

    def _build_account(self, row: AccountRow, candidate: Candidate) -> Account:
        return build_linked_account(self._trust, row, candidate, self._work.clock.today())

    def _get_key(self, row: AccountRow) -> str:
        return make_idnumber(self._trust.vpd, row.person_id)
