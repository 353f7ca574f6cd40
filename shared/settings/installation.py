"""Identifies the installation that a database belongs to."""

import hashlib
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

_SELECT_ORIGIN: Final = text("""
SELECT concat(extract(epoch FROM starts_at), ' ', (
    SELECT min(CAST(role AS text)) FROM pg_policies, unnest(roles) AS role
    WHERE schemaname = 'people' AND policyname = 'work'
)) FROM settings.revisions ORDER BY revision LIMIT 1
""")


async def get_installation_id(connection: AsyncConnection) -> str:
    """Return the installation's ID, or an empty string if no service has ever started on this database.

    It is derived from the microsecond at which the first settings were stored, which every backup of every release
    holds, and from the role prefix, which tells a copy on the same server from its original. Never change the
    derivation: brokers keep the result.
    """
    origin = await connection.scalar(_SELECT_ORIGIN)
    return hashlib.sha256(origin.encode()).hexdigest()[:16] if origin else ""
