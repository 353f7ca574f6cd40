"""Compares a person's desired, last written and observed state, and returns the changes.

The bridge owns the parts of an account that ``ownership`` gives it, mapped profile fields, and its own jobs
and copies of training. Everything else belongs to the LMS's administrators and is never a difference.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date, timedelta
from typing import Final
from unicodedata import normalize

from services.outbound.model.accounts import AccountRow, set_values
from services.outbound.model.changes import SiteAbilities
from services.outbound.model.drift import (
    PURGE_CODES,
    Drift,
    EditedValue,
    PersonRecords,
    join_names,
)
from services.outbound.model.drift import DifferenceCode as Code
from services.outbound.rules.accounts.account_changes import AccountDecision, decide_account
from services.outbound.rules.accounts.account_values import is_work_address_from_esr, list_owned_by_lms
from services.outbound.rules.accounts.idnumbers import find_idnumber_edit
from services.outbound.rules.accounts.uncleared import drop_uncleared
from services.outbound.rules.reconciliation.training_drift import TrainingComparison
from services.outbound.rules.unknown_values import forget_hierarchies
from shared.config import TrustConfig
from shared.lms.linking_port import ExistingJob
from shared.lms.product import Capability
from shared.lms.writer_port import Account, Candidate, JobAssignment, ObservedTraining

_JOB_VALUES: Final = ("full_name", "start", "end", "organisation", "position", "manager", "manager_job")
_FIRST_STORABLE_DAY: Final = "1970-01-02"
_KEY: Final = re.compile(r"\d{3,4}-")


@dataclass(slots=True)
class ObservedState:
    """What a complete read of the LMS showed for a person."""

    has_accounts: bool
    """Whether accounts were read. If not, a missing ``account`` means nothing."""
    account: Candidate | None = None
    renamed: Candidate | None = None
    """The person's account, if it was found under another idnumber."""
    lookalikes: Sequence[Candidate] = ()
    """Accounts that may be the missing one."""
    training: Sequence[ObservedTraining] | None = None
    """None if training was not read."""
    has_lms_completions: bool = False
    """Whether ``training`` includes the LMS's own completions."""
    is_deleted: bool = False
    """Whether someone deleted the missing account, so that it was not lost."""
    jobs: Sequence[ExistingJob] | None = None
    """None if they were not read."""


def decide_drift(
    trust: TrustConfig, row: AccountRow, records: PersonRecords, observed: ObservedState, day: date
) -> list[Drift]:
    """Return how the LMS differs from what the night's own decision wants for a person."""
    decision = decide_account(trust, row, SiteAbilities(), day)
    current = observed.account
    is_leaver = decision.desired.suspended
    training = TrainingComparison(row.person_id, records, observed.training or ())
    changes = [*training.list_pending(), *_list_pending(decision, current)]
    if records.is_disputed:
        return changes
    if row.seen is None:
        if is_leaver and current and not current.suspended:
            changes.append(Drift(row.person_id, Code.ACCOUNT_LEFT_OVER))
        return changes
    if observed.has_accounts and current is None:
        changes += _explain_absence(row.person_id, row.seen, observed, is_leaver=is_leaver)
        # Training is read by idnumber, so the read says nothing about an account that may have another.
        if observed.renamed or observed.lookalikes or observed.is_deleted or is_leaver:
            return changes
    elif current:
        changes += _compare_account(trust, decision, row.seen, current)
        changes += filter(None, (find_idnumber_edit(trust, row, current), _find_open_leaver(trust, row, current, day)))
        if not current.suspended and "jobs" not in list_owned_by_lms(trust, row):
            jobs = records.jobs
            if is_leaver and decision.steps:
                jobs = _leave_open(jobs, observed.jobs or ())
            changes += _compare_jobs(trust, row, jobs, observed.jobs)
    return changes + _compare_training(training, row.seen, observed, day, is_leaver=is_leaver)


def _list_pending(decision: AccountDecision, current: Candidate | None) -> Iterator[Drift]:
    if decision.steps:
        yield Drift(decision.row.person_id, Code.ACCOUNT_PENDING)
    elif current and current.suspended and not decision.desired.suspended:
        yield Drift(decision.row.person_id, Code.ACCOUNT_LOCKED)


