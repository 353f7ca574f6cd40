"""Tells an unknown value from an empty one. The bridge clears only what it has written itself.

A cleared value stays marked until it is filled again, so that it is cleared again after a restore.
"""

from dataclasses import replace
from typing import Final

from services.outbound.model.accounts import set_values
from shared.lms.writer_port import OPTIONAL_JOB_VALUES, Account, JobAssignment

HIERARCHIES: Final = ("organisation", "position")


def mark_cleared_account(account: Account, written: Account) -> Account:
    """Return the account with the names of the values that it takes away from the ``written`` one."""
    known = written.optional_values.keys() - written.unknown
    cleared = tuple(name for name, value in account.optional_values.items() if name in known and not value)
    if cleared == account.cleared:
        return account
    return replace(account, cleared=cleared)


def forget_unknown_values(observed: Account, desired: Account) -> Account:
    """Return an LMS's account without the values that ESR lacks, or they would count as the bridge's to clear."""
    forgotten = set_values(observed, dict.fromkeys(desired.unknown, ""))
    return replace(forgotten, cleared=())


def mark_cleared_job(job: JobAssignment, written: JobAssignment) -> JobAssignment:
    """Return the job with the names of the values that it takes away from the ``written`` one."""
    unknown = written.unknown
    cleared = tuple(name for name in OPTIONAL_JOB_VALUES if name not in unknown and not getattr(job, name))
    loses_title = not written.is_untitled and written.full_name != job.full_name
    return replace(job, cleared=cleared, is_untitled=job.is_untitled and not loses_title)


def forget_hierarchies(job: JobAssignment) -> JobAssignment:
    """Return a written job for a trust without ``hierarchies``. Turning them off leaves the LMS's values in place."""
    if job.unknown.issuperset(HIERARCHIES):
        return job
    cleared = tuple(name for name in job.cleared if name not in HIERARCHIES)
    return replace(job, organisation="", position="", cleared=cleared)
