"""Queries for the people a mapping affects, and the queue of people to re-derive."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from datetime import date
from typing import TYPE_CHECKING, Final

from sqlalchemy import func, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.schema import REDERIVE_QUEUE, UNMAPPED_COMPETENCES
from shared.db.bulk import build_bulk_insert
from shared.db.conditions import has_rows

if TYPE_CHECKING:
    from shared.contracts.training.mappings import UnmappedTraining

PersonKey = tuple[str, str]


async def find_affected(
    connection: AsyncConnection, vpd: str, competences: Sequence[str], certifications: Sequence[str]
) -> list[PersonKey]:
    """Return the people who hold one of these competences (by ID or name) or certifications, by person ID.

    This searches facts, not decisions. Facts are committed first, so if a definition and an achievement arrive
    together, whichever is derived later sees the other.
    """
    params = {"vpd": vpd, "competences": list(competences), "certifications": list(certifications)}
    rows = await connection.execute(_AFFECTED, params)
    return [(vpd, row.owner) for row in rows]


async def find_with_repeated_references(connection: AsyncConnection, keys: Iterable[PersonKey]) -> list[PersonKey]:
    """Return those of these people who have two completions of a certification under one reference."""
    return [(row.vpd, row.person_id) for row in await connection.execute(_REPEATED_REFERENCES, _columns(keys))]


async def enqueue(
    connection: AsyncConnection, vpd: str, competences: Sequence[str], certifications: Sequence[str]
) -> int:
    """Queue the affected people for re-derivation. Return the trust's queue length."""
    params = {"vpd": vpd, "competences": list(competences), "certifications": list(certifications)}
    await connection.execute(_ENQUEUE, params)
    return (await connection.execute(select(func.count()).where(REDERIVE_QUEUE.c.vpd == vpd))).scalar_one()


async def enqueue_people(connection: AsyncConnection, keys: Iterable[PersonKey]) -> None:
    """Queue people for re-derivation."""
    await connection.execute(_ENQUEUE_PEOPLE, _columns(keys))


async def enqueue_reviews(connection: AsyncConnection, day: date) -> None:
    """Queue the people whose decisions may have changed by ``day`` without a new fact."""
    keys = [(row.vpd, row.person_id) for row in await connection.execute(_DUE_REVIEWS, {"day": day})]
    if keys:
        await enqueue_people(connection, keys)


async def list_queued(connection: AsyncConnection, limit: int, vpd: str = "") -> list[PersonKey]:
    """Return queued people, of one trust or of all."""
    query = (
        select(REDERIVE_QUEUE.c.vpd, REDERIVE_QUEUE.c.person_id)
        .order_by(REDERIVE_QUEUE.c.vpd, REDERIVE_QUEUE.c.person_id)
        .limit(limit)
    )
    if vpd:
        query = query.where(REDERIVE_QUEUE.c.vpd == vpd)
    return [(row.vpd, row.person_id) for row in await connection.execute(query)]


async def claim(connection: AsyncConnection, keys: Iterable[PersonKey]) -> list[PersonKey]:
    """Remove people from the queue, skipping those that another replica has locked."""
    return [(row.vpd, row.person_id) for row in await connection.execute(_CLAIM, _columns(keys))]


async def record_unmapped(connection: AsyncConnection, names: Iterable[tuple[str, str]]) -> list[tuple[str, str]]:
    """Record unmapped (trust, competence name) pairs. Return those not seen before."""
    ordered = sorted(set(names))
    if not ordered:
        return []
    columns = {"vpd": [vpd for vpd, _ in ordered], "name": [name for _, name in ordered]}
    return [(row.vpd, row.name) for row in await connection.execute(_INSERT_MISSING, columns)]


async def list_unmapped(connection: AsyncConnection, vpd: str, limit: int = 1000) -> list[UnmappedTraining]:
    """Return the achievements and completions that no mapping covers, most frequent first."""
    from shared.contracts.training.mappings import UnmappedTraining  # noqa: PLC0415

    rows = await connection.execute(_UNMAPPED, {"vpd": vpd, "most": limit})
    return [UnmappedTraining(**row) for row in rows.mappings()]


