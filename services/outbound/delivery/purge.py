"""Deletes the files that the bridge wrote for ESR and the LMS, once their retention has ended."""

import asyncio
import hashlib
import re
from collections.abc import Set
from contextlib import suppress
from datetime import date, datetime, timedelta
from pathlib import Path
from typing import Final

from services.outbound.delivery import store
from shared.common.clock import LONDON
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.platform.file_purge import delete_files, list_files

_DAY_IN_NAME: Final = re.compile(r"_(\d{8})_\d+\.\w+$")


async def purge_outgoing(work: UnitOfWorkFactory, files: Path, trust: TrustConfig) -> int:
    """Delete old files from ``to-esr`` and ``to-lms``, and return their number. Raises StorageUnavailableError.

    A file that the bridge still has to deliver stays.
    """
    before, deleted = work.clock.today() - timedelta(days=trust.archive_days), 0
    for name, connection in (("esr", trust.esr), ("lms", trust.lms.connection)):
        paths = list(await asyncio.to_thread(list_files, [files / trust.vpd / f"to-{name}"]))
        delivered = None
        if connection.remote and connection.deliver_to:
            async with work.reading() as database:
                delivered = await store.list_delivered(database, trust.vpd, [path.name for path in paths])
        deleted += await asyncio.to_thread(_delete_old_files, paths, before, delivered)
    return deleted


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
