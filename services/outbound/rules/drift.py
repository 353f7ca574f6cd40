"""Compares a person's desired, last written and observed state, and returns the changes.

The bridge owns the parts of an account that ``ownership`` gives it, mapped profile fields, and its own jobs
and copies of training. Everything else belongs to the LMS's administrators and is never a difference.
"""

import re
import unicodedata
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date
from typing import Final

from services.outbound.model.accounts import AccountRow
from services.outbound.model.changes import SiteAbilities
from services.outbound.model.drift import (
    PURGE_CODES,
    DifferenceCode,
    Drift,
    EditedValue,
    ExpectedTraining,
    PersonRecords,
    TrainingKey,
    join_names,
)
from services.outbound.model.keys import is_stand_in_address
from services.outbound.rules.account_values import list_owned_by_lms
from services.outbound.rules.accounts import decide_account
from services.outbound.rules.ownership import Part
from shared.config import TrustConfig
from shared.events import LmsCompletion
from shared.lms.linking_port import ExistingJob
from shared.lms.product import Capability
from shared.lms.writer_port import Account, Candidate, JobAssignment, ObservedTraining

_JOB_VALUES: Final = ("full_name", "start", "end", "organisation", "position", "manager", "manager_job")
_FIRST_STORABLE_DAY: Final = "1970-01-02"
_KEY: Final = re.compile(r"\d{3,4}-")


@dataclass(frozen=True, slots=True)
class DesiredState:
    """What the LMS should hold for a person. ``completions`` and ``removed`` originated in the LMS."""

    person_id: str
    account: Account
    deliveries: Sequence[ExpectedTraining] = ()
    completions: Sequence[LmsCompletion] = ()
    removed: Sequence[LmsCompletion] = ()
    is_pending: bool = False
    """Whether ``decide_account`` has a step for the account."""


@dataclass(frozen=True, slots=True)
class WrittenState:
    """The account as the LMS last accepted it. Each delivery carries its own written state."""

    account: Account | None
    lms_owned: Collection[Part] = ()
    """The parts of the account that the bridge leaves to the LMS."""
    was_suspended: bool = False
    """Whether the bridge has ever suspended it."""
    is_disputed: bool = False
    """Whether an operator has to decide which account is the person's."""
    sets_auth: bool = False
    jobs: Mapping[str, JobAssignment] = field(default_factory=dict)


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
    decision = decide_account(trust, row, SiteAbilities(), day)
    lms_owned = set(list_owned_by_lms(trust, row))
    if not row.person.email or row.person.has_home_email or decision.desired.email != row.person.email:
        lms_owned.add("email")  # whatever an administrator enters may be better than what ESR has
    sets_auth = not row.is_linked and Capability.KEEPS_AUTH not in trust.lms.accounts_capabilities
    jobs = {} if "jobs" in lms_owned else records.jobs
    training = (records.deliveries, records.completions, records.removed)
    desired = DesiredState(row.person_id, decision.desired, *training, bool(decision.steps))
    written = WrittenState(row.seen, lms_owned, row.closed_on is not None, records.is_disputed, sets_auth, jobs)
    return compare(desired, written, observed)


def compare(desired: DesiredState, written: WrittenState, observed: ObservedState) -> list[Drift]:
    """Return every difference for one person: changes still to be written, drift and conflicts."""
    changes = list(_compare_account(desired, written, observed))
    is_missing = observed.has_accounts and observed.account is None
    # Training is read by idnumber, so the read says nothing about an account that may have another.
    is_elsewhere = is_missing and bool(
        observed.renamed or observed.lookalikes or observed.is_deleted or desired.account.suspended
    )
    changes += (
        _training_change(desired, DifferenceCode.COPY_PENDING, delivery.copy, delivery)
        for delivery in desired.deliveries
        if delivery.status == "pending"
    )
    if observed.jobs is not None and observed.account and not (written.is_disputed or observed.account.suspended):
        changes += _compare_jobs(desired.person_id, written.jobs, observed.jobs)
    if written.account is None or written.is_disputed or is_elsewhere or observed.training is None:
        return changes
    listing = _Listing(observed.training)
    training = list(_compare_copies(desired, listing))
    if observed.has_lms_completions:
        training += _compare_completions(desired, listing)
    if desired.account.suspended:  # purging a leaver is routine, and there is nothing to decide unless they return
        training = [change for change in training if change.code not in PURGE_CODES]
    is_suspended = written.account.suspended or (observed.account is not None and observed.account.suspended)
    return changes + [replace(change, is_suspended=is_suspended) for change in training]


