"""Rebuilds dead letters from the archive and republishes them after the broker has lost messages.

A rebuilt dead letter keeps its original ID, so ``console`` ignores it if it already has the original in any state. The
record is not resent to its service, because that could apply a record that an operator has discarded.
"""

import asyncio
from collections.abc import Callable, Collection, Mapping
from pathlib import Path
from typing import Final

import structlog
from sqlalchemy import select

from services.ingest.domain import get_published_stream
from services.ingest.schema import FILES
from services.ingest.source import FileOffset, FileSource, SourceLine, refresh_source
from services.ingest.splitting.chunks import build_message
from services.ingest.store import AnyRow
from services.ingest.to_esr.store import load_error_codes
from shared.accounting import Fate
from shared.codes import MessageCode
from shared.db.ledger import OutcomeLedger
from shared.db.unit_of_work import UnitOfWork
from shared.errors import FileRefusedError, RecordError
from shared.messaging.message import Origin
from shared.messaging.topology import Topology

PART: Final = "dead-letters"

MAX_LINES_PER_PAGE: Final = 20_000
"""The maximum number of lines scanned per transaction, regardless of how many failed."""

REBUILT_REASON: Final = "rebuilt from the archive after the broker lost it. Replay it to see the original reason"

log = structlog.get_logger(__name__)


class DeadLetterRebuilder:
    """Pages through a trust's files and republishes their dead-lettered lines."""

    def __init__(
        self,
        ledger: OutcomeLedger,
        sources: Mapping[tuple[str, str], FileSource],
        archive_path: Callable[[str, str], Path],
    ) -> None:
        self._ledger = ledger
        self._sources = sources
        self._archive_path = archive_path
        self._topology = Topology()

    async def __call__(self, uow: UnitOfWork, vpd: str, after: str, limit: int) -> str:
        """Publish up to ``limit`` dead letters after the cursor ``after``.

        Returns the next cursor, or an empty string when finished.
        """
        name, start = _parse_cursor(after)
        # A file whose retention has ended was confirmed long ago.
        query = select(FILES).where(
            FILES.c.vpd == vpd,
            FILES.c.name >= name if start.position else FILES.c.name > name,
            FILES.c.fates[str(Fate.DEAD_LETTERED.value)].as_integer() > 0,
            FILES.c.purged_at.is_(None),
        )
        file = (await uow.connection.execute(query.order_by(FILES.c.name).limit(1))).first()
        if file is None or (vpd, file.origin) not in self._sources:
            return ""
        end = await self._publish_page(uow, file, start if file.name == name else FileOffset(), limit)
        return f"{end.offset} {end.line} {end.position} {file.name}"

    async def _publish_page(self, uow: UnitOfWork, file: AnyRow, start: FileOffset, limit: int) -> FileOffset:
        """Publish one page and return the next page's offset, or the start offset if the file is finished."""
        source = self._sources[file.vpd, file.origin]
        await refresh_source(source, uow.connection)
        blocks = await self._ledger.list_blocks(uow.connection, (file.vpd, file.name))
        failed = {fate.line for block in blocks for fate in block.lines() if fate.fate is Fate.DEAD_LETTERED}
        try:
            lines, end = await asyncio.to_thread(self._read_failed, source, file, start, failed, limit)
        except (FileNotFoundError, FileRefusedError) as error:
            log.warning("failed to rebuild dead letters", vpd=file.vpd, file=file.name, error=type(error).__name__)
            return FileOffset()
        stored_codes = await load_error_codes(uow.connection, file.vpd, file.name)
        origin = Origin(file.vpd, file.name, file.number)
        for line in lines:
            message = build_message(line, source.exchange, get_published_stream(file.stream), origin, uow.timestamp)
            if queues := self._topology.routes(message.exchange, message.type):
                uow.publish_dead_letter(message, queues[0], _rebuild_error(line, stored_codes.get(line.line)))
        return end

    def _read_failed(
        self, source: FileSource, file: AnyRow, start: FileOffset, failed: Collection[int], limit: int
    ) -> tuple[list[SourceLine], FileOffset]:
        last, lines = max(failed, default=0), []
        remaining = source.read_records(self._archive_path(file.vpd, file.sha256), file.name, start)
        for count, line in enumerate(remaining, start=1):
            if line.line in failed:
                lines.append(line)
            if line.line >= last:
                break
            if len(lines) == limit or count == MAX_LINES_PER_PAGE:
                return lines, line.after
        return lines, FileOffset()


def _parse_cursor(cursor: str) -> tuple[str, FileOffset]:
    if not cursor:
        return "", FileOffset()
    offset, line, position, name = cursor.split(" ", 3)
    return name, FileOffset(int(offset), int(line), int(position))


def _rebuild_error(line: SourceLine, stored_code: str | None) -> RecordError:
    """Reconstruct a line's error.

    Re-reading the line reproduces errors from ``ingest``. For errors from other services, only the code is available.
    """
    if line.faults and stored_code in (None, line.faults[0].code):
        return RecordError(line.faults[0].code, line.faults[0].text)
    return RecordError(stored_code or MessageCode.UNEXPECTED, REBUILT_REASON)
