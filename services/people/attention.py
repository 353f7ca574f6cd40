"""Reports decisions about people that are waiting for an operator."""

from collections.abc import Sequence
from datetime import datetime
from typing import Final

from sqlalchemy import select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.choices import settings_of
from services.people.schema import RESTRICTIONS
from shared.attention.matters import Matter, What
from shared.config import TrustConfig


async def matters(connection: AsyncConnection, trusts: Sequence[TrustConfig], _: datetime) -> list[Matter]:
    """Return suspected duplicates, and restrictions that were changed in ``bridge.yaml`` and not applied."""
    said = {trust.vpd: trust.people for trust in trusts}
    found = [
        Matter(row.vpd, What.DUPLICATES, row.number) for row in await connection.execute(_OPEN, {"vpd": list(said)})
    ]
    applied = await connection.execute(select(RESTRICTIONS.c.vpd, RESTRICTIONS.c.content))
    return found + [
        Matter(row.vpd, What.RESTRICTION, 1)
        for row in applied
        if row.vpd in said and settings_of(row.content) != said[row.vpd]
    ]


_OPEN: Final = text("""
SELECT vpd, count(*) AS number FROM people.duplicates
WHERE vpd = ANY(CAST(:vpd AS text[])) AND state = 'open' GROUP BY vpd
""")
