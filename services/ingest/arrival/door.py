"""Scans the inbound folders and archives new files."""

import asyncio
import os
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

import structlog

from services.ingest import store
from services.ingest.arrival import versions
from services.ingest.arrival.archive import Archive
from services.ingest.arrival.records import write_record
from services.ingest.source import Source
from services.ingest.store import Arrival
from shared import events
from shared.db.unit import Work
from shared.esr.faults import FileCode
from shared.saved.names import is_passed_over
from shared.transport.local import storage_explained
from shared.transport.port import Entry

FOLDERS: Final = {"esr": "from-esr", "lms": "from-lms", "trust": "from-trust"}

_Found = tuple[Path, int, int]
"""A path, its size and its modification time in nanoseconds."""

log = structlog.get_logger(__name__)


class Door:
    """Polls each trust's inbound folders and archives new files. The originals are left untouched."""

    def __init__(
        self,
        work: Work,
        sources: Mapping[tuple[str, str], Source],
        files: Path,
        archive: Archive,
        settle_seconds: float,
    ) -> None:
        self._work = work
        self._sources = sources
        self._files = files
        self._archive = archive
        self._settle_seconds = settle_seconds
        self._seen: dict[str, tuple[int, int]] = {}
        """Size and modification time of each ingested file, by path."""
        self.taken = 0
        """Files ingested since the process started."""

    async def run(self) -> int:
        """Ingest new files and return their number. Raises StorageUnavailableError if archiving fails."""
        taken = 0
        found, failure = await asyncio.to_thread(self._look)
        for (vpd, origin), files in found.items():
            for path in await self._unknown(vpd, origin, files):
                taken += await self._take(vpd, origin, path)
        self.taken += taken
        if failure:
            raise failure
        return taken

    async def would_lose(self, vpd: str, origin: str, entry: Entry) -> bool:
        """Whether a different file that has not been ingested yet has the name of ``entry``."""
        path = self._files / vpd / FOLDERS[origin] / entry.name
        with storage_explained():
            try:
                stat = await asyncio.to_thread(path.stat)
            except FileNotFoundError:
                return False
        stands = (stat.st_size, stat.st_mtime_ns)
        if stands in ((entry.size, entry.mtime_ns), self._seen.get(str(path))) or is_passed_over(entry.name):
            return False
        return bool(await self._unknown(vpd, origin, [(path, *stands)]))

    def _look(self) -> tuple[dict[tuple[str, str], list[_Found]], OSError | None]:
        """Return each folder's new files, and any read error. One unreadable folder does not block the others."""
        found: dict[tuple[str, str], list[_Found]] = {}
        failure: OSError | None = None
        for vpd, origin in self._sources:
            try:
                files = self._candidates(vpd, origin)
            except OSError as error:
                failure = error
                continue
            if files:
                found[vpd, origin] = files
        return found, failure

    def _candidates(self, vpd: str, origin: str) -> list[_Found]:
        """Return the files that are new or changed and have become stable.

        Folders hold years of files and are scanned every 2 seconds, so known files must be very cheap to skip.
        """
        found: list[_Found] = []
        for entry in _files(f"{self._files}/{vpd}/{FOLDERS[origin]}"):
            try:
                stat = entry.stat()
            except FileNotFoundError:
                continue
            if self._seen.get(entry.path) == (stat.st_size, stat.st_mtime_ns) or is_passed_over(entry.name):
                continue
            # The sender's clock may be ahead. What matters is that the file is not being written now.
            if abs(time.time() - stat.st_mtime) >= self._settle_seconds:
                found.append((Path(entry.path), stat.st_size, stat.st_mtime_ns))
        return sorted(found)

    async def _unknown(self, vpd: str, origin: str, found: Sequence[_Found]) -> list[Path]:
        """Filter out files already ingested by any process, without reading them again."""
        if not found:
            return []
        names = [self._sources[vpd, origin].name_of(shown(path)) for path, _, _ in found]
        places = [(name, size, mtime) for name, (_, size, mtime) in zip(names, found, strict=True)]
        async with self._work.reading() as connection:
            known = await store.known(connection, vpd, places)
        for (path, size, mtime), place in zip(found, places, strict=True):
            if place in known:
                self._seen[str(path)] = (size, mtime)
        return [path for (path, _, _), place in zip(found, places, strict=True) if place not in known]

    async def _take(self, vpd: str, origin: str, path: Path) -> int:
        try:
            taken = await asyncio.to_thread(self._archive.keep, vpd, path)
        except OSError as error:  # unreadable or removed; continue with the others
            log.warning("file cannot be read", vpd=vpd, error=type(error).__name__)
            return 0
        if taken is None:
            return 0  # still being written; retry on the next scan
        sha256, stat = taken
        name = self._sources[vpd, origin].name_of(shown(path))
        found = Arrival(vpd, name, sha256, origin, stat.st_size, stat.st_mtime_ns)
        async with self._work.unit() as unit:
            arrival = await versions.named(unit.connection, found)
            name = arrival.name
            now = self._work.clock.now()
            outcome = await store.add(unit.connection, arrival, now)
            if outcome in (store.NEW, store.REGAINED):
                await asyncio.to_thread(write_record, self._archive.path(vpd, sha256), arrival, now)
            cause = events.Cause("", name, 0)
            if outcome == store.NEW:
                unit.emit(events.FileReceived(vpd=vpd, cause=cause, status="received"), name, sha256)
            elif outcome not in (store.KNOWN, store.REGAINED):
                repeated = events.FileRepeated(vpd=vpd, cause=cause, status="ignored", code=FileCode.F007)
                unit.emit(repeated, name, sha256, outcome)
                log.info("file already taken; ignored", vpd=vpd, code=FileCode.F007)
        self._seen[str(path)] = (stat.st_size, stat.st_mtime_ns)
        return int(outcome != store.KNOWN)


def _files(folder: str) -> list[os.DirEntry[str]]:
    """Return the files in a folder, or none if it does not exist."""
    try:
        with os.scandir(folder) as entries:
            # Only pathlib handles every kind of broken link without raising.
            return [one for one in entries if (Path(one).is_file() if one.is_symlink() else one.is_file())]
    except (FileNotFoundError, NotADirectoryError):
        return []


def shown(path: Path) -> str:
    """Return a file's name as text, replacing non-UTF-8 bytes that the database would reject."""
    return os.fsencode(path.name).decode("utf-8", "replace")
