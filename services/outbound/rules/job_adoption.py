"""Decides which of an account's existing job assignments the bridge takes over."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta
from typing import Any, Final

from services.outbound.model.changes import Change
from services.outbound.rules.desired_state import desired_jobs
from shared.config import TrustConfig
from shared.events import Person
from shared.lms.linking_port import ExistingJob
from shared.lms.writer_port import JobAssignment

RECENTLY_ENDED: Final = timedelta(days=90)
"""A job that ended this recently was probably ended by the merger, so it continues. An older one stays as history."""


def pair_existing_jobs(
    person: Person, desired: Mapping[str, JobAssignment], existing: Sequence[ExistingJob], today: str
) -> dict[str, ExistingJob]:
    """Return the existing job that each desired one takes over, by the desired idnumber.

    Jobs are paired by number, then by title. After that, the main assignment takes the first job that has not ended,
    because that is the one which the LMS uses for managers and audiences.
    """
    numbers = {job.assignment_id: {job.assignment_id, job.assignment_number} - {""} for job in person.jobs}
    main_key = next(iter(desired), "")

    def has_key(key: str, job: JobAssignment) -> bool:
        return job.idnumber == key

    def has_number(key: str, job: JobAssignment) -> bool:
        return job.idnumber in numbers[key.partition("-")[2]]

    def has_title(key: str, job: JobAssignment) -> bool:
        return _is_current(job, today) and job.full_name.casefold() == desired[key].full_name.casefold()

    def may_be_main(key: str, job: JobAssignment) -> bool:
        return _is_current(job, today) and key == main_key

    pairs: dict[str, ExistingJob] = {}
    for is_same in (has_key, has_number, has_title, may_be_main):
        for key in desired:
            free = [item for item in existing if item not in pairs.values() and is_same(key, item.job)]
            if free:
                pairs.setdefault(key, free[0])
    return pairs


def _is_current(job: JobAssignment, today: str) -> bool:
    return not job.end or job.end >= today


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
