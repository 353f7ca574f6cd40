"""Deletes the files that the bridge wrote for ESR and the LMS, once their retention has ended."""

import asyncio
import hashlib
import re
from collections.abc import Sequence, Set
from contextlib import suppress
from datetime import date, datetime, timedelta
from pathlib import Path
from typing import Final

from services.outbound.store import outfile_store
from shared.common.clock import LONDON
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.lms.drop_files import IMPORT_FILES, IMPORT_LOGS, OTHER_OWN_FILES, PURGED_SUFFIX
from shared.platform.file_purge import delete_files, list_files

_DAY_IN_NAME: Final = re.compile(r"[_-](\d{8})(?:_|-\d{6}-)\d+\.\w+$")


async def purge_outgoing(work: UnitOfWorkFactory, files: Path, trust: TrustConfig) -> int:
    """Delete old files from ``to-esr``, ``to-lms`` and Totara's drop folders, and return their number.

    A file that the bridge still has to deliver stays. Raises StorageUnavailableError.
    """
    before, deleted = work.clock.today() - timedelta(days=trust.archive_days), 0
    for name, connection in (("esr", trust.esr), ("lms", trust.lms.connection)):
        paths = list(await asyncio.to_thread(list_files, [files / trust.vpd / f"to-{name}"]))
        delivered = None
        if connection.remote and connection.deliver_to:
            async with work.reading() as database:
                delivered = await outfile_store.list_delivered(database, trust.vpd, [path.name for path in paths])
        deleted += await asyncio.to_thread(_delete_old_files, paths, before, delivered)
    patterns = IMPORT_FILES + OTHER_OWN_FILES + (IMPORT_LOGS if trust.retention.purge_delivered_files else ())
    return deleted + await asyncio.to_thread(_purge_drop_folders, files / trust.vpd, patterns, before)


def _purge_drop_folders(folder: Path, patterns: Sequence[str], before: date) -> int:
    def is_expired(path: Path) -> bool:
        if not path.is_file() or _read_day(path) >= before:
            return False
        if path.relative_to(folder).as_posix() in IMPORT_FILES:
            path.with_name(f".{path.name}{PURGED_SUFFIX}").touch()
        return True

    return delete_files([path for pattern in patterns for path in folder.glob(pattern)], is_expired)


def _delete_old_files(paths: list[Path], before: date, delivered: Set[tuple[str, str]] | None) -> int:
    def is_expired(path: Path) -> bool:
        if _read_day(path) >= before:
            return False
        return delivered is None or (path.name, hashlib.sha256(path.read_bytes()).hexdigest()) in delivered

    return delete_files(paths, is_expired)


def _read_day(path: Path) -> date:
    """Return the day on which a file was written. Its name has it, and survives a restore from a backup."""
    if match := _DAY_IN_NAME.search(path.name):
        with suppress(ValueError):
            return date.fromisoformat(match[1])
    return datetime.fromtimestamp(path.stat().st_mtime, LONDON).date()
