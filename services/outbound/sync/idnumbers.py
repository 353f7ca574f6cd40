"""Writes the idnumbers that accounts show, before their other steps."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import timedelta

from services.outbound.model.changes import SiteAbilities
from services.outbound.model.keys import make_idnumber
from services.outbound.rules.accounts.account_changes import AccountDecision, decide_account
from services.outbound.rules.accounts.account_values import build_desired_account
from services.outbound.rules.accounts.idnumber_convention import IdnumberTally
from services.outbound.rules.accounts.idnumber_swaps import Renumbering, decide_releases, list_swaps
from services.outbound.rules.accounts.unused_accounts import decide_job_copies, decide_retirement, is_unused_copy
from services.outbound.store import decision_store
from services.outbound.store.accounts import convention_store, match_store
from services.outbound.store.decision_store import AuditedDecision
from services.outbound.sync.account_results import AccountRecorder
from services.outbound.sync.context import SyncWorker
from services.outbound.sync.execute import admit_and_execute, execute_known
from services.outbound.sync.takeover import TakeoverOutcome
from shared.lms.writer_port import Candidate, OperationResult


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
        changes = [decision.idnumber for decision in decisions.values() if decision.idnumber]
        results = await self._execute(changes)
        results |= await self._swap(changes, results)
        freed = await self._free_idnumbers(_list_taken(changes, results), decisions)
        results |= await self._execute(freed)
        day = self._work.clock.today()
        remaining = {person_id: decision for person_id, decision in decisions.items() if not decision.idnumber}
        outcomes: dict[str, TakeoverOutcome] = {}
        for change in changes:
            decision = decisions[change.person_id]
            result = results.get(change.person_id)
            if result is None:
                continue
            if result.is_successful and decision.row.seen:
                outcomes[change.person_id] = decision.row.seen
                remaining[change.person_id] = decision
                continue
            # A starter is still hired without the site's idnumber. It is tried again after their other steps.
            unnumbered = decide_account(self._trust, replace(decision.row, seen=change.before), SiteAbilities(), day)
            if change.key and unnumbered.steps:
                remaining[change.person_id] = unnumbered
            else:
                outcomes[change.person_id] = result
        rows = [decisions[person_id].row for person_id in outcomes]
        await AccountRecorder(self._context).record_preparations(rows, outcomes, day + timedelta(days=1))
        return remaining

    async def _execute(self, changes: Sequence[Renumbering]) -> dict[str, OperationResult]:
        """A restored site may have given an LMS ID to someone else, so an account must still be found by its key."""
        accounts = await self._context.read_accounts([change.key for change in changes if change.key])
        lms_ids = {key: account.lms_id for key, account in accounts.items()}
        found = [change for change in changes if not change.key or lms_ids.get(change.key) == change.after.lms_id]
        lost = {change.person_id for change in changes} - {change.person_id for change in found}
        results = dict.fromkeys(lost, OperationResult("rejected", "unknown-account"))
        for outcome in await admit_and_execute(self._context, found):
            results[outcome.change.person_id] = outcome.result
        return results

    async def _swap(
        self, changes: Sequence[Renumbering], results: Mapping[str, OperationResult]
    ) -> dict[str, OperationResult]:
        """Retry the changes that were only in each other's way."""
        successful = {person_id for person_id, result in results.items() if result.is_successful}
        written = [change for change in changes if change.person_id in successful]
        swaps = list_swaps(_list_taken(changes, results), written)
        await self._execute(decide_releases(swaps))
        return await self._execute(swaps)

    async def _free_idnumbers(
        self, refused: Sequence[Renumbering], decisions: Mapping[str, AccountDecision]
    ) -> list[Renumbering]:
        """Close the unused accounts that hold these idnumbers, and return the changes to try again."""
        if not refused or self._trust.is_planning:  # no plan lists a closure
            return []
        holders = await self._context.read_accounts([change.after.idnumber for change in refused if change.key])
        async with self._work.reading() as connection:
            matches = await match_store.load_matches(connection, self._vpd, [change.person_id for change in refused])
        freed = []
        for change in refused:
            other = holders.get(change.after.idnumber)
            match = matches.get(change.person_id)
            if other is None or (match and other.lms_id in match.excluded):
                continue
            row = replace(decisions[change.person_id].row, taken={})  # or it would make do without the other's login
            desired, _ = build_desired_account(self._trust, row, self._work.clock.today())
            is_unused = is_unused_copy(other, desired, change.after.idnumber)
            if is_unused and await self._retire(other, change):
                freed.append(change)
        return freed

    async def _retire(self, other: Candidate, change: Renumbering) -> bool:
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


def _list_taken(changes: Sequence[Renumbering], results: Mapping[str, OperationResult]) -> list[Renumbering]:
    taken = {person_id for person_id, result in results.items() if result.code == "idnumber-taken"}
    return [change for change in changes if change.person_id in taken]
