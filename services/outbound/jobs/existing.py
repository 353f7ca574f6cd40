"""Finds the job assignments that linked accounts already have, and records jobs before they are overwritten."""

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from datetime import date

from services.outbound.desired_state import make_idnumber
from services.outbound.jobs.adoption import pair_existing_jobs
from services.outbound.jobs.pending import JobsRow
from services.outbound.reverting import earlier_store
from services.outbound.reverting.earlier_store import EarlierValue
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.lms.linking_port import ExistingJob, SupportsJobAdoption
from shared.lms.writer_port import JobAssignment, Jobs, ListingUnsupportedError

AdoptableJobs = dict[tuple[str, str], ExistingJob]
"""Existing jobs by person ID and the idnumber that they would get."""


async def find_adoptable_jobs(
    driver: Jobs, vpd: str, rows: Sequence[JobsRow], desired: Mapping[str, Mapping[str, JobAssignment]], day: date
) -> AdoptableJobs:
    """Return the jobs to take over. Once the bridge has written a job for someone, their other jobs are left alone."""
    first = {
        make_idnumber(vpd, row.person_id): row
        for row in rows
        if row.is_linked and desired[row.person_id] and not row.jobs
    }
    if not first or not isinstance(driver, SupportsJobAdoption):
        return {}
    by_account = defaultdict(list)
    try:
        for existing in await driver.list_jobs(list(first)):
            by_account[existing.job.account].append(existing)
    except ListingUnsupportedError:
        return {}
    return {
        (row.person_id, key): existing
        for account, row in first.items()
        for key, existing in pair_existing_jobs(
            row.person, desired[row.person_id], by_account[account], day.isoformat()
        ).items()
    }


async def record_earlier_jobs(
    work: UnitOfWorkFactory, trust: TrustConfig, steps: Iterable[tuple[JobsRow, JobAssignment]], adopted: AdoptableJobs
) -> None:
    """Record the jobs that are about to be adopted and, in plan mode, all that are about to change."""
    values = [
        EarlierValue(
            row.person_id,
            "job",
            job.idnumber,
            job=row.jobs.get(job.idnumber),
            adopted_job=adopted.get((row.person_id, job.idnumber)),
        )
        for row, job in steps
    ]
    if adopted or trust.is_planning:
        async with work.engine.begin() as connection:
            await earlier_store.record(connection, trust.vpd, "link", [value for value in values if value.adopted_job])
            await earlier_store.record(connection, trust.vpd, "accounts", values if trust.is_planning else [])
