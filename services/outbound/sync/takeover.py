"""Starts to maintain linked accounts: records what they hold, and makes them known by their key.

In a merger they come from an old trust, and can be given back. Every step can be repeated. The old trust stops writing
before the account's key changes, and starts again only after it has changed back.
"""

import asyncio
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from time import monotonic
from typing import Final

from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.matching.matcher import has_bridge_idnumber
from services.outbound.model.accounts import CANNOT_KEEP_IDNUMBER, AccountRow
from services.outbound.model.changes import EarlierValue, build_link_change
from services.outbound.model.keys import make_idnumber
from services.outbound.model.mergers import Transfer
from services.outbound.rules.accounts.account_changes import decide_takeover
from services.outbound.rules.accounts.account_values import build_first_written, build_linked_account
from services.outbound.rules.accounts.ownership import list_lms_owned
from services.outbound.rules.desired_state import desired_jobs
from services.outbound.rules.jobs.job_adoption import decide_carry_over
from services.outbound.store import decision_store
from services.outbound.store.accounts import handover_store, match_store
from services.outbound.store.decision_store import AuditedDecision
from services.outbound.store.go_live import earlier_store
from services.outbound.store.locks import SYNC_LOCK
from services.outbound.store.to_lms import loss_store
from services.outbound.sync.context import SyncWorker
from services.outbound.sync.execute import admit_and_execute, execute_known
from shared.db import locks
from shared.db.unit_of_work import UnitOfWork
from shared.errors import LmsBusyError
from shared.lms.writer_port import Account, Candidate, OperationResult

LOCK_WAIT_SECONDS: Final = 30.0
LOCK_POLL_SECONDS: Final = 0.05

_NO_ACCOUNT: Final = OperationResult("rejected", "unknown-account")
_BELONGS_TO_ANOTHER: Final = OperationResult("rejected", "belongs-to-another")

TakeoverOutcome = Account | OperationResult
"""An account's new state, or the failure that prevented it."""


