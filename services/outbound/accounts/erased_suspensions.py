"""Remembers that the bridge suspended an erased person's account, so that a rehire reactivates it.

Otherwise the account would be found again and taken for one that an administrator suspended.
"""

from collections.abc import Sequence
from datetime import date
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.accounts.pending import AccountRow
from shared.config import TrustConfig


async def remember(connection: AsyncConnection, vpd: str, person_ids: Sequence[str]) -> None:
    """Record which of these people's accounts the bridge has suspended. Call it before deleting their rows."""
    await connection.execute(_REMEMBER, {"vpd": vpd, "people": person_ids})


async def restore(connection: AsyncConnection, trust: TrustConfig, rows: Sequence[AccountRow], day: date) -> None:
    """Give back its suspension to each of these rows that has just got its account."""
    if people := [row.person_id for row in rows if row.seen is None]:
        params = {"vpd": trust.vpd, "people": people, "day": day, "reactivates": trust.accounts.reactivate_on_rehire}
        await connection.execute(_RESTORE, params)


_REMEMBER: Final = text("""
INSERT INTO outbound.erased_suspensions (vpd, person_id) SELECT vpd, person_id FROM outbound.accounts
WHERE vpd = :vpd AND person_id = ANY(CAST(:people AS text[])) AND closed_on IS NOT NULL
    AND CAST(seen->>'suspended' AS boolean)
ON CONFLICT DO NOTHING
""")
_RESTORE: Final = text("""
WITH restored AS (
    DELETE FROM outbound.erased_suspensions s WHERE s.vpd = :vpd AND s.person_id = ANY(CAST(:people AS text[]))
        AND (SELECT a.seen IS NOT NULL FROM outbound.accounts a WHERE (a.vpd, a.person_id) = (s.vpd, s.person_id))
    RETURNING person_id
)
UPDATE outbound.accounts SET closed_on = CAST(:day AS date) - 1, dirty = true,
    seen = CASE WHEN matched <> 'linked' AND CAST(:reactivates AS boolean)
        THEN jsonb_set(seen, '{suspended}', 'true') ELSE seen END
WHERE vpd = :vpd AND person_id = ANY(ARRAY(SELECT person_id FROM restored))
""")
"""Creating an account that exists leaves it suspended, and does not say so. Reactivating an active one is harmless.

The day is in the past, because the guard counts today's suspensions.
"""
