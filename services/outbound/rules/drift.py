"""Compares a person's desired, last written and observed state, and returns the changes.

The bridge owns the parts of an account that ``ownership`` gives it, mapped profile fields, and its own jobs
and copies of training. Everything else belongs to the LMS's administrators and is never a difference.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import date
from functools import cached_property
from typing import Final
from unicodedata import normalize

from services.outbound.model.accounts import AccountRow
from services.outbound.model.changes import SiteAbilities
from services.outbound.model.drift import (
    PURGE_CODES,
    Drift,
    EditedValue,
    ExpectedTraining,
    PersonRecords,
    TrainingKey,
    join_names,
)
from services.outbound.model.drift import DifferenceCode as Code
from services.outbound.model.keys import is_stand_in_address
from services.outbound.rules.account_values import list_owned_by_lms
from services.outbound.rules.accounts import AccountDecision, decide_account
from shared.config import TrustConfig
from shared.lms.linking_port import ExistingJob
from shared.lms.product import Capability
from shared.lms.writer_port import Account, Candidate, JobAssignment, ObservedTraining

_JOB_VALUES: Final = ("full_name", "start", "end", "organisation", "position", "manager", "manager_job")
_FIRST_STORABLE_DAY: Final = "1970-01-02"
_KEY: Final = re.compile(r"\d{3,4}-")


@dataclass(frozen=True, slots=True)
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
    decision, current = decide_account(trust, row, SiteAbilities(), day), observed.account
    is_leaver, copies = decision.desired.suspended, _TrainingComparison(row.person_id, records, observed.training or ())
    changes = list(copies.list_pending())
    if decision.steps or (current and current.suspended and not is_leaver):
        changes.append(Drift(row.person_id, Code.ACCOUNT_PENDING if decision.steps else Code.ACCOUNT_LOCKED))
    if records.is_disputed:
        return changes
    if row.seen is None:
        is_left_over = is_leaver and current is not None and not current.suspended
        return changes + [Drift(row.person_id, Code.ACCOUNT_LEFT_OVER)] * is_left_over
    if observed.has_accounts and current is None:
        changes += _explain_absence(row.person_id, row.seen, observed, is_leaver=is_leaver)
        # Training is read by idnumber, so the read says nothing about an account that may have another.
        if observed.renamed or observed.lookalikes or observed.is_deleted or is_leaver:
            return changes
    elif current:
        changes += _compare_account(trust, decision, row.seen, current)
        if not current.suspended and "jobs" not in list_owned_by_lms(trust, row):
            changes += _compare_jobs(trust, row, records.jobs, observed.jobs)
    if observed.training is None:
        return changes
    training = (*copies.compare_copies(), *(copies.compare_completions() if observed.has_lms_completions else ()))
    is_suspended = row.seen.suspended or (current is not None and current.suspended)
    # Purging a leaver is routine, and there is nothing to decide unless they return.
    needed = (change for change in training if not (is_leaver and change.code in PURGE_CODES))
    return changes + [replace(change, is_suspended=is_suspended) for change in needed]


def add_edits(trust: TrustConfig, decision: AccountDecision, current: Candidate) -> AccountRow:
    """Return the row of an account that is about to be written, with what others have done to it."""
    row = decision.row
    if row.seen and row.seen.suspended and decision.desired.suspended and not current.suspended:
        return replace(row, is_held=True)  # closing it again is a repair
    edits = _list_edits(trust, row, row.seen, current) if row.seen else ()
    drift = Drift(row.person_id, Code.ACCOUNT_CHANGED, values=edits)
    return replace(row, edits=drift, is_found_suspended=current.suspended)


def _compare_account(trust: TrustConfig, decision: AccountDecision, last: Account, current: Candidate) -> list[Drift]:
    row, is_leaver = decision.row, decision.desired.suspended
    if not (last.suspended or current.suspended):
        edits = () if decision.steps or is_leaver else _list_edits(trust, row, last, current)
        # Whatever an administrator enters may be better than a stand-in or a home address.
        is_from_esr = bool(last.email) and last.email == row.person.email and not is_stand_in_address(last.email)
        if not is_from_esr or row.person.has_home_email:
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
    lms_owned, values = list_owned_by_lms(trust, row), []
    if "username" not in lms_owned and _differs(last.username.lower(), current.username.lower()):
        values.append(EditedValue("username", current.username, last.username))
    if "names" not in lms_owned:
        values.append(EditedValue("first_name", current.first_name, last.first_name))
        values.append(EditedValue("last_name", current.last_name, last.last_name))
        if last.middle_names and current.middle_names is not None:
            values.append(EditedValue("middle_names", current.middle_names, last.middle_names))
    if "email" not in lms_owned and current.email and _differs(last.email.lower(), current.email.lower()):
        values.append(EditedValue("email", current.email, last.email))
    sets_auth = not row.is_linked and Capability.KEEPS_AUTH not in trust.lms.accounts_capabilities
    if sets_auth and "username" not in lms_owned and last.auth and current.auth:
        values.append(EditedValue("auth", current.auth, last.auth))
    for item in last.fields:
        empty = "0" if item.kind == "checkbox" else ""
        values.append(EditedValue(item.name, current.fields.get(item.name) or empty, item.value or empty))
    return tuple(value for value in values if _differs(value.written, value.in_lms))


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
    for key in (key for key in existing.keys() - written if key.startswith(prefixes) and not existing[key].job.end):
        yield Drift(person_id, Code.JOB_LEFT_OVER, "job", key)
    for key, job in written.items():
        if (item := existing.get(key)) is None:
            yield Drift(person_id, Code.JOB_MISSING, "job", key)
        elif item.job != job and (drift := find_job_edits(person_id, job, item)).values:
            yield drift


def find_job_edits(person_id: str, job: JobAssignment, item: ExistingJob) -> Drift:
    """Return how a job in the LMS differs from the one that was written. It may have no values."""
    values = (EditedValue(name, getattr(item.job, name), getattr(job, name)) for name in _JOB_VALUES)
    is_ignored = {name: "" < getattr(job, name) < _FIRST_STORABLE_DAY for name in ("start", "end")}
    if (key := _KEY.match(item.job.manager)) and not job.idnumber.startswith(key[0]):  # handed over in a merger
        is_ignored |= {"manager": True, "manager_job": True}
    edits = tuple(value for value in values if _differs(*value[1:]) and not is_ignored.get(value.name))
    return Drift(person_id, Code.JOB_CHANGED, "job", job.idnumber, values=edits, job=item)


def _differs(written: str, observed: str) -> bool:
    """Whether two texts differ by more than the trimming and Unicode normalisation that an LMS applies."""
    return written != observed and normalize("NFC", written).strip() != normalize("NFC", observed).strip()


class _TrainingComparison:
    """Compares a person's training with what their account was seen to hold."""

    def __init__(self, person_id: str, records: PersonRecords, observed: Sequence[ObservedTraining]) -> None:
        self._person_id, self._records = person_id, records
        self._present = {(it.kind, it.reference, it.completed_on): it for it in observed if not it.is_removed}
        self._markers = {(it.kind, it.reference, it.completed_on): it for it in observed if it.is_removed}
        self._has_moves = any(record.replaces for record in observed)

    def list_pending(self) -> Iterator[Drift]:
        """Yield the copies that have not been written yet."""
        pending = (delivery for delivery in self._records.deliveries if delivery.status == "pending")
        return (self._build_drift(Code.COPY_PENDING, delivery.copy, delivery) for delivery in pending)

    def compare_copies(self) -> Iterator[Drift]:
        """Yield the differences in the training that came from ESR."""
        for delivery in self._records.deliveries:
            if delivery.status == "written" and (drift := self._compare_copy(delivery)):
                yield drift
            for key in map(delivery.get_key, delivery.unwanted or ()):
                if key not in self._present:
                    yield self._build_drift(Code.COPY_GONE, key, delivery)
            for key in map(delivery.get_key, delivery.withdrawn or ()):
                if self._is_back(key):
                    yield replace(self._build_drift(Code.COPY_RETIRED, key, delivery), expires_on="")
            if self._has_moves:
                yield from self._find_left_overs(delivery)

    def compare_completions(self) -> Iterator[Drift]:
        """Yield the differences in the LMS's own completions."""
        newest = {own.certification: own for own in sorted(self._records.completions) if own.mapped}
        lost = set()
        for own in newest.values():
            key: TrainingKey = ("certification", own.certification, own.completed_on)
            if key in self._present:
                continue
            code = Code.COMPLETION_REMOVED if key in self._markers else Code.COMPLETION_MISSING
            if self._is_purged(key):
                code = Code.COMPLETION_PURGED
            elif code is Code.COMPLETION_MISSING:
                lost.add(own.certification)
            yield Drift(self._person_id, code, *key, expires_on=own.expires_on)
        for own in self._records.removed:
            key = ("certification", own.certification, own.completed_on)
            if (record := self._present.get(key)) and key not in self._needed:
                # Adding the day again leaves the same row as a restore. Only a restore also loses a row.
                is_restored = own.certification in lost and not record.replaces
                yield Drift(self._person_id, Code.COMPLETION_RESTORED if is_restored else Code.COMPLETION_BACK, *key)

    @cached_property
    def _needed(self) -> set[TrainingKey]:
        """The records that must not be withdrawn, because a live achievement or completion has the same key."""
        deliveries = self._records.deliveries
        needed = {delivery.copy for delivery in deliveries if delivery.status != "ended"}
        needed |= {delivery.get_key(copy) for delivery in deliveries for copy in delivery.outdated or ()}
        return needed | {("certification", own.certification, own.completed_on) for own in self._records.completions}

    def _compare_copy(self, delivery: ExpectedTraining) -> Drift | None:
        key = delivery.copy
        if record := self._present.get(key):
            if record.origin != "bridge" or record.expires_on in ("", delivery.expires_on) or not delivery.expires_on:
                return None
            # ESR may have two records of that day, and the one written last has set the expiry.
            valid = (other for other in self._records.deliveries if other.status != "ended" or other.outdated)
            if any((other.copy, other.expires_on) == (key, record.expires_on) for other in valid):
                return None
            edit = EditedValue("expires_on", record.expires_on, delivery.expires_on)
            return replace(self._build_drift(Code.EXPIRY_CHANGED, key, delivery), values=(edit,))
        if key not in self._markers:
            return self._build_drift(Code.COPY_PURGED if self._is_purged(key) else Code.COPY_MISSING, key, delivery)
        if (new_day := self._find_new_day(key)) and (*key[:2], new_day) not in self._needed:
            drift = self._build_drift(Code.COPY_REDATED, key, delivery)
            return replace(drift, lms_completed_on=new_day, values=(EditedValue("completed_on", new_day, key[2]),))
        return self._build_drift(Code.COPY_REMOVED, key, delivery)

    def _is_back(self, key: TrainingKey) -> bool:
        """Whether a withdrawn copy is there again, and was not entered by hand."""
        if (record := self._present.get(key)) is None or record.origin == "lms" or record.replaces:
            return False
        # Evidence is withdrawn by its reference alone, which would also remove the current version.
        return not any(other == key or (key[0] == "evidence" and other[:2] == key[:2]) for other in self._needed)

    def _find_left_overs(self, delivery: ExpectedTraining) -> Iterator[Drift]:
        """Yield the outdated copies that a withdrawal or a rewrite misses, because a person has changed their day."""
        rewritten = [delivery.copy] if delivery.copy in self._present else []
        for key in (*rewritten, *map(delivery.get_key, (*(delivery.withdrawn or ()), *(delivery.unwanted or ())))):
            moved = (*key[:2], self._find_new_day(key))
            if moved in self._present and self._present[moved].origin != "lms" and moved not in self._needed:
                yield replace(self._build_drift(Code.COPY_LEFT_OVER, moved, delivery), expires_on="")

    def _is_purged(self, key: TrainingKey) -> bool:
        """Whether a purge explains a missing record: it has no marker of its own, and its certification has one."""
        return key not in self._markers and (*key[:2], "") in self._markers

    def _find_new_day(self, key: TrainingKey) -> str:
        """Return the day to which a person moved a record, following repeated edits; empty if there is none."""
        records = (*self._markers.items(), *self._present.items())
        moves = {item.replaces: other[2] for other, item in records if item.replaces and other[:2] == key[:2]}
        day = key[2]
        while day in moves:
            if (*key[:2], day := moves.pop(day)) in self._present:
                return day
        return ""

    def _build_drift(self, code: Code, key: TrainingKey, item: ExpectedTraining) -> Drift:
        return Drift(self._person_id, code, *key, item.expires_on, source_person_id=item.person_id, source_key=item.key)
