"""One sync pass over a trust's hierarchies and job assignments, organisations and positions first.

A job's references must exist in the LMS. A job whose manager, organisation or position is missing is sent without it,
and is sent again once it exists.
"""

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Final

from services.outbound.accounts import uncleared
from services.outbound.desired_state import desired_hierarchy_item, desired_jobs, ended_jobs
from services.outbound.jobs import pending as due_jobs
from services.outbound.jobs.existing import AdoptableJobs, find_adoptable_jobs, record_earlier_jobs
from services.outbound.jobs.pending import HierarchyRow, JobHolder, JobsResult, JobsRow, ManagerJobs
from services.outbound.lms import refusals
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import LmsBusyError
from shared.lms.linking_port import SupportsJobAdoption
from shared.lms.writer_port import HierarchyItem, JobAssignment, Jobs, OperationResult

_ENDED_STATES: Final = ("leaver", "out_of_scope", "unknown")
_NOTHING_TO_DO: Final = OperationResult("applied")


class JobSync:
    """Synchronises one trust's hierarchies and job assignments with their desired state."""

    def __init__(self, work: UnitOfWorkFactory, trust: TrustConfig, jobs: Jobs) -> None:
        self._work = work
        self._trust = trust
        self._jobs = jobs
        self._followers = refusals.RefusalRetrier(trust.vpd, "jobs", jobs)

    async def run(self) -> int:
        """Sync a batch of hierarchy items, or of people if no items are pending, and return the count."""
        async with self._work.reading() as connection:
            items = await due_jobs.load_pending_items(connection, self._trust)
            people = [] if items else await due_jobs.load_pending_people(connection, self._trust)
        if items:
            await self._sync_items(items)
        if people:
            await self._sync_people(people)
        return len(items) + len(people)

    async def _sync_items(self, rows: Sequence[HierarchyRow]) -> None:
        desired = await self._desired_items(rows)
        sending = _sort_parents_first([(row, item) for row, item in desired if item is not None and item != row.seen])
        results = await self._jobs.put_hierarchy([item for _, item in sending]) if sending else []
        by_row = {id(row): result for (row, _), result in zip(sending, results, strict=True)}
        updates = []
        async with self._work.unit() as uow:
            for row, item in desired:
                result = by_row.get(id(row), _NOTHING_TO_DO)
                code = "" if result.is_successful else result.code or "refused"
                if result.status == "rejected":
                    subject = f"{row.event.kind} {row.event.key}"
                    refusals.publish_refusal(uow, self._trust.vpd, subject, row.event.revision, code, row.refused)
                if result.status != "unknown":
                    updates.append((row, item if result.is_successful else None, code))
            await due_jobs.save_item_results(uow.connection, self._trust.vpd, updates)
        _raise_if_unknown(results)

    async def _desired_items(self, rows: Sequence[HierarchyRow]) -> list[tuple[HierarchyRow, HierarchyItem | None]]:
        """Return each item's desired state. A missing parent is omitted, and the child is requeued later."""
        if not self._trust.accounts.hierarchies:
            return [(row, None) for row in rows]
        vpd = self._trust.vpd
        desired = [(row, desired_hierarchy_item(vpd, row.event)) for row in rows]
        parents = {("organisation", row.event.parent) for row, item in desired if item is not None and item.parent}
        async with self._work.reading() as connection:
            known = await due_jobs.find_existing_items(connection, vpd, sorted(parents)) if parents else set()
        known |= {(row.event.kind, row.event.key) for row, item in desired if item is not None}
        return [
            (row, replace(item, parent="") if item and ("organisation", row.event.parent) not in known else item)
            for row, item in desired
        ]

    async def _sync_people(self, rows: Sequence[JobsRow]) -> None:
        desired = {row.person_id: list_desired_jobs(self._trust, row) for row in rows}
        existing = await self._load_references([job for jobs in desired.values() for job in jobs.values()])
        to_put, to_remove = [], []
        for row in (row for row in rows if not row.is_lms_owned):
            sendable = {key: _without_missing_references(job, existing) for key, job in desired[row.person_id].items()}
            to_put += [(row, job) for key, job in sendable.items() if row.jobs.get(key) != job]
            to_remove += [(row, job) for key, job in row.jobs.items() if key not in sendable]
        claims = {job.idnumber: row for row, job in sorted(to_put, key=lambda pair: pair[0].file_no)}
        others = await self._find_other_holders(claims)
        if releasable := [holder for holder in others if _is_released(holder, claims)]:
            await self._release_jobs(releasable)
            return
        held_keys = {holder.job.idnumber for holder in others}
        contested = held_keys | {job.idnumber for row, job in to_put if claims[job.idnumber] is not row}
        to_put = [(row, job) for row, job in to_put if claims[job.idnumber] is row and job.idnumber not in held_keys]
        adoptable = await find_adoptable_jobs(self._jobs, self._trust.vpd, rows, desired, self._work.clock.today())
        await record_earlier_jobs(self._work, self._trust, [*to_put, *to_remove], adoptable)
        sending = {(row.person_id, job.idnumber) for row, job in to_put}
        await self._adopt_jobs({key: existing for key, existing in adoptable.items() if key in sending})
        put = await self._call_lms(to_put, put=True)
        await self._record_uncleared(to_put, put, desired)
        leaving = {row.person_id for row, _ in to_remove}
        updates = [
            _build_result(row, _results_for(row, to_put, put), put=True, is_incomplete=row.person_id in leaving,
                   desired=desired[row.person_id], contested=contested)
            for row in rows
        ]  # fmt: skip
        await self._save_results(updates)  # before any job is removed
        removed = await self._remove_jobs(rows, updates, to_remove, desired, contested) if to_remove else []
        _raise_if_unknown([*put, *removed])

    async def _record_uncleared(
        self,
        steps: Sequence[tuple[JobsRow, JobAssignment]],
        results: Sequence[OperationResult],
        desired: Mapping[str, Mapping[str, JobAssignment]],
    ) -> None:
        """Record cleared values that the LMS keeps. A reference that is only missing for now does not count."""
        if not uncleared.keeps_old_values(self._jobs, "jobs"):
            return
        changes = [
            (
                row.person_id,
                uncleared.list_job_values(row.jobs.get(job.idnumber)),
                uncleared.list_job_values(desired[row.person_id][job.idnumber]),
            )
            for (row, job), result in zip(steps, results, strict=True)
            if result.is_successful
        ]
        async with self._work.engine.begin() as connection:
            await uncleared.record_changes(connection, self._trust.vpd, self._work.clock.today(), changes)

    async def _remove_jobs(
        self,
        rows: Sequence[JobsRow],
        put: Sequence[JobsResult],
        to_remove: Sequence[tuple[JobsRow, JobAssignment]],
        desired: Mapping[str, Mapping[str, JobAssignment]],
        contested: Collection[str],
    ) -> Sequence[OperationResult]:
        """Remove jobs after their holders' other jobs were put. An earlier refusal stays recorded."""
        results = await self._call_lms(to_remove, put=False)
        updates = []
        for row, before in zip(rows, put, strict=True):
            person_results = _results_for(row, to_remove, results)
            if person_results:
                updated = replace(row, jobs=before.jobs)
                removal = _build_result(
                    updated,
                    person_results,
                    put=False,
                    is_incomplete=before.outcome_unknown,
                    desired=desired[row.person_id],
                    contested=contested,
                )
                updates.append(
                    replace(
                        removal,
                        refused=removal.refused or before.refused,
                        reported_refusal=before.refused or row.refused,
                    )
                )
        await self._save_results(updates)
        return results

    async def _find_other_holders(self, claims: Mapping[str, JobsRow]) -> Sequence[JobHolder]:
        """Return the jobs that someone else holds in the LMS, as happens when ESR corrects an assignment's person."""
        new = {key: row.person_id for key, row in claims.items() if key not in row.jobs}
        if not new:
            return ()
        async with self._work.reading() as connection:
            return await due_jobs.find_other_holders(connection, self._trust.vpd, new)

    async def _release_jobs(self, jobs: Sequence[JobHolder]) -> None:
        results = await self._jobs.remove_job_assignment([holder.job for holder in jobs])
        removed = [holder for holder, result in zip(jobs, results, strict=True) if result.status != "unknown"]
        async with self._work.engine.begin() as connection:
            await due_jobs.record_released_jobs(connection, self._trust.vpd, removed)
        _raise_if_unknown(results)

    async def _call_lms(self, steps: Sequence[tuple[JobsRow, JobAssignment]], *, put: bool) -> list[OperationResult]:
        jobs = [job for _, job in steps]
        if not jobs:
            return []
        return await (self._jobs.put_job_assignment(jobs) if put else self._jobs.remove_job_assignment(jobs))

    async def _adopt_jobs(self, adoptable: AdoptableJobs) -> None:
        """Give existing jobs the bridge's idnumbers. One that is refused has gone, so the desired job is added."""
        if adoptable and isinstance(self._jobs, SupportsJobAdoption):
            renames = [(existing.lms_id, key) for (_, key), existing in adoptable.items()]
            _raise_if_unknown(await self._jobs.adopt_jobs(renames))

    async def _load_references(self, jobs: Sequence[JobAssignment]) -> "_ExistingReferences":
        vpd, prefix_length = self._trust.vpd, len(self._trust.vpd) + 1
        keys = {("organisation", job.organisation[prefix_length:]) for job in jobs if job.organisation}
        keys |= {("position", job.position[prefix_length:]) for job in jobs if job.position}
        managers = {job.manager[prefix_length:] for job in jobs if job.manager}
        async with self._work.reading() as connection:
            items = await due_jobs.find_existing_items(connection, vpd, sorted(keys)) if keys else set()
            manager_jobs = await due_jobs.load_active_jobs(connection, vpd, sorted(managers)) if managers else {}
        return _ExistingReferences(
            frozenset(f"{kind}/{vpd}-{key}" for kind, key in items),
            {f"{vpd}-{person}": manager for person, manager in manager_jobs.items()},
        )

    async def _save_results(self, updates: Sequence[JobsResult]) -> None:
        async with self._work.unit() as uow:
            for update in updates:
                if update.refused:
                    refusals.publish_refusal(
                        uow,
                        self._trust.vpd,
                        f"jobs of {update.person_id}",
                        update.revision,
                        update.refused,
                        update.reported_refusal,
                    )
            await due_jobs.save_job_results(uow.connection, self._trust.vpd, updates)
            previous_codes = [update.reported_refusal for update in updates if update.moved and not update.refused]
            await self._followers.retry_resolved(uow.connection, previous_codes, self._work.clock.today())


