"""Marks a trust's plan as outdated. The console then replaces it when someone needs it, because planning is slow."""

from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

# Waiting for a plan that is being finished could deadlock. A missed mark is safe, because an approval plans again.
_MARK: Final = text("""
UPDATE outbound.plans SET is_outdated = true WHERE vpd = :vpd AND number IN (
    SELECT number FROM outbound.plans WHERE vpd = :vpd AND NOT is_outdated FOR UPDATE SKIP LOCKED)
""")


async def mark_outdated(connection: AsyncConnection, vpd: str) -> None:
    """Mark the trust's plans, including one that is being made."""
    await connection.execute(_MARK, {"vpd": vpd})
