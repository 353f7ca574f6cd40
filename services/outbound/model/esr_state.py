"""Works out what ESR holds of a completion from its confirmations.

Confirmations may be missing, late or duplicated, so this is recomputed from all of the completion's items.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import date
from itertools import takewhile
from typing import Final, Literal

from services.outbound.model.esr_records import NO_CONTEXT, CompletionContent, ItemContext
from shared.events import Change

ItemState = Literal["written", "sent", "confirmed", "rejected"]

SAME_HELD: Final = "B208"
NEWER_HELD: Final = "B209"
NOT_LOADED: Final = "B213"


@dataclass(frozen=True, slots=True)
class CompletionItem:
    """One record in a completion file. A completion's items are listed in the order they were sent."""

    reference: str
    change: Change
    content: CompletionContent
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
    order: tuple[int, int] = (0, 0)
    """Its file's number and its position in that file."""
    context: ItemContext = NO_CONTEXT

    @property
    def is_open(self) -> bool:
        """Whether ESR has not confirmed or refused it yet."""
        return self.state in ("written", "sent")

    @property
    def is_load(self) -> bool:
        """Whether the item loads a completion into ESR rather than withdrawing one."""
        return self.change != "withdrawal"


def is_repeat(item: CompletionItem, earlier: Sequence[CompletionItem]) -> bool:
    """Whether ESR may have loaded the same training from an unanswered item, and did not have it before that."""
    since_withdrawal = takewhile(lambda other: other.is_load, reversed(earlier))
    return any(
        other.is_open
        and other.content.achievement == item.content.achievement
        and (other.replaces or all(shown.training != item.content.training for shown in other.context.shown))
        for other in since_withdrawal
    )


def accept_repeats(items: Sequence[CompletionItem]) -> list[CompletionItem]:
    """Count a repeat as confirmed if it failed only because ESR had loaded the original."""
    return [
        replace(item, state="confirmed")
        if item.code == SAME_HELD and item.is_load and is_repeat(item, items[:index])
        else item
        for index, item in enumerate(items)
    ]


def loaded_references(items: Sequence[CompletionItem]) -> dict[str, CompletionContent]:
    """Return what ESR holds of the completion under our references, oldest first.

    Only a correction removes the record it replaces. ESR treats a resend as new if it never saw the original, so the
    replaced record may remain until it is withdrawn. B208: the same is already held, in the record named. B209: a newer
    one is held and nothing was loaded. B213: ESR has nothing under the reference to replace or withdraw.
    """
    by_reference: dict[str, CompletionContent] = {}
    records: dict[str, str] = {}
    removed: set[str] = set()
    for item in items:
        removed |= _removed_references(item)
        if item.state != "confirmed" or not item.is_load or item.code == NEWER_HELD:
            continue
        owner = records.get(item.esr_record_id, item.reference) if item.code == SAME_HELD else item.reference
        by_reference[owner] = item.content
        if item.esr_record_id:
            records.setdefault(item.esr_record_id, owner)
    return {reference: content for reference, content in by_reference.items() if reference not in removed}


def possibly_loaded(items: Sequence[CompletionItem]) -> dict[str, CompletionItem]:
    """Return the newest item of each reference that ESR may have loaded without confirming it, oldest first.

    A resend rejected for its file or format proves nothing about an unconfirmed earlier send. A rejection by a business
    rule proves that ESR had not loaded it, because ESR checks for a known reference before the rules.
    """
    by_reference: dict[str, CompletionItem] = {}
    removed = {reference for item in items for reference in _removed_references(item)}
    for item in items:
        if not item.is_load:
            continue
        if item.is_open or (item.reference in by_reference and item.code[:1] != "B" and item.state == "rejected"):
            by_reference[item.reference] = item
        else:
            by_reference.pop(item.reference, None)
    return {key: item for key, item in by_reference.items() if key not in removed}


def possibly_removed(items: Sequence[CompletionItem]) -> set[str]:
    """Return references that ESR may no longer hold, because a correction or withdrawal is unconfirmed.

    The response to any resend of it makes no difference.
    """
    unconfirmed = [item for item in items if item.is_open]
    replaced = {item.replaces for item in unconfirmed if item.change == "correction"}
    return replaced | {item.reference for item in unconfirmed if not item.is_load}


def has_own_record(reference: str, items: Sequence[CompletionItem]) -> bool:
    """Whether ESR confirmed creating a record for the reference. B208 may name another reference's record."""
    return any(
        item.reference == reference and item.is_load and item.state == "confirmed" and item.code != SAME_HELD
        for item in items
    )


def are_distinct_records(first: str, second: str, items: Sequence[CompletionItem]) -> bool:
    """Whether ESR named different records for two references."""
    record_ids = {item.reference: item.esr_record_id for item in items if item.is_load and item.state == "confirmed"}
    return bool(record_ids.get(first) and record_ids.get(second)) and record_ids[first] != record_ids[second]


def _removed_references(item: CompletionItem) -> set[str]:
    """Return the references that an item's confirmation shows ESR does not hold, or no longer holds."""
    unknown = item.state == "rejected" and item.code == NOT_LOADED
    if not item.is_load:
        return {item.reference} if unknown or item.state == "confirmed" else set()
    replaced = item.change == "correction" and item.state == "confirmed"
    return {item.replaces} if item.replaces and (unknown or replaced) else set()


def count_unconfirmed_sends(items: Sequence[CompletionItem]) -> int:
    """Return how often the newest item has been sent without a confirmation, or 0 if it has one.

    A successful confirmation of an earlier send of the same item also counts.
    """
    if not items or not items[-1].is_open:
        return 0
    last = items[-1]
    same = [item for item in items if (item.reference, item.is_load) == (last.reference, last.is_load)]
    if any(item.state == "confirmed" for item in same):
        return 0
    count = 0
    for item in reversed(same):
        if not item.is_open:
            break
        count += 1
    return count
