"""One sync pass over a trust's hierarchies and job assignments, organisations and positions first."""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace

from services.outbound.model.changes import Change
from services.outbound.model.jobs import HierarchyRow, JobHolder, JobReferences, JobsRow
from services.outbound.model.keys import make_idnumber
from services.outbound.rules.jobs import (
    decide_hierarchy,
    decide_jobs,
    is_released,
    list_desired_jobs,
    pair_existing_jobs,
    record_jobs,
)
from services.outbound.rules.uncleared import compare_values, keeps_old_values, list_job_values
from services.outbound.store.accounts import account_store, job_store
from services.outbound.store.accounts.account_store import Transition
from services.outbound.store.to_lms import retry_store
from services.outbound.store.to_lms.retry_store import RefusalRetrier
from services.outbound.sync.context import SyncContext, SyncWorker
from services.outbound.sync.execute import execute, execute_known, require_known
from shared.lms.linking_port import ExistingJob
from shared.lms.writer_port import JobAssignment, OperationResult, SupportsDeferredResults

DesiredJobs = Mapping[str, Mapping[str, JobAssignment]]


class JobSync(SyncWorker):
    """Brings one trust's hierarchies and job assignments to their desired state."""

    def __init__(self, context: SyncContext) -> None:
        super().__init__(context)
        self._followers = RefusalRetrier(self._vpd, "jobs", self._site.jobs)

    async def run(self) -> int:
        """Sync a batch of hierarchy items, or of people if no items are pending, and return the count."""
        async with self._work.reading() as connection:
            items = await job_store.load_pending_items(connection, self._trust)
            people = [] if items else await job_store.load_pending_people(connection, self._trust)
        if items:
            await self._sync_items(items)
        if people:
            await self._sync_people(people)
        return len(items) + len(people)

    async def _sync_items(self, rows: Sequence[HierarchyRow]) -> None:
        parents = {f"organisation/{make_idnumber(self._vpd, row.event.parent)}" for row in rows if row.event.parent}
        async with self._work.reading() as connection:
            existing = await job_store.find_existing_items(connection, self._vpd, parents)
        changes = decide_hierarchy(self._trust, rows, existing)
        results = await execute(self._context, changes)
        outcomes = {
            (item.after.kind, item.key): (item.after, result) for item, result in zip(changes, results, strict=True)
        }
        updates = []
        async with self._work.unit() as uow:
            for row in rows:
                item, result = outcomes.get((row.event.kind, row.event.key), (row.seen, OperationResult("applied")))
                if result.is_successful:
                    updates.append((row, item if row.event.active else None, ""))
                elif result.status == "rejected":
                    subject, code = f"{row.event.kind} {row.event.key}", result.code or "refused"
                    retry_store.publish_refusal(uow, self._vpd, subject, row.event.revision, code, row.refused)
                    updates.append((row, None, code))
            await job_store.save_item_results(uow.connection, self._vpd, updates)
        require_known(results)

    async def _sync_people(self, batch: Sequence[JobsRow]) -> None:
        rows = {row.person_id: row for row in batch}
        desired = {key: list_desired_jobs(self._trust, row) for key, row in rows.items()}
        async with self._work.reading() as connection:
            references = await job_store.load_references(connection, self._vpd, desired.values())
        changes, adoptable = await decide_after_reading(self._context, batch, desired, references)
        puts = [change for change in changes if change.operation == "put_job_assignment"]
        claims = {put.key: rows[put.person_id] for put in sorted(puts, key=lambda put: rows[put.person_id].file_no)}
        # Someone else holds a job in the LMS when ESR has corrected the assignment's person.
        new = {key: row.person_id for key, row in claims.items() if key not in row.jobs}
        async with self._work.reading() as connection:
            others = await job_store.find_other_holders(connection, self._vpd, new) if new else []
        if releasable := [holder for holder in others if is_released(holder, claims)]:
            await self._release_jobs(releasable)
            return
        held_keys = {holder.job.idnumber for holder in others}
        contested = held_keys | {put.key for put in puts if claims[put.key].person_id != put.person_id}
        puts = [put for put in puts if claims[put.key].person_id == put.person_id and put.key not in held_keys]
        # A job that refuses the bridge's idnumber has gone, so the desired one is added.
        renames = [
            Change(put.person_id, "adopt_jobs", (job.lms_id, put.key), job, put.key, "link")
            for put in puts
            if (job := adoptable.get((put.person_id, put.key)))
        ]
        await execute_known(self._context, renames)
        changes = puts + [change for change in changes if change.operation == "remove_job_assignment"]
        results = await execute(self._context, changes)
        await self._record(rows, desired, list(zip(changes, results, strict=True)), contested)
        require_known(results)

    async def _release_jobs(self, holders: Sequence[JobHolder]) -> None:
        changes = [
            Change(item.person_id, "remove_job_assignment", item.job, item.job, item.job.idnumber) for item in holders
        ]
        results, removed = await execute(self._context, changes), defaultdict(list)
        for change, result in zip(changes, results, strict=True):
            if result.status != "unknown":
                removed[change.person_id].append(change.key)
        async with self._work.engine.begin() as connection:
            await account_store.apply(connection, self._vpd, Transition.LOSE_JOBS, removed)
        require_known(results)

    async def _record(
        self,
        rows: Mapping[str, JobsRow],
        desired: DesiredJobs,
        outcomes: Sequence[tuple[Change[JobAssignment], OperationResult]],
        contested: Collection[str],
    ) -> None:
        day, by_person = self._work.clock.today(), defaultdict(list)
        for change, result in outcomes:
            by_person[change.person_id].append((change, result))
        updates = [record_jobs(row, desired[key], by_person[key], contested) for key, row in rows.items()]
        async with self._work.unit() as uow:
            for item in (item for item in updates if item.refused):
                subject, earlier = f"jobs of {item.person_id}", rows[item.person_id].refused
                retry_store.publish_refusal(uow, self._vpd, subject, item.revision, item.refused, earlier)
            await job_store.save_job_results(uow.connection, self._vpd, updates)
            resolved = [rows[item.person_id].refused for item in updates if item.moved and not item.refused]
            await self._followers.retry_resolved(uow.connection, resolved, day)
            if keeps_old_values(self._site.jobs, "jobs"):
                # It compares the desired job, because a reference that is only missing for now has not been cleared.
                values = [
                    (put.person_id, list_job_values(put.before), list_job_values(desired[put.person_id][put.key]))
                    for put, result in outcomes
                    if result.is_successful and put.operation == "put_job_assignment"
                ]
                uncleared = compare_values(values, day)
                await account_store.apply(uow.connection, self._vpd, Transition.NOTE_UNCLEARED, uncleared)


