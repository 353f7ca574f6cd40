"""Decides which of an account's existing job assignments the bridge takes over."""

from collections.abc import Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta
from typing import Any, Final

from services.outbound.model.changes import Change
from services.outbound.model.jobs import JobsRow
from services.outbound.model.keys import make_idnumber
from services.outbound.model.limits import NoLimit
from services.outbound.rules.desired_state import desired_jobs
from services.outbound.rules.holds.job_questions import describe_adoption
from services.outbound.rules.holds.updates import is_on_hold
from shared.config import TrustConfig
from shared.events import Person
from shared.lms.linking_port import ExistingJob
from shared.lms.writer_port import JobAssignment

RECENTLY_ENDED: Final = timedelta(days=90)
"""A job that ended this recently was probably ended by the merger, so it continues. An older one stays as history."""


def find_targets(
    trust: TrustConfig, row: JobsRow, desired: Mapping[str, JobAssignment], listed: Sequence[ExistingJob], today: str
) -> JobsRow:
    """Return the row with the job in the LMS that each of its jobs is, or takes over.

    A new post that matches nothing is guessed to be any current job that is left over, and an operator is asked.
    """
    targets = {item.job.idnumber: item for item in listed if item.job.idnumber in row.jobs}
    new = {key: job for key, job in desired.items() if key not in row.jobs}
    free = _list_free_jobs(trust, row, new, listed)
    # The first of several jobs is the main one on an established account, but need not be on a starter's.
    is_ambiguous = not row.is_linked and sum(_is_current(item.job, today) for item in free) > 1
    targets |= pair_existing_jobs(row.person, new, free, today, takes_first=not (row.jobs or is_ambiguous))
    left_over = [item for item in free if item not in targets.values() and _is_current(item.job, today)]
    unpaired = [job for key, job in new.items() if key not in targets]
    guessed = []
    for job, item in zip(unpaired, reversed(left_over), strict=False):  # the newest is the likeliest
        if not is_on_hold(describe_adoption(row, job, item), row.rejected_updates):
            targets[job.idnumber] = item
            guessed.append(job.idnumber)
    return replace(row, targets=targets, guessed=guessed)


def list_adopted(row: JobsRow) -> dict[str, ExistingJob]:
    """Return the targets that are not the bridge's yet. One with its idnumber is from a write whose reply was lost."""
    if _is_newly_linked(row):
        return dict(row.targets)
    return {key: item for key, item in row.targets.items() if item.job.idnumber != key}


def _is_newly_linked(row: JobsRow) -> bool:
    return row.is_linked and not row.jobs


def _list_free_jobs(
    trust: TrustConfig, row: JobsRow, new: Mapping[str, JobAssignment], listed: Sequence[ExistingJob]
) -> Sequence[ExistingJob]:
    """A job that the bridge wrote for another post, or for a trust that shares the site, is not an administrator's."""
    if _is_newly_linked(row):
        return listed
    trusts = [trust.vpd, *(agreement.trust for agreement in trust.agreements)]
    prefixes = tuple(make_idnumber(vpd, "") for vpd in trusts)
    return [item for item in listed if item.job.idnumber in new or not item.job.idnumber.startswith(prefixes)]


def pair_existing_jobs(
    person: Person,
    desired: Mapping[str, JobAssignment],
    existing: Sequence[ExistingJob],
    today: str,
    *,
    takes_first: bool = True,
) -> dict[str, ExistingJob]:
    """Return the existing job that each desired one takes over, by the desired idnumber.

    Jobs are paired by number, then by title. After that, the main assignment takes the first job that has not ended,
    because that is the one which the LMS uses for managers and audiences. ``takes_first`` allows that.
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
        return _is_current(job, today) and key == main_key and takes_first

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
        Change(person.person_id, "adopt_jobs", (item.lms_id, key), NoLimit.LINK, item, key, "link")
        for key, item in pairs.items()
    ]
    for item in (item for item in old_jobs if item not in pairs.values() and not item.job.end):
        ended = replace(item.job, end=max(item.job.start, today.isoformat()), manager="", manager_job="")
        ended = replace(ended, cleared=("manager", "manager_job"))
        changes.append(
            Change(person.person_id, "put_job_assignment", ended, NoLimit.LINK, item, ended.idnumber, "link")
        )
    return changes
