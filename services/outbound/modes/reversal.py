"""Undoes links and rolls back stages, a batch at a time. Every step can be repeated after an interruption."""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from functools import partial
from operator import attrgetter
from time import monotonic
from typing import Any, Final

import structlog

from services.outbound.model.accounts import NOT_FOUND_CODES, AccountRow
from services.outbound.model.changes import Change, EarlierValue, Outcome, ReplacedBy, build_link_change
from services.outbound.model.copies import record_reversal
from services.outbound.model.keys import make_idnumber
from services.outbound.model.limits import NoLimit
from services.outbound.model.matches import StoredMatch
from services.outbound.rules.accounts.account_values import build_linked_account
from services.outbound.rules.accounts.reversal import (
    AccountReversal,
    build_rolled_back,
    decide_idnumber_reversal,
    decide_job_reversal,
    decide_manager_jobs,
    decide_reversal,
    decide_without_managers,
    find_earlier_account,
    merge_observed,
)
from services.outbound.rules.accounts.unique_values import FIELD_BY_REFUSAL
from services.outbound.rules.to_lms.training import build_withdrawal
from services.outbound.store.accounts import account_store, job_store, match_store, people_store
from services.outbound.store.accounts.account_store import Transition
from services.outbound.store.go_live import earlier_store, stage_store
from services.outbound.store.to_lms import delivery_store
from services.outbound.sync.context import SyncContext, SyncWorker
from services.outbound.sync.execute import admit_and_execute, execute_known
from services.outbound.sync.relinks import check_relinks, is_own_account
from services.outbound.sync.takeover import AccountTakeover
from shared.events import TrainingCopy
from shared.lms.linking_port import ReadsJobs
from shared.lms.reset_port import ReadsResets
from shared.lms.writer_port import Account, Candidate, JobAssignment, OperationResult

NOT_IMPORTED_YET: Final = "not-imported-yet"
RETRY_SECONDS: Final = 60.0
"""Time before retrying an account that could not be reverted."""

log = structlog.get_logger(__name__)

EarlierByPerson = Mapping[str, Sequence[EarlierValue]]