def _compare_training(
    training: TrainingComparison, last: Account, observed: ObservedState, day: date, *, is_leaver: bool
) -> list[Drift]:
    if observed.training is None:
        return []
    changes = list(training.compare_copies())
    if observed.has_lms_completions:
        changes += training.compare_completions()
    if is_leaver:  # purging a leaver is routine, and there is nothing to decide unless they return
        changes = [change for change in changes if change.code not in PURGE_CODES]
    else:
        changes += training.find_forgotten_copies(day)
        changes += training.find_rejected_waivers(day)
    is_suspended = last.suspended or (observed.account is not None and observed.account.suspended)
    return [replace(change, is_suspended=is_suspended) for change in changes if training.is_comparable(change)]


def add_edits(trust: TrustConfig, decision: AccountDecision, current: Candidate) -> AccountRow:
    """Return the row of an account that is about to be written, with what others have done to it."""
    row = decision.row
    if row.seen and row.seen.suspended and decision.desired.suspended and not current.suspended:
        return replace(row, is_held=True)  # closing it again is a repair
    edits: tuple[EditedValue, ...] = ()
    if row.seen:
        first_written = row.seen.unknown - decision.desired.unknown
        edits = _list_edits(trust, row, set_values(row.seen, dict.fromkeys(first_written, "")), current)
    drift = Drift(row.person_id, Code.ACCOUNT_CHANGED, values=edits)
    return replace(row, edits=drift, is_found_suspended=current.suspended)


def _compare_account(trust: TrustConfig, decision: AccountDecision, last: Account, current: Candidate) -> list[Drift]:
    row, is_leaver = decision.row, decision.desired.suspended
    if not (last.suspended or current.suspended):
        edits = () if decision.steps or is_leaver else _list_edits(trust, row, last, current)
        edits = drop_uncleared(edits, row.uncleared)
        if not is_work_address_from_esr(row, last.email):
            edits = tuple(edit for edit in edits if edit.name != "email")
        return [Drift(row.person_id, Code.ACCOUNT_CHANGED, reference=join_names(edits), values=edits)] if edits else []
    if last.suspended == current.suspended or "suspended" in list_owned_by_lms(trust, row):
        return []
    if last.suspended and is_leaver:
        return [Drift(row.person_id, Code.ACCOUNT_OPEN, values=(EditedValue("suspended", "no", "yes"),))]
    # A suspension by hand looks the same, so this is never repaired without an operator.
    if current.suspended and row.closed_on and not is_leaver:
        return [Drift(row.person_id, Code.REHIRE_SUSPENDED, values=(EditedValue("suspended", "yes", "no"),))]
    return []


def _find_open_leaver(trust: TrustConfig, row: AccountRow, current: Candidate, day: date) -> Drift | None:
    """The LMS's own feed has a day to suspend a leaver. Someone who is merely out of scope may still work here."""
    if current.suspended or not row.is_leaver(day - timedelta(days=1)) or row.person.same_as:
        return None
    was_applicant = row.seen is not None and row.seen.account_type == "TEMP"
    if (row.person.state == "leaver" or was_applicant) and "suspended" in list_owned_by_lms(trust, row):
        return Drift(row.person_id, Code.ACCOUNT_LEFT_OVER)
    return None


def describe_renaming(person_id: str, last: Account, renamed: Candidate) -> Drift:
    """Return the difference of an account that was found under another idnumber."""
    edit = EditedValue("idnumber", renamed.idnumber, last.idnumber)
    return Drift(person_id, Code.IDNUMBER_CHANGED, lms_id=renamed.lms_id, values=(edit,))


def _explain_absence(person_id: str, last: Account, observed: ObservedState, *, is_leaver: bool) -> Iterator[Drift]:
    if observed.renamed is not None:
        yield describe_renaming(person_id, last, observed.renamed)
    elif observed.is_deleted and not (is_leaver or observed.lookalikes):
        yield Drift(person_id, Code.ACCOUNT_DELETED)
    elif not is_leaver or any(not account.suspended for account in observed.lookalikes):
        yield Drift(
            person_id, Code.ACCOUNT_MISSING, lms_id=observed.lookalikes[0].lms_id if observed.lookalikes else ""
        )
    elif last.suspended:
        yield Drift(person_id, Code.ACCOUNT_UNNEEDED)


