"""Pairs a person's ESR assignments with the job assignments that their account had before the bridge. No I/O."""

from collections.abc import Callable, Mapping, Sequence

from shared.events import Person
from shared.lms.linking_port import ExistingJob
from shared.lms.writer_port import JobAssignment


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
