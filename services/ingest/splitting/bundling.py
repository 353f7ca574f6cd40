"""Bundles the records of a repeat full file, with one open bundle for each consuming service."""

from typing import Final

import msgspec

from services.ingest.source import Line
from services.ingest.splitting.turns import Turn
from shared import records
from shared.bundles import bundle
from shared.bundles.bundle import ENDING, Bundle
from shared.messaging.message import Message, derived_id, trace_of
from shared.messaging.topology import BUNDLES, RECORDS, Topology
from shared.tracing.tracer import TRACER

SIZE: Final = 500
"""The most records in a bundle. The consumer stores them in one transaction."""

ALONE: Final = frozenset({"competence.upsert"})
"""Record types that are never bundled: every competence record may trigger a draft of mappings."""


class Bundling:
    """Collects one file's records into bundles."""

    def __init__(self, turn: Turn, timestamp: int) -> None:
        self._turn = turn
        self._timestamp = timestamp
        self._topology = Topology()
        self._queues: dict[str, str] = {}
        self._open: dict[str, Bundle] = {}
        self._full: list[Message] = []

    def add(self, line: Line) -> bool:
        """Add a record. Return False if it must be sent on its own, for example because it is traced."""
        turn = self._turn
        if TRACER.of_record(turn.vpd, turn.stream, turn.number, line.fields):
            return False
        entity = line.type.partition(".")[0]
        key = line.fields.get(f"{entity}_id", "")
        queue = self._queue_of(line.type)
        if not (key and queue):
            return False
        held = self._open.get(queue)
        if held is None:
            held = self._open[queue] = Bundle([], [], [], [])
        held.type.append(line.type)
        held.line.append(line.line)
        held.key.append(key)
        held.fields.append(msgspec.Raw(records.encode(line.fields)))
        if len(held.line) == SIZE:
            self._full.append(self._message(queue, self._open.pop(queue)))
        return True

    def take(self) -> list[Message]:
        """Return all bundles as messages and start afresh."""
        taken = self._full + [self._message(queue, held) for queue, held in sorted(self._open.items())]
        self._full, self._open = [], {}
        return taken

    def _queue_of(self, type_: str) -> str:
        """Return the bundle queue of the service that owns a record type, or an empty string if it has none."""
        if type_ not in self._queues:
            owner = self._topology.routes(RECORDS, type_)[0].partition(".")[0]
            queues = self._topology.routes(BUNDLES, owner + ENDING)
            self._queues[type_] = queues[0] if queues and type_ not in ALONE else ""
        return self._queues[type_]

    def _message(self, queue: str, held: Bundle) -> Message:
        turn = self._turn
        return Message(
            exchange=BUNDLES,
            type=queue,
            message_id=derived_id(queue, turn.vpd, turn.name, turn.number, held.line[0], held.line[-1]),
            vpd=turn.vpd,
            body=bundle.encode(held),
            stream=turn.stream,
            file=turn.name,
            file_no=turn.number,
            timestamp=self._timestamp,
            traceparent=trace_of(turn.vpd, turn.name, 0),
        )
