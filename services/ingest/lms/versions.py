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

from services.ingest.arrival.accept import ArchivePathResolver
from services.ingest.domain import HTTP_BATCH_PREFIX
from services.ingest.file_names import FEED_PREFIXES
from services.ingest.lms.batch import Batch
from services.ingest.schema import FILES
from shared.esr.faults import FileCode

COMPLETION_KEY_COLUMNS: Final = ("user_idnumber", "certification_idnumber", "completed_at")
"""Columns that identify a completion. People are identified by their reference."""

MAX_LATER_BATCHES: Final = 2_000
"""Later batches to search. No sender retries a request after this many others."""


async def resolve_version(
    connection: AsyncConnection, archive_path: ArchivePathResolver, vpd: str, origin: str, batch: Batch
) -> Batch:
    """Return the batch to store: unchanged, or as its next version."""
    while (received := await _received_at(connection, vpd, batch)) is not None:
        later = await _later_batches(connection, vpd, origin, received)
        paths = [archive_path(vpd, sha256) for sha256 in later]
        if len(later) < MAX_LATER_BATCHES and not await asyncio.to_thread(_overlaps_any, batch.content, paths):
            break
        batch = replace(batch, content=batch.content + b"\r\n")
    return batch


async def _received_at(connection: AsyncConnection, vpd: str, batch: Batch) -> datetime | None:
    """Return when a batch arrived, or None if it is new or the archive has lost it."""
    condition = (FILES.c.vpd == vpd) & (FILES.c.name == batch.name) & (FILES.c.sha256 == batch.sha256)
    query = select(FILES.c.received_at).where(condition, FILES.c.code != FileCode.F019)
    received_at: datetime | None = await connection.scalar(query)
    return received_at


async def _later_batches(connection: AsyncConnection, vpd: str, origin: str, received: datetime) -> Sequence[str]:
    by_request = and_(
        FILES.c.name.startswith(HTTP_BATCH_PREFIX), *(~FILES.c.name.startswith(prefix) for prefix in FEED_PREFIXES)
    )
    query = select(FILES.c.sha256).where(FILES.c.vpd == vpd, FILES.c.received_at > received, by_request)
    query = query.where(FILES.c.origin == origin).order_by(FILES.c.received_at).limit(MAX_LATER_BATCHES)
    return (await connection.scalars(query)).all()


def _overlaps_any(content: bytes, paths: Sequence[Path]) -> bool:
    """Whether any of these files shares a record with the batch. Missing files are ignored."""
    keys = _record_keys(content)
    return any(path.exists() and not keys.isdisjoint(_record_keys(path.read_bytes())) for path in paths)


def _record_keys(content: bytes) -> set[tuple[str, ...]]:
    rows = csv.DictReader(content.decode().splitlines())
    names = COMPLETION_KEY_COLUMNS if set(COMPLETION_KEY_COLUMNS) <= set(rows.fieldnames or ()) else ("reference",)
    return {tuple(row[name] for name in names) for row in rows}
