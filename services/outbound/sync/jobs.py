"""One sync pass over a trust's hierarchies and job assignments, organisations and positions first."""

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import chain

from services.outbound.holds.gate import admit
from services.outbound.model.changes import Change, Outcome
from services.outbound.model.jobs import HierarchyRow, JobMove, JobsRow, ManagerObstacle
from services.outbound.model.keys import make_idnumber
from services.outbound.model.limits import NoLimit
from services.outbound.rules.accounts.uncleared import compare_values, keeps_old_values, list_job_values
from services.outbound.rules.jobs.hierarchy import decide_hierarchy
from services.outbound.rules.jobs.job_adoption import find_targets, list_adopted
from services.outbound.rules.jobs.job_changes import (
    JobChange,
    decide_jobs,
    list_desired_jobs,
    note_obstacles,
    record_jobs,
)
from services.outbound.rules.jobs.job_moves import note_moves
from services.outbound.store.accounts import account_store, job_store
from services.outbound.store.accounts.account_store import Transition
from services.outbound.store.to_lms import refusal_store
from services.outbound.store.to_lms.retry_store import RefusalRetrier
from services.outbound.sync.context import SyncContext, SyncWorker
from services.outbound.sync.execute import admit_and_execute, execute, execute_known, require_known
from shared.db.unit_of_work import UnitOfWork
from shared.lms.linking_port import ExistingJob
from shared.lms.writer_port import JobAssignment, SupportsDeferredResults

DesiredJobs = Mapping[str, Mapping[str, JobAssignment]]


@dataclass(frozen=True, slots=True)
class JobDecision:
    """The changes to some people's jobs, and the existing jobs that they take over, by person ID and idnumber."""

    desired: DesiredJobs
    changes: list[JobChange]
    adoptable: dict[tuple[str, str], ExistingJob]
    obstacles: Mapping[str, ManagerObstacle]


