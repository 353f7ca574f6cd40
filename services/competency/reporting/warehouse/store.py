"""Stores the rows behind each count of a month, and stamps people's training."""

from collections.abc import Mapping, Sequence
from datetime import date, datetime
from typing import Any, Final, NamedTuple

from sqlalchemy import select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.schema import MONTH_ROWS
from shared.db.bulk import build_bulk_insert, execute_bulk
from shared.db.conditions import one_of
from shared.warehouse.tables import TableName

MonthRows = Mapping[TableName, Mapping[str, bytes]]
"""Packed rows by table and person ID."""


class ClosedMonth(NamedTuple):
    """What a month's figures say about themselves."""

    day: date
    stored_at: datetime
    rows_stamp: str
    verification: dict[str, Any] | None
    lacks: list[str] | None


async def save_month_rows(connection: AsyncConnection, vpd: str, day: date, stamp: str, tables: MonthRows) -> None:
    """Store a count's rows, unless an earlier count had the same."""
    for name, packed in tables.items():
        rows = list(packed.items())
        await execute_bulk(connection, _SAVE, ("person_id", "content"), rows, vpd=vpd, day=day, stamp=stamp, name=name)


async def list_closed_months(connection: AsyncConnection, vpd: str, day: date | None = None) -> list[ClosedMonth]:
    """Return the months that have figures in force, the newest first, or only one of them."""
    return [ClosedMonth(*row) for row in await connection.execute(_CLOSED, {"vpd": vpd, "day": day})]


async def list_month_people(connection: AsyncConnection, vpd: str, month: ClosedMonth, name: TableName) -> list[str]:
    """Return who has rows in a month's table."""
    query = select(MONTH_ROWS.c.person_id).filter_by(vpd=vpd, day=month.day, stamp=month.rows_stamp, name=name)
    return list(await connection.scalars(query.order_by(MONTH_ROWS.c.person_id)))


async def load_month_rows(
    connection: AsyncConnection, vpd: str, month: ClosedMonth, name: TableName, person_ids: Sequence[str] | None = None
) -> dict[str, bytes]:
    """Return the packed rows of some people in a month's table, or of all."""
    query = select(MONTH_ROWS.c.person_id, MONTH_ROWS.c.content)
    query = query.filter_by(vpd=vpd, day=month.day, stamp=month.rows_stamp, name=name)
    if person_ids is not None:
        query = query.where(one_of(MONTH_ROWS.c.person_id, person_ids))
    return dict((await connection.execute(query)).all())


async def load_training_versions(connection: AsyncConnection, vpd: str, day: date) -> dict[str, int]:
    """Return a number for each record, which changes with its decisions and holdings."""
    return dict((await connection.execute(_TRAINING_VERSIONS, {"vpd": vpd, "day": day})).all())


_SAVE: Final = build_bulk_insert(
    MONTH_ROWS, ("person_id", "content"), scalars=("vpd", "day", "stamp", "name"), on_conflict="ignore"
)

_CLOSED: Final = text("""
SELECT day, stored_at, COALESCE(f.rows_stamp, ''), f.verification, f.lacks
FROM competency.month_ends, json_to_record(figures) AS f(rows_stamp text, verification jsonb, lacks jsonb)
WHERE vpd = :vpd AND day = COALESCE(CAST(:day AS date), day) ORDER BY day DESC
""")

_TRAINING_VERSIONS: Final = text("""
SELECT person_id, sum(version) FROM (
    SELECT person_id, hashtext(CAST(xmin AS text) || key) AS version FROM competency.decisions WHERE vpd = :vpd
    UNION ALL SELECT person_id, hashtext(concat(competence_id, achieved_on, expires_on, achieved_on > :day))
    FROM competency.holdings WHERE vpd = :vpd
) versions GROUP BY person_id
""")
"""Any write gives a row a new ``xmin``. Training that is dated in the future begins to count without one."""
