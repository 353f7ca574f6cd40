"""Closes an LMS's file that was cut off, once the whole of it has come.

Its name cannot show that, because the next day's export may have the same one.
"""

import asyncio
import hashlib
from pathlib import Path
from typing import Final

from sqlalchemy import select, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.schema import FILES
from services.ingest.store import AnyRow
from shared.codes import LmsCode

MIN_RECORDS: Final = 2
"""A copy without one whole row has only headings, with which every export begins."""

_BLOCK_BYTES: Final = 1024 * 1024


async def close_cut_copies(connection: AsyncConnection, whole: AnyRow, path: Path) -> None:
    """Discard each quarantined file with which the valid file at ``path`` begins."""
    is_cut = (FILES.c.vpd == whole.vpd) & (FILES.c.status == "quarantined") & (FILES.c.code == LmsCode.L010.value)
    copies = select(FILES.c.sha256, FILES.c.size).where(is_cut, FILES.c.records >= MIN_RECORDS)
    for sha256, size in (await connection.execute(copies)).all():
        if await asyncio.to_thread(_hash_beginning, path, size) == sha256:
            closed = {"status": "discarded", "reason": "it was cut off, and the whole file has come since"}
            await connection.execute(update(FILES).where(is_cut, FILES.c.sha256 == sha256).values(closed))


def _hash_beginning(path: Path, size: int) -> str:
    digest = hashlib.sha256()
    with path.open("rb") as file:
        while block := file.read(min(_BLOCK_BYTES, size - file.tell())):
            digest.update(block)
    return digest.hexdigest()
