"""Deletes what the tables keep only for a time."""

from datetime import datetime
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

_PURGE: Final = text("""
WITH lists AS (
    DELETE FROM outbound.hold_lists WHERE vpd = :vpd AND COALESCE(shown_at, created_at) < now() - interval '30 days'
)
UPDATE outbound.outfiles SET content = NULL
WHERE vpd = :vpd AND announced AND delivered_at < :delivered_before AND content IS NOT NULL
""")


async def purge_expired(connection: AsyncConnection, vpd: str, delivered_before: datetime) -> None:
    """Delete the content of old files sent to ESR, and the holds' lists that nobody has seen for 30 days.

    The files' names and checksums stay.
    """
    await connection.execute(_PURGE, {"vpd": vpd, "delivered_before": delivered_before})
