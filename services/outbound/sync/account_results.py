"""Records what the LMS has answered to the steps of accounts, and starts what follows from each answer."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta
from typing import Final

from services.outbound.model.accounts import AccountResult, AccountRow
from services.outbound.model.changes import AccountChange
from services.outbound.model.matches import CONFLICT_REASONS
from services.outbound.rules.accounts.account_changes import (
    AccountOutcome,
    build_result,
    find_next_check_day,
    record_accepted,
    record_refused,
)
from services.outbound.rules.accounts.uncleared import compare_values, keeps_old_values, list_account_values
from services.outbound.rules.accounts.unique_values import can_replace
from services.outbound.store.accounts import account_store, job_store
from services.outbound.store.accounts.account_store import Transition
from services.outbound.store.holds import certification_store
from services.outbound.store.to_lms import delivery_store, refusal_store
from services.outbound.store.to_lms.retry_store import RefusalRetrier
from services.outbound.sync.context import SyncContext, SyncWorker
from services.outbound.sync.linking import AccountLinker
from services.outbound.sync.lost_accounts import LostAccountFinder
from services.outbound.sync.second_accounts import SecondAccountFinder
from services.outbound.sync.takeover import TakeoverOutcome
from shared import events
from shared.common.json_types import Json
from shared.db.unit_of_work import UnitOfWork
from shared.events.terms import NO_CAUSE
from shared.lms.writer_port import OperationResult

_EVENTS: Final = {"suspend": events.AccountSuspended, "reactivate": events.AccountReactivated}


class AccountRecorder(SyncWorker):
    """Records the outcomes of one trust's account changes."""

    def __init__(self, context: SyncContext) -> None:
        super().__init__(context)
        self._retrier = RefusalRetrier(self._vpd, "accounts", self._accounts)

    async def record_steps(self, outcomes: Sequence[AccountOutcome], day: date) -> None:
        """Store the outcomes of a batch in one transaction."""
        rows = [outcome.row for outcome in outcomes]
        accepted = [outcome for outcome in outcomes if outcome.result.is_successful]
        failed = [outcome for outcome in outcomes if not (outcome.result.is_successful or outcome.is_account_lost)]
        lost = [outcome for outcome in outcomes if outcome.is_account_lost]
        referred = await self._refer_conflicts(failed)
        results = await LostAccountFinder(self._context).recover(lost)
        abilities = await self._context.fetch_abilities_for(rows)
        async with self._work.unit() as uow:
            for outcome in accepted:
                _publish_change(uow, self._vpd, outcome.row, outcome.step)
                lms_id = outcome.result.lms_id
                results.append(record_accepted(self._trust, outcome.decision, outcome.step, lms_id, abilities, day))
            results += self._record_failed_steps(uow, failed, referred, day)
            await self._save(uow, rows, results)
            await self._note_uncleared_values(uow, accepted, day)
            await self._retrier.retry_resolved(uow.connection, [outcome.row.refused for outcome in accepted], day)
            await self._retry_waiting_training(uow, outcomes)
            await self._requeue_teams(uow, accepted)

    async def record_preparations(
        self, rows: Sequence[AccountRow], outcomes: Mapping[str, TakeoverOutcome], retry_on: date | None = None
    ) -> None:
        """Store linked accounts that have been taken over or given their idnumber. Their own steps follow."""
        results = []
        async with self._work.unit() as uow:
            for row in rows:
                outcome = outcomes[row.person_id]
                if isinstance(outcome, OperationResult):
                    results.append(self._record_failure(uow, row, None, outcome, retry_on))
                else:
                    results.append(build_result(self._trust, row, outcome, done=False))
            await self._save(uow, rows, results)
            new = [row.person_id for row in rows if row.seen is None]
            await account_store.apply(
                uow.connection, self._vpd, Transition.TAKE_OVER, new, day=self._work.clock.today()
            )

    async def _save(self, uow: UnitOfWork, rows: Sequence[AccountRow], results: Sequence[AccountResult]) -> None:
        await account_store.save_results(uow.connection, self._vpd, results)
        await account_store.restore_erased_suspensions(uow.connection, self._trust, rows, self._work.clock.today())
        written = {result.person_id for result in results if result.account}
        new = [row.person_id for row in rows if row.seen is None and row.person_id in written]
        await certification_store.admit_for_new_accounts(uow.connection, self._vpd, new)

    async def _refer_conflicts(self, failed: Sequence[AccountOutcome]) -> set[str]:
        """Ask about the accounts that hold a refused user name or address, and return the people dealt with."""
        conflicts = [outcome for outcome in failed if _is_conflict(outcome)]
        new = [outcome for outcome in conflicts if outcome.step.operation == "ensure_account"]
        referred = set()
        if new:
            referred = await AccountLinker(self._context).refer_conflicts(new)
        return referred | await SecondAccountFinder(self._context).check_refused([outcome.row for outcome in conflicts])

    def _record_failed_steps(
        self, uow: UnitOfWork, failed: Sequence[AccountOutcome], referred: Collection[str], day: date
    ) -> Iterator[AccountResult]:
        for outcome in failed:
            row, result = outcome.row, outcome.result
            if can_replace(row, result.code):
                yield replace(build_result(self._trust, row, None, done=False), refused=result.code)
            elif _may_be_given_up(row, result):
                yield self._record_failure(uow, row, outcome.step, result, day + timedelta(days=1))
            elif row.person_id not in referred:
                yield self._record_failure(uow, row, outcome.step, result, find_next_check_day(self._trust, row, day))

    def _record_failure(
        self,
        uow: UnitOfWork,
        row: AccountRow,
        step: AccountChange | None,
        result: OperationResult,
        look_on: date | None,
    ) -> AccountResult:
        """Record a refusal for a later retry, or schedule a look-up if the outcome is unknown."""
        if result.status == "unknown":
            delay = timedelta(seconds=self._accounts.commit_delay_seconds)
            return AccountResult(row.person_id, row.revision, done=False, not_before=self._work.clock.now() + delay)
        refusal = record_refused(row, step, result, look_on, self._work.clock.today())
        refusal_store.publish_refusal(uow, self._vpd, row.person_id, row.revision, refusal.refused, row.refused)
        return refusal

    async def _note_uncleared_values(self, uow: UnitOfWork, accepted: Sequence[AccountOutcome], day: date) -> None:
        if not keeps_old_values(self._accounts, "accounts"):
            return
        values = [
            (outcome.row.person_id, list_account_values(outcome.row.seen), list_account_values(outcome.step.written))
            for outcome in accepted
        ]
        await account_store.apply(uow.connection, self._vpd, Transition.NOTE_UNCLEARED, compare_values(values, day))

    async def _requeue_teams(self, uow: UnitOfWork, accepted: Sequence[AccountOutcome]) -> None:
        """Someone who is back can be a manager again, even if their own jobs need no change."""
        people = [outcome.row.person_id for outcome in accepted if outcome.step.operation == "reactivate"]
        if people and self._trust.syncs_jobs:
            await job_store.requeue_with_teams(uow.connection, self._vpd, people)

    async def _retry_waiting_training(self, uow: UnitOfWork, outcomes: Sequence[AccountOutcome]) -> None:
        """Training cannot be written to a suspended or missing account, so try again once it is back."""
        people = [outcome.row.person_id for outcome in outcomes if outcome.may_be_back]
        if people:
            await delivery_store.requeue_for_accounts(uow.connection, self._vpd, people)