def list_desired_jobs(trust: TrustConfig, row: JobsRow) -> Mapping[str, JobAssignment]:
    """Return the jobs that a person's account should have, by idnumber."""
    if row.is_lms_owned:
        return row.jobs
    works_elsewhere_only = row.has_been_grouped and row.person.termination_date and not row.person.jobs
    if row.closed or row.person.state in _ENDED_STATES or works_elsewhere_only:
        # After a merge is undone, a job that began after this record's last day is the other record's.
        last_day = row.person.termination_date if row.has_been_grouped else ""
        return ended_jobs({key: job for key, job in row.jobs.items() if not "" < last_day < job.start}, row.person)
    return desired_jobs(trust.vpd, row.person, trust.accounts)


class _ExistingReferences:
    """The job references that exist in the LMS: items by kind and idnumber, and jobs by account."""

    def __init__(self, items: frozenset[str], jobs: Mapping[str, ManagerJobs]) -> None:
        self.items = items
        self.jobs = jobs


def _is_released(holder: JobHolder, claims: Mapping[str, JobsRow]) -> bool:
    """Whether a job is no longer its holder's, or their claim comes from an older file than the claimant's.

    Until both people's events arrive, both may appear to have the job. The newer claim wins, or they would take it from
    each other forever.
    """
    return holder.claimed_by is None or holder.claimed_by < claims[holder.job.idnumber].file_no


