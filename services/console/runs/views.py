"""Plans and runs as operators see them."""

from typing import Final

from sqlalchemy import select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.domain import DeadLetterError, compute_checksum
from services.console.runs.operations import count_items, match_items
from services.console.schema import ITEMS, OPERATIONS
from services.console.store import AnyRow
from shared.common.counts import format_count
from shared.contracts.administration.dead_letter_runs import RunDetail, RunItem, RunSummary
from shared.contracts.lms.approvals import HoldDetails

PREDICTION_LABELS: Final = {
    "apply": "Would be applied",
    "fail_again": "Would fail again",
    "superseded": "Replaced by newer data",
    "unchanged": "Already resolved",
    "unknown": "Unknown until replayed",
    "left_out": "Skipped",
    "close": "Would be discarded",
}


async def list_operations(
    connection: AsyncConnection, vpd: str, *, before: int = 0, limit: int = 50
) -> list[RunSummary]:
    """Return a trust's plans and runs, newest first; with ``before``, only those older than that one."""
    statement = select(OPERATIONS).where(OPERATIONS.c.vpd == vpd).order_by(OPERATIONS.c.id.desc()).limit(limit)
    if before:
        statement = statement.where(OPERATIONS.c.id < before)
    return [_summarise(row) for row in await connection.execute(statement)]


async def get_operation(connection: AsyncConnection, vpd: str, number: int) -> RunDetail:
    """Return a plan or run with its expected and actual results. Raises DeadLetterError."""
    statement = select(OPERATIONS).where(OPERATIONS.c.vpd == vpd, OPERATIONS.c.id == number)
    row = (await connection.execute(statement)).first()
    if row is None:
        raise DeadLetterError(f"operation {number} not found in trust {vpd}")
    return RunDetail(**dict(_summarise(row)), expected=row.expected, letters=await count_items(connection, vpd, number))


async def get_hold(connection: AsyncConnection, vpd: str, number: int) -> HoldDetails:
    """Return a plan that waits for a second person. Raises DeadLetterError for any other."""
    plan = await get_operation(connection, vpd, number)
    if plan.state != "proposed":
        raise DeadLetterError(f"operation {number} is {plan.state}, so it does not wait for approval")
    expected = [f"{PREDICTION_LABELS[name]}: {records:,}." for name, records in plan.expected.items() if records]
    return HoldDetails(
        id=f"plan-{number}",
        kind="plan",
        title=f"Plan {number}: {plan.kind} {format_count(plan.total, 'failed record')}",
        checksum=compute_checksum(number, plan.kind, plan.total),
        count=plan.total,
        rejected=0,
        since=plan.changed_at,
        on_approval=f"An operator can start the {plan.kind}.",
        on_rejection="The plan is stopped, and the records stay open.",
        notes=[f"Proposed by {plan.who}, who cannot approve it: {plan.why}", *expected],
        page=f"dead-letter-runs/{number}",
        changes=[],
    )


async def list_items(
    connection: AsyncConnection, vpd: str, number: int, *, state: str = "", after: int = 0, limit: int = 100
) -> list[RunItem]:
    """Return a plan's items in order after a position, each with its expected and actual result."""
    statement = select(ITEMS).where(match_items(vpd, number), ITEMS.c.place > after)
    if state:
        statement = statement.where(ITEMS.c.state == state)
    rows = await connection.execute(statement.order_by(ITEMS.c.place).limit(limit))
    return [RunItem(**row._asdict()) for row in rows]


def _summarise(row: AnyRow) -> RunSummary:
    return RunSummary(**row._asdict(), operation=row.id)
