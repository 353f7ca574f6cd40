"""Bundles the records of a repeat full file, with one open bundle for each consuming service."""

from typing import Final

import msgspec

from services.ingest.source import SourceLine
from services.ingest.splitting.leases import SplitLease
from shared import records
from shared.esr.translation.vocabulary import ALSO
from shared.messaging.message import Message, derived_id, trace_of
from shared.messaging.topology import BUNDLES, RECORDS, Topology
from shared.messaging.tracing.tracer import TRACER
from shared.platform.bundles import bundle
from shared.platform.bundles.bundle import BUNDLE_SUFFIX, Bundle

BUNDLE_SIZE: Final = 500
"""The most records in a bundle. The consumer stores them in one transaction."""

UNBUNDLED_TYPES: Final = frozenset({"competence.upsert"})
"""Record types that are never bundled: every competence record may trigger a draft of mappings."""


class Bundler:
    """Collects one file's records into bundles."""

    def __init__(self, lease: SplitLease, timestamp: int) -> None:
        self._lease = lease
        self._timestamp = timestamp
        self._topology = Topology()
        self._queues: dict[str, str] = {}
        self._open: dict[str, Bundle] = {}
        self._full: list[Message] = []

    def add(self, line: SourceLine) -> bool:
        """Add a record. Return False if it must be sent on its own, for example because it is traced."""
        lease = self._lease
        if TRACER.for_record(lease.vpd, lease.stream, lease.number, line.fields):
            return False
        entity = line.type.partition(".")[0]
        key = line.fields.get(f"{entity}_id", "")
        queue = self._queue_for(line.type)
        if not (key and queue) or ALSO in line.fields:
            return False
        current = self._open.get(queue)
        if current is None:
            current = self._open[queue] = Bundle([], [], [], [])
        current.type.append(line.type)
        current.line.append(line.line)
        current.key.append(key)
        current.fields.append(msgspec.Raw(records.encode(line.fields)))
        if len(current.line) == BUNDLE_SIZE:
            self._full.append(self._build_message(queue, self._open.pop(queue)))
        return True

    def flush(self) -> list[Message]:
        """Return all bundles as messages and start afresh."""
        messages = self._full + [self._build_message(queue, current) for queue, current in sorted(self._open.items())]
        self._full, self._open = [], {}
        return messages

    def _queue_for(self, type_: str) -> str:
        """Return the bundle queue of the service that owns a record type, or an empty string if it has none."""
        if type_ not in self._queues:
            owner = self._topology.routes(RECORDS, type_)[0].partition(".")[0]
            queues = self._topology.routes(BUNDLES, owner + BUNDLE_SUFFIX)
            self._queues[type_] = queues[0] if queues and type_ not in UNBUNDLED_TYPES else ""
        return self._queues[type_]

    def _build_message(self, queue: str, current: Bundle) -> Message:
        lease = self._lease
        return Message(
            exchange=BUNDLES,
            type=queue,
            message_id=derived_id(queue, lease.vpd, lease.name, lease.number, current.line[0], current.line[-1]),
            vpd=lease.vpd,
            body=bundle.encode_bundle(current),
            stream=lease.stream,
            file=lease.name,
            file_no=lease.number,
            timestamp=self._timestamp,
            traceparent=trace_of(lease.vpd, lease.name, 0),
        )
