"""Takes linked accounts from the old trusts of a merger, and gives them back. Every step can be repeated.

The old trust stops writing before the account's key changes, and starts again only after it has changed back.
"""

import asyncio
from collections.abc import Collection, Mapping, Sequence
from datetime import UTC, datetime
from time import monotonic
from typing import Final

from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.accounts.driver_calls import get_link_driver, read_accounts
from services.outbound.accounts.matching import has_bridge_idnumber
from services.outbound.accounts.pending import AccountRow
from services.outbound.decision_log import AuditedDecision, record_decisions
from services.outbound.desired_state import make_idnumber
from services.outbound.locks import SYNC_LOCK
from services.outbound.mergers import store, training
from services.outbound.mergers.jobs import carry_jobs_over
from services.outbound.mergers.store import Transfer
from shared.config import TrustConfig
from shared.db import locks
from shared.db.unit_of_work import UnitOfWork, UnitOfWorkFactory
from shared.errors import LmsBusyError
from shared.lms.linking_port import AccountLink
from shared.lms.writer_port import Accounts, Candidate, Jobs, OperationResult
from shared.messaging.audit import AuditEntry, build_person_entry

LOCK_WAIT_SECONDS: Final = 30.0
LOCK_POLL_SECONDS: Final = 0.05

_BELONGS_TO_ANOTHER: Final = OperationResult("rejected", "belongs-to-another")


class AccountHandover:
    """Hands accounts to one trust. ``old_trusts`` are those that have agreed to it."""

    def __init__(
        self,
        work: UnitOfWorkFactory,
        trust: TrustConfig,
        accounts: Accounts,
        jobs: Jobs | None = None,
        old_trusts: Sequence[str] = (),
    ) -> None:
        self._work = work
        self._trust = trust
        self._vpd = trust.vpd
        self._accounts = accounts
        self._jobs = jobs if trust.syncs_jobs else None
        self.old_trusts = old_trusts

    async def release(self, candidates: Mapping[str, Candidate]) -> dict[str, OperationResult]:
        """Free those of these people's accounts that have another trust's key. Return the refusals by person ID."""
        wanted = {
            person_id: Transfer(old_vpd, old_person_id, person_id, account.lms_id)
            for person_id, account in candidates.items()
            for old_vpd, _, old_person_id in (account.idnumber.partition("-"),)
            if has_bridge_idnumber(account) and old_vpd != self._vpd
        }
        if not wanted:
            return {}
        if (links := await get_link_driver(self._accounts)) is None:
            return dict.fromkeys(wanted, _BELONGS_TO_ANOTHER)
        async with self._work.reading() as connection:
            released = set(await store.list_transfers(connection, self._vpd, wanted)) & set(wanted.values())
        agreed = [item for item in wanted.values() if item not in released and item.old_vpd in self.old_trusts]
        # The site may have changed since the match, and an LMS ID alone could then be someone else's.
        current = await read_accounts(self._accounts, [transfer.old_key for transfer in agreed])
        agreed = [item for item in agreed if item.old_key in current and current[item.old_key].lms_id == item.lms_id]
        for old_vpd in sorted({transfer.old_vpd for transfer in agreed}):
            released.update(await self._record(old_vpd, [item for item in agreed if item.old_vpd == old_vpd]))
        if old_links := [AccountLink(transfer.old_key, transfer.lms_id) for transfer in sorted(released)]:
            _raise_if_unknown(await links.unlink_accounts(old_links, retracts_training=False))
        return {person_id: _BELONGS_TO_ANOTHER for person_id, item in wanted.items() if item not in released}

    async def carry_jobs_over(self, rows: Sequence[AccountRow]) -> None:
        """Take over the old trusts' job assignments in these people's accounts, once those have their new keys."""
        if self._jobs is None or not rows:
            return
        async with self._work.reading() as connection:
            transfers = await store.list_transfers(connection, self._vpd, [row.person_id for row in rows])
            old_keys = await store.list_old_jobs(connection, self._vpd, transfers) if transfers else set()
        people = {transfer.person_id for transfer in transfers}
        rows = [row for row in rows if row.person_id in people]
        await carry_jobs_over(self._work, self._trust, self._jobs, rows, old_keys)

    async def give_back(self, people: Collection[str] | None) -> None:
        """Return these people's reverted accounts to their old trusts, or with None all that are not written to.

        It needs no agreement, because it only reverses what one allowed.
        """
        async with self._work.reading() as connection:
            transfers = await store.list_transfers(connection, self._vpd, people)
        if not transfers:
            return
        if links := await get_link_driver(self._accounts):
            new_links = [AccountLink(make_idnumber(self._vpd, item.person_id), item.lms_id) for item in transfers]
            _raise_if_unknown(await links.unlink_accounts(new_links, retracts_training=False))
            _raise_if_unknown(await links.link_accounts([AccountLink(item.old_key, item.lms_id) for item in transfers]))
        async with self._work.engine.begin() as connection:
            await training.requeue_skipped(connection, self._vpd, [transfer.person_id for transfer in transfers])
        async with self._work.unit() as uow:
            await store.give_back(uow.connection, self._vpd, transfers)
            await self._audit(uow, transfers, "give back")

    async def _record(self, old_vpd: str, transfers: Sequence[Transfer]) -> list[Transfer]:
        async with self._work.unit() as uow:
            await _wait_for_sync_pass(uow.connection, old_vpd)
            done = await store.hand_over(uow.connection, self._vpd, transfers)
            await self._audit(uow, done, "hand over")
        return done

    async def _audit(self, uow: UnitOfWork, transfers: Sequence[Transfer], action: str) -> None:
        """Add each account to both trusts' audit trails and decision logs. Neither learns the other's person ID."""
        for old_vpd in sorted({transfer.old_vpd for transfer in transfers}):
            why = f"merger of trust {old_vpd} into trust {self._vpd}"
            for vpd in (old_vpd, self._vpd):
                decisions = [
                    AuditedDecision(person_id, action, "rule", why, {"lms_id": item.lms_id})
                    for item in transfers
                    if item.old_vpd == old_vpd
                    for person_id in (item.old_person_id if vpd == old_vpd else item.person_id,)
                ]
                await record_decisions(uow.connection, vpd, decisions, self._work.clock.now())
                uow.messages += [self._to_audit_entry(vpd, decision).to_message() for decision in decisions]

    def _to_audit_entry(self, vpd: str, decision: AuditedDecision) -> AuditEntry:
        return build_person_entry(
            service=self._work.service,
            vpd=vpd,
            person_id=decision.subject,
            who=decision.who,
            action=f"merger: {decision.decision}",
            why=decision.why,
            at=datetime.now(UTC),
        )


async def _wait_for_sync_pass(connection: AsyncConnection, vpd: str) -> None:
    """Keep a trust's sync passes out until the transaction ends. Raises LmsBusyError.

    A pass that had read the account would find its key changed, and change it back.
    """
    deadline = monotonic() + LOCK_WAIT_SECONDS
    while not await locks.try_lock_for_transaction(connection, locks.make_outbound_key(SYNC_LOCK, vpd)):
        if monotonic() > deadline:
            raise LmsBusyError(f"trust {vpd} is writing to the LMS, so its accounts will be handed over later")
        await asyncio.sleep(LOCK_POLL_SECONDS)


def _raise_if_unknown(results: Sequence[OperationResult]) -> None:
    if any(result.status == "unknown" for result in results):
        raise LmsBusyError("the outcome of an LMS request is unknown and will be checked later")