def _is_conflict(outcome: AccountOutcome) -> bool:
    result = outcome.result
    is_taken = result.status == "rejected" and result.code in CONFLICT_REASONS
    return is_taken and outcome.step.purpose != "frees-values" and not _may_be_given_up(outcome.row, result)


def _may_be_given_up(row: AccountRow, result: OperationResult) -> bool:
    """Whether a new account's address may still be on an account that the person shared, so it is worth one retry.

    If that account is another trust's, it gives the address up in that trust's pass, which may come after this one.
    """
    return row.has_been_grouped and row.seen is None and result.code == "email-taken" and row.refused != result.code


def _publish_change(uow: UnitOfWork, vpd: str, row: AccountRow, step: AccountChange) -> None:
    about: Json = {"vpd": vpd, "cause": NO_CAUSE, "person_id": row.person_id, "revision": row.revision}
    event: events.Event
    if step.operation in _EVENTS:
        event = _EVENTS[step.operation](**about)
    elif row.seen is None:
        event = events.AccountProvisioned(**about, account_type=step.written.account_type)
    elif (row.seen.account_type, step.written.account_type) == ("TEMP", "PERM"):
        event = events.AccountPromoted(**about, account_type=step.written.account_type)
    else:
        return
    uow.emit(event, row.person_id, row.revision)