class JobSync(SyncWorker):
    """Brings one trust's hierarchies and job assignments to their desired state."""

    def __init__(self, context: SyncContext) -> None:
        super().__init__(context)
        self._retrier = RefusalRetrier(self._vpd, "jobs", self._site.jobs)

    async def run(self) -> int:
        """Sync a batch of hierarchy items, or of people if no items are pending, and return the count."""
        async with self._work.reading() as connection:
            items = await job_store.load_pending_items(connection, self._trust)
            people = [] if items else await job_store.load_pending_people(connection, self._trust)
        if items:
            await self._sync_items(items)
        if people and not await self._context.keep_accounts_open():  # leavers may have arrived during this pass
            await self._sync_people(people)
        return len(items) + len(people)

    async def _sync_items(self, rows: Sequence[HierarchyRow]) -> None:
        parents = {f"organisation/{make_idnumber(self._vpd, row.event.parent)}" for row in rows if row.event.parent}
        async with self._work.reading() as connection:
            existing = await job_store.find_existing_items(connection, self._vpd, parents)
        changes = decide_hierarchy(self._trust, rows, existing)
        outcomes = await admit_and_execute(self._context, changes)
        by_item = {(outcome.change.after.kind, outcome.change.key): outcome for outcome in outcomes}
        updates = []
        async with self._work.unit() as uow:
            for row in rows:
                event = row.event
                outcome = by_item.get((event.kind, event.key))
                if outcome is None:
                    updates.append((row, row.seen if event.active else None, ""))
                elif outcome.result.is_successful:
                    updates.append((row, outcome.change.after, ""))
                elif outcome.result.status == "rejected":
                    subject = f"{event.kind} {event.key}"
                    code = outcome.result.code or "refused"
                    refusal_store.publish_refusal(uow, self._vpd, subject, event.revision, code, row.refused)
                    updates.append((row, None, code))
            await job_store.save_item_results(uow.connection, self._vpd, updates)
        require_known(outcome.result for outcome in outcomes)

    async def _sync_people(self, batch: Sequence[JobsRow]) -> None:
        async with self._work.reading() as connection:
            moves = await job_store.load_moves(connection, self._trust, batch)
        releases = await decide_releases(self._context, moves)
        if not releases:
            await self._write_jobs(note_moves(batch, moves))
        elif await self._release_jobs(releases):
            # The claimants go next, or a holder whose own news is late could take the job back.
            await self._sync_people(await self._reload(batch))

    async def _reload(self, batch: Sequence[JobsRow]) -> list[JobsRow]:
        """Return the batch as it is now, without those who have news. Their file may still be arriving."""
        revisions = {row.person_id: row.revision for row in batch}
        async with self._work.reading() as connection:
            rows = await job_store.load_people(connection, self._trust, list(revisions))
        return [row for row in rows if row.revision == revisions[row.person_id]]

    async def _write_jobs(self, batch: Sequence[JobsRow]) -> None:
        rows = {row.person_id: row for row in batch}
        decision = await decide_after_reading(self._context, batch)
        puts = [change for change in decision.changes if change.operation == "put_job_assignment"]
        removals = [change for change in decision.changes if change.operation == "remove_job_assignment"]
        claims = _choose_claimants(puts, rows)
        contested = {put.key for put in puts if claims[put.key].person_id != put.person_id}
        for row in batch:
            contested.update(row.awaited)
        puts = [put for put in puts if claims[put.key].person_id == put.person_id]
        admitted = await admit(self._context.holds, puts + removals)
        if admitted.waiting:
            return  # the next pass decides the batch without what is now on hold
        await self._adopt_jobs(puts, decision)
        outcomes = await execute(self._context, admitted)
        await self._record(rows, decision, outcomes, contested)
        require_known(outcome.result for outcome in outcomes)

    async def _adopt_jobs(self, puts: Sequence[JobChange], decision: JobDecision) -> None:
        """A job that refuses the bridge's idnumber has gone, so the desired one is then added."""
        renames = []
        for put in puts:
            job = decision.adoptable.get((put.person_id, put.key))
            if job:
                rename = (job.lms_id, put.key)
                renames.append(Change(put.person_id, "adopt_jobs", rename, NoLimit.LINK, job, put.key, "link"))
        await execute_known(self._context, renames)

    async def _release_jobs(self, changes: Sequence[JobChange]) -> bool:
        """Take jobs from their holders, and return whether the gate admitted any."""
        outcomes = await admit_and_execute(self._context, changes)
        removed = defaultdict(list)
        for outcome in outcomes:
            if outcome.result.status != "unknown":
                removed[outcome.change.person_id].append(outcome.change.key)
        async with self._work.engine.begin() as connection:
            await account_store.apply(connection, self._vpd, Transition.LOSE_JOBS, removed)
        require_known(outcome.result for outcome in outcomes)
        return bool(outcomes)

    async def _record(
        self,
        rows: Mapping[str, JobsRow],
        decision: JobDecision,
        outcomes: Sequence[Outcome[JobChange]],
        contested: Collection[str],
    ) -> None:
        by_person = defaultdict(list)
        for outcome in outcomes:
            by_person[outcome.change.person_id].append(outcome)
        desired = decision.desired
        results = []
        for person_id, row in rows.items():
            result = record_jobs(row, desired[person_id], by_person[person_id], contested)
            obstacles = [decision.obstacles[key] for key in desired[person_id] if key in decision.obstacles]
            results.append(note_obstacles(self._trust, row, result, obstacles))
        resolved_codes = []
        async with self._work.unit() as uow:
            for result in results:
                earlier = rows[result.person_id].refused
                if result.refused:
                    subject = f"jobs of {result.person_id}"
                    refusal_store.publish_refusal(uow, self._vpd, subject, result.revision, result.refused, earlier)
                elif result.moved:
                    resolved_codes.append(earlier)
            await job_store.save_job_results(uow.connection, self._vpd, results)
            await self._retrier.retry_resolved(uow.connection, resolved_codes, self._work.clock.today())
            await self._note_uncleared_values(uow, desired, outcomes)

    async def _note_uncleared_values(
        self, uow: UnitOfWork, desired: DesiredJobs, outcomes: Sequence[Outcome[JobChange]]
    ) -> None:
        """A reference that is only missing for now has not been cleared, nor has a value that is on hold."""
        if not keeps_old_values(self._site.jobs, "jobs"):
            return
        values = []
        for outcome in outcomes:
            put = outcome.change
            if outcome.result.is_successful and put.operation == "put_job_assignment":
                wanted = list_job_values(desired[put.person_id].get(put.key, put.written))
                after = {name: value or wanted[name] for name, value in list_job_values(put.written).items()}
                values.append((put.person_id, list_job_values(put.before), after))
        uncleared = compare_values(values, self._work.clock.today())
        await account_store.apply(uow.connection, self._vpd, Transition.NOTE_UNCLEARED, uncleared)


