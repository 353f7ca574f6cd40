"""Makes the repairs that have been admitted, and undoes those that an operator has taken back."""

from collections import defaultdict
from collections.abc import AsyncIterator, Sequence
from dataclasses import dataclass, replace
from typing import Any, Final

from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.accounts import MatchState
from services.outbound.model.changes import Change
from services.outbound.model.drift import Difference, DifferenceCode, Drift, Run
from services.outbound.model.matches import Match, MatchAttempt
from services.outbound.rules.accounts.ownership import keeps_idnumber
from services.outbound.rules.accounts.reversal import build_overwritten_value, merge_observed
from services.outbound.rules.reconciliation.repairs import (
    COPY_CODES,
    EDIT_CODES,
    JOB_CODES,
    WITHDRAWAL_CODES,
    WRITE_BACK_CODES,
    decide_repair,
    decide_undo,
)
from services.outbound.rules.to_lms.training import EXPIRED_CODES
from services.outbound.store.accounts import account_store, job_store, people_store
from services.outbound.store.accounts.account_store import Transition
from services.outbound.store.go_live import earlier_store
from services.outbound.store.reconciliation import difference_store, observed_store
from services.outbound.store.to_lms import delivery_store, loss_store
from services.outbound.sync.context import SyncContext, SyncWorker
from services.outbound.sync.execute import admit_and_execute, require_known
from services.outbound.sync.linking import AccountLinker
from services.outbound.sync.reader import search_lost_accounts
from shared.config import TrustConfig
from shared.lms.writer_port import Account, Candidate, OperationResult

PAGE_SIZE: Final = 500
_HARMLESS_REFUSALS: Final = (*EXPIRED_CODES, "account-suspended")
"""Refusals of a write-back that leave nothing to fix. It is tried again if the account is reactivated."""
_APPLIED: Final = OperationResult("applied")


@dataclass(frozen=True, slots=True)
class _Repair:
    """A difference as it will be, and as it was found. Without a change, the sync passes write what is missing."""

    difference: Difference
    change: Change[Any] | None
    found: Drift


@dataclass(slots=True)
class _Subject:
    """A person's account as written and as observed, and the names of their evidence by key."""

    written: Account
    observed: Candidate | None
    evidence_names: dict[str, str]
    current: Account | None = None
    """The account after the undos that have been decided so far."""