class Reverter(SyncWorker):
    """Reverts the bridge's writes in one trust's LMS."""

    def __init__(self, context: SyncContext) -> None:
        super().__init__(context)
        self._handover = AccountTakeover(context)
        self._retry_at: dict[str, float] = {}

    async def run(self) -> int:
        """Revert a batch, and return the number of people or stages that were finished."""
        self._retry_at = {person_id: at for person_id, at in self._retry_at.items() if at > monotonic()}
        limit = self._trust.lms.rows + len(self._retry_at)
        async with self._work.reading() as connection:
            returning = await match_store.list_by_state(connection, self._vpd, "returning", limit)
            stages = await stage_store.list_rollbacks(connection, self._vpd) if self._trust.is_planning else []
        matches = [match for match in returning if match.person_id not in self._retry_at]
        checked = await check_relinks(self._context, matches)
        if checked.cancelled:
            return checked.cancelled  # the next pass reads the remaining matches afresh
        done = 0
        if matches:
            done += await self._undo_links(matches, checked.next_accounts)
        if stages:
            done += await self._roll_back(stages[0], limit)
        return done

    async def _undo_links(self, matches: Sequence[StoredMatch], next_accounts: Mapping[str, Candidate]) -> int:
        by_person = {match.person_id: match for match in matches}
        async with self._work.reading() as connection:
            rows = await people_store.load_accounts(connection, self._vpd, by_person)
            earlier = await earlier_store.load(connection, self._vpd, "link", by_person)
        rows = await self._find_unrecorded_takeovers(rows)
        own = set()
        reversals = []
        for row in rows:
            match, next_account = by_person[row.person_id], next_accounts.get(row.person_id)
            is_own = is_own_account(self._trust, row, match, next_account)
            if is_own:
                own.add(row.person_id)
            if row.seen is not None:
                original = self._find_original(row, match, earlier)
                reversals.append(
                    AccountReversal(row, row.seen, original, is_unlink=True, is_own=is_own, next_account=next_account)
                )
        written = [reversal.row.person_id for reversal in reversals]
        await self._revert_training(written, None)
        await self._revert_jobs({person_id: earlier[person_id] for person_id in written}, removes_all=True)
        unfinished = await self._revert_accounts(reversals)
        finished = [match for match in matches if match.person_id not in unfinished]
        await self._remove_links(finished, {row.person_id: row.seen.lms_id for row in rows if row.seen}, own)
        await self._handover.give_back([match.person_id for match in finished])
        async with self._work.engine.begin() as connection:
            for match in finished:
                await match_store.finish_unlink(connection, self._vpd, match, self._work.clock.now())
            people = [match.person_id for match in finished]
            await account_store.apply(connection, self._vpd, Transition.FORGET_HISTORY, people)
            await earlier_store.delete(connection, self._vpd, ("link", "accounts", "training", "repair"), people)
        return len(finished)

    async def _find_unrecorded_takeovers(self, rows: Sequence[AccountRow]) -> list[AccountRow]:
        """Add the accounts that have a person's key as their idnumber although no write is recorded.

        A process may have died after the write.
        """
        keys = {row.person_id: make_idnumber(self._vpd, row.person_id) for row in rows if row.seen is None}
        observed = await self._context.read_accounts(list(keys.values()))
        completed = {row.person_id: row for row in rows}
        for person_id, key in keys.items():
            if key in observed and observed[key].own_idnumber is None:
                row = completed[person_id]
                account = build_linked_account(self._trust, row, observed[key], self._work.clock.today())
                completed[person_id] = replace(row, seen=account)
        return list(completed.values())

    def _find_original(self, row: AccountRow, match: StoredMatch, earlier: EarlierByPerson) -> Account | None:
        """Return the account as it was before the link, or None if the bridge created it."""
        value = find_earlier_account(earlier[row.person_id])
        if value is not None:
            return value.account
        candidate = match.candidate(match.lms_id)  # no values were kept, so the match is all that is known
        return build_linked_account(self._trust, row, candidate, self._work.clock.today()) if candidate else None

    async def _remove_links(
        self, matches: Sequence[StoredMatch], written_ids: Mapping[str, str], own: Collection[str]
    ) -> None:
        """Remove links from the site. The people in ``own`` keep the completions in the account that they give up."""
        changes = []
        for match in matches:
            person_id = match.person_id
            lms_id = match.lms_id or written_ids.get(person_id)
            if lms_id and person_id in own:
                changes.append(build_link_change(self._vpd, person_id, lms_id, "unlink_accounts"))
            elif lms_id:
                changes.append(build_link_change(self._vpd, person_id, lms_id, "retract_links"))
        if (await self._context.fetch_abilities()).can_link:
            await self._execute(changes)

    async def _roll_back(self, stage: ReplacedBy, limit: int) -> int:
        async with self._work.reading() as connection:
            remaining = await earlier_store.list_people(connection, self._vpd, stage, limit)
        driver: object = self._site.learning
        if not remaining and stage == "accounts":
            await self._handover.give_back(None)  # also those whose handover was interrupted
        elif not remaining and isinstance(driver, ReadsResets):
            undo = Change("", "undo_resets", make_idnumber(self._vpd, ""), NoLimit.REVERSAL, cause="reversal")
            await self._execute([undo])  # now that no copy completes those courses
        async with self._work.engine.begin() as connection:
            if not remaining:
                await stage_store.finish_rollback(connection, self._vpd, stage)
                return 1
            people = [person_id for person_id in remaining if person_id not in self._retry_at]
            earlier = await earlier_store.load(connection, self._vpd, stage, people)
        if people and stage == "training":
            await self._roll_back_training(earlier)
        elif people:
            await self._roll_back_accounts(earlier)
        return len(people)

    async def _roll_back_training(self, earlier: EarlierByPerson) -> None:
        copies = {(value.record_id, value.key): value.copies for values in earlier.values() for value in values}
        await self._revert_training(earlier, copies)
        async with self._work.engine.begin() as connection:
            await earlier_store.delete(connection, self._vpd, ("training",), earlier)

    async def _roll_back_accounts(self, earlier: EarlierByPerson) -> None:
        async with self._work.reading() as connection:
            rows = await people_store.load_accounts(connection, self._vpd, earlier)
        values = {person_id: find_earlier_account(values) for person_id, values in earlier.items()}
        reversals = []
        for row in rows:
            value = values[row.person_id]
            if row.seen is not None and value is not None:
                reversals.append(AccountReversal(row, row.seen, value.account, is_unlink=False))
        await self._revert_jobs(earlier, removes_all=False)
        unfinished = await self._revert_accounts(reversals)
        untouched = {key for key, value in values.items() if value and value.is_takeover and key not in unfinished}
        accounts: dict[str, Account | None] = {}
        for reversal in reversals:
            person_id = reversal.row.person_id
            value = values[person_id]
            if person_id in untouched:
                accounts[person_id] = None
            elif value and person_id not in unfinished:
                accounts[person_id] = build_rolled_back(value, reversal.written)
        async with self._work.engine.begin() as connection:
            await account_store.apply(connection, self._vpd, Transition.REVERT, accounts)
            await earlier_store.delete(connection, self._vpd, ("link",), untouched)
            await earlier_store.delete(connection, self._vpd, ("accounts",), earlier.keys() - unfinished.keys())
        await self._handover.give_back(untouched)

    async def _revert_jobs(self, earlier: EarlierByPerson, *, removes_all: bool) -> None:
        """Revert the recorded jobs. With ``removes_all``, also remove those that have no record."""
        if self._site.jobs is None or not earlier:
            return
        async with self._work.reading() as connection:
            rows = await job_store.load_people(connection, self._trust, list(earlier))
        changes = []
        remaining = {}
        for row in rows:
            values = {value.key: value for value in earlier[row.person_id] if value.kind == "job"}
            written = {key: job for key, job in row.jobs.items() if removes_all or key in values}
            changes += decide_job_reversal(row.person_id, written, list(values.values()))
            kept = {key: job for key, job in row.jobs.items() if key not in written}
            remaining[row.person_id] = kept | {key: value.job for key, value in values.items() if value.job}
        can_restore = isinstance(self._site.jobs, ReadsJobs)
        removals = [change for change in changes if change.operation == "remove_job_assignment"]
        puts = [change for change in changes if change.operation == "put_job_assignment"]
        restorations = [change for change in changes if can_restore and change.operation == "restore_jobs"]
        await self._execute(removals)  # first, because a job may have to return to another person
        await self._restore_manager_jobs([put.after for put in puts])
        outcomes = await self._execute(restorations + puts)
        await self._execute(decide_without_managers(outcomes))
        async with self._work.engine.begin() as connection:
            await account_store.apply(connection, self._vpd, Transition.REVERT_JOBS, remaining)

    async def _restore_manager_jobs(self, jobs: Sequence[JobAssignment]) -> None:
        """A manager may come later in this batch, or in another."""
        people = sorted({job.manager.partition("-")[2] for job in jobs if job.manager})
        async with self._work.reading() as connection:
            managers = await job_store.load_people(connection, self._trust, people)
            earlier = await earlier_store.load(connection, self._vpd, "accounts", people)
        await self._execute(decide_manager_jobs(jobs, managers, earlier))

    async def _revert_accounts(self, reversals: Sequence[AccountReversal]) -> dict[str, str]:
        """Revert accounts, and return a code for each person whose account is not done and must be tried again."""
        observed = await self._context.read_accounts([item.written.idnumber for item in reversals])
        current = {}
        changes = []
        for reversal in reversals:
            account = merge_observed(reversal.written, observed.get(reversal.written.idnumber))
            current[reversal.row.person_id] = account
            changes += decide_reversal(self._trust, reversal, account)
        outcomes = await admit_and_execute(self._context, changes)
        unfinished = {}
        for outcome in outcomes:
            # An import finds the account by its idnumber, which therefore has to stay until the import has run.
            if outcome.result.status == "accepted" and outcome.change.after.idnumber in observed:
                unfinished[outcome.change.person_id] = NOT_IMPORTED_YET
        unfinished |= _list_failures(outcomes)
        abilities = await self._context.fetch_abilities()
        renames = []
        for reversal in reversals:
            rename = decide_idnumber_reversal(reversal, current[reversal.row.person_id], abilities)
            if rename and rename.person_id not in unfinished:
                renames.append(rename)
        unfinished |= _list_failures(await admit_and_execute(self._context, renames))
        has_progressed = len(unfinished) < len(reversals)
        for person_id, code in unfinished.items():
            may_be_free_now = has_progressed and code in FIELD_BY_REFUSAL
            if not may_be_free_now:
                self._retry_at[person_id] = monotonic() + RETRY_SECONDS
        async with self._work.engine.begin() as connection:
            refused = {person_id: code for person_id, code in unfinished.items() if code != NOT_IMPORTED_YET}
            await account_store.apply(connection, self._vpd, Transition.REFUSE, refused)
        return unfinished

    async def _revert_training(
        self, owners: Collection[str], earlier: Mapping[tuple[str, str], Collection[TrainingCopy]] | None
    ) -> None:
        """Withdraw the copies that the deliveries in ``earlier`` have gained, and make them pending again.

        With None, the accounts are being unlinked: all copies are withdrawn, and any that must stay are forgotten.
        """
        async with self._work.reading() as connection:
            rows = await delivery_store.load_written_deliveries(connection, self._vpd, owners)
            known = await delivery_store.load_known_training(connection, self._vpd, rows)
        gained = {}
        changes = []
        for row in (row for row in rows if earlier is None or (row.person_id, row.key) in earlier):
            key = (row.person_id, row.key)
            name = row.content["competence_name"]
            old = known.inherited[row.person_id]
            written = gained[key] = set(row.delivery.written.difference(earlier[key] if earlier else ()))
            inherited = {TrainingCopy(item.certification, item.completed_on) for item in old if item.certification}
            changes += [
                build_withdrawal(self._vpd, row.person_id, row.key, copy, NoLimit.REVERSAL, name, reason="undone")
                for copy in sorted(written - known.own[row.person_id] - inherited)
            ]
        # Newest first, so that each withdrawal brings back the state that its write had replaced.
        changes.sort(key=attrgetter("after.completed_on"), reverse=True)
        for outcome in await self._execute(changes):
            change = outcome.change
            if earlier is not None and not outcome.result.is_successful:
                gained[change.person_id, change.key].discard(change.before)
        withdrawn = {key: frozenset(copies) for key, copies in gained.items() if copies}
        updates = {(self._vpd, *key): partial(record_reversal, withdrawn=gone) for key, gone in withdrawn.items()}
        async with self._work.engine.begin() as connection:
            await delivery_store.change_deliveries(connection, updates)

    async def _execute(self, changes: Sequence[Change[Any]]) -> list[Outcome[Change[Any]]]:
        """Execute changes that are not retried, and log what the LMS refused. Raises LmsBusyError."""
        outcomes = await execute_known(self._context, changes)
        codes = Counter(_get_failure(outcome.result) for outcome in outcomes)
        del codes[""]
        for code, count in sorted(codes.items()):
            log.warning("LMS refused to revert records", vpd=self._vpd, code=code, count=count)
        return outcomes


def _list_failures(outcomes: Sequence[Outcome[Change[Any]]]) -> dict[str, str]:
    failed = [outcome for outcome in outcomes if _get_failure(outcome.result)]
    return {outcome.change.person_id: _get_failure(outcome.result) for outcome in failed}


def _get_failure(result: OperationResult) -> str:
    """Return the code of a failure. An account that is gone has nothing to revert."""
    return "" if result.is_successful or result.code in NOT_FOUND_CODES else result.code or result.status
