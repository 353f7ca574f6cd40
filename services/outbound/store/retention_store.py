"""Deletes what the tables keep only for a time."""

from datetime import datetime
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.store.conditions import IS_ENDED_ECHO

_PURGE: Final = text(f"""
WITH lists AS (
    DELETE FROM outbound.hold_lists WHERE vpd = :vpd AND shown_at < now() - interval '30 days'
), echoes AS (
    DELETE FROM outbound.differences d WHERE vpd = :vpd AND {IS_ENDED_ECHO}
)
UPDATE outbound.outfiles SET content = NULL
WHERE vpd = :vpd AND announced AND delivered_at < :delivered_before AND content IS NOT NULL
""")


async def purge_expired(connection: AsyncConnection, vpd: str, delivered_before: datetime) -> None:
    """Delete the content of old files sent to ESR, the holds' lists that nobody has seen for 30 days, and ended echoes.

    The files' names and checksums stay.
    """
    await connection.execute(_PURGE, {"vpd": vpd, "delivered_before": delivered_before})
