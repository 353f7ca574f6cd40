"""Decides the changes to organisations, positions and job assignments.

A job's references must exist in the LMS. A job whose manager, organisation or position is missing is sent without it,
and is sent again once it exists.
"""

from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import asdict, replace
from datetime import date, timedelta
from typing import Any, Final

from services.outbound.model.changes import Change
from services.outbound.model.jobs import HierarchyRow, JobHolder, JobReferences, JobsResult, JobsRow
from services.outbound.rules.desired_state import desired_hierarchy_item, desired_jobs, ended_jobs
from services.outbound.rules.drift import find_job_edits
from shared.config import TrustConfig
from shared.events import Person
from shared.lms.linking_port import ExistingJob
from shared.lms.writer_port import HierarchyItem, JobAssignment, OperationResult

_ENDED_STATES: Final = ("leaver", "out_of_scope", "unknown")
_OWN_VALUES: Final = ("full_name", "start", "end")


def decide_hierarchy(
    trust: TrustConfig, rows: Sequence[HierarchyRow], existing: Collection[str]
) -> list[Change[HierarchyItem]]:
    """Return the changes to items, parents first. A missing parent is left out, and the child is requeued later."""
    desired = [
        (row, item)
        for row in rows
        if trust.accounts.hierarchies and (item := desired_hierarchy_item(trust.vpd, row.event))
    ]
    known = {*existing, *(f"{item.kind}/{item.idnumber}" for _, item in desired)}
    waiting = {
        (item.kind, item.idnumber): Change("", "put_hierarchy", sendable, row.seen, row.event.key)
        for row, item in desired
        if (sendable := item if f"organisation/{item.parent}" in known else replace(item, parent="")) != row.seen
    }
    ordered: list[Change[HierarchyItem]] = []
    while waiting:
        ready = [key for key, change in waiting.items() if (change.after.kind, change.after.parent) not in waiting]
        # A cycle of parents leaves none ready. Send them all and let the LMS reject it.
        ordered.extend(waiting.pop(key) for key in ready or list(waiting))
    return ordered


def decide_jobs(
    row: JobsRow, desired: Mapping[str, JobAssignment], references: JobReferences
) -> list[Change[JobAssignment]]:
    """Return the changes that give a person their ``desired`` jobs."""
    if row.is_lms_owned:
        return []
    sendable = {key: _without_missing_references(job, references) for key, job in desired.items()}
    return [_build_put(row, job) for key, job in sendable.items() if row.jobs.get(key) != job] + [
        Change(row.person_id, "remove_job_assignment", job, row.existing[key].job if key in row.existing else job, key)
        for key, job in row.jobs.items()
        if key not in sendable
    ]


def _build_put(row: JobsRow, job: JobAssignment) -> Change[JobAssignment]:
    """It repeats the edits whose repair is on hold. An edited reference may have no idnumber to repeat it by."""
    after, before, overwrites = job, row.jobs.get(job.idnumber), None
    if before and (existing := row.existing.get(job.idnumber)):
        held = (value for drift in row.drift if drift.reference == job.idnumber for value in drift.values)
        edits = find_job_edits(row.person_id, before, existing)
        kept, overwrites = edits.split([it for it in held if it.name in _OWN_VALUES], asdict(before), asdict(job))
        after, before = replace(job, **kept), replace(before, **edits.values_in_lms)
    return Change(row.person_id, "put_job_assignment", after, before, job.idnumber, overwrites=overwrites, unedited=job)


def record_jobs(
    row: JobsRow,
    desired: Mapping[str, JobAssignment],
    outcomes: Iterable[tuple[Change[JobAssignment], OperationResult]],
    contested: Collection[str],
) -> JobsResult:
    """Return a person's jobs after the LMS's answers. ``contested`` jobs wait for another holder to lose them."""
    jobs, code, moved, is_done = dict(row.jobs), "", [], True
    for change, result in outcomes:
        if result.is_successful:
            moved.append(change.written)
            jobs[change.key] = change.written
            if change.operation == "remove_job_assignment":
                del jobs[change.key]
        elif result.status == "rejected":
            code = result.code or "refused"
        else:
            is_done = False
    if row.closed or row.person.state in _ENDED_STATES:
        # The people they managed are requeued, even if no end date had to be written.
        return JobsResult(row.person_id, row.revision, jobs, code, (), is_done, (*row.jobs.values(), *moved))
    refers_to = (*_dependencies(desired.values()), *(name for name in desired if name in contested))
    return JobsResult(row.person_id, row.revision, jobs, code, refers_to, is_done, tuple(moved))


