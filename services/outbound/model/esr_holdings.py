"""Works out which of a completion's records ESR holds, if it does not track them by our references.

Such an ESR finds a record by its own ID or by its content. A careless withdrawal could therefore remove a renewal, or
someone else's record, so ESR's feed and the person's other completions count as well as the answers.
"""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace
from operator import attrgetter

from services.outbound.model.esr_records import CompletionContent
from services.outbound.model.esr_state import (
    NEWER_HELD,
    SAME_HELD,
    CompletionItem,
    accept_repeats,
    is_repeat,
    loaded_references,
    possibly_loaded,
)
from shared.events import EsrRecord

Amendments = Mapping[str, CompletionContent | None]
"""What people have made of our records in ESR, by reference. None means that the record has gone."""


@dataclass(frozen=True, slots=True)
class EsrFeed:
    """A person's records in ESR's feed. Revisions are those of the person's training history."""

    revision: int = 0
    last_shown: Mapping[EsrRecord, int] = field(default_factory=dict)
    """Every version of a record that was ever shown, with the last revision that had it."""
    deleted_unseen: frozenset[str] = frozenset()
    """The IDs of the records that the feed deleted without ever showing them."""

    @property
    def current(self) -> list[EsrRecord]:
        """The records that the feed shows now."""
        return [record for record, revision in self.last_shown.items() if revision >= self.revision]

    def list_echoes(self, item: CompletionItem) -> list[EsrRecord]:
        """Return the records with an item's competence and day that appeared after it was written."""
        return [
            record
            for record, revision in self.last_shown.items()
            if revision > item.context.feed_revision
            and record not in item.context.shown
            and record.training == item.content.training
        ]


@dataclass(frozen=True, slots=True)
class SentCompletion:
    """Everything that was sent about one completion."""

    items: Sequence[CompletionItem]
    amendments: Amendments = field(default_factory=dict)
    abandoned: bool = False


@dataclass(frozen=True, slots=True)
class LoadedRecord:
    """A record that ESR loaded from ``item``, or may have loaded if that is not confirmed."""

    item: CompletionItem
    content: CompletionContent
    record_id: str
    """ESR's ID from its answer, or else from its feed. Empty if neither has given it."""
    feed_id: str
    """Its ID in the feed, which may be made of other columns."""
    is_held: bool

    def is_overwritten_by(self, other: "LoadedRecord", *, renews_in_place: bool) -> bool:
        """Whether ESR later loaded the other one into the same record."""
        if other.item.order <= self.item.order or other.item.state != "confirmed":
            return False
        if self.record_id and other.record_id:
            return self.record_id == other.record_id
        return renews_in_place and self.content.competence_id == other.content.competence_id


def list_loaded(sent: SentCompletion, feed: EsrFeed) -> list[LoadedRecord]:
    """Return every record that a completion has ever had in ESR, oldest first."""
    answered = accept_repeats(sent.items)
    items = [_as_processed(item, answered[:index]) for index, item in enumerate(answered)]
    uncertain = possibly_loaded(items)
    held = loaded_references(items).keys() | uncertain.keys()
    confirmed = {item.reference: item for item in reversed(items) if item.is_load and item.state == "confirmed"}
    records = []
    for reference, item in (uncertain | confirmed).items():
        content = sent.amendments.get(reference, item.content)
        echo_id = _find_echo_id(item, feed)
        record_id = item.esr_record_id or echo_id or item.context.record_id or item.context.held_record_id
        is_in_feed = any(record.record_id == record_id for record in feed.last_shown)
        feed_id = record_id if is_in_feed else echo_id or record_id
        is_held = reference in held and content is not None
        records.append(LoadedRecord(item, content or item.content, record_id, feed_id, is_held))
    return sorted(records, key=attrgetter("item.order"))


def _as_processed(item: CompletionItem, earlier: Sequence[CompletionItem]) -> CompletionItem:
    """Return an item as such an ESR treats it: a resend is the original again, and a warning may load nothing."""
    if item.change == "resend" and item.replaces:
        item = replace(item, change="correction")
    if item.state != "confirmed" or not item.is_load:
        return item
    previous = item.context.previous
    is_same_record = previous is not None and previous.training == item.content.training
    if item.code == SAME_HELD and (is_same_record or is_repeat(item, earlier)):
        return replace(item, code="")
    return replace(item, state="rejected") if item.code in (SAME_HELD, NEWER_HELD) else item


def _find_echo_id(item: CompletionItem, feed: EsrFeed) -> str:
    """Return the ID under which the feed has shown an item, unless several records fit equally well."""
    echoes = feed.list_echoes(item)
    exact = [record for record in echoes if record.expires_on == item.content.expires_on]
    ids = {record.record_id for record in exact or echoes}
    return ids.pop() if len(ids) == 1 else ""


def find_content_in_feed(
    record: LoadedRecord, feed: EsrFeed, loaded: Sequence[LoadedRecord]
) -> CompletionContent | None:
    """Return a record as the feed shows it, or None if it was deleted. A feed that is behind leaves it as it is."""
    context = record.item.context
    was_echoed = any(echo.record_id == record.feed_id for echo in feed.list_echoes(record.item))
    current = next((shown for shown in feed.current if shown.record_id == record.feed_id), None)
    if current is None:
        is_update = record.feed_id in (context.record_id, context.held_record_id)
        was_shown = was_echoed or (is_update and any(shown.record_id == record.feed_id for shown in feed.last_shown))
        is_deleted_unseen = record.feed_id in feed.deleted_unseen - context.deleted_unseen
        return None if was_shown or is_deleted_unseen else record.content
    is_earlier = current in context.shown or any(other.item.content.training == current.training for other in loaded)
    if is_earlier and not was_echoed:
        return record.content
    return to_content(current, record.content.competence_name)


def find_renewed_record(record: LoadedRecord, loaded: Sequence[LoadedRecord]) -> CompletionContent | None:
    """Return the training from another source that ESR had in this record before the bridge renewed it in place."""
    own = {content.training for other in loaded for content in (other.content, other.item.content)}
    earlier = [
        shown
        for other in loaded
        for shown in other.item.context.shown
        if shown.record_id == record.feed_id == other.feed_id and shown.training not in own
    ]
    newest = max(earlier, key=attrgetter("achieved_on"), default=None)
    return to_content(newest, record.content.competence_name) if newest else None


def to_content(record: EsrRecord, competence_name: str) -> CompletionContent:
    """Return the achievement in a record of the feed."""
    return CompletionContent(record.competence_id, competence_name, record.achieved_on, record.expires_on)
