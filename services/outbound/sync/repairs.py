"""Makes the repairs that have been admitted, and undoes those that an operator has taken back."""

from collections import defaultdict
from collections.abc import AsyncIterator, Sequence
from dataclasses import replace
from typing import Any, Final

from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.accounts import MatchState
from services.outbound.model.changes import Change
from services.outbound.model.drift import Difference, DifferenceCode, Drift, Run
from services.outbound.model.matches import Match, MatchAttempt
from services.outbound.rules.repairs import (
    COPY_CODES,
    EDIT_CODES,
    JOB_CODES,
    WITHDRAWAL_CODES,
    WRITE_BACK_CODES,
    decide_repair,
    decide_undo,
)
from services.outbound.rules.reversal import build_overwritten_value, merge_observed
from services.outbound.rules.training import EXPIRED_CODES
from services.outbound.store.accounts import account_store, job_store, people_store
from services.outbound.store.accounts.account_store import Transition
from services.outbound.store.go_live import earlier_store
from services.outbound.store.reconciliation import difference_store, observed_store
from services.outbound.store.to_lms import delivery_store, retry_store
from services.outbound.sync.context import SyncContext, SyncWorker
from services.outbound.sync.execute import execute, require_known
from services.outbound.sync.linking import AccountLinker
from services.outbound.sync.reader import search_lost_accounts
from shared.lms.writer_port import OperationResult

PAGE_SIZE: Final = 500
_HARMLESS_REFUSALS: Final = (*EXPIRED_CODES, "account-suspended")
"""Refusals of a write-back that leave nothing to fix. It is tried again if the account is reactivated."""
_APPLIED: Final = OperationResult("applied")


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
        async for page in self._load(DifferenceCode.ACCOUNT_UNNEEDED) if forgets_accounts else self._load():
            async with self._work.engine.begin() as connection:
                await retry_store.forget_accounts(connection, self._vpd, [item.drift.person_id for item in page])
                await difference_store.delete(connection, self._vpd, page)
        started = 0
        async for page in self._load(DifferenceCode.ACCOUNT_MISSING, DifferenceCode.ACCOUNT_DELETED):
            doubtful = [item for item in page if item.drift.lms_id or item.drift.code is DifferenceCode.ACCOUNT_DELETED]
            await self._ask_operator(doubtful)
            started += await self._repair_page([item for item in page if item not in doubtful])
        for codes in (EDIT_CODES, JOB_CODES, WITHDRAWAL_CODES, WRITE_BACK_CODES, COPY_CODES):
            async for page in self._load(*codes):
                started += await self._repair_page(page)
        return started

    async def _load(self, *codes: DifferenceCode) -> AsyncIterator[list[Difference]]:
        after = None
        while codes:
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
        decided = await self._decide(page)
        changes = {_get_target(item): change for item, change, _ in decided if change}
        results = dict(zip(changes, await execute(self._context, list(changes.values())), strict=True))
        outcomes = [(item, results[_get_target(item)] if change else _APPLIED) for item, change, _ in decided]
        known = [(item, result) for item, result in outcomes if result.status != "unknown"]
        done = [item for item, result in known if result.is_successful]
        async with self._work.engine.begin() as connection:
            await self._queue_writes(connection, [item for item in done if item.state != "undoing"])
            await difference_store.save(connection, self._vpd, [self._apply_result(*pair) for pair in known])
            undone = [item.drift for item in done if item.state == "undoing"]
            await difference_store.accept(connection, self._vpd, [(it.person_id, it.id, it.facts) for it in undone])
            whole = (old for item, _, old in decided if item.drift in undone and old.id == item.drift.id)
            values = [build_overwritten_value(drift, self._work.clock.today()) for drift in whole]
            await earlier_store.delete_overwritten(connection, self._vpd, values)
        require_known(result for _, result in outcomes)
        return len(done)

    async def _decide(self, page: Sequence[Difference]) -> list[tuple[Difference, Change[Any] | None, Drift]]:
        """Return each difference as it will be, its change, and as it was. Undoing builds on a person's other undos.

        An account that is being created again gets its copies then. The rest waits for the next round.
        """
        people = sorted({item.drift.person_id for item in page})
        async with self._work.engine.begin() as connection:
            rows = await people_store.load_accounts(connection, self._vpd, people)
            accounts = {row.person_id: row.seen for row in rows}
            observed = await observed_store.load_observed_accounts(connection, self._vpd, people)
            owners = {item.drift.person_id for item in page if item.drift.kind == "evidence" and item.drift.values}
            deliveries = await delivery_store.load_written_deliveries(connection, self._vpd, owners)
            names = {(row.person_id, row.key): row.content["competence_name"] for row in deliveries}
            decided: list[tuple[Difference, Change[Any] | None, Drift]] = []
            current = {key: merge_observed(it, observed[key]) for key, it in accounts.items() if it and key in observed}
            for item in page:
                drift, key = item.drift, item.drift.person_id
                account, name = accounts.get(key), names.get((key, drift.source_key), "")
                if item.state != "undoing":
                    if account or drift.code in COPY_CODES:
                        change = decide_repair(drift, account, observed.get(key), name) if account else None
                        decided.append((item, change, drift))
                    continue
                if undo := account and decide_undo(drift, account, current.get(key), name):
                    decided.append((replace(item, drift=undo[0]), undo[1], drift))
                    current |= {key: undo[1].after} if drift.code is DifferenceCode.ACCOUNT_CHANGED else {}
                if not undo or undo[0].id != drift.id:
                    await difference_store.delete(connection, self._vpd, [item])
        return decided

    async def _queue_writes(self, connection: AsyncConnection, done: Sequence[Difference]) -> None:
        """Record what the LMS lacks, so that the sync passes write it."""
        vpd, drifts = self._vpd, [item.drift for item in done]
        people, jobs = defaultdict[str, list[str]](list), defaultdict[str, list[str]](list)
        for drift in drifts:
            people[drift.code].append(drift.person_id)
            if drift.code in JOB_CODES:
                jobs[drift.person_id].append(drift.reference)
        if people[DifferenceCode.ACCOUNT_MISSING]:
            await retry_store.forget_accounts(connection, vpd, people[DifferenceCode.ACCOUNT_MISSING])
        renamed = people[DifferenceCode.IDNUMBER_CHANGED]
        await account_store.apply(connection, vpd, Transition.FOUND, renamed, is_reattached=True)
        if reopened := renamed + people[DifferenceCode.REHIRE_SUSPENDED]:
            await delivery_store.requeue_for_accounts(connection, vpd, reopened)
        await retry_store.requeue_copies(connection, vpd, [drift for drift in drifts if drift.code in COPY_CODES])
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


def _get_target(item: Difference) -> str:
    """An update sends the whole account, so only the last of a person's undos is sent."""
    is_update = (item.state, item.drift.code) == ("undoing", DifferenceCode.ACCOUNT_CHANGED)
    return item.drift.person_id if is_update else item.drift.id


def _may_be_from_restore(drift: Drift) -> bool:
    """Administrators edit accounts, jobs and dates every day. Anything else may come from a restore."""
    if drift.code is DifferenceCode.JOB_CHANGED:
        return any(value.name in ("organisation", "position") and not value.in_lms for value in drift.values)
    return drift.code not in (DifferenceCode.ACCOUNT_CHANGED, DifferenceCode.EXPIRY_CHANGED)