async def decide_after_reading(
    context: SyncContext, rows: Sequence[JobsRow], desired: DesiredJobs, references: JobReferences
) -> tuple[list[Change[JobAssignment]], dict[tuple[str, str], ExistingJob]]:
    """Return the changes, knowing the jobs that they overwrite, and the jobs to take over by person and idnumber.

    Once the bridge has written a job for someone, their other jobs are left alone. An import's jobs may be out of date.
    """
    driver: object = context.site.jobs
    changes = {row.person_id: decide_jobs(row, desired[row.person_id], references) for row in rows}
    sought = {
        make_idnumber(context.trust.vpd, row.person_id): row
        for row in rows
        for change in changes[row.person_id]
        if (row.is_linked and not row.jobs) or (change.before and not isinstance(driver, SupportsDeferredResults))
    }
    adoptable, today = dict[tuple[str, str], ExistingJob](), context.work.clock.today().isoformat()
    for key, jobs in ((sought and await context.read_jobs(list(sought))) or {}).items():
        person_id, row = sought[key].person_id, replace(sought[key], existing={it.job.idnumber: it for it in jobs})
        changes[person_id] = decide_jobs(row, desired[person_id], references)
        pairs = {} if row.jobs else pair_existing_jobs(row.person, desired[person_id], jobs, today)
        adoptable |= {(person_id, idnumber): existing for idnumber, existing in pairs.items()}
    return [change for own in changes.values() for change in own], adoptable
