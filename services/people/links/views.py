"""Lists a trust's links to other trusts, and its placements that have none."""

from typing import Any, Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.people.links.placements import REMEDIES


async def list_links(connection: AsyncConnection, vpd: str, state: str, limit: int, after: str) -> list[dict[str, Any]]:
    """Return the links of the next ``limit`` people after a person ID, optionally filtered by state."""
    rows = await connection.execute(_LINKS, {"vpd": vpd, "state": state, "limit": limit, "after": after})
    return [
        {
            "person_id": row.person_id,
            "other_trust": row.link["vpd"],
            "other_person_id": row.link.get("person_id", ""),
            "purpose": row.link["purpose"],
            "state": row.link["state"],
            "start": row.link.get("start", ""),
            "end": row.link.get("end", ""),
            "is_host": row.link.get("is_host", False),
            "reason": row.reason,
            "advice": REMEDIES.get(row.reason, ""),
        }
        for row in rows
    ]


_LINKS: Final = text("""
WITH listed AS (
    SELECT p.person_id, link, '' AS reason FROM people.people p, jsonb_array_elements(p.person -> 'links') AS link
    WHERE p.vpd = :vpd AND link ->> 'purpose' <> 'duplicate'
    UNION ALL
    SELECT person_id,
        jsonb_build_object('vpd', employer_vpd, 'purpose', 'placement', 'state', 'unlinked', 'is_host', true), reason
    FROM people.unlinked_placements WHERE vpd = :vpd
), numbered AS (
    SELECT *, dense_rank() OVER (ORDER BY person_id) AS number FROM listed
    WHERE person_id > :after AND CAST(:state AS text) IN ('', link ->> 'state')
)
SELECT person_id, link, reason FROM numbered WHERE number <= :limit
ORDER BY person_id, link ->> 'vpd', link ->> 'person_id', link ->> 'purpose'
""")