def _columns(keys: Iterable[PersonKey]) -> dict[str, list[str]]:
    ordered = sorted(keys)
    return {"vpd": [vpd for vpd, _ in ordered], "person_id": [person_id for _, person_id in ordered]}


_OWNERS: Final = (
    "SELECT DISTINCT f.owner FROM competency.facts f WHERE f.vpd = :vpd AND f.owner <> '' AND ("
    "f.entity = 'competency_element' AND (f.data->>'competence_id' = ANY(CAST(:competences AS text[])) "
    "OR f.data->>'competency_name' = ANY(CAST(:competences AS text[]))) "
    "OR f.entity = 'shared_training' OR f.entity IN ('completion', 'certification') "
    "AND lower(f.data->>'certification_idnumber') "
    "= ANY(ARRAY(SELECT lower(name) FROM unnest(CAST(:certifications AS text[])) AS name))) "
    "ORDER BY 1"
)

_AFFECTED: Final = text(_OWNERS)

_REPEATED_REFERENCES: Final = text(
    "SELECT t.* FROM unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[])) AS t(vpd, person_id) CROSS JOIN LATERAL ("
    "SELECT FROM competency.facts f WHERE (f.vpd, f.owner) = (t.vpd, t.person_id) AND f.owner <> '' "
    "AND f.entity = 'completion' GROUP BY f.data->>'reference', lower(f.data->>'certification_idnumber') "
    "HAVING count(*) > 1 LIMIT 1) repeated"
)


_ENQUEUE: Final = text(
    f"WITH c AS ({_OWNERS}) "
    "INSERT INTO competency.again (vpd, person_id) SELECT CAST(:vpd AS text), c.owner FROM c "
    "ON CONFLICT (vpd, person_id) DO NOTHING"
)

_ENQUEUE_PEOPLE: Final = build_bulk_insert(REDERIVE_QUEUE, ("vpd", "person_id"), on_conflict="ignore")

# The day is cleared when the person is derived, so that the queue is always locked before the people.
_DUE_REVIEWS: Final = text("SELECT vpd, person_id FROM competency.people WHERE review_on <= :day")

_CLAIM: Final = text(
    "WITH chosen AS MATERIALIZED (SELECT a.vpd, a.person_id FROM competency.again a "
    "JOIN unnest(CAST(:vpd AS text[]), CAST(:person_id AS text[])) AS t(vpd, person_id) USING (vpd, person_id) "
    "ORDER BY 1, 2 FOR UPDATE OF a SKIP LOCKED) "
    "DELETE FROM competency.again a USING chosen c WHERE (a.vpd, a.person_id) = (c.vpd, c.person_id) "
    "RETURNING a.vpd, a.person_id"
)

_INSERT_MISSING: Final = build_bulk_insert(
    UNMAPPED_COMPETENCES, ("vpd", "name"), on_conflict="ignore", returning=("vpd", "name")
)

_UNMAPPED: Final = text(
    "SELECT kind, name, competence_id, count(*) AS records, count(DISTINCT person_id) AS people FROM ("
    "SELECT CASE verdict WHEN 'evidence' THEN 'competence' ELSE 'certification' END AS kind, "
    "CASE verdict WHEN 'evidence' THEN decision->>'competence_name' ELSE decision->>'certification' END AS name, "
    "decision->>'competence_id' AS competence_id, person_id FROM competency.decisions WHERE vpd = :vpd AND "
    "(verdict = 'unmapped' OR verdict = 'evidence' AND decision->>'why' = 'unmapped')) AS u "
    "GROUP BY 1, 2, 3 ORDER BY 4 DESC, 1, 2, 3 LIMIT :most"
)

HAS_QUEUED: Final = has_rows("competency.again")

HAS_REVIEWS: Final = has_rows("competency.people", "review_on <= :today")