def _compare_account(desired: DesiredState, written: WrittenState, observed: ObservedState) -> Iterator[Drift]:
    person_id, last, current = desired.person_id, written.account, observed.account
    lms_suspends = last is not None and "suspended" in written.lms_owned
    is_open = current is not None and not current.suspended
    if desired.is_pending or (current and not is_open and not desired.account.suspended):
        yield Drift(person_id, DifferenceCode.ACCOUNT_PENDING if desired.is_pending else DifferenceCode.ACCOUNT_LOCKED)
    if last is None and is_open and desired.account.suspended and not written.is_disputed:
        yield Drift(person_id, DifferenceCode.ACCOUNT_LEFT_OVER)
    if last is None or written.is_disputed or not observed.has_accounts:
        return
    if current is None:
        yield from _explain_absence(desired, last, observed)
    elif last.suspended or current.suspended:
        if not lms_suspends:
            yield from _compare_suspension(desired, written, last, current)
    elif not (desired.is_pending or desired.account.suspended) and (edits := _list_edits(written, last, current)):
        yield Drift(person_id, DifferenceCode.ACCOUNT_CHANGED, reference=join_names(edits), values=edits)


def _compare_suspension(
    desired: DesiredState, written: WrittenState, last: Account, current: Candidate
) -> Iterator[Drift]:
    if last.suspended:
        if desired.account.suspended and not current.suspended:
            yield Drift(desired.person_id, DifferenceCode.ACCOUNT_OPEN, values=(EditedValue("suspended", "no", "yes"),))
    elif written.was_suspended and not desired.account.suspended:
        # A suspension by hand looks the same, so this is never repaired without an operator.
        yield Drift(desired.person_id, DifferenceCode.REHIRE_SUSPENDED, values=(EditedValue("suspended", "yes", "no"),))


def _explain_absence(desired: DesiredState, last: Account, observed: ObservedState) -> Iterator[Drift]:
    person_id = desired.person_id
    if observed.renamed is not None:
        edit = EditedValue("idnumber", observed.renamed.idnumber, last.idnumber)
        yield Drift(person_id, DifferenceCode.IDNUMBER_CHANGED, lms_id=observed.renamed.lms_id, values=(edit,))
    elif observed.is_deleted and not (desired.account.suspended or observed.lookalikes):
        yield Drift(person_id, DifferenceCode.ACCOUNT_DELETED)
    elif not desired.account.suspended or any(not account.suspended for account in observed.lookalikes):
        lookalike = observed.lookalikes[0].lms_id if observed.lookalikes else ""
        yield Drift(person_id, DifferenceCode.ACCOUNT_MISSING, lms_id=lookalike)
    elif last.suspended:
        yield Drift(person_id, DifferenceCode.ACCOUNT_UNNEEDED)


def _list_edits(written: WrittenState, last: Account, current: Candidate) -> tuple[EditedValue, ...]:
    """Return the bridge's values that differ, apart from those that the LMS hides or changes by itself."""
    lms_owned, values = written.lms_owned, []
    if "username" not in lms_owned and _differs(last.username.lower(), current.username.lower()):
        values.append(EditedValue("username", current.username, last.username))
    if "names" not in lms_owned:
        values.append(EditedValue("first_name", current.first_name, last.first_name))
        values.append(EditedValue("last_name", current.last_name, last.last_name.rstrip()))
        if last.middle_names and current.middle_names is not None:
            values.append(EditedValue("middle_names", current.middle_names, last.middle_names))
    # A real address is better than the bridge's stand-in.
    owns_email = bool(current.email) and not is_stand_in_address(last.email) and "email" not in lms_owned
    if owns_email and _differs(last.email.lower(), current.email.lower()):
        values.append(EditedValue("email", current.email, last.email))
    if written.sets_auth and "username" not in lms_owned and last.auth and current.auth:
        values.append(EditedValue("auth", current.auth, last.auth))
    for item in last.fields:
        empty = "0" if item.kind == "checkbox" else ""
        values.append(EditedValue(item.name, current.fields.get(item.name) or empty, item.value or empty))
    return tuple(value for value in values if _differs(value.written, value.in_lms))


