"""Packs events and records into bundles for the bridge's own queues, and answers with receipts (ADR 36).

A bundle is only a short cut. Its events stay in the publisher's outbox until the receipt comes, and its records' file
stays incomplete. Both are otherwise published one by one. So a bundle or a receipt may always be dropped.
"""

import hashlib
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from typing import Final

import msgspec
import structlog

from shared.messaging.message import Message
from shared.messaging.topology import EVENTS, OWN_EVENTS, Topology, format_queue_key

BUNDLE_TYPE: Final = "bridge.bundle"
RECEIPT_TYPE: Final = "bridge.receipt"

MIN_EVENTS: Final = 50
"""A transaction with fewer events would save less than their receipts cost."""

BUNDLE_BYTES: Final = 256 * 1024
"""A bundle is full once its events' bodies reach this size."""

NO_ROW: Final = 0
"""The row of a bundle that is in no outbox, and so needs no receipt."""

_UNNUMBERED_TYPES: Final = frozenset({"ingest.AssignmentsChanged"})
"""Events that come in thousands without a file. They may be late, because a checksum shows when all have arrived."""

_TOPOLOGY: Final = Topology()

log = structlog.get_logger(__name__)


class Receipt(msgspec.Struct, frozen=True):
    """Names the outbox row of a bundle. A restored database can reuse a row's ID, hence the SHA-256 of its content."""

    vpd: str
    row: int
    digest: bytes


class _BundleBody(msgspec.Struct, frozen=True):
    reply_to: str
    receipt: Receipt
    events: bytes


@dataclass(frozen=True, slots=True)
class EventBundle:
    """Some of one trust's events or records for one queue. ``events`` is encoded as in any outbox row."""

    vpd: str
    queue: str
    timestamp: int
    events: bytes

    def to_message(self, service: str, row: int) -> Message:
        """Return the message for the bundle that a service has stored in this row of its outbox."""
        receipt = Receipt(self.vpd, row, hashlib.sha256(self.events).digest())
        return Message(
            exchange=OWN_EVENTS,
            address=format_queue_key(self.queue),
            type=BUNDLE_TYPE,
            message_id=receipt.digest.hex(),
            vpd=self.vpd,
            body=msgspec.msgpack.encode(_BundleBody(f"{service}.events", receipt, self.events)),
            timestamp=self.timestamp,
        )


@dataclass(frozen=True, slots=True)
class UnpackedBatch:
    """What a batch of deliveries holds."""

    messages: list[Message] = field(default_factory=list)
    replies: list[Message] = field(default_factory=list)
    """The receipts to publish once ``messages`` are handled."""
    receipts: list[Receipt] = field(default_factory=list)
    """The receipts for this service's own bundles."""


def can_bundle(message: Message) -> bool:
    """Whether this is an event for one of our queues that may come late. Barriers allow that for a numbered one."""
    may_be_late = message.told or message.type in _UNNUMBERED_TYPES
    return bool(may_be_late and message.exchange == EVENTS and _TOPOLOGY.routes(EVENTS, message.routing_key))


def pack_events(events: Sequence[Message]) -> list[EventBundle]:
    """Return bundles that bring each event or record to each of our queues that is bound to it."""
    groups: dict[tuple[str, str], list[Message]] = defaultdict(list)
    for event in events:
        for queue in _TOPOLOGY.routes(event.exchange, event.routing_key):
            groups[event.vpd, queue].append(event)
    return [
        EventBundle(vpd, queue, part[0].timestamp, msgspec.msgpack.encode(part))
        for (vpd, queue), group in groups.items()
        for part in _split_by_size(group)
    ]


def _split_by_size(events: Sequence[Message]) -> Iterator[Sequence[Message]]:
    start = size = 0
    for end, event in enumerate(events, 1):
        size += len(event.body)
        if size >= BUNDLE_BYTES or end == len(events):
            yield events[start:end]
            start, size = end, 0


def unpack_batch(deliveries: Sequence[Message]) -> UnpackedBatch:
    """Replace bundles with their events and set receipts apart. Either is dropped if dead-lettered or unreadable."""
    batch = UnpackedBatch()
    for message in deliveries:
        if message.type not in (BUNDLE_TYPE, RECEIPT_TYPE):
            batch.messages.append(message)
        elif not message.code:
            try:
                _unpack_into(batch, message)
            except msgspec.DecodeError:
                log.warning("unreadable message dropped", type=message.type, message_id=message.message_id)
    return batch


def _unpack_into(batch: UnpackedBatch, message: Message) -> None:
    if message.type == RECEIPT_TYPE:
        batch.receipts.append(msgspec.msgpack.decode(message.body, type=Receipt))
        return
    bundle = msgspec.msgpack.decode(message.body, type=_BundleBody)
    batch.messages.extend(msgspec.msgpack.decode(bundle.events, type=list[Message]))
    if bundle.receipt.row == NO_ROW:
        return
    receipt = msgspec.msgpack.encode(bundle.receipt)
    reply = message.to(OWN_EVENTS, format_queue_key(bundle.reply_to))
    batch.replies.append(msgspec.structs.replace(reply, type=RECEIPT_TYPE, body=receipt))
