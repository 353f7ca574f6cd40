"""Works out what ESR holds of a completion from its confirmations. No I/O.

Confirmations may be missing, late or duplicated, so this is recomputed from all of the completion's items.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date
from typing import Final, Literal

from services.outbound.towards_esr.content import Content
from shared.events import Change

ItemState = Literal["written", "sent", "confirmed", "rejected"]

SAME_HELD: Final = "B208"
NEWER_HELD: Final = "B209"
NOT_LOADED: Final = "B213"


@dataclass(frozen=True, slots=True)
class Item:
    """One record in a completion file. A completion's items are listed in the order they were sent."""

    reference: str
    change: Change
    content: Content
    state: ItemState
    replaces: str = ""
    code: str = ""
    esr_record_id: str = ""
    overdue_since: date | None = None
    """The date its confirmation was due, once it is reported overdue."""
    written_on: date = date.min
    person_revision: int = 0
    person: Mapping[str, str] = field(default_factory=dict)
    """The columns that identified the person, or empty if they were not stored."""

    @property
    def open(self) -> bool:
        """Whether ESR has not confirmed or refused it yet."""
        return self.state in ("written", "sent")

    @property
    def loads(self) -> bool:
        """Whether it asks ESR to load something."""
        return self.change != "withdrawal"


def loaded(items: Sequence[Item]) -> dict[str, Content]:
    """Return what ESR holds of the completion under our references, oldest first.

    Only a correction removes the record it replaces. ESR treats a resend as new if it never saw the original, so the
    replaced record may remain until it is withdrawn. B208: the same is already held, in the record named. B209: a newer
    one is held and nothing was loaded. B213: ESR has nothing under the reference to replace or withdraw.
    """
    found: dict[str, Content] = {}
    records: dict[str, str] = {}
    gone: set[str] = set()
    for item in items:
        gone |= _gone(item)
        if item.state != "confirmed" or not item.loads or item.code == NEWER_HELD:
            continue
        owner = records.get(item.esr_record_id, item.reference) if item.code == SAME_HELD else item.reference
        found[owner] = item.content
        if item.esr_record_id:
            records.setdefault(item.esr_record_id, owner)
    return {reference: content for reference, content in found.items() if reference not in gone}


def doubtful(items: Sequence[Item]) -> dict[str, Item]:
    """Return the newest item of each reference that ESR may hold without having confirmed it, oldest first.

    A resend refused for its file or format says nothing about an unconfirmed earlier send. A refusal by a business rule
    proves it was not held, because ESR checks for a known reference before the rules.
    """
    found: dict[str, Item] = {}
    gone = {reference for item in items for reference in _gone(item)}
    for item in items:
        if not item.loads:
            continue
        if item.open or (item.reference in found and item.code[:1] != "B" and item.state == "rejected"):
            found[item.reference] = item
        else:
            found.pop(item.reference, None)
    return {one: item for one, item in found.items() if one not in gone}


def perhaps_gone(items: Sequence[Item]) -> set[str]:
    """Return references that ESR may no longer hold, because a correction or withdrawal is unconfirmed.

    The response to any resend of it makes no difference.
    """
    silent = [item for item in items if item.open]
    replaced = {item.replaces for item in silent if item.change == "correction"}
    return replaced | {item.reference for item in silent if not item.loads}


def is_its_own(reference: str, items: Sequence[Item]) -> bool:
    """Whether ESR confirmed creating a record for the reference. B208 may name another reference's record."""
    return any(
        item.reference == reference and item.loads and item.state == "confirmed" and item.code != SAME_HELD
        for item in items
    )


def stand_apart(one: str, other: str, items: Sequence[Item]) -> bool:
    """Whether ESR named different records for two references."""
    named = {item.reference: item.esr_record_id for item in items if item.loads and item.state == "confirmed"}
    return bool(named.get(one) and named.get(other)) and named[one] != named[other]


def _gone(item: Item) -> set[str]:
    """Return the references that an item's confirmation shows ESR does not hold, or no longer holds."""
    unknown = item.state == "rejected" and item.code == NOT_LOADED
    if not item.loads:
        return {item.reference} if unknown or item.state == "confirmed" else set()
    replaced = item.change == "correction" and item.state == "confirmed"
    return {item.replaces} if item.replaces and (unknown or replaced) else set()


def unanswered(items: Sequence[Item]) -> int:
    """Return how often the newest item has been sent without a confirmation, or 0 if it has one.

    A successful confirmation of an earlier send of the same item also counts.
    """
    if not items or not items[-1].open:
        return 0
    last = items[-1]
    same = [one for one in items if (one.reference, one.loads) == (last.reference, last.loads)]
    if any(one.state == "confirmed" for one in same):
        return 0
    times = 0
    for one in reversed(same):
        if not one.open:
            break
        times += 1
    return times