def _compare_jobs(
    person_id: str, written: Mapping[str, JobAssignment], observed: Sequence[ExistingJob]
) -> Iterator[Drift]:
    existing = {item.job.idnumber: item for item in observed}
    prefixes = tuple({key.partition("-")[0] + "-" for key in written})  # none while a change to the jobs is pending
    for key in (key for key in existing.keys() - written if key.startswith(prefixes) and not existing[key].job.end):
        yield Drift(person_id, DifferenceCode.JOB_LEFT_OVER, "job", key)
    for key, job in written.items():
        if (item := existing.get(key)) is None:
            yield Drift(person_id, DifferenceCode.JOB_MISSING, "job", key)
        elif item.job != job:
            values = (EditedValue(name, getattr(item.job, name), getattr(job, name)) for name in _JOB_VALUES)
            is_ignored = {name: "" < getattr(job, name) < _FIRST_STORABLE_DAY for name in ("start", "end")}
            if _KEY.match(item.job.manager) and not item.job.manager.startswith(prefixes):  # handed over in a merger
                is_ignored |= {"manager": True, "manager_job": True}
            if edits := tuple(value for value in values if _differs(*value[1:]) and not is_ignored.get(value.name)):
                yield Drift(person_id, DifferenceCode.JOB_CHANGED, "job", key, values=edits, job=item)


def _find_expiry_edit(
    desired: DesiredState, delivery: ExpectedTraining, record: ObservedTraining
) -> EditedValue | None:
    if record.origin != "bridge" or record.expires_on in ("", delivery.expires_on) or not delivery.expires_on:
        return None
    # ESR may have two records of that day, and the one written last has set the expiry.
    valid = (other for other in desired.deliveries if other.status != "ended" or other.outdated)
    is_shared = any(other.copy == delivery.copy and other.expires_on == record.expires_on for other in valid)
    return None if is_shared else EditedValue("expires_on", record.expires_on, delivery.expires_on)


def _differs(written: str, observed: str) -> bool:
    """Whether two texts differ by more than the trimming and Unicode normalisation that an LMS applies."""
    return written != observed and _normalise(written) != _normalise(observed)


def _normalise(value: str) -> str:
    return unicodedata.normalize("NFC", value).strip()


class _Listing:
    """One account's observed training, indexed by key."""

    def __init__(self, records: Sequence[ObservedTraining]) -> None:
        self.present = {_get_key(record): record for record in records if not record.is_removed}
        self.markers = {_get_key(record): record for record in records if record.is_removed}

    def is_purged(self, key: TrainingKey) -> bool:
        """Whether a purge explains a missing record: it has no marker of its own, and its certification has one."""
        return key not in self.markers and (*key[:2], "") in self.markers

    def find_new_day(self, key: TrainingKey) -> str:
        """Return the day to which a person moved a record, following repeated edits; empty if there is none."""
        kind, reference, day = key
        moves = {
            record.replaces: record.completed_on
            for record in (*self.markers.values(), *self.present.values())
            if record.replaces and (record.kind, record.reference) == (kind, reference)
        }
        while day in moves:
            day = moves.pop(day)
            if (kind, reference, day) in self.present:
                return day
        return ""


def _get_key(record: ObservedTraining) -> TrainingKey:
    return (record.kind, record.reference, record.completed_on)


def _list_needed(desired: DesiredState) -> set[TrainingKey]:
    """Return the records that must not be withdrawn, because a live achievement or completion has the same key."""
    needed = {delivery.copy for delivery in desired.deliveries if delivery.status != "ended"}
    needed |= {delivery.get_key(copy) for delivery in desired.deliveries for copy in delivery.outdated or ()}
    return needed | {("certification", own.certification, own.completed_on) for own in desired.completions}


def _compare_copies(desired: DesiredState, listing: _Listing) -> Iterator[Drift]:
    for delivery in desired.deliveries:
        if delivery.status == "written" and (drift := _compare_copy(desired, delivery, listing)):
            yield drift
        for unwanted in map(delivery.get_key, delivery.unwanted or ()):
            if unwanted not in listing.present:
                yield _training_change(desired, DifferenceCode.COPY_GONE, unwanted, delivery)
        if delivery.withdrawn:
            yield from _compare_withdrawn(desired, delivery, listing)
        if delivery.withdrawn or delivery.unwanted:
            yield from _find_left_overs(desired, delivery, listing)


