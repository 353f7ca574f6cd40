"""Queries for plans and their items. Whichever replica holds the LMS lease carries out a requested plan."""

from collections.abc import Collection, Sequence
from datetime import datetime
from typing import Any, Final

import msgspec
from sqlalchemy import ColumnElement, Row, delete, insert, select, text, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.plans import Approval, PlannedChange, StoredPlan
from services.outbound.store.reconciliation.run_store import MAX_FAILURES
from services.outbound.store.schema import ITEM_COLUMNS, PLAN_ITEMS, PLAN_TOTALS, PLANS
from services.outbound.store.to_lms import site_store
from shared.contracts.lms.plan import STAGE_LABELS, PlanItemQuery
from shared.db.bulk import build_bulk_insert
from shared.db.locks import lock_for_transaction, make_outbound_key

SHOWN_STATES: Final = ("ready", "stale", "incomplete")
"""The states of plans that an operator gets to see. A plan that only confirmed an earlier one is not shown."""


async def request(connection: AsyncConnection, vpd: str, now: datetime, approval: Approval | None = None) -> int:
    """Request a plan and return its number. An identical request that is still open is reused."""
    await site_store.ensure_site(connection, vpd)
    stored = msgspec.to_builtins(approval)
    is_same = _C.approval == stored if approval else _C.approval.is_(None)
    existing = await _find(connection, vpd, _IS_OPEN, is_same)
    if existing:
        if existing.is_refresh:
            await save(connection, vpd, existing.number, is_refresh=False)
        return existing.number
    row = insert(PLANS).values(vpd=vpd, state="requested", requested_at=now, approval=stored)
    return int((await connection.execute(row.returning(_C.number))).scalar_one())


async def request_refresh(connection: AsyncConnection, vpd: str, now: datetime) -> None:
    """Request a plan in place of an outdated one, unless another is being made."""
    await lock_trust(connection, vpd)
    shown = await get_shown(connection, vpd)
    if shown and shown.is_outdated and not await get_open(connection, vpd):
        await connection.execute(insert(PLANS).values(vpd=vpd, state="requested", requested_at=now, is_refresh=True))


async def get(connection: AsyncConnection, vpd: str, number: int) -> StoredPlan | None:
    """Return a plan, or None if there is no such plan."""
    return await _find(connection, vpd, _C.number == number)


async def get_newest(connection: AsyncConnection, vpd: str) -> StoredPlan | None:
    """Return the newest plan in any state, or None."""
    return await _find(connection, vpd)


async def get_shown(connection: AsyncConnection, vpd: str) -> StoredPlan | None:
    """Return the newest plan that was made for an operator to see, or None."""
    return await _find(connection, vpd, _C.state.in_(SHOWN_STATES))


async def get_reviewed(connection: AsyncConnection, vpd: str) -> StoredPlan | None:
    """Return the newest shown plan that someone asked for, or None. Nobody may have seen a later refresh."""
    return await _find(connection, vpd, _C.state.in_(SHOWN_STATES), ~_C.is_refresh)


async def get_open(connection: AsyncConnection, vpd: str) -> StoredPlan | None:
    """Return the oldest unfinished plan, or None."""
    return await _find(connection, vpd, _IS_OPEN, oldest=True)


async def start_attempt(connection: AsyncConnection, vpd: str, number: int) -> bool:
    """Count an attempt as failed until it succeeds, so that crashes count. Return whether it may go ahead."""
    counted = update(PLANS).where(_C.vpd == vpd, _C.number == number).values(failures=_C.failures + 1)
    return int((await connection.execute(counted.returning(_C.failures))).scalar_one()) <= MAX_FAILURES


async def save(connection: AsyncConnection, vpd: str, number: int, **values: object) -> None:
    """Update columns of a plan."""
    await connection.execute(update(PLANS).where(_C.vpd == vpd, _C.number == number).values(values))


async def lock_if_open(connection: AsyncConnection, vpd: str, number: int) -> bool:
    """Lock a plan until the transaction ends, and return whether it is still unfinished."""
    query = select(_C.number).where(_C.vpd == vpd, _C.number == number, _IS_OPEN).with_for_update()
    return await connection.scalar(query) is not None


async def cancel_approvals(connection: AsyncConnection, vpd: str, now: datetime) -> None:
    """End the open requests to approve a stage, so that none takes effect after a rollback."""
    cancelled = update(PLANS).where(_C.vpd == vpd, _IS_OPEN, _C.approval.is_not(None))
    await connection.execute(cancelled.values(state="failed", code="cancelled", finished_at=now))


