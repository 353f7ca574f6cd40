"""Statistics over the tables of ``outbound``."""

from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.accounts import match_schema  # noqa: F401 - adds its tables to METADATA
from services.outbound.plan import schema as plan_schema  # noqa: F401
from services.outbound.schema import METADATA, SCHEMA
from shared.db.conditions import has_rows

__all__ = ["METADATA", "SCHEMA", "count_account_warnings", "count_by_state"]


async def count_by_state(connection: AsyncConnection, vpd: str) -> dict[str, dict[str, int]]:
    """Count a trust's accounts, deliveries and completions by state."""
    totals: dict[str, dict[str, int]] = {"accounts": {}, "certification": {}, "evidence": {}, "completions": {}}
    for kind, state, number in await connection.execute(_STATES, {"vpd": vpd}):
        totals[kind][state] = number
    return totals


HAS_ACCOUNT_WARNINGS: Final = has_rows("outbound.accounts", "warnings <> ''")


async def count_account_warnings(connection: AsyncConnection, vpd: str) -> dict[str, int]:
    """Count open accounts with substituted values, by warning code."""
    return {row.code: row.number for row in await connection.execute(_ACCOUNT_WARNINGS, {"vpd": vpd})}


_ACCOUNT_WARNINGS: Final = text(
    "SELECT code, count(*) AS number FROM outbound.accounts, unnest(string_to_array(warnings, ' ')) AS code "
    "WHERE vpd = :vpd AND warnings <> '' AND NOT (seen->>'suspended')::boolean GROUP BY 1 ORDER BY 1"
)

_STATES: Final = text("""
SELECT 'accounts', CASE WHEN refused <> '' THEN 'refused' WHEN seen IS NULL AND dirty THEN 'waiting'
    WHEN matched = 'handed-over' THEN matched
    WHEN seen IS NULL AND holder NOT IN ('', vpd || '-' || person_id) THEN 'merged' WHEN seen IS NULL THEN 'none'
    WHEN (seen->>'suspended')::boolean THEN 'suspended'
    WHEN seen->>'account_type' = 'TEMP' THEN 'temporary' ELSE 'permanent' END, count(*)
FROM outbound.accounts WHERE vpd = :vpd GROUP BY 2
UNION ALL
SELECT kind, state, count(*) FROM outbound.deliveries WHERE vpd = :vpd AND NOT (state = 'wanted'
    AND person_id IN (SELECT person_id FROM outbound.accounts WHERE vpd = :vpd AND person->>'same_as' <> ''))
GROUP BY 1, 2
UNION ALL
SELECT 'completions', state, count(*) FROM outbound.completions WHERE vpd = :vpd GROUP BY 2
""")
"""A merged record's pending training is left out, because the holder's record delivers it."""
