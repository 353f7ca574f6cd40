"""Tracks the copies of one ESR achievement in the LMS: which were written, and which must be withdrawn."""

import re
from collections import defaultdict
from collections.abc import Collection, Mapping, Set
from dataclasses import dataclass
from typing import Any, Final, Literal

import msgspec
from msgspec.structs import replace

from shared import events
from shared.events import TrainingCopy

DeliveryEvent = events.AchievementEvent | events.CompetenceWithdrawn | events.CompetenceSuperseded

Kind = Literal["certification", "evidence"]

Ending = Literal["", "superseded", "withdrawn", "reported"]
"""Why an achievement needs no copy. The last two mean that ESR removed it, and follow the trust's ``on_removal``."""

Copies = frozenset[TrainingCopy]

CANNOT_WITHDRAW: Final = "cannot-withdraw"

RESTORE_KEY_PREFIX: Final = "lms:"
"""Marks a delivery that writes one of the LMS's own completions back to it. The result is not a copy."""


class Delivery(msgspec.Struct, frozen=True, gc=False):
    """The state of one achievement's copies. Each event replaces it several times, which is slow with a dataclass."""

    revision: int
    kind: Kind
    state: str
    code: str = ""
    ended: Ending = ""
    written: Copies = frozenset()
    """Copies that the LMS accepted, in any revision, and that have not been withdrawn."""
    retired: Copies = frozenset()
    """Copies that must not be in the LMS."""
    withdrawals: Copies = frozenset()
    """Retired copies that are still to be withdrawn."""

    @property
    def wrong_copies(self) -> Copies:
        """Retired copies that are known to be in the LMS."""
        return self.written & self.retired

    @property
    def unconfirmed_withdrawals(self) -> Copies:
        """Certifications that are to be withdrawn only in case they were written."""
        return frozenset(copy for copy in self.withdrawals - self.written if copy.certification)


def make_copy(kind: str, certification: str, day: str) -> TrainingCopy:
    """Return the copy that a delivery of this kind writes."""
    return TrainingCopy(certification if kind == "certification" else "", day)


def list_days(copies: Copies, certification: str) -> tuple[str, ...]:
    """Return the days of the copies in one certification, or of the evidence if it is empty."""
    return tuple(sorted(copy.completed_on for copy in copies if copy.certification == certification))


def apply_event(stored: Delivery | None, event: DeliveryEvent, *, may_be_written: bool) -> Delivery:
    """Return the delivery after a newer event. Each event lists all retired copies, so older ones can be skipped.

    With ``may_be_written``, a retired copy is withdrawn even if no write is recorded, because the response may have
    been lost.
    """
    old = stored or Delivery(0, "certification", "withdrawn")
    new = replace(old, revision=event.revision, code="")
    if isinstance(event, events.AchievementEvent):
        kind: Kind = "certification" if isinstance(event, events.CompetenceAchieved) else "evidence"
        copy = make_copy(kind, getattr(event, "certification", ""), event.achieved_on)
        retired = _add_fallback_evidence({*event.replaces, copy}, old) - {copy}
        new = replace(new, kind=kind, state="wanted", ended="", retired=retired)
    elif isinstance(event, events.CompetenceSuperseded):
        new = replace(new, ended="superseded", retired=_add_fallback_evidence(set(event.replaces), old))
    elif event.withdraw:
        new = replace(new, ended="withdrawn", retired=old.retired | old.written | set(event.copies))
    else:
        return keep_copies(new)
    unconfirmed = new.retired - old.retired if may_be_written else frozenset()
    return _update_state(replace(new, withdrawals=new.retired & (old.written | old.withdrawals | unconfirmed)))


def keep_copies(delivery: Delivery) -> Delivery:
    """Return the delivery of an achievement that ESR removed, but whose copies stay in the LMS and are reported."""
    retired = delivery.retired - delivery.written - delivery.withdrawals
    return _update_state(replace(delivery, ended="reported", retired=retired, withdrawals=frozenset()))


def record_write(delivery: Delivery, revision: int, copy: TrainingCopy) -> Delivery:
    """Return the delivery after the LMS accepted ``copy`` for ``revision``, which an event may have outdated since."""
    delivery = replace(delivery, written=delivery.written | {copy})
    if revision == delivery.revision:
        # Evidence written as a fallback may have been retired and withdrawn a moment ago.
        kind: Kind = "certification" if copy.certification else "evidence"
        delivery = replace(delivery, kind=kind, state="delivered", retired=delivery.retired - {copy})
        return replace(delivery, code=CANNOT_WITHDRAW if delivery.wrong_copies else "")
    if delivery.ended == "withdrawn" or copy in _add_fallback_evidence(delivery.retired, delivery):
        delivery = replace(delivery, retired=delivery.retired | {copy}, withdrawals=delivery.withdrawals | {copy})
    return _update_state(delivery)


def record_withdrawals(delivery: Delivery, cleared: Copies, refused: Copies, code: str) -> Delivery:
    """Return the delivery after withdrawals. ``cleared`` copies are gone, or are no longer this delivery's concern.

    The refusal's ``code`` is stored only if a refused copy had really been written.
    """
    delivery = replace(
        delivery, written=delivery.written - cleared, withdrawals=delivery.withdrawals - cleared - refused
    )
    return _update_state(replace(delivery, code=code) if delivery.wrong_copies & refused else delivery)