def _without_missing_references(job: JobAssignment, existing: _ExistingReferences) -> JobAssignment:
    """Return the job without the references that the LMS does not hold yet."""
    for kind in ("organisation", "position"):
        key = getattr(job, kind)
        if key and f"{kind}/{key}" not in existing.items:
            job = replace(job, **{kind: ""})
    manager = existing.jobs.get(job.manager)
    if manager is None or not manager.jobs or (job.manager_job and job.manager_job not in manager.jobs):
        return replace(job, manager="", manager_job="")
    return replace(job, manager=manager.account, manager_job=job.manager_job or manager.jobs[0])


def _dependencies(jobs: Iterable[JobAssignment]) -> tuple[str, ...]:
    """Return the names that these jobs depend on, as used by ``pending.requeue_dependents``."""
    names: set[str] = set()
    for job in jobs:
        references = ((kind, getattr(job, kind)) for kind in ("organisation", "position"))
        names |= {f"{kind}/{key}" for kind, key in references if key}
        if job.manager:
            names.add(job.manager_job or f"manager/{job.manager}")
    return tuple(sorted(names))


def _results_for(
    row: JobsRow, steps: Sequence[tuple[JobsRow, JobAssignment]], results: Sequence[OperationResult]
) -> list[tuple[JobAssignment, OperationResult]]:
    """Return the results of one person's steps."""
    return [(job, result) for (owner, job), result in zip(steps, results, strict=True) if owner is row]


