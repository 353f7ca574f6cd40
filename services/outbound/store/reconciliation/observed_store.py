"""Stores what the LMS holds. A read replaces the stored state only once it is complete.

Pages are staged as they arrive, so memory stays bounded and no connection is held while the LMS responds. One
statement then merges them, and writes only the people whose state has changed.
"""

from collections.abc import AsyncIterator, Sequence
from typing import Any, Final, Literal

import msgspec
from sqlalchemy import Select, Table, TextClause, select, text
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from services.outbound.model.keys import make_idnumber
from services.outbound.store.schema import OBSERVED_ACCOUNTS, OBSERVED_TRAINING
from shared.db.bulk import to_json
from shared.db.conditions import one_of
from shared.db.engine import autocommit
from shared.lms.writer_port import Candidate, ObservedTraining

ListingPart = Literal["accounts", "training"]


async def store_listing(
    engine: AsyncEngine,
    vpd: str,
    part: ListingPart,
    pages: AsyncIterator[Sequence[Candidate]] | AsyncIterator[Sequence[ObservedTraining]],
    people: Sequence[str] | None = None,
) -> None:
    """Replace the observed state of all people, or of ``people``. If reading fails, it is left as it was."""

    async def run(statement: TextClause, **params: object) -> None:
        async with autocommit(engine) as connection:
            await connection.execute(statement, {"vpd": vpd, **params})

    try:
        number = 0
        last_page: Sequence[object] = ()
        async for page in pages:
            if last_page:
                number += 1
                await run(_STAGE, number=number, items=to_json(last_page))
            last_page = page
        await run(
            _MERGE[part], prefix=make_idnumber(vpd, ""), people=people, pages=number, last_page=to_json(last_page)
        )
    except BaseException:
        await run(_CLEAR_PAGES)
        raise


def _build_merge(table: str, column: str, aggregate: str) -> TextClause:
    return text(f"""
WITH staged AS (DELETE FROM outbound.observed_pages WHERE vpd = :vpd RETURNING number, items), pages AS (
    SELECT items FROM staged WHERE number <= :pages UNION ALL SELECT CAST(CAST(:last_page AS text) AS jsonb)
), listed AS MATERIALIZED (
    SELECT substr(item->>'idnumber', length(CAST(:prefix AS text)) + 1) AS person_id, {aggregate} AS value
    FROM pages p, jsonb_array_elements(p.items) AS item
    WHERE starts_with(item->>'idnumber', :prefix) AND NOT EXISTS (
        SELECT FROM settings.erased_people e WHERE e.vpd = :vpd
        AND e.person_id = substr(item->>'idnumber', length(CAST(:prefix AS text)) + 1)) GROUP BY 1
), changed AS MATERIALIZED (
    SELECT person_id, listed.value FROM listed FULL JOIN (
        SELECT person_id, {column} AS value FROM outbound.{table}
        WHERE vpd = :vpd AND (CAST(:people AS text[]) IS NULL OR person_id = ANY(:people))
    ) stored USING (person_id) WHERE listed.value IS DISTINCT FROM stored.value
), deleted AS (
    DELETE FROM outbound.{table}
    WHERE vpd = :vpd AND person_id = ANY(ARRAY(SELECT person_id FROM changed WHERE value IS NULL))
)
INSERT INTO outbound.{table} (vpd, person_id, {column}) SELECT :vpd, person_id, value FROM changed
WHERE value IS NOT NULL ON CONFLICT (vpd, person_id) DO UPDATE SET {column} = excluded.{column}
""")


async def load_observed_accounts(connection: AsyncConnection, vpd: str, people: Sequence[str]) -> dict[str, Candidate]:
    """Return these people's accounts as they were last read."""
    rows = await connection.execute(_select_people(OBSERVED_ACCOUNTS, vpd, people))
    return {row.person_id: msgspec.convert(row.account, Candidate) for row in rows}


async def load_observed_training(
    connection: AsyncConnection, vpd: str, people: Sequence[str]
) -> dict[str, list[ObservedTraining]]:
    """Return these people's observed training."""
    rows = await connection.execute(_select_people(OBSERVED_TRAINING, vpd, people))
    return {row.person_id: msgspec.convert(row.records, list[ObservedTraining]) for row in rows}


def _select_people(table: Table, vpd: str, people: Sequence[str]) -> Select[Any]:
    return select(table).where(table.c.vpd == vpd, one_of(table.c.person_id, people))


_MERGE: Final = {
    # If two accounts share an idnumber, the active one matters.
    "accounts": _build_merge(
        "observed_accounts", "account", "jsonb_agg(item ORDER BY item->>'suspended', item->>'lms_id') -> 0"
    ),
    "training": _build_merge(
        "observed_training",
        "records",
        "jsonb_agg(item ORDER BY item->>'reference' COLLATE \"C\", item->>'completed_on' COLLATE \"C\")",
    ),
}

_STAGE: Final = text(
    "INSERT INTO outbound.observed_pages (vpd, number, items) "
    "VALUES (:vpd, :number, CAST(CAST(:items AS text) AS jsonb)) "
    "ON CONFLICT (vpd, number) DO UPDATE SET items = excluded.items"
)
"""A process that died may have left pages. Those that are not overwritten are deleted unread by the merge."""

_CLEAR_PAGES: Final = text("DELETE FROM outbound.observed_pages WHERE vpd = :vpd")
