"""Decides what happens to a second account that the site's own import made for a starter before the bridge's turn.

The starter has had an account since their offer, with their training and bookings, so that is the one to keep.
"""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

from services.outbound.model.changes import Change
from services.outbound.model.keys import make_unlinked_idnumber
from services.outbound.model.limits import NoLimit
from services.outbound.rules.accounts.reversal import build_retired
from shared.formats.names import normalise_name
from shared.lms.linking_port import AccountLink, ExistingJob, IdnumberChange
from shared.lms.writer_port import Account, Candidate


def is_unused_copy(other: Candidate, desired: Account, idnumber: str) -> bool:
    """Whether another account with the starter's idnumber and names can be closed without loss, and stay closed.

    An HR import goes by the idnumber. An upload or a directory goes by the user name, and would otherwise make a third.
    """
    is_nobodys = other.idnumber == idnumber and other.own_idnumber is None
    is_unused = (other.suspended or other.last_login == "") and other.learning_records == 0
    has_same_names = all(
        normalise_name(getattr(other, name)) == normalise_name(getattr(desired, name))
        for name in ("first_name", "last_name")
    )
    has_same_login = (other.username, other.auth) == (desired.username, desired.auth)
    return is_nobodys and is_unused and has_same_names and (other.is_imported or has_same_login)


def decide_job_copies(person_id: str, jobs: Sequence[ExistingJob], lms_id: str) -> list[Change[Any]]:
    """Return the changes that give the kept account the other's jobs. An import of changes sends them only once."""
    return [
        Change(person_id, "restore_jobs", replace(job, copied_to=lms_id), NoLimit.UNUSED_ACCOUNT, cause="link")
        for job in jobs
    ]


def decide_retirement(person_id: str, other: Candidate, jobs: Sequence[ExistingJob], kept_id: str) -> list[Change[Any]]:
    """Return the changes that suspend the other account, and free its idnumber, user name and address."""
    name = make_unlinked_idnumber(other)
    account = Account(
        name, other.username, other.first_name, other.last_name, other.email, "PERM", auth="", lms_id=other.lms_id
    )
    renumbering = IdnumberChange(other.lms_id, name, is_imported=False, successor_id=kept_id)
    removals: list[Change[Any]] = [
        Change(
            person_id, "remove_job_assignment", replace(item.job, account=name), NoLimit.UNUSED_ACCOUNT, cause="link"
        )
        for item in jobs
        if not item.team_size  # removing it would leave the team without a manager
    ]
    return [
        Change(person_id, "set_idnumbers", renumbering, NoLimit.UNUSED_ACCOUNT, cause="link"),
        Change(person_id, "update_account", build_retired(account), NoLimit.UNUSED_ACCOUNT, cause="link"),
        *removals,
        # Writing an account may link it.
        Change(person_id, "unlink_accounts", AccountLink(name, other.lms_id), NoLimit.UNUSED_ACCOUNT, cause="link"),
    ]
