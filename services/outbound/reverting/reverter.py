"""Undoes links and rolls back stages, a batch at a time. Every step can be repeated after an interruption."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from time import monotonic
from typing import Final

from services.outbound.accounts import match_store, pending
from services.outbound.accounts.driver_calls import get_link_driver, read_accounts
from services.outbound.accounts.match_store import StoredMatch
from services.outbound.accounts.pending import AccountRow
from services.outbound.accounts.steps import build_linked_account
from services.outbound.desired_state import make_idnumber
from services.outbound.lms.drivers import LmsDrivers
from services.outbound.mergers.handover import AccountHandover
from services.outbound.reverting import earlier_store, state_store
from services.outbound.reverting.accounts import (
    NOT_IMPORTED_YET,
    AccountReversal,
    report_failures,
    revert_accounts,
    revert_jobs,
)
from services.outbound.reverting.earlier_store import Cause, EarlierValue
from services.outbound.reverting.relinks import cancel_impossible_relinks
from services.outbound.reverting.training import revert_training
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.lms.linking_port import AccountLink
from shared.lms.reset_port import SupportsResets
from shared.lms.writer_port import Account

RETRY_SECONDS: Final = 60.0
"""Time before retrying an account that could not be reverted."""

EarlierByPerson = Mapping[str, Sequence[EarlierValue]]


class Reverter:
    """Reverts the bridge's writes in one trust's LMS."""

    def __init__(
        self, work: UnitOfWorkFactory, trust: TrustConfig, site: LmsDrivers, handover: AccountHandover
    ) -> None:
        self._handover = handover
        self._work = work
        self._trust = trust
        self._vpd = trust.vpd
        self._site = site
        self._retry_at: dict[str, float] = {}

    async def run(self) -> int:
        """Revert a batch, and return the number of people or stages that were finished."""
        self._retry_at = {person_id: at for person_id, at in self._retry_at.items() if at > monotonic()}
        limit = self._trust.lms.rows + len(self._retry_at)
        async with self._work.reading() as connection:
            returning = await match_store.list_by_state(connection, self._vpd, "returning", limit)
            stages = (
                await state_store.list_stages_to_roll_back(connection, self._vpd) if self._trust.is_planning else []
            )
        matches = [match for match in returning if match.person_id not in self._retry_at]
        driver, old_trusts = self._site.accounts, self._handover.old_trusts
        if cancelled := await cancel_impossible_relinks(self._work, self._trust, driver, matches, old_trusts):
            return cancelled  # the next pass reads the remaining matches afresh
        done = await self._undo_links(matches) if matches else 0
        return done + (await self._roll_back(stages[0], limit) if stages else 0)

    async def _undo_links(self, matches: Sequence[StoredMatch]) -> int:
        by_person = {match.person_id: match for match in matches}
        async with self._work.reading() as connection:
            rows = await pending.load_accounts(connection, self._vpd, by_person)
            earlier = await earlier_store.load(connection, self._vpd, "link", by_person)
        rows = await self._find_unrecorded_takeovers(rows)
        reversals = [
            AccountReversal(row, row.seen, self._find_original(row, by_person[row.person_id], earlier), is_unlink=True)
            for row in rows
            if row.seen is not None
        ]
        written = [reversal.row.person_id for reversal in reversals]
        await revert_training(self._work, self._vpd, self._site.learning, written, None)
        await self._revert_jobs({person_id: earlier[person_id] for person_id in written}, removes_all=True)
        unfinished = await self._revert_accounts(reversals)
        finished = [match for match in matches if match.person_id not in unfinished]
        await self._remove_links(finished, {row.person_id: row.seen.lms_id for row in rows if row.seen})
        await self._handover.give_back([match.person_id for match in finished])
        async with self._work.engine.begin() as connection:
            for match in finished:
                await match_store.finish_unlink(connection, self._vpd, match, self._work.clock.now())
            people = [match.person_id for match in finished]
            await state_store.forget_account_history(connection, self._vpd, people)
            await earlier_store.delete(connection, self._vpd, ("link", "accounts", "training"), people)
        return len(finished)

    async def _find_unrecorded_takeovers(self, rows: Sequence[AccountRow]) -> list[AccountRow]:
        """Add the accounts that have a person's key as their idnumber although no write is recorded.

        An earlier release forgot the account as soon as a link was undone, and a process may have died after a write.
        """
        keys = {row.person_id: make_idnumber(self._vpd, row.person_id) for row in rows if row.seen is None}
        observed = await read_accounts(self._site.accounts, list(keys.values()))
        return [
            replace(row, seen=build_linked_account(self._trust, row, account, self._work.clock.today()))
            if (account := observed.get(keys.get(row.person_id, ""))) and account.own_idnumber is None
            else row
            for row in rows
        ]

    def _find_original(self, row: AccountRow, match: StoredMatch, earlier: EarlierByPerson) -> Account | None:
        """Return the account as it was before the link, or None if the bridge created it."""
        if (value := _get_account_value(earlier[row.person_id])) is not None:
            return value.account
        candidate = match.candidate(match.lms_id)  # all that an earlier release stored
        return build_linked_account(self._trust, row, candidate, self._work.clock.today()) if candidate else None

    async def _remove_links(self, matches: Sequence[StoredMatch], written_ids: Mapping[str, str]) -> None:
        """Remove links from the site. Training in an account that the bridge created really is the person's."""
        driver = await get_link_driver(self._site.accounts)
        for was_linked in (True, False):
            links = [
                AccountLink(make_idnumber(self._vpd, match.person_id), lms_id)
                for match in matches
                if bool(match.lms_id) == was_linked and (lms_id := match.lms_id or written_ids.get(match.person_id))
            ]
            if driver and links:
                report_failures(self._vpd, await driver.unlink_accounts(links, retracts_training=was_linked))

    async def _roll_back(self, stage: Cause, limit: int) -> int:
        async with self._work.reading() as connection:
            remaining = await earlier_store.list_people(connection, self._vpd, stage, limit)
        driver: object = self._site.learning
        if not remaining and stage == "accounts":
            await self._handover.give_back(None)  # also those whose handover was interrupted
        elif not remaining and isinstance(driver, SupportsResets):
            await driver.undo_resets(make_idnumber(self._vpd, ""))  # now that no copy completes those courses
        async with self._work.engine.begin() as connection:
            if not remaining:
                await state_store.finish_rollback(connection, self._vpd, stage)
                return 1
            people = [person_id for person_id in remaining if person_id not in self._retry_at]
            earlier = await earlier_store.load(connection, self._vpd, stage, people)
        if people:
            await (self._roll_back_training(earlier) if stage == "training" else self._roll_back_accounts(earlier))
        return len(people)

    async def _roll_back_training(self, earlier: EarlierByPerson) -> None:
        copies = {(value.record_id, value.key): value.copies for values in earlier.values() for value in values}
        await revert_training(self._work, self._vpd, self._site.learning, earlier, copies)
        async with self._work.engine.begin() as connection:
            await earlier_store.delete(connection, self._vpd, ("training",), earlier)

    async def _roll_back_accounts(self, earlier: EarlierByPerson) -> None:
        async with self._work.reading() as connection:
            rows = await pending.load_accounts(connection, self._vpd, earlier)
        values = {person_id: _get_account_value(values) for person_id, values in earlier.items()}
        reversals = [
            AccountReversal(row, row.seen, value.account, is_unlink=False)
            for row in rows
            if row.seen is not None and (value := values[row.person_id]) is not None
        ]
        await self._revert_jobs(earlier, removes_all=False)
        unfinished = await self._revert_accounts(reversals)
        untouched = {key for key, value in values.items() if value and value.is_takeover and key not in unfinished}
        accounts = {
            person_id: None if person_id in untouched else item.original or replace(item.written, suspended=True)
            for item in reversals
            if (person_id := item.row.person_id) not in unfinished
        }
        async with self._work.engine.begin() as connection:
            await state_store.save_accounts(connection, self._vpd, accounts)
            await earlier_store.delete(connection, self._vpd, ("link",), untouched)
            await earlier_store.delete(connection, self._vpd, ("accounts",), earlier.keys() - unfinished.keys())
        await self._handover.give_back(untouched)

    async def _revert_jobs(self, earlier: EarlierByPerson, *, removes_all: bool) -> None:
        """Revert the recorded jobs. With ``removes_all``, also remove those that have no record."""
        if self._site.jobs is None or not earlier:
            return
        async with self._work.reading() as connection:
            stored = await state_store.load_jobs(connection, self._vpd, earlier)
        values = [value for values in earlier.values() for value in values if value.kind == "job"]
        recorded = {(value.person_id, value.key) for value in values}
        written = {
            key: job
            for person_id, jobs in stored.items()
            for key, job in jobs.items()
            if removes_all or (person_id, key) in recorded
        }
        await revert_jobs(self._site.jobs, self._vpd, written, values)
        remaining = {
            person_id: {key: job for key, job in jobs.items() if key not in written}
            | {value.key: value.job for value in earlier[person_id] if value.job}
            for person_id, jobs in stored.items()
        }
        async with self._work.engine.begin() as connection:
            await state_store.save_jobs(connection, self._vpd, remaining)

    async def _revert_accounts(self, reversals: Sequence[AccountReversal]) -> dict[str, str]:
        unfinished = await revert_accounts(self._site.accounts, self._trust, reversals)
        self._retry_at |= dict.fromkeys(unfinished, monotonic() + RETRY_SECONDS)
        if refusals := {person_id: code for person_id, code in unfinished.items() if code != NOT_IMPORTED_YET}:
            async with self._work.engine.begin() as connection:
                await state_store.save_refusals(connection, self._vpd, refusals)
        return unfinished


def _get_account_value(values: Sequence[EarlierValue]) -> EarlierValue | None:
    return next((value for value in values if value.kind == "account"), None)