class Repairer(SyncWorker):
    """Makes one round of a run's repairs."""

    def __init__(self, context: SyncContext, run: Run, *, has_read_jobs: bool) -> None:
        super().__init__(context)
        self._run = run.number
        self._has_read_jobs = has_read_jobs
        self._has_resent_all = bool(run.rounds)

    async def repair(self, *, forgets_accounts: bool) -> int:
        """Make or queue the admitted repairs, and return their number.

        With ``forgets_accounts``, record that suspended accounts have gone, so that a rehire creates a new one.
        """
        if forgets_accounts:
            await self._forget_unneeded_accounts()
        started = 0
        async for page in self._load(DifferenceCode.ACCOUNT_MISSING, DifferenceCode.ACCOUNT_DELETED):
            doubtful = [item for item in page if item.drift.lms_id or item.drift.code is DifferenceCode.ACCOUNT_DELETED]
            await self._ask_operator(doubtful)
            started += await self._repair_page([item for item in page if item not in doubtful])
        for codes in (EDIT_CODES, JOB_CODES, WITHDRAWAL_CODES, WRITE_BACK_CODES, COPY_CODES):
            async for page in self._load(*codes):
                started += await self._repair_page(page)
        return started

    async def _forget_unneeded_accounts(self) -> None:
        async for page in self._load(DifferenceCode.ACCOUNT_UNNEEDED):
            async with self._work.engine.begin() as connection:
                await loss_store.forget_accounts(connection, self._vpd, [item.drift.person_id for item in page])
                await difference_store.delete(connection, self._vpd, page)

    async def _load(self, *codes: DifferenceCode) -> AsyncIterator[list[Difference]]:
        after = None
        while True:
            async with self._work.reading() as connection:
                page = await difference_store.load_repairs(connection, self._vpd, self._run, codes, after, PAGE_SIZE)
            if not page:
                return
            yield page
            after = page[-1].drift

    async def _ask_operator(self, page: Sequence[Difference]) -> None:
        """Ask about accounts that someone deleted or that a similar one may be, instead of creating them again."""
        async with self._work.reading() as connection:
            rows = await people_store.load_accounts(connection, self._vpd, [item.drift.person_id for item in page])
        deleted = {item.drift.person_id for item in page if not item.drift.lms_id}
        unasked = (row for row in rows if row.person_id not in deleted or row.matched != MatchState.ASKED)
        lost = [(row, row.seen) for row in unasked if row.seen]
        searches = await search_lost_accounts(self._accounts, [account for _, account in lost])
        attempts = [
            MatchAttempt(row.person_id, row.revision, Match("ask", "account-gone"), found.lookalikes)
            for (row, _), found in zip(lost, searches, strict=True)
        ]
        await AccountLinker(self._context).save_matches(attempts)
        async with self._work.engine.begin() as connection:
            await difference_store.delete(connection, self._vpd, page)

    async def _repair_page(self, page: Sequence[Difference]) -> int:
        repairs = await self._decide(page)
        results = await self._execute(repairs)
        answered, done = [], []
        for repair in repairs:
            result = results.get(_get_target(repair.difference))
            if result is None or result.status == "unknown":
                continue
            answered.append(self._apply_result(repair.difference, result))
            if result.is_successful:
                done.append(repair)
        repaired = [repair.difference for repair in done if repair.difference.state != "undoing"]
        async with self._work.engine.begin() as connection:
            await self._queue_writes(connection, repaired)
            await difference_store.save(connection, self._vpd, answered)
            await self._record_undos(connection, [repair for repair in done if repair.difference.state == "undoing"])
        require_known(results.values())
        return len(done)

    async def _execute(self, repairs: Sequence[_Repair]) -> dict[str, OperationResult]:
        """Return the results by target. A repair that the gate holds back has none."""
        changes = {_get_target(repair.difference): repair.change for repair in repairs if repair.change}
        targets = {id(change): target for target, change in changes.items()}
        results = {_get_target(repair.difference): _APPLIED for repair in repairs if not repair.change}
        for outcome in await admit_and_execute(self._context, list(changes.values())):
            results[targets[id(outcome.change)]] = outcome.result
        return results

    async def _record_undos(self, connection: AsyncConnection, undos: Sequence[_Repair]) -> None:
        """Accept the differences that they leave, and forget the values that are back in full."""
        drifts = [undo.difference.drift for undo in undos]
        await difference_store.accept(connection, self._vpd, [(it.person_id, it.id, it.facts) for it in drifts])
        whole = [undo.found for undo in undos if undo.found.id == undo.difference.drift.id]
        await earlier_store.delete_overwritten(connection, self._vpd, whole)

    async def _decide(self, page: Sequence[Difference]) -> list[_Repair]:
        repairs = []
        async with self._work.engine.begin() as connection:
            subjects = await self._load_subjects(connection, [difference.drift for difference in page])
            for difference in page:
                subject = subjects.get(difference.drift.person_id)
                if difference.state == "undoing":
                    repair = _decide_undo(difference, subject)
                    if repair is None or repair.difference.drift.id != difference.drift.id:
                        await difference_store.delete(connection, self._vpd, [difference])
                else:
                    repair = _decide_repair(self._trust, difference, subject)
                if repair:
                    repairs.append(repair)
        return repairs

    async def _load_subjects(self, connection: AsyncConnection, drifts: Sequence[Drift]) -> dict[str, _Subject]:
        people = sorted({drift.person_id for drift in drifts})
        observed = await observed_store.load_observed_accounts(connection, self._vpd, people)
        owners = {drift.person_id for drift in drifts if drift.kind == "evidence" and drift.values}
        names: defaultdict[str, dict[str, str]] = defaultdict(dict)
        for delivery in await delivery_store.load_written_deliveries(connection, self._vpd, owners):
            names[delivery.person_id][delivery.key] = delivery.content["competence_name"]
        rows = await people_store.load_accounts(connection, self._vpd, people)
        return {
            row.person_id: _Subject(row.seen, observed.get(row.person_id), names[row.person_id])
            for row in rows
            if row.seen
        }

    async def _queue_writes(self, connection: AsyncConnection, done: Sequence[Difference]) -> None:
        """Record what the LMS lacks, so that the sync passes write it."""
        vpd = self._vpd
        drifts = [item.drift for item in done]
        people = defaultdict[str, list[str]](list)
        jobs = defaultdict[str, list[str]](list)
        for drift in drifts:
            people[drift.code].append(drift.person_id)
            if drift.code in JOB_CODES:
                jobs[drift.person_id].append(drift.reference)
        if people[DifferenceCode.ACCOUNT_MISSING]:
            await loss_store.forget_accounts(connection, vpd, people[DifferenceCode.ACCOUNT_MISSING])
        renamed = people[DifferenceCode.IDNUMBER_CHANGED]
        await account_store.apply(connection, vpd, Transition.FOUND, renamed, is_reattached=True)
        reopened = renamed + people[DifferenceCode.REHIRE_SUSPENDED]
        if reopened:
            await delivery_store.requeue_for_accounts(connection, vpd, reopened)
        await loss_store.requeue_copies(connection, vpd, [drift for drift in drifts if drift.code in COPY_CODES])
        day = self._work.clock.today()
        edited = [build_overwritten_value(it, day) for it in drifts if it.values and it.code not in EDIT_CODES]
        await earlier_store.record(connection, vpd, "repair", edited)
        await account_store.apply(connection, vpd, Transition.RESEND_JOBS, jobs)
        if self._trust.syncs_jobs:
            await self._resend_unread(connection, [item.drift for item in done if item.drift.code.treatment != "ask"])

    async def _resend_unread(self, connection: AsyncConnection, drifts: Sequence[Drift]) -> None:
        """Send again what cannot be listed, which a restore has presumably lost with everything else."""
        unread = (drift for drift in drifts if not self._has_read_jobs or drift.code is DifferenceCode.ACCOUNT_OPEN)
        people = [drift.person_id for drift in unread if drift.kind == "account"]  # a leaver's jobs are never read
        if not self._has_resent_all and any(map(_may_be_from_restore, drifts)):
            self._has_resent_all = True
            await job_store.resend_hierarchy(connection, self._vpd)
            if not self._has_read_jobs:
                people += await people_store.list_written(connection, self._vpd, only_active=True)
        await account_store.apply(connection, self._vpd, Transition.RESEND_JOBS, people)

    def _apply_result(self, difference: Difference, result: OperationResult) -> Difference:
        if difference.state == "undoing":  # it is never repaired again unasked
            return replace(difference, state="returned", run=self._run, refusal=result.code)
        if result.is_successful:
            return replace(difference, state="queued", run=self._run, refusal="")
        is_harmless = difference.drift.code in WRITE_BACK_CODES and result.code in _HARMLESS_REFUSALS
        code = result.code or "refused"
        return replace(difference, state="ignored" if is_harmless else "refused", run=self._run, refusal=code)


