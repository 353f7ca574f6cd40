"""Reads a file in chunks and converts its records to messages."""

import itertools
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from services.ingest.checking.late_rows import OutdatedLines
from services.ingest.source import FileOffset, FileSource, ReportRowKey, SourceLine
from services.ingest.splitting.bundling import Bundler
from services.ingest.splitting.leases import SplitLease
from shared import records
from shared.accounting import Fate, LineFate
from shared.errors import RecordError
from shared.messaging.message import Message, Origin
from shared.messaging.tracing.tracer import TRACER

MAX_CHUNK_BYTES: Final = 1024 * 1024
"""A chunk ends after this many bytes even if it has fewer records, to bound memory use."""


@dataclass(slots=True)
class RecordChunk:
    """A run of consecutive records from a file."""

    after: FileOffset
    records: int = 0
    warned: int = 0
    messages: list[Message] = field(default_factory=list)
    ignored: list[LineFate] = field(default_factory=list)
    faulty: list[tuple[Message, RecordError]] = field(default_factory=list)
    """Messages that were not published because their records are invalid."""
    rows: list[tuple[ReportRowKey, Message]] = field(default_factory=list)
    """Messages for a report's rows, before unchanged ones are filtered out."""
    seen: list[ReportRowKey] = field(default_factory=list)
    """Report rows that are present but not sent."""
    digests: dict[ReportRowKey, bytes] = field(default_factory=dict)
    """Digests of the report rows being published."""

    def extend(self, chunk: "RecordChunk") -> None:
        """Append the following chunk, except its messages, which are already on the broker."""
        self.after = chunk.after
        self.records += chunk.records
        self.warned += chunk.warned
        self.ignored += chunk.ignored
        self.faulty += chunk.faulty
        self.seen += chunk.seen
        self.digests |= chunk.digests


class ChunkReader:
    """Reads a file's records as messages, chunk by chunk, from the last checkpoint. Runs in a thread."""

    def __init__(
        self, lease: SplitLease, source: FileSource, path: Path, timestamp: int, outdated: OutdatedLines
    ) -> None:
        """``outdated`` has the lines that a file with a later date has superseded, wholly or in part."""
        self._outdated = outdated
        self._lease = lease
        self._timestamp = timestamp
        self._exchange = source.exchange
        self._origin = Origin(lease.vpd, lease.name, lease.number)
        self._bundler = Bundler(lease, timestamp) if lease.bundled else None
        self._lines = source.read_records(path, lease.name, lease.resume_at)
        self._offset = lease.resume_at

    def read(self, limit: int) -> RecordChunk:
        """Read up to ``limit`` records, or fewer if they are large. The chunk is empty at the end of the file."""
        return self.convert(self.read_lines(limit))

    def read_lines(self, limit: int) -> Iterator[SourceLine]:
        """Yield the lines of the next chunk, which must then be passed to ``convert``."""
        end = self._offset.offset + MAX_CHUNK_BYTES
        for line in itertools.islice(self._lines, limit):
            yield line
            if line.after.offset >= end:
                break

    def convert(self, lines: Iterable[SourceLine]) -> RecordChunk:
        """Convert the next lines to a chunk."""
        chunk = RecordChunk(self._offset)
        for line in map(self._update_line, lines):
            chunk.after = line.after
            chunk.records += 1
            if line.key and (line.ignored or line.faults):
                chunk.seen.append(line.key)
            if line.ignored:
                chunk.ignored.append(LineFate(line.line, line.ignored, 0))
            elif line.line in self._outdated and not self._outdated[line.line]:
                chunk.ignored.append(LineFate(line.line, Fate.SUPERSEDED, 0))
            elif line.faults:
                first = line.faults[0]
                chunk.faulty.append((self._message(line), RecordError(first.code, first.text)))
            else:
                chunk.warned += line.warned
                if line.key:
                    chunk.rows.append((line.key, self._message(line)))
                elif not (self._bundler and self._bundler.add(line)):
                    chunk.messages.append(self._message(line))
        if self._bundler:
            chunk.messages += self._bundler.flush()
        self._offset = chunk.after
        return chunk

    def _update_line(self, line: SourceLine) -> SourceLine:
        fields = self._outdated.get(line.line)
        return replace(line, fields=fields) if fields else line

    def _message(self, line: SourceLine) -> Message:
        trace = TRACER.for_record(self._lease.vpd, self._lease.stream, self._lease.number, line.fields)
        message = build_message(line, self._exchange, self._lease.stream, self._origin, self._timestamp, trace)
        if trace:
            TRACER.record_sent(message)
        return message


def build_message(
    line: SourceLine, exchange: str, stream: str, origin: Origin, timestamp: int, trace: str = ""
) -> Message:
    """Build the message for a record. ``trace`` is the trace parent if the trace is sampled."""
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
