"""Finds files and archives them."""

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
"""A path, its size and its time of change in nanoseconds."""

log = structlog.get_logger(__name__)


class Door:
    """Looks at the folders of every trust. What it is given it neither moves nor changes."""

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
        """Size and time of change of each file that was taken, by its path."""
        self.taken = 0
        """Files taken in this life of the process."""

    async def run(self) -> int:
        """Take new files; return how many there were. Raises StorageUnavailableError when they cannot be kept."""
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
        """Tell whether another file stands under the name of ``entry`` that is not taken yet."""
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
        """Return what is new in each folder, and what keeps a folder from being read; the others do not wait for it."""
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
        """Return files that are new or changed here and have stood still for a while.

        Folders keep years of files, and are looked at every two seconds: known ones must cost next to nothing.
        """
        found: list[_Found] = []
        for entry in _files(f"{self._files}/{vpd}/{FOLDERS[origin]}"):
            try:
                stat = entry.stat()
            except FileNotFoundError:
                continue
            if self._seen.get(entry.path) == (stat.st_size, stat.st_mtime_ns) or is_passed_over(entry.name):
                continue
            # A sender's clock may be ahead: what counts is that the file is not being written now.
            if abs(time.time() - stat.st_mtime) >= self._settle_seconds:
                found.append((Path(entry.path), stat.st_size, stat.st_mtime_ns))
        return sorted(found)

    async def _unknown(self, vpd: str, origin: str, found: Sequence[_Found]) -> list[Path]:
        """Leave out what was taken before, in this life of the process or an earlier one, without reading it again."""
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
        except OSError as error:  # unreadable, or collected by someone else: the others must not wait for it
            log.warning("file cannot be read", vpd=vpd, error=type(error).__name__)
            return 0
        if taken is None:
            return 0  # it is still being written: looked at again next time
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
    """Return the files of a folder; none where there is no folder."""
    try:
        with os.scandir(folder) as entries:
            # Of a link only pathlib answers whatever is wrong with it.
            return [one for one in entries if (Path(one).is_file() if one.is_symlink() else one.is_file())]
    except (FileNotFoundError, NotADirectoryError):
        return []


def shown(path: Path) -> str:
    """Return a file's name as text: a name may hold bytes that are not UTF-8, which no database would take."""
    return os.fsencode(path.name).decode("utf-8", "replace")
