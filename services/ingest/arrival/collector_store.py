"""Queries for the collector: the files already fetched, and the lock on each connection."""

from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import asdict
from datetime import datetime
from typing import Final

from sqlalchemy import text
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from services.ingest.schema import COLLECTED
from shared.db import locks
from shared.db.bulk import execute_bulk
from shared.network.transport.port import Entry


@asynccontextmanager
async def try_lock(engine: AsyncEngine, vpd: str, folder: str) -> AsyncIterator[bool]:
    """Try to lock a connection, and yield whether that succeeded. Only the lock holder polls it."""
    async with engine.begin() as connection:
        yield await locks.try_lock_for_transaction(connection, locks.make_collection_key(vpd, folder))


async def filter_new(connection: AsyncConnection, vpd: str, folder: str, listed: Sequence[Entry]) -> set[Entry]:
    """Return the entries never fetched before. A known name with another size or time is a new file."""
    entries = [(entry.name, entry.size, entry.mtime_ns) for entry in listed]
    rows = await execute_bulk(connection, _NEW_ENTRIES, ("name", "size", "mtime_ns"), entries, vpd=vpd, folder=folder)
    return {Entry(row.name, row.size, row.mtime_ns) for row in rows}


async def record_fetched(
    connection: AsyncConnection, vpd: str, folder: str, entry: Entry, sha256: str, now: datetime
) -> None:
    """Record that a file was fetched completely into the local folder."""
    row = insert(COLLECTED).values(vpd=vpd, folder=folder, **asdict(entry), sha256=sha256, collected_at=now)
    await connection.execute(row.on_conflict_do_nothing())


_NEW_ENTRIES: Final = text(
    "SELECT l.name, l.size, l.mtime_ns FROM unnest(CAST(:name AS text[]), CAST(:size AS bigint[]), "
    "CAST(:mtime_ns AS bigint[])) AS l(name, size, mtime_ns) WHERE NOT EXISTS (SELECT FROM ingest.collected c "
    "WHERE (c.vpd, c.folder, c.name, c.size, c.mtime_ns) = (:vpd, :folder, l.name, l.size, l.mtime_ns))"
)
