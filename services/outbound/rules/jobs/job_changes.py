"""Decides the changes to job assignments.

A job's references must exist in the LMS. A job whose manager, organisation or position is missing is sent without it,
and is sent again once it exists. So is one whose manager would close a circle.
"""

from collections.abc import Collection, Iterable, Mapping
from dataclasses import asdict, fields, replace
from datetime import date
from typing import Final

from msgspec import structs

from services.outbound.model.changes import Change, Outcome
from services.outbound.model.drift import EditedValue
from services.outbound.model.holds import Dependency, HeldChange, HoldKind
from services.outbound.model.jobs import (
    MANAGER_CIRCLE,
    JobReferences,
    JobsResult,
    JobsRow,
    ManagerObstacle,
    set_job_values,
)
from services.outbound.model.limits import Limit, NoLimit, limit_by
from services.outbound.rules.desired_state import desired_jobs, ended_jobs
from services.outbound.rules.holds.dependencies import depend_on_leaver, depend_on_updates
from services.outbound.rules.holds.job_questions import (
    depend_on_questions,
    describe_adoption,
    describe_loss,
    list_replacements,
)
from services.outbound.rules.holds.updates import JOB_FIELDS, describe_job_removal, is_on_hold, list_job_updates
from services.outbound.rules.reconciliation.drift import find_job_edits
from services.outbound.rules.unknown_values import mark_cleared_job
from shared.config import TrustConfig
from shared.lms.linking_port import ExistingJob
from shared.lms.writer_port import JobAssignment

_ENDED_STATES: Final = ("leaver", "out_of_scope", "unknown")
_OWN_VALUES: Final = ("full_name", "start", "end")

JobChange = Change[JobAssignment]


def decide_jobs(
    row: JobsRow, desired: Mapping[str, JobAssignment], references: JobReferences, today: date
) -> list[JobChange]:
    """Return the changes that give a person their ``desired`` jobs, apart from what is on hold."""
    suspension = references.held_leavers.get(row.person_id)
    if suspension:
        desired = _keep_jobs_open(row, desired, suspension)
    changes = []
    if not row.is_lms_owned:
        available = [job for key, job in desired.items() if key not in row.awaited]
        changes += [_decide_put(row, job, references, today) for job in available]
    for key, job in row.jobs.items():
        if key not in desired and not _awaits_successor(row, key, desired):
            changes.append(_decide_removal(row, job, desired, today))
    # A lost job has no earlier value, so a rollback does not bring it back.
    return [structs.replace(change, before=None) if change.key in row.lost else change for change in changes if change]


def _awaits_successor(row: JobsRow, key: str, desired: Mapping[str, JobAssignment]) -> bool:
    """Whether an old job stays because a new one cannot be written yet. Two people who swap cannot both wait."""
    if row.awaited and key not in row.reassigned:
        return True
    return any(_awaits_adoption(row, job) for job in desired.values())


def _awaits_adoption(row: JobsRow, job: JobAssignment) -> bool:
    if job.idnumber not in row.guessed:
        return False
    return is_on_hold(describe_adoption(row, job, row.targets[job.idnumber]), row.held_updates)


def _ask_before_put(row: JobsRow, job: JobAssignment, today: date) -> tuple[JobAssignment, tuple[Dependency, ...]]:
    """Return the job without the values whose question is on hold, and the answers that it still needs."""
    questions = []
    if job.idnumber in row.guessed:
        questions.append(describe_adoption(row, job, row.targets[job.idnumber]))
    unwritten = replace(job, organisation="", position="")
    for name, question in list_replacements(row, job).items():
        if is_on_hold(question, row.held_updates):
            job = _keep_value(job, unwritten, name)
        else:
            questions.append(question)
    return job, depend_on_questions(row, questions, today)


def _keep_jobs_open(
    row: JobsRow, desired: Mapping[str, JobAssignment], suspension: HeldChange
) -> Mapping[str, JobAssignment]:
    """A leaver's jobs stay as they are. A rejection also takes back an end date that was written ahead of the day."""
    jobs = dict(desired)
    if _has_left(row):
        jobs = {key: _make_verified(job) for key, job in row.jobs.items()}
    last_day = suspension.fingerprint
    for key, job in jobs.items():
        if suspension.state == "rejected" and job.end == last_day:
            jobs[key] = replace(job, end="")
    return jobs


def _make_verified(job: JobAssignment) -> JobAssignment:
    return JobAssignment(**{item.name: getattr(job, item.name) for item in fields(JobAssignment)})


def _has_left(row: JobsRow) -> bool:
    return row.person.state in _ENDED_STATES or bool(row.person.same_as)


