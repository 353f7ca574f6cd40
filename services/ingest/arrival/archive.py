"""The archive of raw files, stored by checksum and purged when their retention ends."""

import asyncio
import hashlib
import os
import time
import uuid
from collections.abc import AsyncIterator, Iterator, Mapping, Sequence
from contextlib import asynccontextmanager, contextmanager, suppress
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any, BinaryIO, Final

import structlog
from sqlalchemy import Row, text, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.arrival.records import prune_records
from services.ingest.schema import FILES
from services.ingest.store import is_arrival
from shared import events
from shared.common.atomic_files import create_private_file
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import StorageUnavailableError
from shared.events.terms import NO_CAUSE

CHUNK_BYTES: Final = 1024 * 1024

STALE_COPY_SECONDS: Final = 24 * 3600
"""A partial copy older than this is assumed to be left over from a crash."""

log = structlog.get_logger(__name__)


class Archive:
    """The on-disk archive, with one folder per trust.

    Each folder holds files as ``<sha256>.dat``, their arrival records, and confirmations under ``answers/``.
    """

    def __init__(self, folder: Path) -> None:
        self._folder = folder

    def folder(self, vpd: str) -> Path:
        """Return a trust's folder."""
        return self._folder / vpd

    def path(self, vpd: str, sha256: str) -> Path:
        """Return the path of an archived file."""
        return self._folder / vpd / f"{sha256}.dat"

    def store_file(self, vpd: str, path: Path) -> tuple[str, os.stat_result] | None:
        """Archive a file. Return its checksum and stat result, or None if it changed while being copied.

        Raises OSError if the file cannot be read, and StorageUnavailableError if it cannot be written.
        """
        before = path.stat()
        with path.open("rb") as source:
            temporary, sha256 = self._copy(vpd, source)
        stat = path.stat()
        if (before.st_size, before.st_mtime_ns) != (stat.st_size, stat.st_mtime_ns):
            temporary.unlink()
            return None
        with _translate_write_errors(self.folder(vpd)):
            temporary.replace(self.path(vpd, sha256))
        return sha256, stat

    def _copy(self, vpd: str, source: BinaryIO) -> tuple[Path, str]:
        folder = self._folder / vpd
        temporary = folder / f".{uuid.uuid4().hex}.part"
        digest = hashlib.sha256()
        with _translate_write_errors(folder):
            folder.mkdir(parents=True, exist_ok=True)
            target = create_private_file(temporary)
        try:
            while chunk := source.read(CHUNK_BYTES):
                digest.update(chunk)
                with _translate_write_errors(folder):
                    target.write(chunk)
            with _translate_write_errors(folder):
                target.flush()
                os.fsync(target.fileno())
                target.close()
        except BaseException:
            with suppress(OSError):  # closing flushes the buffer, which fails again on a full disk
                target.close()
            temporary.unlink(missing_ok=True)
            raise
        return temporary, digest.hexdigest()

    def clean_up(self, vpd: str, before: datetime) -> None:
        """Delete stale partial copies, records of purged files, and confirmations older than ``before``."""
        folder = self._folder / vpd
        prune_records(folder)
        for part in folder.glob(".*.part"):
            if time.time() - part.stat().st_mtime > STALE_COPY_SECONDS:
                part.unlink(missing_ok=True)
        for confirmation in (folder / "answers").glob("*"):
            if confirmation.stat().st_mtime < before.timestamp():
                confirmation.unlink(missing_ok=True)


@asynccontextmanager
async def receive_file(folder: Path, chunks: AsyncIterator[bytes]) -> AsyncIterator[tuple[Path, str, int]]:
    """Write an upload to a partial file in a trust's archive, and yield its path, checksum and size."""
    temporary = folder / f".{uuid.uuid4().hex}.part"
    digest = hashlib.sha256()
    try:
        with _translate_write_errors(folder):
            await asyncio.to_thread(folder.mkdir, parents=True, exist_ok=True)
            with create_private_file(temporary) as target:
                async for chunk in chunks:
                    digest.update(chunk)
                    await asyncio.to_thread(target.write, chunk)
                size = target.tell()
        yield temporary, digest.hexdigest(), size
    finally:
        with suppress(OSError):  # ``clean_up`` tries again
            temporary.unlink()


@contextmanager
def _translate_write_errors(folder: Path) -> Iterator[None]:
    try:
        yield
    except OSError as error:
        reason = error.strerror or type(error).__name__
        raise StorageUnavailableError(f"could not archive a file in {folder}: {reason}") from error


class ArchivePurger:
    """Removes raw files whose retention has ended, and reports it.

    Names, checksums and totals are retained. A file that is still pending is never removed.
    """

    def __init__(self, work: UnitOfWorkFactory, trusts: Sequence[TrustConfig], archive: Archive) -> None:
        self._work = work
        self._days: Mapping[str, int] = {trust.vpd: trust.archive_days for trust in trusts}
        self._archive = archive

    async def purge_trust(self, vpd: str) -> int:
        """Purge a trust's expired files and return the number removed."""
        before = self._work.clock.now() - timedelta(days=self._days[vpd])
        async with self._work.unit() as uow:
            rows = await _list_expired(uow.connection, vpd, before)
            for row in rows:
                await asyncio.to_thread(self._archive.path(vpd, row.sha256).unlink, missing_ok=True)
                await uow.connection.execute(
                    update(FILES).where(is_arrival(vpd, row.name, row.sha256)).values(purged_at=self._work.clock.now())
                )
            if rows:
                size = sum(row.size for row in rows)
                event = events.ArchivePurged(vpd=vpd, cause=NO_CAUSE, files=len(rows), size=size)
                uow.emit(event, before.isoformat())
                log.info("archive purged", vpd=vpd, count=len(rows))
        await self._delete_copies_made_again(vpd)
        await asyncio.to_thread(self._archive.clean_up, vpd, before)
        return len(rows)

    async def _delete_copies_made_again(self, vpd: str) -> None:
        """A purged file that is put back with its old date is archived before it is recognised."""
        paths = await asyncio.to_thread(list, self._archive.folder(vpd).glob("*.dat"))
        async with self._work.reading() as connection:
            purged = await connection.scalars(_ALL_PURGED, {"vpd": vpd, "checksums": [path.stem for path in paths]})
        for sha256 in purged:
            await asyncio.to_thread(self._archive.path(vpd, sha256).unlink, missing_ok=True)


async def _list_expired(connection: AsyncConnection, vpd: str, before: datetime) -> Sequence[Row[*tuple[Any, ...]]]:
    return (await connection.execute(_EXPIRED, {"vpd": vpd, "before": before})).all()


# Files with the same bytes share one copy, which is retained while any of them needs it.
_EXPIRED: Final = text(
    "SELECT name, sha256, size FROM ingest.files f WHERE vpd = :vpd AND purged_at IS NULL AND received_at < :before "
    "AND status IN ('complete', 'quarantined', 'refused', 'discarded') AND answered AND NOT EXISTS ("
    "SELECT 1 FROM ingest.files o WHERE o.vpd = f.vpd AND o.sha256 = f.sha256 AND o.purged_at IS NULL "
    "AND (o.received_at >= :before OR NOT o.answered)) FOR UPDATE"
)
_ALL_PURGED: Final = text(
    "SELECT sha256 FROM ingest.files WHERE vpd = :vpd AND sha256 = ANY(CAST(:checksums AS text[])) "
    "GROUP BY sha256 HAVING bool_and(purged_at IS NOT NULL)"
)