def _build_result(
    row: JobsRow,
    results: Sequence[tuple[JobAssignment, OperationResult]],
    *,
    put: bool,
    is_incomplete: bool,
    desired: Mapping[str, JobAssignment],
    contested: Collection[str],
) -> JobsResult:
    jobs, code, moved, unsure = dict(row.jobs), "", [], False
    for job, result in results:
        if result.status == "rejected":
            code = result.code or "refused"
        elif result.status == "unknown":
            is_incomplete = unsure = True
        else:
            moved.append(job)
            jobs[job.idnumber] = job
            if not put:
                del jobs[job.idnumber]
    has_ended = row.closed or row.person.state in _ENDED_STATES
    refers_to = (
        () if has_ended else (*_dependencies(desired.values()), *(name for name in desired if name in contested))
    )
    if has_ended:  # requeue the people they managed, even if no end date had to be written
        moved = list(row.jobs.values())
    return JobsResult(
        row.person_id, row.revision, jobs, code, refers_to,
        done=not is_incomplete, moved=tuple(moved), outcome_unknown=unsure, reported_refusal=row.refused,
    )  # fmt: skip


def _sort_parents_first(rows: Sequence[tuple[HierarchyRow, HierarchyItem]]) -> list[tuple[HierarchyRow, HierarchyItem]]:
    """Order items so that a parent in the same batch comes before its children."""
    waiting = {(item.kind, item.idnumber): (row, item) for row, item in rows}
    ordered: list[tuple[HierarchyRow, HierarchyItem]] = []
    while waiting:
        ready = [key for key, (_, item) in waiting.items() if (item.kind, item.parent) not in waiting]
        # A cycle of parents leaves none ready. Send them all and let the LMS reject it.
        ordered.extend(waiting.pop(key) for key in ready or list(waiting))
    return ordered


def _raise_if_unknown(results: Sequence[OperationResult]) -> None:
    """Raise LmsBusyError if any outcome is unknown, so that the idempotent calls are retried after a backoff."""
    if any(result.status == "unknown" for result in results):
        raise LmsBusyError("the outcome of an LMS request is unknown and will be checked later")