def _list_edits(trust: TrustConfig, row: AccountRow, last: Account, current: Candidate) -> tuple[EditedValue, ...]:
    """Return the bridge's values that differ, apart from those that the LMS hides or changes by itself."""
    lms_owned = list_owned_by_lms(trust, row)
    values = []
    if "username" not in lms_owned and _differs(last.username.lower(), current.username.lower()):
        values.append(EditedValue("username", current.username, last.username))
    if "names" not in lms_owned:
        values.append(EditedValue("first_name", current.first_name, last.first_name))
        values.append(EditedValue("last_name", current.last_name, last.last_name))
        if "middle_names" not in last.unknown and current.middle_names is not None:
            values.append(EditedValue("middle_names", current.middle_names, last.middle_names))
    if "email" not in lms_owned and current.email and _differs(last.email.lower(), current.email.lower()):
        values.append(EditedValue("email", current.email, last.email))
    sets_auth = not row.is_linked and Capability.KEEPS_AUTH not in trust.lms.accounts_capabilities
    if sets_auth and "username" not in lms_owned and last.auth and current.auth:
        values.append(EditedValue("auth", current.auth, last.auth))
    for item in last.known_fields:
        empty = "0" if item.kind == "checkbox" else ""
        values.append(EditedValue(item.name, current.fields.get(item.name) or empty, item.value or empty))
    return tuple(value for value in values if _differs(value.written, value.in_lms))


def _leave_open(written: Mapping[str, JobAssignment], observed: Sequence[ExistingJob]) -> dict[str, JobAssignment]:
    """Return the jobs without the end dates that the LMS lacks, so that no repair ends one while a suspension waits."""
    jobs = dict(written)
    for item in observed:
        key = item.job.idnumber
        if key in jobs and not item.job.end:
            jobs[key] = replace(jobs[key], end="")
    return jobs


def _compare_jobs(
    trust: TrustConfig, row: AccountRow, written: Mapping[str, JobAssignment], observed: Sequence[ExistingJob] | None
) -> Iterator[Drift]:
    person_id = row.person_id
    if trust.accounts.jobs and row.person.jobs and not written:
        yield Drift(person_id, Code.ACCOUNT_PENDING, "job")
    if observed is None:
        return
    existing = {item.job.idnumber: item for item in observed}
    prefixes = tuple({key.partition("-")[0] + "-" for key in written})  # none while a change to the jobs is pending
    for key in existing.keys() - written:
        if key.startswith(prefixes) and not existing[key].job.end:
            yield Drift(person_id, Code.JOB_LEFT_OVER, "job", key)
    for key, job in written.items():
        item = existing.get(key)
        if item is None:
            yield Drift(person_id, Code.JOB_MISSING, "job", key)
        elif item.job != job:
            drift = find_job_edits(person_id, job if trust.accounts.hierarchies else forget_hierarchies(job), item)
            edits = drop_uncleared(drift.values, row.uncleared, key)
            if edits:
                yield replace(drift, values=edits)


def find_job_edits(person_id: str, job: JobAssignment, item: ExistingJob, update: JobAssignment | None = None) -> Drift:
    """Return how a job in the LMS differs from the one that was written. It may have no values.

    A value without a source counts only if the ``update`` is about to replace it.
    """
    unknown = job.unknown & (update or job).unknown
    item = replace(item, fills=tuple(sorted(unknown)))
    names = [name for name in _JOB_VALUES if name not in unknown]
    values = [EditedValue(name, getattr(item.job, name), getattr(job, name)) for name in names]
    is_ignored = {name: "" < getattr(job, name) < _FIRST_STORABLE_DAY for name in ("start", "end")}
    key = _KEY.match(item.job.manager)
    if key and not job.idnumber.startswith(key[0]):  # handed over in a merger
        is_ignored |= {"manager": True, "manager_job": True}
    elif not key and job.manager_job and job.manager_job == item.job.manager_job:
        is_ignored["manager"] = True  # the manager's changed idnumber is a difference of their own
    edits = tuple(value for value in values if _differs(*value[1:]) and not is_ignored.get(value.name))
    return Drift(person_id, Code.JOB_CHANGED, "job", job.idnumber, values=edits, job=item)


def _differs(written: str, observed: str) -> bool:
    """Whether two texts differ by more than the trimming and Unicode normalisation that an LMS applies."""
    return written != observed and normalize("NFC", written).strip() != normalize("NFC", observed).strip()