def _compare_copy(desired: DesiredState, delivery: ExpectedTraining, listing: _Listing) -> Drift | None:
    key = delivery.copy
    if record := listing.present.get(key):
        edit = _find_expiry_edit(desired, delivery, record)
        return edit and replace(_training_change(desired, DifferenceCode.EXPIRY_CHANGED, key, delivery), values=(edit,))
    if listing.is_purged(key):
        return _training_change(desired, DifferenceCode.COPY_PURGED, key, delivery)
    if key not in listing.markers:
        return _training_change(desired, DifferenceCode.COPY_MISSING, key, delivery)
    if (new_day := listing.find_new_day(key)) and (*key[:2], new_day) not in _list_needed(desired):
        drift = _training_change(desired, DifferenceCode.COPY_REDATED, key, delivery)
        return replace(drift, lms_completed_on=new_day, values=(EditedValue("completed_on", new_day, key[2]),))
    return _training_change(desired, DifferenceCode.COPY_REMOVED, key, delivery)


def _compare_withdrawn(desired: DesiredState, delivery: ExpectedTraining, listing: _Listing) -> Iterator[Drift]:
    needed = _list_needed(desired)
    for key in map(delivery.get_key, delivery.withdrawn or ()):
        record = listing.present.get(key)
        # Evidence is withdrawn by its reference alone, which would also remove the current version.
        is_needed = key in needed or (key[0] == "evidence" and any(other[:2] == key[:2] for other in needed))
        if record is not None and not is_needed and not _is_entered_by_hand(record):
            yield replace(_training_change(desired, DifferenceCode.COPY_RETIRED, key, delivery), expires_on="")


def _find_left_overs(desired: DesiredState, delivery: ExpectedTraining, listing: _Listing) -> Iterator[Drift]:
    """Yield the outdated copies that a withdrawal misses, because a person has given them another day."""
    for key in map(delivery.get_key, (*(delivery.withdrawn or ()), *(delivery.unwanted or ()))):
        moved = (*key[:2], listing.find_new_day(key))
        if moved in listing.present and listing.present[moved].origin != "lms" and moved not in _list_needed(desired):
            yield replace(_training_change(desired, DifferenceCode.COPY_LEFT_OVER, moved, delivery), expires_on="")


def _is_entered_by_hand(record: ObservedTraining) -> bool:
    return record.origin == "lms" or bool(record.replaces)


def _compare_completions(desired: DesiredState, listing: _Listing) -> Iterator[Drift]:
    newest = {own.certification: own for own in sorted(desired.completions) if own.mapped}
    lost = set()
    for own in newest.values():
        key: TrainingKey = ("certification", own.certification, own.completed_on)
        if key in listing.present:
            continue
        code = DifferenceCode.COMPLETION_REMOVED if key in listing.markers else DifferenceCode.COMPLETION_MISSING
        if listing.is_purged(key):
            code = DifferenceCode.COMPLETION_PURGED
        elif code is DifferenceCode.COMPLETION_MISSING:
            lost.add(own.certification)
        yield Drift(desired.person_id, code, *key, expires_on=own.expires_on)
    needed = _list_needed(desired) if desired.removed else set()
    for own in desired.removed:
        key = ("certification", own.certification, own.completed_on)
        record = listing.present.get(key)
        if record is None or key in needed:
            continue
        # An administrator who adds the day again leaves the same row as a restore. Only a restore also loses a row.
        is_restored = own.certification in lost and not record.replaces
        code = DifferenceCode.COMPLETION_RESTORED if is_restored else DifferenceCode.COMPLETION_BACK
        yield Drift(desired.person_id, code, *key)


def _training_change(
    desired: DesiredState, code: DifferenceCode, key: TrainingKey, delivery: ExpectedTraining
) -> Drift:
    return Drift(
        desired.person_id,
        code,
        *key,
        expires_on=delivery.expires_on,
        source_person_id=delivery.person_id,
        source_key=delivery.key,
    )
