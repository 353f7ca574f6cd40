"""Reads a file in chunks and converts its records to messages."""

import itertools
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from services.ingest.source import Line, Place, RowKey, Source
from services.ingest.splitting.bundling import Bundling
from services.ingest.splitting.turns import Turn
from shared import records
from shared.accounting import LineFate
from shared.errors import RecordError
from shared.messaging.message import Message, Origin
from shared.tracing.tracer import TRACER

STEP_BYTES: Final = 1024 * 1024
"""A chunk ends after this many bytes even if it has fewer records, to bound memory use."""


@dataclass(slots=True)
class Stretch:
    """A run of consecutive records from a file."""

    after: Place
    records: int = 0
    warned: int = 0
    messages: list[Message] = field(default_factory=list)
    ignored: list[LineFate] = field(default_factory=list)
    faulty: list[tuple[Message, RecordError]] = field(default_factory=list)
    """Messages that were not sent, because their record can never succeed."""
    rows: list[tuple[RowKey, Message]] = field(default_factory=list)
    """Messages for a report's rows, before unchanged ones are filtered out."""
    seen: list[RowKey] = field(default_factory=list)
    """Report rows that are present but not sent."""
    told: dict[RowKey, bytes] = field(default_factory=dict)
    """Digests of the rows of a report that are sent."""

    def add(self, step: "Stretch") -> None:
        """Append the following chunk, except its messages, which are already on the broker."""
        self.after = step.after
        self.records += step.records
        self.warned += step.warned
        self.ignored += step.ignored
        self.faulty += step.faulty
        self.seen += step.seen
        self.told |= step.told


class StepReader:
    """Reads a file's records as messages, chunk by chunk, from the last checkpoint. Runs in a thread."""

    def __init__(self, turn: Turn, source: Source, path: Path, timestamp: int) -> None:
        self._turn = turn
        self._timestamp = timestamp
        self._exchange = source.exchange
        self._origin = Origin(turn.vpd, turn.name, turn.number)
        self._bundling = Bundling(turn, timestamp) if turn.bundled else None
        self._lines = source.lines(path, turn.name, turn.place)
        self._place = turn.place

    def read(self, limit: int) -> Stretch:
        """Return the next records, as many as ``limit`` unless they are large; none at the end of the file."""
        step = Stretch(self._place)
        end = self._place.offset + STEP_BYTES
        for line in itertools.islice(self._lines, limit):
            step.after = line.after
            step.records += 1
            if line.key and (line.ignored or line.faults):
                step.seen.append(line.key)
            if line.ignored:
                step.ignored.append(LineFate(line.line, line.ignored, 0))
            elif line.faults:
                first = line.faults[0]
                step.faulty.append((self._message(line), RecordError(first.code, first.text)))
            else:
                step.warned += line.warned
                if line.key:
                    step.rows.append((line.key, self._message(line)))
                elif not (self._bundling and self._bundling.add(line)):
                    step.messages.append(self._message(line))
            if line.after.offset >= end:
                break
        if self._bundling:
            step.messages += self._bundling.take()
        self._place = step.after
        return step

    def _message(self, line: Line) -> Message:
        trace = TRACER.of_record(self._turn.vpd, self._turn.stream, self._turn.number, line.fields)
        message = build_message(line, self._exchange, self._turn.stream, self._origin, self._timestamp, trace)
        if trace:
            TRACER.sent(message)
        return message


def build_message(line: Line, exchange: str, stream: str, origin: Origin, timestamp: int, trace: str = "") -> Message:
    """Return the message of one record. ``trace``: its trace parent, if its trace is sampled."""
    return Message(
        exchange=exchange,
        type=line.type,
        message_id=origin.message_id(line.line),
        vpd=origin.vpd,
        body=records.encode(dict(sorted(line.fields.items())) if line.key else line.fields),
        stream=stream,
        file=origin.file,
        file_no=origin.number,
        line=line.line,
        timestamp=timestamp,
        traceparent=trace or origin.trace(line.line),
    )
