"""Writes the idnumbers that accounts show, before their other steps."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date, timedelta

from services.outbound.model.changes import SiteAbilities
from services.outbound.model.keys import make_idnumber
from services.outbound.rules.accounts.account_changes import AccountDecision, decide_account
from services.outbound.rules.accounts.account_values import build_desired_account
from services.outbound.rules.accounts.idnumber_convention import IdnumberTally
from services.outbound.rules.accounts.idnumber_swaps import Renumbering, decide_releases, list_swaps
from services.outbound.rules.accounts.idnumbers import gives_site_idnumber
from services.outbound.rules.accounts.unused_accounts import decide_job_copies, decide_retirement, is_unused_copy
from services.outbound.store import decision_store
from services.outbound.store.accounts import convention_store, match_store
from services.outbound.store.decision_store import AuditedDecision
from services.outbound.sync.account_results import AccountRecorder
from services.outbound.sync.context import SyncWorker
from services.outbound.sync.execute import admit_and_execute, execute_known
from services.outbound.sync.takeover import TakeoverOutcome
from shared.lms.writer_port import Candidate, OperationResult


@dataclass(slots=True)
class _Attempt:
    """One person's change of idnumber, with the LMS's latest answer."""

    decision: AccountDecision
    change: Renumbering
    result: OperationResult | None = None
    """None if the change has just been put on hold."""

    @property
    def person_id(self) -> str:
        return self.change.person_id

    @property
    def is_written(self) -> bool:
        return self.result is not None and self.result.is_successful

    @property
    def is_idnumber_taken(self) -> bool:
        return self.result is not None and self.result.code == "idnumber-taken"


@dataclass(frozen=True, slots=True)
class _Sequel:
    """What follows an attempt. With neither field, the account stays pending."""

    to_record: TakeoverOutcome | None = None
    to_continue: AccountDecision | None = None


class IdnumberWriter(SyncWorker):
    """Keeps one trust's convention up to date, and writes its accounts' idnumbers."""

    async def update_convention(self) -> IdnumberTally:
        """Find the convention again, and return what it rests on."""
        async with self._work.engine.begin() as connection:
            tally = await convention_store.count_idnumbers(connection, self._trust)
            convention = tally.find_convention(make_idnumber(self._vpd, ""))
            await convention_store.save_convention(connection, self._vpd, convention)
        return tally

    async def write(self, decisions: Mapping[str, AccountDecision]) -> dict[str, AccountDecision]:
        """Return the decisions that can go on. One whose change has just been put on hold stays pending."""
        attempts = [_Attempt(decision, decision.idnumber) for decision in decisions.values() if decision.idnumber]
        await self._make_attempts(attempts)
        await self._retry_swaps(attempts)
        await self._retry_freed(attempts)
        continuing = await self._finish_attempts(attempts)
        unaffected = [decision for decision in decisions.values() if not decision.idnumber]
        return {decision.row.person_id: decision for decision in unaffected + continuing}

    async def _make_attempts(self, attempts: Sequence[_Attempt]) -> None:
        """Send the changes, and note each answer. A retry that is put on hold keeps its earlier answer."""
        results = await self._execute_changes([attempt.change for attempt in attempts])
        for attempt in attempts:
            if attempt.person_id in results:
                attempt.result = results[attempt.person_id]

    async def _execute_changes(self, changes: Sequence[Renumbering]) -> dict[str, OperationResult]:
        """Return each person's result, unless their change is put on hold."""
        lost = await self._find_lost_accounts(changes)
        results = dict.fromkeys(lost, OperationResult("rejected", "unknown-account"))
        found = [change for change in changes if change.person_id not in lost]
        for outcome in await admit_and_execute(self._context, found):
            results[outcome.change.person_id] = outcome.result
        return results

    async def _find_lost_accounts(self, changes: Sequence[Renumbering]) -> set[str]:
        """Return the people whose key no longer finds their account: a restored site may have reused its LMS ID."""
        to_check = [change for change in changes if gives_site_idnumber(change)]
        accounts = await self._context.read_accounts([change.key for change in to_check])
        lost = set()
        for change in to_check:
            account = accounts.get(change.key)
            if account is None or account.lms_id != change.after.lms_id:
                lost.add(change.person_id)
        return lost

    async def _retry_swaps(self, attempts: Sequence[_Attempt]) -> None:
        """Retry the changes that were only in each other's way."""
        refused = [attempt.change for attempt in attempts if attempt.is_idnumber_taken]
        written = [attempt.change for attempt in attempts if attempt.is_written]
        swaps = list_swaps(refused, written)
        await self._execute_changes(decide_releases(swaps))
        people = {change.person_id for change in swaps}
        await self._make_attempts([attempt for attempt in attempts if attempt.person_id in people])

    async def _retry_freed(self, attempts: Sequence[_Attempt]) -> None:
        """Close the unused accounts that hold refused idnumbers, and retry those changes."""
        refused = [attempt for attempt in attempts if attempt.is_idnumber_taken]
        if not refused or self._trust.is_planning:  # no plan lists a closure
            return
        wanted = [attempt.change.after.idnumber for attempt in refused if gives_site_idnumber(attempt.change)]
        holders = await self._context.read_accounts(wanted)
        async with self._work.reading() as connection:
            matches = await match_store.load_matches(connection, self._vpd, [attempt.person_id for attempt in refused])
        freed = []
        for attempt in refused:
            holder = holders.get(attempt.change.after.idnumber)
            match = matches.get(attempt.person_id)
            if holder is None or (match and holder.lms_id in match.excluded):
                continue
            if self._is_unused_copy(holder, attempt) and await self._retire_account(holder, attempt.change):
                freed.append(attempt)
        await self._make_attempts(freed)

    def _is_unused_copy(self, holder: Candidate, attempt: _Attempt) -> bool:
        row = replace(attempt.decision.row, taken={})  # or it would make do without the holder's login
        desired, _ = build_desired_account(self._trust, row, self._work.clock.today())
        return is_unused_copy(holder, desired, attempt.change.after.idnumber)

    async def _retire_account(self, other: Candidate, change: Renumbering) -> bool:
        person_id = change.person_id
        listed = await self._context.read_jobs([other.idnumber]) or {}
        jobs = listed.get(other.idnumber, [])
        copies = await execute_known(self._context, decide_job_copies(person_id, jobs, change.after.lms_id))
        if not all(outcome.result.is_successful for outcome in copies):
            return False
        details = {"lms_id": other.lms_id}
        decision = AuditedDecision(person_id, "close second account", "rule", "it has never been used", details)
        async with self._work.engine.begin() as connection:
            await decision_store.record_decision(connection, self._vpd, decision, self._work.clock.now())
        await execute_known(self._context, decide_retirement(person_id, other, jobs, change.after.lms_id))
        return True

    async def _finish_attempts(self, attempts: Sequence[_Attempt]) -> list[AccountDecision]:
        """Record what became of the attempts, and return the decisions that can go on."""
        day = self._work.clock.today()
        rows = []
        outcomes = {}
        continuing = []
        for attempt in attempts:
            sequel = self._decide_sequel(attempt, day)
            if sequel.to_record is not None:
                rows.append(attempt.decision.row)
                outcomes[attempt.person_id] = sequel.to_record
            if sequel.to_continue is not None:
                continuing.append(sequel.to_continue)
        await AccountRecorder(self._context).record_preparations(rows, outcomes, retry_on=day + timedelta(days=1))
        return continuing

    def _decide_sequel(self, attempt: _Attempt, day: date) -> _Sequel:
        row = attempt.decision.row
        if attempt.result is None:
            return _Sequel()
        if attempt.is_written and row.seen:
            return _Sequel(to_record=row.seen, to_continue=attempt.decision)
        if gives_site_idnumber(attempt.change):
            # A starter is still hired without the site's idnumber. It is tried again after their other steps.
            unnumbered = replace(row, seen=attempt.change.before)
            decision = decide_account(self._trust, unnumbered, SiteAbilities(), day)
            if decision.steps:
                return _Sequel(to_continue=decision)
        return _Sequel(to_record=attempt.result)
