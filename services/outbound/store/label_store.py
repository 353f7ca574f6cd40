"""Queries for the names of people and wards, which an operator needs beside their IDs."""

from collections.abc import Collection
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.contracts.base import PersonLabel
from shared.contracts.plan import Organisation


async def load_labels(
    connection: AsyncConnection, vpd: str, person_ids: Collection[str], *, reveal: bool
) -> dict[str, PersonLabel]:
    """Return a label for every person ID. It has a name only with ``reveal``, and is empty for an unknown person."""
    labels = dict.fromkeys(person_ids, PersonLabel(name="", ward=""))
    for row in await connection.execute(_LABELS, {"vpd": vpd, "people": list(labels)}):
        labels[row.person_id] = PersonLabel(name=row.name if reveal else "", ward=row.ward)
    return labels


async def list_organisations(connection: AsyncConnection, vpd: str) -> list[Organisation]:
    """Return the organisations that ESR has described or that someone works in, by name."""
    return [Organisation(**row) for row in (await connection.execute(_ORGANISATIONS, {"vpd": vpd})).mappings()]


_LABELS: Final = text("""
SELECT a.person_id, concat_ws(' ', a.person->>'first_name', a.person->>'last_name') AS name,
    COALESCE(NULLIF(h.said->>'name', ''), a.person->>'organisation_name', a.person->>'organisation_id', '') AS ward
FROM outbound.accounts a LEFT JOIN outbound.hierarchy h
    ON (h.vpd, h.kind, h.key) = (a.vpd, 'organisation', a.person->>'organisation_id')
WHERE a.vpd = :vpd AND a.person_id = ANY(CAST(:people AS text[]))
""")
_ORGANISATIONS: Final = text("""
SELECT COALESCE(h.key, p.key) AS id, COALESCE(NULLIF(h.said->>'name', ''), p.name, h.key, p.key) AS name
FROM (SELECT key, said FROM outbound.hierarchy WHERE vpd = :vpd AND kind = 'organisation') h FULL JOIN (
    SELECT person->>'organisation_id' AS key, min(person->>'organisation_name') AS name
    FROM outbound.accounts WHERE vpd = :vpd AND person->>'organisation_id' <> '' GROUP BY 1) p ON p.key = h.key
ORDER BY 2, 1
""")