def record_duplicate(delivery: Delivery, revision: int) -> Delivery:
    """Return the delivery once it needs no copy, because the LMS has its own of that day, or a later one."""
    if revision != delivery.revision:
        return delivery
    return _update_state(replace(delivery, ended="superseded", code=CANNOT_WITHDRAW if delivery.wrong_copies else ""))


def record_reversal(delivery: Delivery, withdrawn: Copies) -> Delivery:
    """Return the delivery after its copies were taken back although they are right, so that it is pending again."""
    delivery = replace(
        delivery, written=delivery.written - withdrawn, withdrawals=delivery.withdrawals - withdrawn, code=""
    )
    return _update_state(delivery) if delivery.ended else replace(delivery, state="wanted")


def record_driver_change(delivery: Delivery) -> Delivery:
    """Return the delivery for a driver that does not see its copies. That driver may be able to withdraw wrong ones."""
    wrong = delivery.wrong_copies
    delivery = replace(delivery, written=wrong, withdrawals=delivery.withdrawals | wrong, code="")
    return _update_state(delivery) if delivery.ended else replace(delivery, state="wanted")


def is_needed(copy: TrainingCopy, delivery: Delivery, needed: Collection[TrainingCopy]) -> bool:
    """Whether a retired copy must stay. ``needed`` holds the certifications that the account should have."""
    if copy.certification:
        return copy in needed
    # Evidence is withdrawn by its reference, which would also remove a valid version that is not written again.
    return bool(delivery.ended) and any(not other.certification for other in delivery.written - delivery.retired)


def is_harmless(copy: TrainingCopy, delivery: Delivery, day: str, needed: Collection[TrainingCopy]) -> bool:
    """Whether a retired copy is evidence that only duplicates its certification. ``day`` is that of the content."""
    if copy.certification:
        return False
    if delivery.ended == "superseded":
        return any(other.completed_on == copy.completed_on for other in needed)
    return not delivery.ended and delivery.kind == "certification" and copy.completed_on == day


def _add_fallback_evidence(copies: Set[TrainingCopy], delivery: Delivery) -> Copies:
    """Add the evidence that was written in place of any of these certifications. Events do not know about it."""
    evidence = {TrainingCopy("", copy.completed_on) for copy in copies}
    return frozenset(copies) | (evidence & (delivery.written | delivery.retired))


def _update_state(delivery: Delivery) -> Delivery:
    """Derive the state of an achievement that needs no copy any more."""
    if not delivery.ended:
        return delivery
    if delivery.withdrawals:
        return replace(delivery, state="withdrawing")
    if delivery.ended == "superseded":
        return replace(delivery, state="superseded")
    if delivery.ended == "withdrawn" and delivery.wrong_copies:
        return replace(delivery, state="delivered", code=delivery.code or CANNOT_WITHDRAW)
    return replace(delivery, state="withdrawn")


@dataclass(frozen=True, slots=True)
class DeliveryRow:
    """An achievement to deliver to the LMS or withdraw from it."""

    person_id: str
    key: str
    content: dict[str, Any]
    delivery: Delivery
    is_account_read: bool = True
    is_merged: bool = False
    """Whether the person now uses another account, so that this one only has wrong copies withdrawn."""
    may_have_inherited: bool = True
    """False if the account is known not to have come from another trust."""

    def get_copy(self, kind: Kind) -> TrainingCopy:
        """Return the copy that the content becomes when it is written as ``kind``."""
        return make_copy(kind, self.content.get("certification", ""), self.content["achieved_on"])


_VPD_PREFIX: Final = re.compile(r"^\s*[0-9]{3,4}\b[\s|]*")
"""Starts the name of a local competence. The merger changes it, and may change the competence's ID."""


class InheritedCopy(msgspec.Struct, frozen=True):
    """A certification or, if ``certification`` is empty, an item of evidence that the old trust wrote."""

    competence_id: str
    competence_name: str
    certification: str
    completed_on: str

    def is_copy_of(self, content: Mapping[str, Any]) -> bool:
        """Whether an achievement in the new ESR is the same training."""
        return self.completed_on == content.get("achieved_on") and (
            self.competence_id == content.get("competence_id") != ""
            or _normalise(self.competence_name) == _normalise(content.get("competence_name", "")) != ""
        )


def _normalise(name: str) -> str:
    return " ".join(_VPD_PREFIX.sub("", name).casefold().split())


@dataclass(frozen=True, slots=True)
class KnownTraining:
    """What the accounts hold besides a batch's deliveries, by person ID."""

    own: defaultdict[str, set[TrainingCopy]]
    """The LMS's own completions."""
    needed: defaultdict[str, set[TrainingCopy]]
    """All certifications that an account with a correction should have."""
    inherited: defaultdict[str, list[InheritedCopy]]
    explained: defaultdict[str, set[TrainingCopy]]
    """The certifications whose origin is known, in each account that has an unconfirmed withdrawal."""
