"""Queries on bulk operations, and their JSON form."""

from collections.abc import Sequence
from typing import Any, Final

from sqlalchemy import select, text, update
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console import store
from services.console.domain import DeadLetterError, Operation
from services.console.schema import ITEMS, OPERATIONS
from shared.db.conditions import one_of
from shared.db.unit import Unit

COUNTED: Final = 20_000
"""The count of a state stops here, unless another state reaches the limit too."""


async def listed(connection: AsyncConnection, vpd: str, *, before: int = 0, limit: int = 50) -> list[dict[str, Any]]:
    """Return a trust's plans and runs, newest first; with ``before``, only those older than that one."""
    query_ = select(OPERATIONS).where(OPERATIONS.c.vpd == vpd).order_by(OPERATIONS.c.id.desc()).limit(limit)
    if before:
        query_ = query_.where(OPERATIONS.c.id < before)
    return [_told(row) for row in await connection.execute(query_)]


async def shown(connection: AsyncConnection, vpd: str, number: int) -> dict[str, Any]:
    """Return a plan or run with its expected and actual results. Raises DeadLetterError."""
    found = select(OPERATIONS).where(OPERATIONS.c.vpd == vpd, OPERATIONS.c.id == number)
    row = (await connection.execute(found)).first()
    if row is None:
        raise DeadLetterError(f"trust {vpd} has no operation {number}")
    return _told(row) | {"expected": row.expected, "letters": await counts(connection, vpd, number)}


async def items(
    connection: AsyncConnection, vpd: str, number: int, *, state: str = "", after: int = 0, limit: int = 100
) -> list[dict[str, Any]]:
    """Return a plan's items in order after a position, each with its expected and actual result."""
    found = select(ITEMS).where(items_of(vpd, number), ITEMS.c.place > after)
    if state:
        found = found.where(ITEMS.c.state == state)
    return [
        {
            "place": row.place,
            "letter": row.letter,
            "expected": row.expected,
            "because": row.because,
            "state": row.state,
            "code": row.code,
            "at": row.at.isoformat() if row.at else None,
        }
        for row in await connection.execute(found.order_by(ITEMS.c.place).limit(limit))
    ]


async def counts(connection: AsyncConnection, vpd: str, number: int) -> dict[str, int]:
    """Count a plan's items by state.

    Two counts can be derived: items beyond the run's position are waiting, and the largest state has those that are in
    no other. So only the other states are counted in full.
    """
    most = COUNTED
    while True:
        rows = (await connection.execute(_COUNTS, {"vpd": vpd, "operation": number, "most": most})).all()
        found = {row.state: row.letters for row in rows if row.letters}
        cut_short = [state for state, letters in found.items() if letters >= most]
        if len(cut_short) <= 1:
            break
        most *= 4
    for state in cut_short:
        found[state] = rows[0].place - sum(letters for name, letters in found.items() if name != state)
    waiting = rows[0].total - rows[0].place if rows else 0
    return found | ({"waiting": waiting} if waiting else {})


def operation_of(row: store.AnyRow) -> Operation:
    """Return the domain object of an operation's row."""
    return Operation(row.id, row.kind, row.state, row.who, row.total, row.approver)


def _told(row: store.AnyRow) -> dict[str, Any]:
    names = ("vpd", "kind", "state", "who", "why", "total", "approver", "starter", "canary", "per_second")
    more = ("allowed_percent", "insist", "place", "sent", "stage", "reason")
    return (
        {"operation": row.id}
        | {name: getattr(row, name) for name in (*names, *more)}
        | {"created_at": row.created_at.isoformat(), "changed_at": row.changed_at.isoformat()}
    )


async def locked(unit: Unit, vpd: str, number: int) -> store.AnyRow:
    """Return an operation, locked for a change. Raises DeadLetterError."""
    found = select(OPERATIONS).where(OPERATIONS.c.vpd == vpd, OPERATIONS.c.id == number).with_for_update()
    row = (await unit.connection.execute(found)).first()
    if row is None:
        raise DeadLetterError(f"trust {vpd} has no operation {number}")
    return row


def of(row: store.AnyRow) -> Any:  # noqa: ANN401 - an update
    """Return an UPDATE of one operation."""
    return update(OPERATIONS).where(OPERATIONS.c.vpd == row.vpd, OPERATIONS.c.id == row.id)


def items_of(vpd: str, number: int) -> Any:  # noqa: ANN401 - a condition
    """Return the condition that an item belongs to an operation."""
    return (ITEMS.c.vpd == vpd) & (ITEMS.c.operation == number)


def items_at(vpd: str, number: int, places: Sequence[int]) -> Any:  # noqa: ANN401 - a condition
    """Return the condition that an item is at one of these sorted positions of an operation.

    The range is included too, because the database might otherwise read all the operation's items.
    """
    return items_of(vpd, number) & ITEMS.c.place.between(places[0], places[-1]) & one_of(ITEMS.c.place, places)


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
