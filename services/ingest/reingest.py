"""Re-ingests archived files that are missing from the database, for example after a restore from backup.

Files with no sequence number are applied in arrival order, so this must run before folders are scanned or any file is
checked. Otherwise an older list could be applied after a newer one.
"""

import asyncio
import os
import time
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from pathlib import Path
from typing import Final

import structlog
from sqlalchemy import select

from services.ingest import store
from services.ingest.arrival import records
from services.ingest.arrival.archive import Archive
from services.ingest.arrival.records import ArrivalRecord
from services.ingest.migrations.archived_batches import write_missing_records
from services.ingest.schema import FILES
from shared import events
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import StorageUnavailableError

JOB: Final = "reingest"

INTERVAL_SECONDS: Final = 3600.0
"""Interval between repeat checks, which detect a database that was replaced while the services were running."""

RETRY_SECONDS: Final = 60.0


log = structlog.get_logger(__name__)


class ArchiveReingester:
    """Compares each trust's archive with the files table and re-ingests anything missing."""

    def __init__(self, work: UnitOfWorkFactory, vpds: Sequence[str], files: Path, archive: Archive) -> None:
        self._work = work
        self._files = files
        self._vpds = vpds
        self._archive = archive
        self._due_at = 0.0
        self._lock = asyncio.Lock()
        self.waiting: Mapping[str, str] = {}
        """The error code of each trust whose archive cannot be read."""

    def precede(self, job: Callable[[], Awaitable[int]]) -> Callable[[], Awaitable[int]]:
        """Wrap a job so that it only runs after the archive has been checked."""

        async def run() -> int:
            return await self.run() + await job()

        return run

    async def run(self) -> int:
        """Check the archive if a check is due, and return the number of files added."""
        async with self._lock:
            if time.monotonic() < self._due_at:
                return 0
            added, unreadable = 0, {}
            for vpd in self._vpds:
                try:
                    added += await self._reingest(vpd)
                except StorageUnavailableError as error:
                    unreadable[vpd] = error.code
            self.waiting = unreadable
            self._due_at = time.monotonic() + (RETRY_SECONDS if unreadable else INTERVAL_SECONDS)
            return added

    async def _reingest(self, vpd: str) -> int:
        async with self._work.reading() as connection:
            rows = (await connection.execute(select(FILES.c.sha256, FILES.c.name).where(FILES.c.vpd == vpd))).all()
        folder, checksums = self._archive.folder(vpd), {row.sha256 for row in rows}
        try:
            await asyncio.to_thread(write_missing_records, folder, self._files / vpd, vpd, checksums)
            missing = await asyncio.to_thread(_find_missing, folder, vpd, rows)
        except OSError as error:
            raise StorageUnavailableError(f"could not read the archive: {error.strerror}") from error
        if not missing:
            return 0
        added = 0
        async with self._work.unit() as unit:
            for record in missing:
                arrival = record.arrival
                if await store.add_arrival(unit.connection, arrival, record.received_at) == store.NEW:
                    cause = events.Cause("", arrival.name, 0)
                    unit.emit(
                        events.FileReceived(vpd=vpd, cause=cause, status="received"), arrival.name, arrival.sha256
                    )
                    added += 1
        if added:
            log.warning("archived files missing from database, reingesting", vpd=vpd, count=added)
        return added


def _find_missing(folder: Path, vpd: str, stored: Collection[Sequence[str]]) -> list[ArrivalRecord]:
    """Return the arrivals that are not in ``stored`` (checksum and name pairs), in primary key order."""
    record_names = _list_names(folder / records.FOLDER, ".json")
    checksums = {name.removesuffix(".dat") for name in _list_names(folder, ".dat")}
    missing = []
    for name in record_names - {records.name_record(sha256, name) for sha256, name in stored}:
        sha256 = name.partition(".")[0]
        if sha256 not in checksums:
            continue
        try:
            record = records.read_record(folder / records.FOLDER / name)
        except ValueError:
            log.warning("corrupt arrival record", vpd=vpd, file=sha256[:12])
            continue
        if (record.arrival.vpd, record.arrival.sha256) == (vpd, sha256):
            missing.append(record)
    return sorted(missing, key=lambda record: (record.arrival.name, record.arrival.sha256))


def _list_names(folder: Path, suffix: str) -> set[str]:
    try:
        with os.scandir(folder) as entries:
            return {entry.name for entry in entries if entry.name.endswith(suffix)}
    except (FileNotFoundError, NotADirectoryError):
        return set()
