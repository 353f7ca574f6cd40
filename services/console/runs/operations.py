"""Queries on bulk operations."""

from collections.abc import Sequence
from typing import Any, Final

from sqlalchemy import select, text, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console import store
from services.console.domain import BulkOperation, DeadLetterError
from services.console.schema import ITEMS, OPERATIONS
from shared.db.conditions import one_of
from shared.db.unit_of_work import UnitOfWork

FIRST_COUNT_LIMIT: Final = 20_000
"""The count of a state stops here, unless another state reaches the limit too."""


async def count_items(connection: AsyncConnection, vpd: str, number: int) -> dict[str, int]:
    """Count a plan's items by state.

    Two counts can be derived: items beyond the run's position are waiting, and the largest state has those that are in
    no other. So only the other states are counted in full.
    """
    limit = FIRST_COUNT_LIMIT
    while True:
        rows = (await connection.execute(_COUNTS, {"vpd": vpd, "operation": number, "most": limit})).all()
        by_state = {row.state: row.letters for row in rows if row.letters}
        capped = [state for state, letters in by_state.items() if letters >= limit]
        if len(capped) <= 1:
            break
        limit *= 4
    for state in capped:
        by_state[state] = rows[0].place - sum(letters for name, letters in by_state.items() if name != state)
    waiting = rows[0].total - rows[0].place if rows else 0
    if waiting:
        by_state["waiting"] = waiting
    return by_state


def to_domain(row: store.AnyRow) -> BulkOperation:
    """Return the domain object of an operation's row."""
    return BulkOperation(row.id, row.kind, row.state, row.who, row.total, row.approver)


async def lock_operation(uow: UnitOfWork, vpd: str, number: int) -> store.AnyRow:
    """Lock and return an operation's row. Raises DeadLetterError if it does not exist."""
    statement = select(OPERATIONS).where(OPERATIONS.c.vpd == vpd, OPERATIONS.c.id == number).with_for_update()
    row = (await uow.connection.execute(statement)).first()
    if row is None:
        raise DeadLetterError(f"operation {number} not found in trust {vpd}")
    return row


def build_update(row: store.AnyRow) -> Any:  # noqa: ANN401 - an update
    """Return an UPDATE of one operation."""
    return update(OPERATIONS).where(OPERATIONS.c.vpd == row.vpd, OPERATIONS.c.id == row.id)


def match_items(vpd: str, number: int) -> Any:  # noqa: ANN401 - a condition
    """Return the condition that an item belongs to an operation."""
    return (ITEMS.c.vpd == vpd) & (ITEMS.c.operation == number)


def match_positions(vpd: str, number: int, positions: Sequence[int]) -> Any:  # noqa: ANN401 - a condition
    """Return the condition that an item is at one of these sorted positions of an operation.

    The range is included too, because the database might otherwise read all the operation's items.
    """
    return (
        match_items(vpd, number) & ITEMS.c.place.between(positions[0], positions[-1]) & one_of(ITEMS.c.place, positions)
    )


_COUNTS: Final = text(
    "WITH RECURSIVE states AS ((SELECT state FROM console.operation_letters "
    "WHERE vpd = :vpd AND operation = :operation ORDER BY state LIMIT 1) UNION ALL "
    "SELECT n.state FROM states s CROSS JOIN LATERAL (SELECT state FROM console.operation_letters "
    "WHERE vpd = :vpd AND operation = :operation AND state > s.state ORDER BY state LIMIT 1) n) "
    "SELECT o.place, o.total, s.state, c.letters FROM console.operations o LEFT JOIN states s ON s.state <> 'waiting' "
    "CROSS JOIN LATERAL (SELECT count(*) AS letters FROM (SELECT 1 FROM console.operation_letters WHERE vpd = :vpd "
    "AND operation = :operation AND state = s.state LIMIT :most) AS counted) c WHERE o.vpd = :vpd AND o.id = :operation"
)
"""Skips from state to state through the index, and counts only up to the limit."""
