"""Scans the inbound folders and archives new files."""

import asyncio
import os
import time
from collections import defaultdict
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Final

import structlog

from services.ingest import store
from services.ingest.arrival import versions
from services.ingest.arrival.archive import Archive
from services.ingest.arrival.inbox_folder import InboxFolder, Signature
from services.ingest.arrival.records import write_record
from services.ingest.arrival.used_folders import UsedFolders
from services.ingest.fair_share import FileSlots, TrustJob, run_per_trust
from services.ingest.source import FileSource
from services.ingest.store import Arrival
from shared import events
from shared.common.inboxes import INBOX_FOLDERS, display_name
from shared.common.transient_errors import is_storage_error
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import StorageUnavailableError
from shared.esr.faults import FileCode
from shared.formats.parsing.names import is_ignored_name
from shared.network.transport.local import translate_storage_errors
from shared.network.transport.port import Entry

JOB: Final = "door"


COPY_SPEED_FACTOR: Final = 4
"""Roughly how much faster a file is copied and hashed than checked."""

_Candidate = tuple[Path, int, int]
"""A path, its size and its modification time in nanoseconds."""

log = structlog.get_logger(__name__)


class InboxScanner:
    """Polls each trust's inbound folders and archives new files. The originals are left untouched."""

    def __init__(
        self,
        work: UnitOfWorkFactory,
        sources: Mapping[tuple[str, str], FileSource],
        files: Path,
        archive: Archive,
        settle_seconds: float,
        slots: FileSlots | None = None,
        *,
        lists_always: bool = False,
        used_folders: UsedFolders | None = None,
    ) -> None:
        """``lists_always`` is for the one-shot mode, which cannot leave a change to a later scan."""
        self._lists_always = lists_always
        self._used_folders = used_folders
        self._slots = slots or FileSlots()
        self._work = work
        self._sources = sources
        self._files = files
        self._archive = archive
        self._settle_seconds = settle_seconds
        self._folders = {(vpd, origin): InboxFolder(files / vpd / INBOX_FOLDERS[origin]) for vpd, origin in sources}
        self.ingested_count = 0
        """Files ingested since the process started."""
        self._unreadable: set[tuple[str, str]] = set()
        """The folders, by trust and origin, that were lost or had a file that could not be read in the last scan."""

    @property
    def waiting(self) -> Mapping[str, str]:
        """An error code for each folder whose files cannot be listed, read or archived."""
        return {f"{vpd}/{origin}": StorageUnavailableError.code for vpd, origin in sorted(self._unreadable)}

    async def run(self) -> int:
        """Ingest new files and return their number. Raises StorageUnavailableError if archiving fails."""
        unreadable: set[tuple[str, str]] = set()
        scan_failure: OSError | None = None

        async def find_jobs() -> dict[str, TrustJob]:
            nonlocal scan_failure
            candidates, scan_failure = await asyncio.to_thread(self._scan, unreadable)
            new_files = defaultdict[str, list[tuple[str, _Candidate]]](list)
            for (vpd, origin), files in candidates.items():
                for file in await self._filter_new(vpd, origin, files):
                    new_files[vpd].append((origin, file))
            return {vpd: partial(self._ingest_files, vpd, files, unreadable) for vpd, files in new_files.items()}

        try:
            ingested = await run_per_trust(find_jobs)
        finally:
            for folder in unreadable ^ self._unreadable:
                self._work.metrics.connection_waiting.labels(JOB, *folder).set(folder in unreadable)
            self._unreadable = unreadable
        if scan_failure:
            raise scan_failure
        return ingested

    async def _ingest_files(
        self, vpd: str, files: Sequence[tuple[str, _Candidate]], unreadable: set[tuple[str, str]]
    ) -> int:
        """Archive and record a trust's files in order. Adds the folder of an unreadable file to ``unreadable``."""
        ingested = 0
        for origin, (path, size, _) in files:
            async with self._slots.hold(size // COPY_SPEED_FACTOR):
                try:
                    archived = await asyncio.to_thread(self._archive.store_file, vpd, path)
                except FileNotFoundError:
                    continue
                except StorageUnavailableError:
                    unreadable.add((vpd, origin))
                    raise
                except OSError as error:  # continue with the others
                    log.warning("failed to read file", vpd=vpd, origin=origin, error=type(error).__name__)
                    unreadable.add((vpd, origin))
                    continue
                if archived is None:  # still growing
                    continue
                try:
                    added = await self._ingest(vpd, origin, path, *archived)
                except Exception as error:
                    if is_storage_error(error):
                        unreadable.add((vpd, origin))
                    raise
                ingested += added
                self.ingested_count += added
        return ingested

    async def would_overwrite(self, vpd: str, origin: str, entry: Entry) -> bool:
        """Whether a different file that has not been ingested yet has the name of ``entry``."""
        path = self._files / vpd / INBOX_FOLDERS[origin] / entry.name
        with translate_storage_errors():
            try:
                stat = await asyncio.to_thread(path.stat)
            except FileNotFoundError:
                return False
        signature = (stat.st_size, stat.st_mtime_ns)
        if signature == (entry.size, entry.mtime_ns) or is_ignored_name(entry.name):
            return False
        if (vpd, origin) not in self._sources:  # its files wait for a correct profile
            return True
        if signature == self._folders[vpd, origin].ingested.get(entry.name):
            return False
        return bool(await self._filter_new(vpd, origin, [(path, *signature)]))

    async def has_unread(self, vpd: str, origin: str) -> bool:
        """Whether an inbox has a file that is not ingested, even one still being written, or cannot be listed."""
        if (vpd, origin) not in self._sources:
            return True
        try:
            files = await asyncio.to_thread(self._folders[vpd, origin].list_new)
        except OSError:
            return True
        return bool(await self._filter_new(vpd, origin, self._select_stable(vpd, origin, files, 0.0)))

    def _scan(self, unreadable: set[tuple[str, str]]) -> tuple[dict[tuple[str, str], list[_Candidate]], OSError | None]:
        """Return each folder's new files, and any read error. One unreadable folder does not block the others."""
        candidates: dict[tuple[str, str], list[_Candidate]] = {}
        failure: OSError | None = None
        for (vpd, origin), folder in self._folders.items():
            try:
                files = folder.list_new() if self._lists_always else folder.poll()
                if self._used_folders and self._used_folders.is_lost(folder.path):
                    unreadable.add((vpd, origin))
            except OSError as error:
                failure = error
                unreadable.add((vpd, origin))
                continue
            if files:
                candidates[vpd, origin] = self._select_stable(vpd, origin, files, self._settle_seconds)
        return candidates, failure

    def _select_stable(
        self, vpd: str, origin: str, files: Mapping[str, Signature], settle_seconds: float
    ) -> list[_Candidate]:
        """Return the files that are not being written now, in order. The sender's clock may be ahead of ours."""
        folder = self._files / vpd / INBOX_FOLDERS[origin]
        return [
            (folder / name, signature.size, signature.mtime_ns)
            for name, signature in sorted(files.items())
            if abs(time.time() - signature.mtime_ns / 1e9) >= settle_seconds
        ]

    async def _filter_new(self, vpd: str, origin: str, candidates: Sequence[_Candidate]) -> list[_Candidate]:
        """Filter out files already ingested by any process, without reading them again."""
        if not candidates:
            return []
        names = [self._sources[vpd, origin].canonical_name(display_name(path)) for path, _, _ in candidates]
        signatures = [(name, size, mtime) for name, (_, size, mtime) in zip(names, candidates, strict=True)]
        async with self._work.reading() as connection:
            known = await store.find_known(connection, vpd, signatures)
        for (path, size, mtime), signature in zip(candidates, signatures, strict=True):
            if signature in known:
                self._folders[vpd, origin].ingested[path.name] = Signature(size, mtime)
        return [file for file, signature in zip(candidates, signatures, strict=True) if signature not in known]

    async def _ingest(self, vpd: str, origin: str, path: Path, sha256: str, stat: os.stat_result) -> int:
        name = self._sources[vpd, origin].canonical_name(display_name(path))
        candidate = Arrival(vpd, name, sha256, origin, stat.st_size, stat.st_mtime_ns)
        if self._used_folders:
            await asyncio.to_thread(self._used_folders.record_use, path.parent)
        async with self._work.unit() as uow:
            arrival = await versions.assign_name(uow.connection, candidate)
            name = arrival.name
            now = self._work.clock.now()
            outcome = await store.add_arrival(uow.connection, arrival, now)
            if outcome in (store.NEW, store.RECOVERED):
                await asyncio.to_thread(write_record, self._archive.path(vpd, sha256), arrival, now)
            cause = events.Cause("", name, 0)
            if outcome == store.NEW:
                uow.emit(events.FileReceived(vpd=vpd, cause=cause, status="received"), name, sha256)
            elif outcome not in (store.KNOWN, store.RECOVERED):
                repeated = events.FileRepeated(vpd=vpd, cause=cause, status="ignored", code=FileCode.F007)
                uow.emit(repeated, name, sha256, outcome)
                log.info("duplicate file ignored", vpd=vpd, code=FileCode.F007)
        self._folders[vpd, origin].ingested[path.name] = Signature(stat.st_size, stat.st_mtime_ns)
        return int(outcome != store.KNOWN)