async def lock_trust(connection: AsyncConnection, vpd: str) -> None:
    """Serialise a trust's approvals and rollbacks until the transaction ends."""
    await lock_for_transaction(connection, make_outbound_key("plan", vpd))


async def _find(
    connection: AsyncConnection, vpd: str, *conditions: ColumnElement[bool], oldest: bool = False
) -> StoredPlan | None:
    query = select(PLANS).where(_C.vpd == vpd, *conditions)
    row = (await connection.execute(query.order_by(_C.number if oldest else _C.number.desc()).limit(1))).first()
    return msgspec.convert(row, StoredPlan, from_attributes=True) if row else None


async def add_items(
    connection: AsyncConnection, vpd: str, plan: int, first: int, items: Sequence[PlannedChange]
) -> None:
    """Store items, numbered from ``first`` within their stage's range, so that a listing has the stages in order."""
    columns = {name: [getattr(item, name) for item in items] for name in ITEM_COLUMNS}
    positions = [_STAGE_OFFSETS[item.stage] + position for position, item in enumerate(items, first)]
    await connection.execute(_ADD, {"vpd": vpd, "plan": plan, "position": positions, **columns})


async def delete_items(connection: AsyncConnection, vpd: str, *, except_plan: int) -> None:
    """Delete the items of all plans but one."""
    await connection.execute(delete(PLAN_ITEMS).where(PLAN_ITEMS.c.vpd == vpd, PLAN_ITEMS.c.plan != except_plan))


async def save_totals(connection: AsyncConnection, vpd: str, plan: int) -> None:
    """Store the counts and digests of a plan's items. A digest does not depend on their order."""
    await connection.execute(delete(PLAN_TOTALS).where(PLAN_TOTALS.c.vpd == vpd, PLAN_TOTALS.c.plan == plan))
    await connection.execute(_SAVE_TOTALS, {"vpd": vpd, "plan": plan})


async def load_totals(connection: AsyncConnection, vpd: str, plan: int) -> Sequence[Any]:
    """Return a plan's count and digest for each stage, organisation and kind, in that order."""
    totals = PLAN_TOTALS.c
    query = select(totals.stage, totals.organisation_id, totals.kind, totals["items"].label("number"), totals.digest)
    query = query.where(totals.vpd == vpd, totals.plan == plan)
    return (await connection.execute(query.order_by(totals.stage, totals.organisation_id, totals.kind))).all()


async def list_items(
    connection: AsyncConnection, vpd: str, plan: int, query: PlanItemQuery, organisations: Collection[str] | None
) -> Sequence[Row[*tuple[Any, ...]]]:
    """Return a page of a plan's items, unmasked."""
    items = PLAN_ITEMS.c
    conditions = [items.vpd == vpd, items.plan == plan, items.position > query.after]
    conditions += [items.stage == query.stage] if query.stage else []
    conditions += [items.kind == query.kind] if query.kind else []
    conditions += [items.organisation_id.in_(organisations)] if organisations is not None else []
    page = select(items.position, *(items[name] for name in ITEM_COLUMNS)).where(*conditions)
    return (await connection.execute(page.order_by(items.position).limit(query.limit))).all()


async def list_people(
    connection: AsyncConnection, vpd: str, plan: int, stage: str, organisations: Collection[str] | None
) -> list[str]:
    """Return the people with an item in a stage of a plan."""
    items = PLAN_ITEMS.c
    query = select(items.person_id).distinct().where(items.vpd == vpd, items.plan == plan, items.stage == stage)
    if organisations is not None:
        query = query.where(items.organisation_id.in_(organisations))
    return list(await connection.scalars(query))


_C: Final = PLANS.c

_IS_OPEN: Final = _C.state.in_(("requested", "matched"))

_STAGE_OFFSETS: Final = {stage: index * 100_000_000 for index, stage in enumerate(STAGE_LABELS)}
_ADD: Final = build_bulk_insert(PLAN_ITEMS, ("position", *ITEM_COLUMNS), scalars=("vpd", "plan"))

_SAVE_TOTALS: Final = text("""
INSERT INTO outbound.plan_totals (vpd, plan, stage, organisation_id, kind, items, digest)
SELECT vpd, plan, stage, organisation_id, kind, count(*), encode(sha256(string_agg(hash, '' ORDER BY hash)), 'hex')
FROM (SELECT i.*, sha256(convert_to(CAST(ARRAY[i.person_id, i.subject, i.before, i.after] AS text), 'UTF8')) AS hash
    FROM outbound.plan_items i WHERE i.vpd = :vpd AND i.plan = :plan) i
GROUP BY 1, 2, 3, 4, 5
""")