def _decide_put(row: JobsRow, desired: JobAssignment, references: JobReferences, today: date) -> JobChange | None:
    if _awaits_adoption(row, desired):
        return None
    written = row.jobs.get(desired.idnumber)
    job = _avoid_circle(_without_missing_references(desired, references), written, references)
    job, on_answers = _ask_before_put(row, job, today)
    if written is None:
        return _build_put(row, job, limit_by(on_answers, otherwise=NoLimit.ADDITION))
    leavers = []
    if _has_left(row) and row.person_id not in references.held_leavers:
        leavers.append(row.person_id)
    manager = references.managers.get(written.manager)
    manager_id = written.manager.partition("-")[2]
    is_manager_gone = manager is None or manager.has_left
    if written.manager and is_manager_gone and job.manager in ("", written.manager):
        if manager_id in references.held_leavers:
            job = _keep_value(job, written, "manager")
        else:
            leavers.append(manager_id)
    updates = []
    for name, update in list_job_updates(row, job, _list_limited_fields(row, written, references)).items():
        if is_on_hold(update, row.held_updates):
            job = _keep_value(job, written, name)
        else:
            updates.append(update)
    if job == written:
        return None
    on_updates = depend_on_updates(HoldKind.JOB_UPDATES, updates, row.reviewed_until, today)
    if manager is None or written.manager_job not in manager.jobs:
        row = _discount_lost_manager(row, written)
    depends_on = (*map(depend_on_leaver, leavers), *on_updates, *on_answers)
    reason = NoLimit.REVIEWED if updates else NoLimit.ADDITION
    return _build_put(row, mark_cleared_job(job, written), limit_by(depends_on, otherwise=reason))


def _avoid_circle(job: JobAssignment, written: JobAssignment | None, references: JobReferences) -> JobAssignment:
    """A job that only waits for others to change keeps its manager meanwhile."""
    obstacle = references.obstacles.get(job.idnumber)
    if obstacle is None:
        return job
    if written and not obstacle.is_in_esr:
        return _keep_value(job, written, "manager")
    return replace(job, manager="", manager_job="")


def list_new_managers(
    rows: Iterable[JobsRow], desired: Mapping[str, Mapping[str, JobAssignment]], references: JobReferences
) -> list[JobAssignment]:
    """Return the jobs that would get another manager, with that manager."""
    jobs = []
    for row in rows:
        for key, wanted in desired[row.person_id].items():
            job = _without_missing_references(wanted, references)
            written = row.jobs.get(key)
            if job.manager_job and (written is None or written.manager_job != job.manager_job):
                jobs.append(job)
    return jobs


def note_obstacles(
    trust: TrustConfig, row: JobsRow, result: JobsResult, obstacles: Collection[ManagerObstacle]
) -> JobsResult:
    """Return a person's result with the jobs that theirs wait for. A source of posts reports its own circles."""
    names = {name for obstacle in obstacles for name in obstacle.jobs}
    is_in_circle = any(obstacle.is_in_esr for obstacle in obstacles)
    if is_in_circle:
        names.add(MANAGER_CIRCLE)
    if is_in_circle and not (result.refused or trust.posts.source):
        result = replace(result, refused=MANAGER_CIRCLE)
    refers_to = (*result.refers_to, *sorted(names.difference(result.refers_to)))
    return replace(result, refers_to=refers_to, has_left_circle=row.was_in_circle and not is_in_circle)


def _discount_lost_manager(row: JobsRow, written: JobAssignment) -> JobsRow:
    """Removing a manager's job takes it from their team's jobs too. That is nobody's edit."""
    existing = row.existing.get(written.idnumber)
    if existing is None or existing.job.manager or existing.job.manager_job:
        return row
    unedited = replace(existing, job=_keep_value(existing.job, written, "manager"))
    return replace(row, existing={**row.existing, written.idnumber: unedited})


def _list_limited_fields(row: JobsRow, written: JobAssignment, references: JobReferences) -> list[str]:
    """What follows from someone's leaving is decided with their suspension, and not a second time."""
    names = list(JOB_FIELDS)
    if not row.is_suspended_on_leaving:
        return names
    if _has_left(row) or row.person_id in references.held_leavers:
        names.remove("end")
    if _has_left(row) or written.manager not in references.managers:
        names.remove("manager")
    return names


def _keep_value(job: JobAssignment, written: JobAssignment, name: str) -> JobAssignment:
    if name == "manager":
        return replace(job, manager=written.manager, manager_job=written.manager_job)
    if name == "full_name":
        return replace(job, full_name=written.full_name, is_untitled=written.is_untitled)
    return replace(job, **{name: getattr(written, name)})


def _decide_removal(
    row: JobsRow, job: JobAssignment, desired: Mapping[str, JobAssignment], today: date
) -> JobChange | None:
    removal = describe_job_removal(row.person_id, job, is_replaced=bool(desired))
    depends_on = depend_on_updates(HoldKind.JOB_UPDATES, [removal], row.reviewed_until, today)
    loss = describe_loss(row, job.idnumber, desired)
    if loss:
        depends_on = depend_on_questions(row, [loss], today)
    if _goes_with_suspension(row, job):
        depends_on = (depend_on_leaver(row.person_id),)
    elif is_on_hold(loss or removal, row.held_updates):
        return None
    existing = row.existing.get(job.idnumber)
    before = existing.job if existing else job
    limit = limit_by(depends_on, otherwise=NoLimit.REVIEWED)
    return Change(row.person_id, "remove_job_assignment", job, limit, before, job.idnumber)