async def decide_releases(
    context: SyncContext, moves: Sequence[JobMove], *, is_forecast: bool = False
) -> list[JobChange]:
    """Return the removals that free these jobs for their claimants, apart from those that are on hold."""
    due = [move for move in moves if move.is_due]
    if not due:
        return []
    async with context.work.reading() as connection:
        holders = await job_store.load_people(connection, context.trust, [move.holder_id for move in due])
    decision = await decide_after_reading(context, note_moves(holders, due), is_forecast=is_forecast)
    keys = {move.key for move in due}
    return [change for change in decision.changes if change.operation == "remove_job_assignment" and change.key in keys]


async def decide_after_reading(
    context: SyncContext, rows: Sequence[JobsRow], *, is_forecast: bool = False
) -> JobDecision:
    """Decide these people's jobs, knowing what each change would overwrite or take over."""
    trust = context.trust
    today = context.work.clock.today()
    desired = {row.person_id: list_desired_jobs(trust, row) for row in rows}
    async with context.work.reading() as connection:
        references = await job_store.load_references(connection, trust, rows, desired, today, is_forecast=is_forecast)
    changes = {row.person_id: decide_jobs(row, desired[row.person_id], references, today) for row in rows}
    sought = {make_idnumber(trust.vpd, row.person_id): row for row in rows if changes[row.person_id]}
    listed = await context.read_jobs(list(sought)) if sought else None
    driver: object = context.site.jobs
    may_be_stale = isinstance(driver, SupportsDeferredResults)  # an import may not have run yet
    adoptable: dict[tuple[str, str], ExistingJob] = {}
    teams = await _count_written_teams(context, sought.values(), desired) if listed else {}
    for account, jobs in (listed or {}).items():
        person_id = sought[account].person_id
        row = find_targets(trust, sought[account], desired[person_id], jobs, today.isoformat())
        row = replace(row, written_teams=teams)
        if not may_be_stale:
            existing = {found.job.idnumber: found for found in jobs}
            row = replace(row, existing=existing, lost=row.jobs.keys() - existing.keys() - row.targets.keys())
        changes[person_id] = decide_jobs(row, desired[person_id], references, today)
        adoptable |= {(person_id, idnumber): existing for idnumber, existing in list_adopted(row).items()}
    return JobDecision(desired, list(chain.from_iterable(changes.values())), adoptable, references.obstacles)


async def _count_written_teams(
    context: SyncContext, rows: Iterable[JobsRow], desired: DesiredJobs
) -> Mapping[str, int]:
    """Count the bridge's own teams of the jobs that are to go, including those whose removal is on hold."""
    removed = []
    for row in rows:
        removed += [key for key in row.jobs if key not in desired[row.person_id]]
    if not removed:
        return {}
    async with context.work.reading() as connection:
        return await job_store.count_teams(connection, context.trust.vpd, removed)


def _choose_claimants(puts: Sequence[JobChange], rows: Mapping[str, JobsRow]) -> dict[str, JobsRow]:
    """Return who has the newest claim to each job."""
    claims: dict[str, JobsRow] = {}
    for put in puts:
        row = rows[put.person_id]
        if row.file_no >= claims.get(put.key, row).file_no:
            claims[put.key] = row
    return claims
