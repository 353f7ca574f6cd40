"""Statistics over the tables of ``outbound``."""

from typing import Final

from sqlalchemy import func, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.accounts import match_schema  # noqa: F401 - adds its tables to METADATA
from services.outbound.plan import schema as plan_schema  # noqa: F401
from services.outbound.schema import COMPLETIONS, METADATA, SCHEMA

__all__ = ["METADATA", "SCHEMA", "count_account_warnings", "count_by_state"]


async def count_by_state(connection: AsyncConnection, vpd: str) -> dict[str, dict[str, int]]:
    """Count a trust's accounts, deliveries and completions by state."""
    number = func.count().label("number")
    accounts = await connection.execute(_ACCOUNT_STATES, {"vpd": vpd})
    deliveries = await connection.execute(_DELIVERY_STATES, {"vpd": vpd})
    completions = await connection.execute(
        select(COMPLETIONS.c.state, number).where(COMPLETIONS.c.vpd == vpd).group_by(COMPLETIONS.c.state)
    )
    totals: dict[str, dict[str, int]] = {
        "accounts": {row.state: row.number for row in accounts},
        "certification": {},
        "evidence": {},
        "completions": {row.state: row.number for row in completions},
    }
    for row in deliveries:
        totals[row.kind][row.state] = row.number
    return totals


async def count_account_warnings(connection: AsyncConnection, vpd: str) -> dict[str, int]:
    """Count open accounts with substituted values, by warning code."""
    return {row.code: row.number for row in await connection.execute(_ACCOUNT_WARNINGS, {"vpd": vpd})}


_ACCOUNT_WARNINGS: Final = text(
    "SELECT code, count(*) AS number FROM outbound.accounts, unnest(string_to_array(warnings, ' ')) AS code "
    "WHERE vpd = :vpd AND warnings <> '' AND NOT (seen->>'suspended')::boolean GROUP BY 1 ORDER BY 1"
)

_DELIVERY_STATES: Final = text("""
SELECT kind, state, count(*) AS number FROM outbound.deliveries WHERE vpd = :vpd AND NOT (state = 'wanted'
    AND person_id IN (SELECT person_id FROM outbound.accounts WHERE vpd = :vpd AND person->>'same_as' <> ''))
GROUP BY 1, 2
""")
"""A merged record's pending training is left out, because the holder's record delivers it."""

_ACCOUNT_STATES: Final = text(
    "SELECT CASE WHEN refused <> '' THEN 'refused' WHEN seen IS NULL AND dirty THEN 'waiting' "
    "WHEN matched = 'handed-over' THEN matched "
    "WHEN seen IS NULL AND holder NOT IN ('', vpd || '-' || person_id) THEN 'merged' WHEN seen IS NULL THEN 'none' "
    "WHEN (seen->>'suspended')::boolean THEN 'suspended' "
    "WHEN seen->>'account_type' = 'TEMP' THEN 'temporary' ELSE 'permanent' END AS state, count(*) AS number "
    "FROM outbound.accounts WHERE vpd = :vpd GROUP BY 1"
)