def _decide_repair(trust: TrustConfig, difference: Difference, subject: _Subject | None) -> _Repair | None:
    """An account that is being created again gets its copies then. The rest waits for the next round."""
    drift = difference.drift
    if subject is None:
        return _Repair(difference, None, drift) if drift.code in COPY_CODES else None
    name = subject.evidence_names.get(drift.source_key, "")
    keeps = keeps_idnumber(trust, is_imported=False) and trust.lms.stores_links
    change = decide_repair(drift, subject.written, subject.observed, name, keeps_idnumber=keeps)
    return _Repair(difference, change, drift)


def _decide_undo(difference: Difference, subject: _Subject | None) -> _Repair | None:
    """An undo builds on the person's other undos."""
    if subject is None:
        return None
    drift = difference.drift
    if subject.observed and subject.current is None:
        subject.current = merge_observed(subject.written, subject.observed)
    undo = decide_undo(drift, subject.written, subject.current, subject.evidence_names.get(drift.source_key, ""))
    if undo is None:
        return None
    remaining, change = undo
    if drift.code is DifferenceCode.ACCOUNT_CHANGED:
        subject.current = change.after
    return _Repair(replace(difference, drift=remaining), change, drift)


def _get_target(item: Difference) -> str:
    """An update sends the whole account, so only the last of a person's undos is sent."""
    is_update = (item.state, item.drift.code) == ("undoing", DifferenceCode.ACCOUNT_CHANGED)
    return item.drift.person_id if is_update else item.drift.id


def _may_be_from_restore(drift: Drift) -> bool:
    """Administrators edit accounts, jobs and dates every day. Anything else may come from a restore."""
    if drift.code is DifferenceCode.JOB_CHANGED:
        return any(value.name in ("organisation", "position") and not value.in_lms for value in drift.values)
    return drift.code not in (DifferenceCode.ACCOUNT_CHANGED, DifferenceCode.EXPIRY_CHANGED)
