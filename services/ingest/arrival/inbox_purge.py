"""Deletes the files whose period has ended from a trust's inbound folders."""

import asyncio
import hashlib
import os
from collections.abc import Collection, Iterator, Mapping, Sequence, Set
from datetime import timedelta
from pathlib import Path
from typing import Final

from sqlalchemy import text

from shared.common.inboxes import INBOX_FOLDERS
from shared.common.own_folders import is_own_folder
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.formats.parsing.names import is_ignored_name
from shared.network.transport.local import translate_storage_errors
from shared.platform.file_purge import delete_files, list_files

_PurgedFile = tuple[int, str, str | None]
"""Its size, its checksum, and the name under which it was fetched, or None for a copy from anyone."""


class InboxPurger:
    """Deletes a file that the bridge reads only if its bytes are those of a purged copy, so that nothing is lost.

    In a folder that the user gave, files that the bridge did not fetch stay unless ``purge_delivered_files`` is set,
    and those that it never reads always stay.
    """

    def __init__(
        self, work: UnitOfWorkFactory, trusts: Sequence[TrustConfig], files: Path, read: Collection[tuple[str, str]]
    ) -> None:
        """``read`` has the VPD and origin of each folder that is being read."""
        self._work = work
        self._trusts = {trust.vpd: trust for trust in trusts}
        self._files = files
        self._read = read

    async def purge_trust(self, vpd: str) -> int:
        """Delete a trust's files, and return their number. Raises StorageUnavailableError."""
        sizes = await asyncio.to_thread(list_files, [self._files / vpd / name for name in INBOX_FOLDERS.values()])
        async with self._work.reading() as connection:
            rows = await connection.execute(_PURGED, {"vpd": vpd, "sizes": list(set(sizes.values()))})
        purged = {(size, sha256, name) for size, sha256, name in rows}
        return await asyncio.to_thread(self._delete_expired, self._trusts[vpd], sizes, purged)

    def _delete_expired(self, trust: TrustConfig, sizes: Mapping[Path, int], purged: Set[_PurgedFile]) -> int:
        before = (self._work.clock.now() - timedelta(days=trust.archive_days)).timestamp()
        unread: list[Path] = []
        purged_folders = set()
        with translate_storage_errors():
            for origin, name in INBOX_FOLDERS.items():
                folder = self._files / trust.vpd / name
                if trust.retention.purges(folder):
                    purged_folders.add(folder)
                    if is_own_folder(folder):
                        unread += _list_never_read(folder, is_read=(trust.vpd, origin) in self._read)
        deleted = _delete_originals(sizes, purged, purged_folders)
        return deleted + delete_files(unread, lambda path: _read_arrival_time(path) < before)


def _list_never_read(folder: Path, *, is_read: bool) -> Iterator[Path]:
    """Yield abandoned uploads and the files in subfolders. Other hidden files are the settings of some program."""
    for path in folder.iterdir():
        if path.is_symlink() or (path.name.startswith(".") and path.suffix != ".part"):
            continue
        if path.is_dir():
            yield from () if os.path.ismount(path) else _list_never_read(path, is_read=False)
        elif not is_read or is_ignored_name(path.name):
            yield path


def _read_arrival_time(path: Path) -> float:
    """A copy may keep its original's modification time, but not the time of its last change of status."""
    stat = path.stat()
    return max(stat.st_mtime, stat.st_ctime)


def _delete_originals(sizes: Mapping[Path, int], purged: Set[_PurgedFile], purged_folders: Set[Path]) -> int:
    # Reading is slow, so only files of the right size and name are compared.
    candidates = {(size, name) for size, _, name in purged}

    def get_name(path: Path) -> str | None:
        return None if path.parent in purged_folders else path.name

    def is_purged(path: Path) -> bool:
        with path.open("rb") as file:
            sha256 = hashlib.file_digest(file, "sha256").hexdigest()
        return (sizes[path], sha256, get_name(path)) in purged

    return delete_files([path for path, size in sizes.items() if (size, get_name(path)) in candidates], is_purged)


_PURGED: Final = text("""
WITH purged AS (
    SELECT size, sha256 FROM ingest.files WHERE vpd = :vpd AND size = ANY(CAST(:sizes AS bigint[]))
    GROUP BY size, sha256 HAVING bool_and(purged_at IS NOT NULL)
)
SELECT p.size, p.sha256, c.name FROM purged p JOIN ingest.collected c ON (c.vpd, c.sha256) = (:vpd, p.sha256)
UNION SELECT size, sha256, NULL FROM purged
""")
