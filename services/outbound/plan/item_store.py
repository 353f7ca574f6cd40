"""Queries for a plan's items, and for the totals and digests by which plans are compared."""

from collections.abc import Collection, Sequence
from typing import Any, Final

from sqlalchemy import delete, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.plan.previews import PlannedChange
from services.outbound.plan.schema import ITEM_COLUMNS, PLAN_ITEMS, PLAN_TOTALS
from shared.contracts.plan import PlanItemQuery
from shared.db.bulk import build_bulk_insert

ADVISORY_KINDS: Final = ("question", "unmatched-account", "esr-withheld")
"""Kinds of item for which nothing is written, so that a change to them does not make a plan stale."""


async def add(connection: AsyncConnection, vpd: str, plan: int, first: int, items: Sequence[PlannedChange]) -> None:
    """Store items, numbered from ``first``."""
    columns = {name: [getattr(item, name) for item in items] for name in ITEM_COLUMNS}
    positions = list(range(first, first + len(items)))
    await connection.execute(_ADD, {"vpd": vpd, "plan": plan, "position": positions, **columns})


async def delete_items(connection: AsyncConnection, vpd: str, *, except_plan: int) -> None:
    """Delete the items of all plans but one."""
    await connection.execute(delete(PLAN_ITEMS).where(PLAN_ITEMS.c.vpd == vpd, PLAN_ITEMS.c.plan != except_plan))


async def save_totals(connection: AsyncConnection, vpd: str, plan: int) -> None:
    """Store the counts and digests of a plan's items. A digest does not depend on their order."""
    await connection.execute(_SAVE_TOTALS, {"vpd": vpd, "plan": plan})


async def load_totals(connection: AsyncConnection, vpd: str, plan: int) -> Sequence[Any]:
    """Return a plan's count and digest for each stage, organisation and kind, in that order."""
    totals = PLAN_TOTALS.c
    query = select(totals.stage, totals.organisation_id, totals.kind, totals["items"].label("number"), totals.digest)
    query = query.where(totals.vpd == vpd, totals.plan == plan)
    return (await connection.execute(query.order_by(totals.stage, totals.organisation_id, totals.kind))).all()


async def list_items(
    connection: AsyncConnection, vpd: str, plan: int, query: PlanItemQuery, organisations: Collection[str] | None
) -> list[dict[str, Any]]:
    """Return a page of a plan's items, unmasked."""
    items = PLAN_ITEMS.c
    conditions = [items.vpd == vpd, items.plan == plan, items.position > query.after]
    conditions += [items.stage == query.stage] if query.stage else []
    conditions += [items.kind == query.kind] if query.kind else []
    conditions += [items.organisation_id.in_(organisations)] if organisations is not None else []
    page = select(items.position, *(items[name] for name in ITEM_COLUMNS)).where(*conditions)
    rows = await connection.execute(page.order_by(items.position).limit(query.limit))
    return [dict(row) for row in rows.mappings()]


_ADD: Final = build_bulk_insert(PLAN_ITEMS, ("position", *ITEM_COLUMNS), scalars=("vpd", "plan"))

_SAVE_TOTALS: Final = text("""
INSERT INTO outbound.plan_totals (vpd, plan, stage, organisation_id, kind, items, digest)
SELECT vpd, plan, stage, organisation_id, kind, count(*), encode(sha256(string_agg(hash, '' ORDER BY hash)), 'hex')
FROM (SELECT i.*, sha256(convert_to(CAST(ARRAY[i.person_id, i.subject, i.before, i.after] AS text), 'UTF8')) AS hash
    FROM outbound.plan_items i WHERE i.vpd = :vpd AND i.plan = :plan) i
GROUP BY 1, 2, 3, 4, 5
""")
