"""Queries for the record of files delivered to remote systems."""

from collections.abc import Sequence
from datetime import datetime
from typing import Final

from sqlalchemy import select, text
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.schema import DELIVERED
from shared.db.conditions import one_of


async def find_delivered(
    connection: AsyncConnection, vpd: str, folder: str, files: Sequence[tuple[str, str]]
) -> set[tuple[str, str]]:
    """Return the (name, SHA-256) pairs in ``files`` that have already been delivered."""
    names, checksums = [name for name, _ in files], [sha256 for _, sha256 in files]
    rows = await connection.execute(_FIND_DELIVERED, {"vpd": vpd, "folder": folder, "name": names, "sha256": checksums})
    return {(row.name, row.sha256) for row in rows}


async def list_delivered(connection: AsyncConnection, vpd: str, names: Sequence[str]) -> set[tuple[str, str]]:
    """Return the (name, SHA-256) of every delivery of these files, to any folder."""
    query = select(DELIVERED.c.name, DELIVERED.c.sha256).where(DELIVERED.c.vpd == vpd, one_of(DELIVERED.c.name, names))
    return {(row.name, row.sha256) for row in await connection.execute(query)}


async def record_delivery(
    connection: AsyncConnection, vpd: str, folder: str, name: str, sha256: str, size: int, now: datetime
) -> None:
    """Record that a file was delivered completely."""
    row = insert(DELIVERED).values(vpd=vpd, folder=folder, name=name, sha256=sha256, size=size, delivered_at=now)
    await connection.execute(row.on_conflict_do_nothing())


_FIND_DELIVERED: Final = text(
    "SELECT d.name, d.sha256 FROM outbound.delivered d JOIN unnest(CAST(:name AS text[]), CAST(:sha256 AS text[])) "
    "AS f(name, sha256) ON (d.vpd, d.folder, d.name, d.sha256) = (:vpd, :folder, f.name, f.sha256)"
)