def _goes_with_suspension(row: JobsRow, job: JobAssignment) -> bool:
    """Whether the limit on suspensions decides a job's removal. It does not see a leaver who is never suspended."""
    stays_open = not (row.is_suspended_on_leaving or row.closed or row.person.same_as)
    if stays_open and job.idnumber in row.reassigned:
        return False
    return _has_left(row)


def _build_put(row: JobsRow, job: JobAssignment, limit: Limit) -> JobChange:
    """It repeats the edits whose repair is on hold, was rejected or was undone."""
    key = job.idnumber
    written = row.jobs.get(key)
    change = Change(row.person_id, "put_job_assignment", job, limit, written, key, unedited=job)
    existing = row.existing.get(key)
    if existing and not written:  # a restore has brought it back, or a merge could not take it from this account
        edits = find_job_edits(row.person_id, job, existing)
        return structs.replace(change, overwrites=edits if edits.values else None)
    if written and not existing and key in row.targets:
        existing = _assume_imported(written, row.targets[key])
    if not (written and existing):
        return change
    edits = find_job_edits(row.person_id, written, existing, job)
    kept, overwrites = edits.split(_list_repeatable_edits(row, job, existing), asdict(written), asdict(job))
    found = set_job_values(written, edits.values_in_lms)
    return structs.replace(change, after=set_job_values(job, kept), before=found, overwrites=overwrites)


def _assume_imported(written: JobAssignment, listed: ExistingJob) -> ExistingJob:
    """While an import may be pending, only the values that the bridge has never written are certain."""
    return replace(listed, job=replace(written, **{name: getattr(listed.job, name) for name in written.unknown}))


def _list_repeatable_edits(row: JobsRow, job: JobAssignment, existing: ExistingJob) -> list[EditedValue]:
    """A reference is repeated by its idnumber, so one without would be lost unrecorded."""
    names = {*_OWN_VALUES, *(name for name in ("organisation", "position") if getattr(existing.job, name))}
    written = row.jobs[job.idnumber]
    has_new_manager = (job.manager, job.manager_job) != (written.manager, written.manager_job)
    if existing.job.manager and existing.job.manager_job and not has_new_manager:
        names |= {"manager", "manager_job"}
    edits = []
    for drift in row.drift:
        if drift.reference == job.idnumber:
            edits += [edit for edit in drift.values if edit.name in names]
    return edits


def record_jobs(
    row: JobsRow,
    desired: Mapping[str, JobAssignment],
    outcomes: Iterable[Outcome[JobChange]],
    contested: Collection[str],
) -> JobsResult:
    """Return a person's jobs after the LMS's answers. ``contested`` jobs wait for another holder to lose them."""
    jobs = dict(row.jobs)
    moved = []
    code = ""
    is_done = True
    for outcome in outcomes:
        change = outcome.change
        if outcome.result.is_successful:
            moved.append(change.written)
            jobs[change.key] = change.written
            if change.operation == "remove_job_assignment":
                del jobs[change.key]
        elif outcome.result.status == "rejected":
            code = outcome.result.code or "refused"
        else:
            is_done = False
    if row.closed or row.person.state in _ENDED_STATES:
        # The people they managed are requeued, even if no end date had to be written.
        return JobsResult(row.person_id, row.revision, jobs, code, (), is_done, (*row.jobs.values(), *moved))
    refers_to = _dependencies([*desired.values(), *jobs.values()])
    refers_to += tuple(name for name in desired if name in contested)
    return JobsResult(row.person_id, row.revision, jobs, code, refers_to, is_done, tuple(moved))


def list_desired_jobs(trust: TrustConfig, row: JobsRow) -> Mapping[str, JobAssignment]:
    """Return the jobs that a person's account should have, by idnumber."""
    jobs = _list_own_jobs(trust, row)
    return {key: job for key, job in jobs.items() if key not in row.reassigned}


def _list_own_jobs(trust: TrustConfig, row: JobsRow) -> Mapping[str, JobAssignment]:
    if row.is_lms_owned:
        return row.jobs
    works_elsewhere_only = row.has_been_grouped and row.person.termination_date and not row.person.jobs
    # A duplicate record gives up its jobs whether or not its account has closed yet, so a plan agrees with the night.
    if (row.closed and not row.person.same_as) or row.person.state in _ENDED_STATES or works_elsewhere_only:
        # After a merge is undone, a job that began after this record's last day is the other record's.
        last_day = row.person.termination_date if row.has_been_grouped else ""
        return ended_jobs({key: job for key, job in row.jobs.items() if not "" < last_day < job.start}, row.person)
    return desired_jobs(trust.vpd, row.person, trust.accounts)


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
    if manager and manager.account == job.account:  # another of their own records
        manager = None
    if manager is None or not manager.jobs or (job.manager_job and job.manager_job not in manager.jobs):
        account, manager_job = "", ""
    else:
        account = manager.account
        manager_job = job.manager_job or manager.jobs[0]
    return replace(
        job,
        organisation=job.organisation if f"organisation/{job.organisation}" in references.items else "",
        position=job.position if f"position/{job.position}" in references.items else "",
        manager=account,
        manager_job=manager_job,
    )
