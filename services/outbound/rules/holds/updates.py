"""Describes the update of an account or a job field by field, and leaves out the fields that are on hold.

Filling an empty field destroys nothing, so it has no limit.
"""

from collections.abc import Collection, Mapping
from dataclasses import replace
from typing import Final

from services.outbound.model.accounts import AccountRow, list_values, set_values
from services.outbound.model.holds import HeldChange, make_digest
from services.outbound.model.jobs import JobsRow
from services.outbound.model.keys import is_stand_in_address
from services.outbound.rules.holds.job_questions import QUESTION_GROUPS
from shared.config.surges import SurgePolicy
from shared.lms.writer_port import Account, JobAssignment

NO_NAME: Final = "-"
"""Stands in for an empty name, which an LMS would refuse."""
JOB_FIELDS: Final = ("full_name", "start", "end", "organisation", "position", "manager")
_EMPTIED: Final = "emptied"
_JOB_REMOVED: Final = "job removed"
_RENUMBERING: Final = "idnumber unmatched"


def compute_update_limit(policy: SurgePolicy, group: str, accounts: int) -> int:
    """Return in how many accounts or jobs a field may be changed or emptied in a day without approval."""
    if group in (*QUESTION_GROUPS, _RENUMBERING):
        return 0
    percent = policy.max_updates_percent
    if group.endswith((_EMPTIED, _JOB_REMOVED)):
        percent = policy.max_emptied_percent
    return max(policy.max_updates_always, int(accounts * percent / 100))


def list_account_updates(row: AccountRow, desired: Account) -> dict[str, HeldChange]:
    """Return the values that would be replaced, by field. Hiring and leaving are meant to change an account."""
    current = row.seen
    if current is None or desired.suspended or (current.account_type, desired.account_type) == ("TEMP", "PERM"):
        return {}
    before = _list_account_values(current)
    updates = {}
    for name, value in _list_account_values(desired).items():
        if before.get(name) and before[name] != value:
            updates[name] = _describe_update(row.person_id, name, name, before[name], value)
    return updates


def keep_held_account_values(row: AccountRow, desired: Account) -> Account:
    """Return the desired account, with its present value in each field whose update is on hold."""
    current = row.seen
    if current is None or not row.held_updates:
        return desired
    for name, update in list_account_updates(row, desired).items():
        if not is_on_hold(update, row.held_updates):
            continue
        if name == "login":
            desired = replace(desired, username=current.username, auth=current.auth)
        elif name == "email":
            desired = replace(desired, email=current.email, has_work_email=current.has_work_email)
        else:
            desired = set_values(desired, {name: list_values(current)[name]})
    return desired


def list_job_updates(row: JobsRow, job: JobAssignment, fields: Collection[str]) -> dict[str, HeldChange]:
    """Return which of these values of a written job would be replaced, by field. An end date ends an open job."""
    updates = {}
    for name in fields:
        before = getattr(row.jobs[job.idnumber], name)
        after = getattr(job, name)
        if before != after and (before or name == "end"):
            label = name.replace("full_name", "title")
            updates[name] = _describe_update(row.person_id, f"{job.idnumber}/{label}", label, before, after)
    return updates


def describe_job_removal(person_id: str, job: JobAssignment, *, is_replaced: bool) -> HeldChange:
    """Return the removal of a job. It is an ordinary update if the person has another job instead."""
    group = "job replaced" if is_replaced else _JOB_REMOVED
    return HeldChange(f"{person_id}/{job.idnumber}", person_id, "removed", group, job.full_name, "removed", group=group)


def describe_renumbering(person_id: str, before: str, after: str) -> HeldChange:
    """Return the correction of an idnumber that the site's own imports cannot match."""
    key = f"{person_id}/idnumber"
    return HeldChange(key, person_id, make_digest(after), _RENUMBERING, before, after, group=_RENUMBERING)


def is_on_hold(update: HeldChange, held_updates: Mapping[str, str]) -> bool:
    """Whether this very update is held or rejected. Another value for the same field is fresh news."""
    return held_updates.get(update.key) == update.fingerprint


def _describe_update(person_id: str, own_key: str, field: str, before: str, after: str) -> HeldChange:
    group = f"{field} {'changed' if after else _EMPTIED}"
    return HeldChange(f"{person_id}/{own_key}", person_id, make_digest(after), group, before, after, group=group)


def _list_account_values(account: Account) -> dict[str, str]:
    """A stand-in counts as empty. A user name works only with its own method, so the two are one value."""
    values = list_values(account)
    values["login"] = f"{values.pop('username')} ({values.pop('auth')})"
    if is_stand_in_address(account.email):
        values["email"] = ""
    if account.first_name == NO_NAME:
        values["first_name"] = ""
    return values
