"""Turns the job assignments that an old trust wrote into the new trust's, so that nobody gets a second set."""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from datetime import date, timedelta
from typing import Final

from services.outbound.accounts.pending import AccountRow
from services.outbound.desired_state import desired_jobs, make_idnumber
from services.outbound.jobs.adoption import pair_existing_jobs
from services.outbound.reverting import earlier_store
from services.outbound.reverting.earlier_store import EarlierValue
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import LmsBusyError
from shared.events import Person
from shared.lms.linking_port import ExistingJob, SupportsJobAdoption
from shared.lms.writer_port import JobAssignment, Jobs

RECENTLY_ENDED: Final = timedelta(days=90)
"""A job that ended this recently was probably ended by the merger, so it continues. An older one stays as history."""


def pair_old_jobs(
    person: Person, desired: Mapping[str, JobAssignment], jobs: Sequence[ExistingJob], today: date
) -> dict[str, ExistingJob]:
    """Return the old trust's job that each desired one continues, by the desired idnumber."""
    return pair_existing_jobs(person, desired, jobs, (today - RECENTLY_ENDED).isoformat())


async def carry_jobs_over(
    work: UnitOfWorkFactory, trust: TrustConfig, driver: Jobs, rows: Sequence[AccountRow], old_keys: Collection[str]
) -> None:
    """Give the jobs in ``old_keys`` the new trust's idnumbers, and end those left over. Raises LmsBusyError.

    The job sync then updates them. It would not take over a job that has ended, and never ends another's job.
    """
    if not (rows and old_keys and isinstance(driver, SupportsJobAdoption)):
        return
    today = work.clock.today()
    by_account: defaultdict[str, list[ExistingJob]] = defaultdict(list)
    for existing in await driver.list_jobs([make_idnumber(trust.vpd, row.person_id) for row in rows]):
        by_account[existing.job.account].append(existing)
    earlier, renames, ended = [], [], []
    for row in rows:
        desired = desired_jobs(trust.vpd, row.person, trust.accounts)
        # A job has its new idnumber already if an earlier attempt was interrupted.
        jobs = by_account[make_idnumber(trust.vpd, row.person_id)]
        jobs = [item for item in jobs if item.job.idnumber in old_keys or item.job.idnumber in desired]
        pairs = pair_old_jobs(row.person, desired, jobs, today)
        left_over = {item.job.idnumber: item for item in jobs if item not in pairs.values() and not item.job.end}
        earlier += [
            EarlierValue(row.person_id, "job", key, adopted_job=job) for key, job in (pairs | left_over).items()
        ]
        renames += [(item.lms_id, key) for key, item in pairs.items()]
        ended += [
            replace(item.job, end=max(item.job.start, today.isoformat()), manager="", manager_job="")
            for item in left_over.values()
        ]
    async with work.engine.begin() as connection:
        await earlier_store.record(connection, trust.vpd, "link", earlier)
        await earlier_store.record(connection, trust.vpd, "accounts", earlier if trust.is_planning else [])
    results = [*await driver.adopt_jobs(renames), *(await driver.put_job_assignment(ended) if ended else ())]
    if any(result.status == "unknown" for result in results):
        raise LmsBusyError("the outcome of an LMS request is unknown and will be checked later")