class AccountTakeover(SyncWorker):
    """Takes over one trust's linked accounts, including those of old trusts that have agreed to it."""

    async def take_over(self, rows: Sequence[AccountRow]) -> dict[str, TakeoverOutcome]:
        """Return each person's account once the bridge can address it. A refused one goes back to its old trust."""
        async with self._work.reading() as connection:
            matches = await match_store.load_matches(connection, self._vpd, [row.person_id for row in rows])
            agreed = await match_store.load_agreed_idnumbers(connection, self._vpd, list(matches))
        chosen = {person_id: match.candidate(match.lms_id) for person_id, match in matches.items()}
        candidates = {person_id: candidate for person_id, candidate in chosen.items() if candidate}
        refusals = await self._release(candidates)
        known = [row for row in rows if row.person_id in candidates and row.person_id not in refusals]
        abilities = await self._context.fetch_abilities()
        if abilities.can_link:
            outcomes = await self._link(known, candidates)
        else:
            outcomes = await self._adopt(known, candidates)
        failures = {key: item for key, item in outcomes.items() if isinstance(item, OperationResult)}
        await self.give_back([key for key, result in failures.items() if result.status == "rejected"])
        await self._carry_jobs_over([row for row in known if self._has_our_jobs(outcomes.get(row.person_id))])
        day = self._work.clock.today()
        for row in known:
            linked = outcomes.get(row.person_id)
            if isinstance(linked, Account):
                idnumber = agreed.get(row.person_id, "")
                outcomes[row.person_id] = build_first_written(self._trust, row, linked, day, idnumber)
        outcomes |= refusals
        return {row.person_id: outcomes.get(row.person_id, _NO_ACCOUNT) for row in rows}

    def _has_our_jobs(self, outcome: TakeoverOutcome | None) -> bool:
        return isinstance(outcome, Account) and "jobs" not in list_lms_owned(self._trust, outcome, is_linked=True)

    async def _link(
        self, rows: Sequence[AccountRow], candidates: Mapping[str, Candidate]
    ) -> dict[str, TakeoverOutcome]:
        # Matching has stored the links already, but the site may have been restored since.
        wanted = [build_link_change(self._vpd, row.person_id, candidates[row.person_id].lms_id) for row in rows]
        links = await admit_and_execute(self._context, wanted)
        current = await self._context.read_accounts([link.after.key for link in wanted])
        outcomes: dict[str, TakeoverOutcome] = {}
        day = self._work.clock.today()
        for row, link in zip(rows, links, strict=True):
            account = current.get(link.change.after.key)
            if not link.result.is_successful:
                outcomes[row.person_id] = link.result
            elif account:
                outcomes[row.person_id] = build_linked_account(self._trust, row, account, day)
        await self._record_originals({key: item for key, item in outcomes.items() if isinstance(item, Account)})
        return outcomes

    async def _adopt(
        self, rows: Sequence[AccountRow], candidates: Mapping[str, Candidate]
    ) -> dict[str, TakeoverOutcome]:
        day = self._work.clock.today()
        originals = {
            row.person_id: build_linked_account(self._trust, row, candidates[row.person_id], day) for row in rows
        }
        takeovers = [decide_takeover(self._trust, person_id, account) for person_id, account in originals.items()]
        changes = [change for change in takeovers if change]
        await self._record_originals({change.person_id: originals[change.person_id] for change in changes})
        outcomes: dict[str, TakeoverOutcome] = dict.fromkeys(originals, CANNOT_KEEP_IDNUMBER)
        for outcome in await admit_and_execute(self._context, changes):
            person_id = outcome.change.person_id
            if outcome.result.is_successful:
                outcomes[person_id] = replace(originals[person_id], own_idnumber=None)
            else:
                outcomes[person_id] = outcome.result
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

    async def _release(self, candidates: Mapping[str, Candidate]) -> dict[str, OperationResult]:
        """Free those of these people's accounts that have another trust's key. Return the refusals by person ID."""
        wanted = {}
        for person_id, account in candidates.items():
            old_vpd, _, old_person_id = account.idnumber.partition("-")
            if has_bridge_idnumber(account) and old_vpd != self._vpd:
                wanted[person_id] = Transfer(old_vpd, old_person_id, person_id, account.lms_id)
        if not wanted:
            return {}
        if not (await self._context.fetch_abilities()).can_link:
            return dict.fromkeys(wanted, _BELONGS_TO_ANOTHER)
        async with self._work.reading() as connection:
            released = set(await handover_store.list_transfers(connection, self._vpd, wanted)) & set(wanted.values())
        old_trusts = self._context.partners.old_trusts
        agreed = [item for item in wanted.values() if item not in released and item.old_vpd in old_trusts]
        # The site may have changed since the match, and an LMS ID alone could then be someone else's.
        current = await self._context.read_accounts([transfer.old_key for transfer in agreed])
        agreed = [item for item in agreed if item.old_key in current and current[item.old_key].lms_id == item.lms_id]
        for old_vpd in sorted({transfer.old_vpd for transfer in agreed}):
            released.update(await self._record(old_vpd, [item for item in agreed if item.old_vpd == old_vpd]))
        unlinks = [
            build_link_change(item.old_vpd, item.old_person_id, item.lms_id, "unlink_accounts")
            for item in sorted(released)
        ]
        await execute_known(self._context, unlinks)
        return {person_id: _BELONGS_TO_ANOTHER for person_id, item in wanted.items() if item not in released}

    async def _carry_jobs_over(self, rows: Sequence[AccountRow]) -> None:
        """Take over the old trusts' job assignments in these people's accounts, once those have their new keys."""
        if not (rows and self._trust.syncs_jobs):
            return
        async with self._work.reading() as connection:
            transfers = await handover_store.list_transfers(connection, self._vpd, [row.person_id for row in rows])
            old_keys = await handover_store.list_old_jobs(connection, self._vpd, transfers) if transfers else set()
        if not old_keys:
            return
        accounts = [make_idnumber(self._vpd, item.person_id) for item in transfers]
        listed = await self._context.read_jobs(accounts) or {}
        changes = []
        for row in rows:
            # A job has its new idnumber already if an earlier attempt was interrupted.
            keys = old_keys | desired_jobs(self._vpd, row.person, self._trust.accounts).keys()
            jobs = [it for it in listed.get(make_idnumber(self._vpd, row.person_id), ()) if it.job.idnumber in keys]
            changes += decide_carry_over(self._trust, row.person, jobs, self._work.clock.today())
        await execute_known(self._context, changes)

    async def give_back(self, people: Collection[str] | None) -> None:
        """Return these people's reverted accounts to their old trusts, or with None all that are not written to.

        It needs no agreement, because it only reverses what one allowed.
        """
        async with self._work.reading() as connection:
            transfers = await handover_store.list_transfers(connection, self._vpd, people)
        if not transfers:
            return
        if (await self._context.fetch_abilities()).can_link:
            unlinks = [
                build_link_change(self._vpd, item.person_id, item.lms_id, "unlink_accounts") for item in transfers
            ]
            await execute_known(self._context, unlinks)
            links = [build_link_change(item.old_vpd, item.old_person_id, item.lms_id) for item in transfers]
            await execute_known(self._context, links)
        async with self._work.engine.begin() as connection:
            await loss_store.requeue_skipped(connection, self._vpd, [transfer.person_id for transfer in transfers])
        async with self._work.unit() as uow:
            await handover_store.give_back(uow.connection, self._vpd, transfers)
            await self._audit(uow, transfers, "give back")

    async def _record(self, old_vpd: str, transfers: Sequence[Transfer]) -> list[Transfer]:
        async with self._work.unit() as uow:
            await _wait_for_sync_pass(uow.connection, old_vpd)
            done = await handover_store.hand_over(uow.connection, self._vpd, transfers)
            await self._audit(uow, done, "hand over")
        return done

    async def _audit(self, uow: UnitOfWork, transfers: Sequence[Transfer], action: str) -> None:
        """Add each account to both trusts' audit trails. Neither learns the other's person ID."""
        for old_vpd in sorted({transfer.old_vpd for transfer in transfers}):
            why = f"merger of trust {old_vpd} into trust {self._vpd}"
            own = [transfer for transfer in transfers if transfer.old_vpd == old_vpd]
            accounts = {
                old_vpd: {transfer.old_person_id: transfer.lms_id for transfer in own},
                self._vpd: {transfer.person_id: transfer.lms_id for transfer in own},
            }
            for vpd, lms_ids in accounts.items():
                decisions = [
                    AuditedDecision(
                        person_id,
                        action,
                        "rule",
                        why,
                        {"lms_id": lms_id},
                        action=f"merger: {action}",
                        person_ids=[person_id],
                    )
                    for person_id, lms_id in lms_ids.items()
                ]
                await decision_store.record_decisions(uow.connection, vpd, decisions, self._work.clock.now())


async def _wait_for_sync_pass(connection: AsyncConnection, vpd: str) -> None:
    """Keep a trust's sync passes out until the transaction ends. Raises LmsBusyError.

    A pass that had read the account would find its key changed, and change it back.
    """
    deadline = monotonic() + LOCK_WAIT_SECONDS
    while not await locks.try_lock_for_transaction(connection, locks.make_outbound_key(SYNC_LOCK, vpd)):
        if monotonic() > deadline:
            raise LmsBusyError(f"trust {vpd} is writing to the LMS, so its accounts will be handed over later")
        await asyncio.sleep(LOCK_POLL_SECONDS)
