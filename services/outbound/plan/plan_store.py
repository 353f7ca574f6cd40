"""Queries for plan requests and their states. Whichever replica holds the LMS lease carries them out."""

from dataclasses import dataclass
from datetime import datetime
from typing import Final

import msgspec
from sqlalchemy import ColumnElement, insert, select, text, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.plan.schema import PLANS
from services.outbound.plan.stages import Stage
from shared.db.locks import lock_for_transaction, make_outbound_key

MAX_FAILURES: Final = 10
"""A plan is abandoned after this many interrupted attempts, so that an unreadable site is not read all day."""

SHOWN_STATES: Final = ("ready", "stale", "incomplete")
"""The states of plans that an operator gets to see. A plan that only confirmed an earlier one is not shown."""


class Approval(msgspec.Struct, frozen=True):
    """A request to approve a stage, provided that it is still as plan ``baseline`` listed it."""

    stage: Stage
    baseline: int
    organisation: str = ""
    changed: tuple[str, ...] = ()
    """The kinds of item that turned out to differ."""


@dataclass(frozen=True, slots=True)
class PlanGaps:
    """What was not known when a plan was made, and what the LMS cannot do."""

    awaiting_files: int = 0
    """People whose file was still being processed."""
    awaiting_history: int = 0
    """Linked accounts whose completions the LMS's feed had not delivered yet."""
    unreadable_history: int = 0
    """Matched accounts whose training cannot be read until the accounts stage has given them an idnumber."""
    can_withdraw_training: bool = True
    """Whether the learning driver could reverse the training stage."""
    is_withdrawing: bool = False
    """Whether a rollback of completions was waiting for ESR. They are listed again only afterwards."""
    has_only_evidence: bool = False
    """Whether ESR has training for the LMS, and none of it is a certification."""
    overdue_history: int = 0
    """Linked accounts whose completions had not arrived in time. They no longer hold up an approval."""


@dataclass(frozen=True, slots=True)
class StoredPlan:
    """A plan's request and outcome, without its items."""

    number: int
    state: str
    requested_at: datetime
    finished_at: datetime | None
    code: str
    approval: Approval | None
    gaps: PlanGaps


async def request(connection: AsyncConnection, vpd: str, now: datetime, approval: Approval | None = None) -> int:
    """Request a plan and return its number. An identical request that is still open is reused."""
    await connection.execute(_ENSURE_SITE, {"vpd": vpd})
    stored = msgspec.to_builtins(approval)
    is_same = _C.approval == stored if approval else _C.approval.is_(None)
    if existing := await _find(connection, vpd, _IS_OPEN, is_same):
        return existing.number
    row = insert(PLANS).values(vpd=vpd, state="requested", requested_at=now, approval=stored)
    return int((await connection.execute(row.returning(_C.number))).scalar_one())


async def get(connection: AsyncConnection, vpd: str, number: int) -> StoredPlan | None:
    """Return a plan, or None if there is no such plan."""
    return await _find(connection, vpd, _C.number == number)


async def get_newest(connection: AsyncConnection, vpd: str) -> StoredPlan | None:
    """Return the newest plan in any state, or None."""
    return await _find(connection, vpd)


async def get_shown(connection: AsyncConnection, vpd: str) -> StoredPlan | None:
    """Return the newest plan that was made for an operator to see, or None."""
    return await _find(connection, vpd, _C.state.in_(SHOWN_STATES))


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
    if row is None:
        return None
    approval, gaps = msgspec.convert(row.approval, Approval | None), msgspec.convert(row.gaps, PlanGaps)
    return StoredPlan(row.number, row.state, row.requested_at, row.finished_at, row.code, approval, gaps)


_C: Final = PLANS.c

_IS_OPEN: Final = _C.state.in_(("requested", "matched"))

_ENSURE_SITE: Final = text(
    "INSERT INTO outbound.sites (vpd, calls_until) VALUES (:vpd, clock_timestamp()) ON CONFLICT DO NOTHING"
)
"""Open plans are loaded with the site's state, so the site needs a row."""