def list_desired_jobs(trust: TrustConfig, row: JobsRow) -> Mapping[str, JobAssignment]:
    """Return the jobs that a person's account should have, by idnumber."""
    if row.is_lms_owned:
        return row.jobs
    works_elsewhere_only = row.has_been_grouped and row.person.termination_date and not row.person.jobs
    # A duplicate record gives up its jobs whether or not its account has closed yet, so a plan agrees with the night.
    if (row.closed and not row.person.same_as) or row.person.state in _ENDED_STATES or works_elsewhere_only:
        # After a merge is undone, a job that began after this record's last day is the other record's.
        last_day = row.person.termination_date if row.has_been_grouped else ""
        return ended_jobs({key: job for key, job in row.jobs.items() if not "" < last_day < job.start}, row.person)
    return desired_jobs(trust.vpd, row.person, trust.accounts)


def is_released(holder: JobHolder, claims: Mapping[str, JobsRow]) -> bool:
    """Whether a job is no longer its holder's, or their claim comes from an older file than the claimant's.

    Until both people's events arrive, both may appear to have the job. The newer claim wins, or they would take it from
    each other forever.
    """
    return holder.claimed_by is None or holder.claimed_by < claims[holder.job.idnumber].file_no


def _dependencies(jobs: Iterable[JobAssignment]) -> tuple[str, ...]:
    """Return the names that these jobs depend on, as ``requeue_dependents`` takes them."""
    names: set[str] = set()
    for job in jobs:
        references = ((kind, getattr(job, kind)) for kind in ("organisation", "position"))
        names |= {f"{kind}/{key}" for kind, key in references if key}
        if job.manager:
            names.add(job.manager_job or f"manager/{job.manager}")
    return tuple(sorted(names))


def _without_missing_references(job: JobAssignment, references: JobReferences) -> JobAssignment:
    manager = references.managers.get(job.manager)
    if manager is None or not manager.jobs or (job.manager_job and job.manager_job not in manager.jobs):
        account, manager_job = "", ""
    else:
        account, manager_job = manager.account, job.manager_job or manager.jobs[0]
    return replace(
        job,
        organisation=job.organisation if f"organisation/{job.organisation}" in references.items else "",
        position=job.position if f"position/{job.position}" in references.items else "",
        manager=account,
        manager_job=manager_job,
    )


def pair_existing_jobs(
    person: Person, desired: Mapping[str, JobAssignment], existing: Sequence[ExistingJob], today: str
) -> dict[str, ExistingJob]:
    """Return the existing job that each desired one takes over, by the desired idnumber.

    Jobs are paired by number, then by title. After that, the main assignment takes the first job that has not ended,
    because that is the one which the LMS uses for managers and audiences.
    """
    numbers = {
        key: {key, job.assignment_id, job.assignment_number} - {""}
        for job in person.jobs
        for key in desired
        if key.partition("-")[2] == job.assignment_id
    }
    main_key = next(iter(desired), "")
    rules: tuple[Callable[[str, JobAssignment], bool], ...] = (
        lambda key, job: job.idnumber == key,
        lambda key, job: job.idnumber in numbers[key],
        lambda key, job: _is_current(job, today) and job.full_name.casefold() == desired[key].full_name.casefold(),
        lambda key, job: _is_current(job, today) and key == main_key,
    )
    pairs: dict[str, ExistingJob] = {}
    for is_same in rules:
        for key in desired:
            free = (item for item in existing if item not in pairs.values() and is_same(key, item.job))
            if key not in pairs and (item := next(free, None)):
                pairs[key] = item
    return pairs


def _is_current(job: JobAssignment, today: str) -> bool:
    return not job.end or job.end >= today


RECENTLY_ENDED: Final = timedelta(days=90)
"""A job that ended this recently was probably ended by the merger, so it continues. An older one stays as history."""


def decide_carry_over(
    trust: TrustConfig, person: Person, old_jobs: Sequence[ExistingJob], today: date
) -> list[Change[Any]]:
    """Return the changes that give an old trust's jobs the new trust's idnumbers, and end those left over.

    The job sync then updates them. It would not take over a job that has ended, and never ends another's job.
    """
    desired = desired_jobs(trust.vpd, person, trust.accounts)
    pairs = pair_existing_jobs(person, desired, old_jobs, (today - RECENTLY_ENDED).isoformat())
    changes: list[Change[Any]] = [
        Change(person.person_id, "adopt_jobs", (item.lms_id, key), item, key, "link") for key, item in pairs.items()
    ]
    for item in (item for item in old_jobs if item not in pairs.values() and not item.job.end):
        ended = replace(item.job, end=max(item.job.start, today.isoformat()), manager="", manager_job="")
        changes.append(Change(person.person_id, "put_job_assignment", ended, item, ended.idnumber, "link"))
    return changes
