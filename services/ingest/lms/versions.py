"""Decides whether a batch identical to an earlier one is a retry or a new submission.

A sender does not retry a request after sending newer data about the same record. So an identical batch counts again
once a later batch has touched any of its records. It is then stored as a new file, distinguished by a trailing blank
line.
"""

import asyncio
import csv
from collections.abc import Sequence
from dataclasses import replace
from datetime import datetime
from pathlib import Path
from typing import Final

from sqlalchemy import and_, select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.arrival.keeping import Archived
from services.ingest.domain import BY_REQUEST
from services.ingest.lms.batch import Batch
from services.ingest.lms.file_names import FEED_PREFIXES
from services.ingest.schema import FILES
from shared.esr.faults import FileCode

NAMED_BY: Final = ("user_idnumber", "certification_idnumber", "completed_at")
"""Columns that identify a completion. People are identified by their reference."""

LOOKED_THROUGH: Final = 2_000
"""Later batches to search. No sender retries a request after this many others."""


async def version_of(connection: AsyncConnection, archived: Archived, vpd: str, origin: str, batch: Batch) -> Batch:
    """Return the batch to store: unchanged, or as its next version."""
    while (received := await _received(connection, vpd, batch)) is not None:
        later = await _later(connection, vpd, origin, received)
        paths = [archived(vpd, sha256) for sha256 in later]
        if len(later) < LOOKED_THROUGH and not await asyncio.to_thread(_speak_of, batch.content, paths):
            break
        batch = replace(batch, content=batch.content + b"\r\n")
    return batch


async def _received(connection: AsyncConnection, vpd: str, batch: Batch) -> datetime | None:
    """Return when a batch arrived, or None if it is new or the archive has lost it."""
    mine = (FILES.c.vpd == vpd) & (FILES.c.name == batch.name) & (FILES.c.sha256 == batch.sha256)
    query = select(FILES.c.received_at).where(mine, FILES.c.code != FileCode.F019)
    found: datetime | None = await connection.scalar(query)
    return found


async def _later(connection: AsyncConnection, vpd: str, origin: str, received: datetime) -> Sequence[str]:
    by_request = and_(
        FILES.c.name.startswith(BY_REQUEST), *(~FILES.c.name.startswith(prefix) for prefix in FEED_PREFIXES)
    )
    query = select(FILES.c.sha256).where(FILES.c.vpd == vpd, FILES.c.received_at > received, by_request)
    query = query.where(FILES.c.origin == origin).order_by(FILES.c.received_at).limit(LOOKED_THROUGH)
    return (await connection.scalars(query)).all()


def _speak_of(content: bytes, paths: Sequence[Path]) -> bool:
    """Whether any of these files shares a record with the batch. Missing files are ignored."""
    mine = _named(content)
    return any(path.exists() and not mine.isdisjoint(_named(path.read_bytes())) for path in paths)


def _named(content: bytes) -> set[tuple[str, ...]]:
    rows = csv.DictReader(content.decode().splitlines())
    names = NAMED_BY if set(NAMED_BY) <= set(rows.fieldnames or ()) else ("reference",)
    return {tuple(row[name] for name in names) for row in rows}
