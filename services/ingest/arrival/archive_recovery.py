"""Recovers files that are missing from the archive but still needed, so that a lost disk stops no trust.

Each is looked for in its inbound folder, or fetched again if the remote system still has it. A file that cannot be
found is reported to operators by name, and blocks nothing else.
"""

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

import structlog
from sqlalchemy import delete, text, update

from services.ingest.arrival.archive import Archive
from services.ingest.schema import COLLECTED, FILES, UNANSWERED
from services.ingest.source import FileSource
from services.ingest.store import AnyRow, is_arrival
from shared.common.inboxes import INBOX_FOLDERS, display_name
from shared.db.conditions import has_rows
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import StorageUnavailableError
from shared.esr.faults import FileCode

JOB: Final = "archive"

log = structlog.get_logger(__name__)


class ArchiveRecovery:
    """Ensures that the archive holds every file still to be read."""

    def __init__(
        self, work: UnitOfWorkFactory, sources: Mapping[tuple[str, str], FileSource], files: Path, archive: Archive
    ) -> None:
        self._work = work
        self._sources = sources
        self._files = files
        self._archive = archive
        self._missing: dict[str, str] = {}

    @property
    def waiting(self) -> Mapping[str, str]:
        """The error code for each missing file, keyed by trust and file name."""
        return self._missing

    async def run(self) -> int:
        """Recover missing files and return their number."""
        async with self._work.reading() as connection:
            rows = (await connection.execute(_NEEDED, {"vpd": sorted({vpd for vpd, _ in self._sources})})).all()
        missing: dict[str, str] = {}
        recovered = 0
        for row in await asyncio.to_thread(self._filter_missing, rows):
            try:
                mtime_ns = await asyncio.to_thread(self._recover, row)
            except (OSError, StorageUnavailableError) as error:  # it stays lost, and other trusts' files are recovered
                log.warning("failed to restore file to archive", vpd=row.vpd, error=type(error).__name__)
                mtime_ns = 0
            if mtime_ns:
                recovered += 1
                await self._mark_recovered(row, mtime_ns)
            else:
                missing[f"{row.vpd}/{_loggable_name(row)}"] = FileCode.F019
                await self._mark_missing(row)
        self._missing = missing
        return recovered

    def _filter_missing(self, rows: Sequence[AnyRow]) -> list[AnyRow]:
        missing = []
        for row in rows:
            with suppress(OSError):  # an unreadable file is not lost, and the task that needs it reports its trust
                if not self._archive.path(row.vpd, row.sha256).exists():
                    missing.append(row)
        return missing

    def _recover(self, row: AnyRow) -> int:
        """Re-archive a file from its inbound folder. Return its modification time, or 0 if it is not there."""
        source = self._sources.get((row.vpd, row.origin))
        folder = self._files / row.vpd / INBOX_FOLDERS[row.origin]
        if source is None or not folder.is_dir():
            return 0
        for path in folder.iterdir():
            with suppress(OSError):  # removed or unreadable, so treat it as missing
                if source.canonical_name(display_name(path)) == row.name and path.stat().st_size == row.size:
                    archived = self._archive.store_file(row.vpd, path)
                    if archived and archived[0] == row.sha256:
                        return archived[1].st_mtime_ns
        return 0

    async def _mark_recovered(self, row: AnyRow, mtime_ns: int) -> None:
        """Store the file's modification time, so that the scanner does not treat it as a repeat."""
        values = {"mtime_ns": mtime_ns} | ({"code": "", "reason": ""} if row.code == FileCode.F019 else {})
        async with self._work.engine.begin() as connection:
            await connection.execute(update(FILES).where(is_arrival(row.vpd, row.name, row.sha256)).values(values))
        log.info("file restored to archive", vpd=row.vpd, file=_loggable_name(row))

    async def _mark_missing(self, row: AnyRow) -> None:
        """Report the missing file, and allow its connection to fetch it again."""
        condition = (COLLECTED.c.vpd == row.vpd) & (COLLECTED.c.sha256 == row.sha256)
        async with self._work.engine.begin() as connection:
            await connection.execute(delete(COLLECTED).where(condition))
            if not row.code:
                values = {"code": FileCode.F019, "reason": FileCode.F019.meaning}
                await connection.execute(update(FILES).where(is_arrival(row.vpd, row.name, row.sha256)).values(values))
                log.warning("file missing from archive", vpd=row.vpd, file=_loggable_name(row), code=FileCode.F019)


def _loggable_name(row: AnyRow) -> str:
    """Return a name that is safe to log. A name outside the profile could contain personal data."""
    return str(row.name if row.stream else row.sha256[:12])


_IS_NEEDED: Final = (
    f"purged_at IS NULL AND (status IN ('received', 'checked', 'held', 'ready', 'splitting', 'split') OR {UNANSWERED})"
)
_NEEDED: Final = text(f"SELECT * FROM ingest.files WHERE vpd = ANY(CAST(:vpd AS text[])) AND {_IS_NEEDED}")  # noqa: S608
HAS_NEEDED: Final = has_rows("ingest.files", _IS_NEEDED)
