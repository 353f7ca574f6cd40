"""Deletes the originals of purged files from a trust's inbound folders."""

import asyncio
import hashlib
from collections.abc import Mapping, Sequence, Set
from pathlib import Path
from typing import Final

from sqlalchemy import text

from shared.common.inboxes import INBOX_FOLDERS
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.platform.file_purge import delete_files, list_files


class InboxPurger:
    """Deletes a file only if its bytes are those of a purged copy in the archive, so that nothing unread is lost.

    Files that the bridge did not fetch belong to whoever put them there, unless ``purge_delivered_files`` is set.
    """

    def __init__(self, work: UnitOfWorkFactory, trusts: Sequence[TrustConfig], files: Path) -> None:
        self._work = work
        self._purges_all = {trust.vpd: trust.retention.purge_delivered_files for trust in trusts}
        self._files = files

    async def purge_trust(self, vpd: str) -> int:
        """Delete a trust's files, and return their number. Raises StorageUnavailableError."""
        sizes = await asyncio.to_thread(list_files, [self._files / vpd / name for name in INBOX_FOLDERS.values()])
        params = {"vpd": vpd, "sizes": list(set(sizes.values())), "all": self._purges_all[vpd]}
        async with self._work.reading() as connection:
            purged = {(size, sha256, name) for size, sha256, name in await connection.execute(_PURGED, params)}
        return await asyncio.to_thread(_delete_originals, sizes, purged)


def _delete_originals(sizes: Mapping[Path, int], purged: Set[tuple[int, str, str | None]]) -> int:
    # Reading is slow, so only files of the right size and name are compared. The name None stands for any.
    candidates = {(size, name) for size, _, name in purged}

    def is_purged(path: Path) -> bool:
        with path.open("rb") as file:
            sha256 = hashlib.file_digest(file, "sha256").hexdigest()
        return any((sizes[path], sha256, name) in purged for name in (path.name, None))

    return delete_files(
        [path for path, size in sizes.items() if {(size, path.name), (size, None)} & candidates], is_purged
    )


_PURGED: Final = text("""
WITH purged AS (
    SELECT size, sha256 FROM ingest.files WHERE vpd = :vpd AND size = ANY(CAST(:sizes AS bigint[]))
    GROUP BY size, sha256 HAVING bool_and(purged_at IS NOT NULL)
)
SELECT p.size, p.sha256, c.name FROM purged p JOIN ingest.collected c ON (c.vpd, c.sha256) = (:vpd, p.sha256)
UNION SELECT size, sha256, NULL FROM purged WHERE CAST(:all AS boolean)
""")
