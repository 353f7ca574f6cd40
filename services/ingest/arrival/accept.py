"""Accepts a file that did not arrive through a folder."""

import asyncio
from collections.abc import Callable
from datetime import datetime
from pathlib import Path

from services.ingest import store
from services.ingest.arrival.records import write_record
from services.ingest.store import Arrival
from shared import events
from shared.common.atomic_files import copy_atomically, write_atomically
from shared.db.unit_of_work import UnitOfWork

ArchivePathResolver = Callable[[str, str], Path]
"""Maps a trust and a checksum to the archived file's path."""


async def accept_file(
    uow: UnitOfWork, archive_path: ArchivePathResolver, arrival: Arrival, content: bytes | Path, now: datetime
) -> None:
    """Record and archive a file. It is archived before the commit, so an accepted file is never lost.

    After a crash in between, the file is ingested from the archive. Concurrent uploads of the same file serialise on
    its row, so only one writes it.
    """
    outcome = await store.add_arrival(uow.connection, arrival, now)
    if outcome == store.NEW:
        event = events.FileReceived(vpd=arrival.vpd, cause=events.Cause("", arrival.name, 0), status="received")
        uow.emit(event, arrival.name, arrival.sha256)
    if outcome in (store.NEW, store.RECOVERED):
        path = archive_path(arrival.vpd, arrival.sha256)
        # write this first, as a record with no file is harmless
        await asyncio.to_thread(write_record, path, arrival, now)
        if isinstance(content, Path):
            await asyncio.to_thread(copy_atomically, content, path)
        else:
            await asyncio.to_thread(write_atomically, path, content)
