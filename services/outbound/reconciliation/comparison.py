"""Compares a person's desired, last written and observed state, and returns the changes. No I/O.

The bridge owns the parts of an account that ``accounts.ownership`` gives it, mapped profile fields, and its own copies
of training. Everything else belongs to the LMS's administrators and is never a difference.
"""

import unicodedata
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Final, Literal

import msgspec

from services.outbound.accounts.ownership import Part
from services.outbound.desired_state import is_stand_in_address
from services.outbound.domain import next_step
from services.outbound.reconciliation.changes import Change, DifferenceCode
from shared.events import LmsCompletion, TrainingCopy
from shared.lms.writer_port import Account, Candidate, ObservedTraining, ProfileField

TrainingKind = Literal["certification", "evidence"]
TrainingKey = tuple[TrainingKind, str, str]
"""A training record in an account: its kind, reference and day."""

_PURGE_CODES: Final = (DifferenceCode.COPY_PURGED, DifferenceCode.COMPLETION_PURGED)


class Delivery(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """An achievement from ESR, with the state of its copy in the LMS."""

    person_id: str
    key: str
    kind: TrainingKind
    certification: str
    completed_on: str
    expires_on: str
    status: Literal["pending", "written", "ended"]
    """pending: not written yet, or refused. ended: it needs no copy any more."""
    withdrawn: Sequence[TrainingCopy] | None = None
    """Earlier copies that have been withdrawn, and must not come back."""
    unwanted: Sequence[TrainingCopy] | None = None
    """Copies that were left in the LMS although ESR corrected or removed them."""
    outdated: Sequence[TrainingCopy] | None = None
    """Copies that are still true, and may stay, but are not written again."""

    def get_key(self, copy: TrainingCopy) -> TrainingKey:
        """Return the key in the LMS of one of its copies."""
        return (
            "certification" if copy.certification else "evidence",
            copy.certification or self.key,
            copy.completed_on,
        )

    @property
    def copy(self) -> TrainingKey:
        """The key of its copy in the LMS."""
        return (self.kind, self.key if self.kind == "evidence" else self.certification, self.completed_on)


@dataclass(frozen=True, slots=True)
class DesiredState:
    """What the LMS should hold for a person. ``completions`` and ``removed`` originated in the LMS."""

    person_id: str
    account: Account
    deliveries: Sequence[Delivery] = ()
    completions: Sequence[LmsCompletion] = ()
    removed: Sequence[LmsCompletion] = ()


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


def compare(desired: DesiredState, written: WrittenState, observed: ObservedState) -> list[Change]:
    """Return every difference for one person: changes still to be written, drift and conflicts."""
    changes = list(_compare_account(desired, written, observed))
    is_missing = observed.has_accounts and observed.account is None
    # Training is read by idnumber, so the read says nothing about an account that may have another.
    is_elsewhere = is_missing and bool(observed.renamed or observed.lookalikes or desired.account.suspended)
    changes += (
        _training_change(desired, DifferenceCode.COPY_PENDING, delivery.copy, delivery)
        for delivery in desired.deliveries
        if delivery.status == "pending"
    )
    if written.account is None or written.is_disputed or is_elsewhere or observed.training is None:
        return changes
    listing = _Listing(observed.training)
    training = list(_compare_copies(desired, listing))
    if observed.has_lms_completions:
        training += _compare_completions(desired, listing)
    if desired.account.suspended:  # purging a leaver is routine, and there is nothing to decide unless they return
        training = [change for change in training if change.code not in _PURGE_CODES]
    is_suspended = written.account.suspended or (observed.account is not None and observed.account.suspended)
    return changes + [replace(change, is_suspended=is_suspended) for change in training]


def _compare_account(desired: DesiredState, written: WrittenState, observed: ObservedState) -> Iterator[Change]:
    person_id, last, current = desired.person_id, written.account, observed.account
    lms_suspends = last is not None and "suspended" in written.lms_owned
    step = next_step(desired.account, last)
    if lms_suspends and step is not None and step.operation != "update_account":
        step = None
    if step is not None:
        yield Change(person_id, DifferenceCode.ACCOUNT_PENDING)
    if last is None or written.is_disputed or not observed.has_accounts:
        return
    if current is None:
        yield from _explain_absence(desired, last, observed)
    elif last.suspended or current.suspended:
        if not lms_suspends:
            yield from _compare_suspension(desired, written, last, current)
    elif (
        step is None
        and not desired.account.suspended
        and (names := _list_changed_fields(last, current, written.lms_owned))
    ):
        yield Change(person_id, DifferenceCode.ACCOUNT_CHANGED, reference=", ".join(names))


def _compare_suspension(
    desired: DesiredState, written: WrittenState, last: Account, current: Candidate
) -> Iterator[Change]:
    if last.suspended:
        if desired.account.suspended and not current.suspended:
            yield Change(desired.person_id, DifferenceCode.ACCOUNT_OPEN)
    elif written.was_suspended and not desired.account.suspended:
        # A suspension by hand looks the same, so this is never repaired without an operator.
        yield Change(desired.person_id, DifferenceCode.REHIRE_SUSPENDED)


def _explain_absence(desired: DesiredState, last: Account, observed: ObservedState) -> Iterator[Change]:
    person_id = desired.person_id
    if observed.renamed is not None:
        yield Change(person_id, DifferenceCode.IDNUMBER_CHANGED, lms_id=observed.renamed.lms_id)
    elif not desired.account.suspended or any(not account.suspended for account in observed.lookalikes):
        lookalike = observed.lookalikes[0].lms_id if observed.lookalikes else ""
        yield Change(person_id, DifferenceCode.ACCOUNT_MISSING, lms_id=lookalike)
    elif last.suspended:
        yield Change(person_id, DifferenceCode.ACCOUNT_UNNEEDED)


def _list_changed_fields(last: Account, current: Candidate, lms_owned: Collection[Part]) -> list[str]:
    # Some sites hide e-mail addresses, and a real address is better than the bridge's stand-in.
    owns_email = bool(current.email) and not is_stand_in_address(last.email) and "email" not in lms_owned
    is_changed = {
        "username": "username" not in lms_owned and _differs(last.username.lower(), current.username.lower()),
        "first_name": "names" not in lms_owned and _differs(last.first_name, current.first_name),
        "last_name": "names" not in lms_owned and _differs(last.last_name, current.last_name),
        "email": owns_email and _differs(last.email.lower(), current.email.lower()),
    }
    names = [name for name, changed in is_changed.items() if changed]
    return names + [field.name for field in last.fields if _is_field_changed(field, current)]


def _is_field_changed(field: ProfileField, current: Candidate) -> bool:
    empty = "0" if field.kind == "checkbox" else ""
    return _differs(field.value or empty, current.fields.get(field.name) or empty)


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


def _compare_copies(desired: DesiredState, listing: _Listing) -> Iterator[Change]:
    for delivery in desired.deliveries:
        key = delivery.copy
        if delivery.status == "written" and key not in listing.present:
            if listing.is_purged(key):
                yield _training_change(desired, DifferenceCode.COPY_PURGED, key, delivery)
            elif key not in listing.markers:
                yield _training_change(desired, DifferenceCode.COPY_MISSING, key, delivery)
            elif (new_day := listing.find_new_day(key)) and (*key[:2], new_day) not in _list_needed(desired):
                change = _training_change(desired, DifferenceCode.COPY_REDATED, key, delivery)
                yield replace(change, lms_completed_on=new_day)
            else:
                yield _training_change(desired, DifferenceCode.COPY_REMOVED, key, delivery)
        for unwanted in map(delivery.get_key, delivery.unwanted or ()):
            if unwanted not in listing.present:
                yield _training_change(desired, DifferenceCode.COPY_GONE, unwanted, delivery)
        if delivery.withdrawn:
            yield from _compare_withdrawn(desired, delivery, listing)
        if delivery.withdrawn or delivery.unwanted:
            yield from _find_left_overs(desired, delivery, listing)


def _compare_withdrawn(desired: DesiredState, delivery: Delivery, listing: _Listing) -> Iterator[Change]:
    needed = _list_needed(desired)
    for key in map(delivery.get_key, delivery.withdrawn or ()):
        record = listing.present.get(key)
        # Evidence is withdrawn by its reference alone, which would also remove the current version.
        is_needed = key in needed or (key[0] == "evidence" and any(other[:2] == key[:2] for other in needed))
        if record is not None and not is_needed and not _is_entered_by_hand(record):
            yield replace(_training_change(desired, DifferenceCode.COPY_RETIRED, key, delivery), expires_on="")


def _find_left_overs(desired: DesiredState, delivery: Delivery, listing: _Listing) -> Iterator[Change]:
    """Yield the outdated copies that a withdrawal misses, because a person has given them another day."""
    for key in map(delivery.get_key, (*(delivery.withdrawn or ()), *(delivery.unwanted or ()))):
        moved = (*key[:2], listing.find_new_day(key))
        if moved in listing.present and listing.present[moved].origin != "lms" and moved not in _list_needed(desired):
            yield replace(_training_change(desired, DifferenceCode.COPY_LEFT_OVER, moved, delivery), expires_on="")


def _is_entered_by_hand(record: ObservedTraining) -> bool:
    return record.origin == "lms" or bool(record.replaces)


def _compare_completions(desired: DesiredState, listing: _Listing) -> Iterator[Change]:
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
        yield Change(desired.person_id, code, *key, expires_on=own.expires_on)
    needed = _list_needed(desired) if desired.removed else set()
    for own in desired.removed:
        key = ("certification", own.certification, own.completed_on)
        record = listing.present.get(key)
        if record is None or key in needed:
            continue
        # An administrator who adds the day again leaves the same row as a restore. Only a restore also loses a row.
        is_restored = own.certification in lost and not record.replaces
        yield Change(
            desired.person_id,
            DifferenceCode.COMPLETION_RESTORED if is_restored else DifferenceCode.COMPLETION_BACK,
            *key,
        )


def _training_change(desired: DesiredState, code: DifferenceCode, key: TrainingKey, delivery: Delivery) -> Change:
    return Change(
        desired.person_id,
        code,
        *key,
        expires_on=delivery.expires_on,
        source_person_id=delivery.person_id,
        source_key=delivery.key,
    )
