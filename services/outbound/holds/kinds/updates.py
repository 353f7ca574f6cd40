"""The holds for mass updates. Each field of an account or job is a change of its own."""

from abc import ABC, abstractmethod
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from services.outbound.holds.kinds.base import HoldSource
from services.outbound.model.changes import Change, SiteAbilities
from services.outbound.model.holds import ALL_GROUPS, HeldChange, Limits, Verdict
from services.outbound.model.jobs import JobMove, JobsRow
from services.outbound.rules.accounts.account_changes import decide_account
from services.outbound.rules.accounts.idnumbers import propose_idnumber
from services.outbound.rules.holds.dependencies import is_reviewed
from services.outbound.rules.holds.job_questions import QUESTION_GROUPS, is_still_asked, list_waiting_removals
from services.outbound.rules.holds.updates import compute_update_limit
from services.outbound.rules.jobs.job_changes import decide_jobs, list_desired_jobs
from services.outbound.rules.jobs.job_moves import note_moves
from services.outbound.store.accounts import account_store, job_store, people_store
from services.outbound.store.accounts.account_store import Transition
from services.outbound.store.holds import suspension_store, update_store

PAGE_SIZE: Final = 1_000


class Updates(HoldSource, ABC):
    """Decides everyone who is pending, so that a limit applies to the whole night before its first batch."""

    async def propose(self, stored: Mapping[str, HeldChange]) -> Iterable[HeldChange]:
        held_people = {change.person_id for change in stored.values()}
        people = await self._list_people(held_people)
        unsettled_people = held_people.difference(people)
        unsettled = [change for change in stored.values() if change.person_id in unsettled_people]
        proposed = [replace(change, state="unsettled", group=change.subject) for change in unsettled]
        for first in range(0, len(people), PAGE_SIZE):
            for step in await self._decide_without_holds(people[first : first + PAGE_SIZE]):
                proposed += [item.change for item in step.depends_on if item.kind is self.kind]
        return proposed

    async def compute_limits(self, wanted: Mapping[str, int]) -> Limits:
        accounts = await suspension_store.count_active(self.connection, self.vpd)
        groups = wanted.keys() - {ALL_GROUPS}
        return {group: compute_update_limit(self.trust.surges, group, accounts) for group in groups}

    async def _list_people(self, held_people: set[str]) -> list[str]:
        return await update_store.list_people(self.connection, self.trust, self.kind, held_people, self.today)

    @abstractmethod
    async def _decide_without_holds(self, people: Sequence[str]) -> Sequence[Change[Any]]:
        """Return these people's changes as they would be if nothing were on hold."""


class AccountUpdates(Updates):
    """Updates of names, addresses, logins, idnumbers and profile fields."""

    async def follow_decision(self, verdict: Verdict, changes: Sequence[HeldChange]) -> None:
        if verdict == "approve":
            people = [change.person_id for change in changes]
            await account_store.apply(self.connection, self.vpd, Transition.REQUEUE, people)

    async def _decide_without_holds(self, people: Sequence[str]) -> Sequence[Change[Any]]:
        steps: list[Change[Any]] = []
        for row in await people_store.load_accounts(self.connection, self.vpd, people):
            unheld = replace(row, held_updates={}, reviewed_until=None)
            steps += decide_account(self.trust, unheld, SiteAbilities(), self.today).steps
            renumbering = propose_idnumber(self.trust, row, self.today)
            if renumbering:
                steps.append(renumbering)
        return steps


class JobUpdates(Updates):
    """Updates and removals of job assignments."""

    _moves: Sequence[JobMove] = ()

    async def propose(self, stored: Mapping[str, HeldChange]) -> Iterable[HeldChange]:
        self._moves = await job_store.load_all_moves(self.connection, self.trust)
        proposed = list(await super().propose(stored))
        questions = [change for change in stored.values() if change.subject in QUESTION_GROUPS]
        if not (questions and self.trust.syncs_jobs):
            return proposed
        people = await self._load_people([item.person_id for item in questions])
        rows = {row.person_id: row for row in people}
        asked = []
        for question in questions:
            row = rows.get(question.person_id)
            if row and is_still_asked(question, row, list_desired_jobs(self.trust, row)):
                asked.append(replace(question, group=question.subject))
        # Releasing a removal that waits for an answer would queue the person again and again.
        waiting = set()
        for question in asked:
            waiting.update(list_waiting_removals(question, rows[question.person_id]))
        return [change for change in proposed if change.key not in waiting] + asked

    async def follow_decision(self, verdict: Verdict, changes: Sequence[HeldChange]) -> None:
        people = [change.person_id for change in changes if change.subject in QUESTION_GROUPS]
        await account_store.apply(self.connection, self.vpd, Transition.REQUEUE_JOBS, people)

    async def release(self, changes: Sequence[HeldChange]) -> None:
        await super().release(changes)
        people = {change.person_id for change in changes}
        claimants = {move.claimant_id for move in self._moves if move.holder_id in people}
        await account_store.apply(self.connection, self.vpd, Transition.REQUEUE_JOBS, people | claimants)

    async def forget(self, changes: Sequence[HeldChange]) -> None:
        """Resume those who have waited for a job, which may have gone with its holder's account."""
        jobs = {change.own_key.partition("/")[0] for change in changes if change.state != "approved"}
        await account_store.requeue_dependents(self.connection, self.vpd, sorted(jobs))

    async def _list_people(self, held_people: set[str]) -> list[str]:
        """Add those who lose a job to someone else. They may have no news of their own."""
        holders = {move.holder_id for move in self._moves if move.is_due}
        rows = await self._load_people(sorted(holders))
        unreviewed = {row.person_id for row in rows if not is_reviewed(row.reviewed_until, self.today)}
        return sorted(unreviewed.union(await super()._list_people(held_people)))

    async def _load_people(self, people: Sequence[str]) -> list[JobsRow]:
        if not people:
            return []
        rows = await job_store.load_people(self.connection, self.trust, people)
        return note_moves(rows, self._moves)

    async def _decide_without_holds(self, people: Sequence[str]) -> Sequence[Change[Any]]:
        if not self.trust.syncs_jobs:
            return []
        rows = await self._load_people(people)
        # Until a claimant takes a job, its holder's own pass goes on updating it.
        holders = [replace(row, reassigned=()) for row in rows if row.reassigned]
        return [*await self._decide_jobs(holders), *await self._decide_jobs(rows)]

    async def _decide_jobs(self, rows: Sequence[JobsRow]) -> list[Change[Any]]:
        if not rows:
            return []
        desired = {row.person_id: list_desired_jobs(self.trust, row) for row in rows}
        references = await job_store.load_references(self.connection, self.trust, rows, desired, self.today)
        changes: list[Change[Any]] = []
        for row in rows:
            unheld = replace(row, held_updates={}, reviewed_until=None)
            changes += decide_jobs(unheld, desired[row.person_id], references, self.today)
        return changes
