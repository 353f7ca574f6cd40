"""Accepts a file that did not arrive through a folder."""

import asyncio
from collections.abc import Callable
from datetime import datetime
from pathlib import Path

from services.ingest import store
from services.ingest.arrival.records import write_record
from services.ingest.store import Arrival
from shared import events
from shared.db.unit import Unit
from shared.files import put_file

Archived = Callable[[str, str], Path]
"""Maps a trust and a checksum to the archived file's path."""


async def keep(unit: Unit, archived: Archived, arrival: Arrival, content: bytes, moment: datetime) -> None:
    """Record and archive a file. It is archived before the commit, so an accepted file is never lost.

    After a crash in between, the file is ingested from the archive. Concurrent uploads of the same file serialise on
    its row, so only one writes it.
    """
    outcome = await store.add(unit.connection, arrival, moment)
    if outcome == store.NEW:
        said = events.FileReceived(vpd=arrival.vpd, cause=events.Cause("", arrival.name, 0), status="received")
        unit.emit(said, arrival.name, arrival.sha256)
    if outcome in (store.NEW, store.REGAINED):
        path = archived(arrival.vpd, arrival.sha256)
        await asyncio.to_thread(write_record, path, arrival, moment)  # first: a record without its file is ignored
        await asyncio.to_thread(put_file, path, content)
