"""Stores the sets of tables. A person's rows are stored once, for all the nights on which they were the same."""

from collections.abc import Collection, Mapping, Sequence
from datetime import date, datetime, timedelta
from typing import Final, NamedTuple

from sqlalchemy import insert, select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.schema import TABLE_SETS
from shared.contracts.warehouse.tables import KEPT_DAYS
from shared.db.bulk import build_unnest, execute_bulk
from shared.warehouse.packing import NO_ROWS
from shared.warehouse.tables import TableName

LAST_DAY_AFTER_MONTH: Final = 7
"""A month's first set, if it is no later than this, is kept as the end of the month before."""


class StoredSet(NamedTuple):
    """A night's set."""

    day: date
    version: str
    made_at: datetime
    file_no: int
    doubts: list[str]


class StampedRows(NamedTuple):
    """One person's packed rows in a table. An empty stamp has them made again each night."""

    stamp: str
    content: bytes


def get_oldest_night(today: date) -> date:
    """Return the first of the days whose sets are offered."""
    return today - timedelta(days=KEPT_DAYS)


async def list_sets(connection: AsyncConnection, vpd: str) -> list[StoredSet]:
    """Return a trust's sets, the newest first."""
    query = select(*(TABLE_SETS.c[name] for name in StoredSet._fields)).filter_by(vpd=vpd)
    return [StoredSet(*row) for row in await connection.execute(query.order_by(TABLE_SETS.c.day.desc()))]


async def load_newest_sets(connection: AsyncConnection, vpds: Sequence[str]) -> dict[str, StoredSet]:
    """Return the newest set of each of these trusts that has any."""
    return {row.vpd: StoredSet(*row[1:]) for row in await connection.execute(_NEWEST, {"vpds": vpds})}


async def save_set(connection: AsyncConnection, vpd: str, stored: StoredSet) -> None:
    """Store a set in place of any of the same day, and delete what is no longer kept."""
    params = {"vpd": vpd, "day": stored.day, "oldest": get_oldest_night(stored.day)}
    await connection.execute(_DELETE_SETS, params)
    await connection.execute(insert(TABLE_SETS).values(vpd=vpd, **stored._asdict()))
    await connection.execute(_DELETE_UNUSED_ROWS, params)


async def load_stamps(connection: AsyncConnection, vpd: str, name: TableName) -> dict[str, str]:
    """Return the stamp of everyone's newest rows in a table."""
    return dict((await connection.execute(_STAMPS, {"vpd": vpd, "name": name})).all())


async def list_people(connection: AsyncConnection, vpd: str, name: TableName, day: date) -> list[str]:
    """Return who had rows in a table on a day."""
    return list(await connection.scalars(_PEOPLE, {"vpd": vpd, "name": name, "day": day, "no_rows": NO_ROWS}))


async def load_rows(
    connection: AsyncConnection, vpd: str, name: TableName, day: date, person_ids: Collection[str]
) -> dict[str, bytes]:
    """Return some people's packed rows in a table, as they stood on a day."""
    params = {"vpd": vpd, "name": name, "day": day, "people": list(person_ids)}
    return {person_id: content for person_id, content in await connection.execute(_ROWS, params) if content}


async def save_rows(
    connection: AsyncConnection,
    vpd: str,
    name: TableName,
    day: date,
    changes: Mapping[str, StampedRows | None],
    before: Mapping[str, bytes],
) -> None:
    """Store people's rows from a day on. None ends them, and ``before`` has those that they had so far."""
    table = {"vpd": vpd, "name": name, "day": day}
    restamped, ended, added = [], [], []
    for person_id, rows in changes.items():
        if rows and rows.content == before.get(person_id):
            restamped.append((person_id, rows.stamp))
            continue
        if person_id in before:
            ended.append((person_id,))
        if rows:
            added.append((person_id, *rows))
    await execute_bulk(connection, _RESTAMP, ("person_id", "stamp"), restamped, **table)
    await execute_bulk(connection, _END, ("people",), ended, **table)
    await execute_bulk(connection, _ADD, ("person_id", "stamp", "content"), added, **table)


_NEWEST: Final = text(f"""
SELECT DISTINCT ON (vpd) vpd, {", ".join(StoredSet._fields)} FROM console.table_sets
WHERE vpd = ANY(CAST(:vpds AS text[])) ORDER BY vpd, day DESC
""")

_DELETE_SETS: Final = text(f"""
DELETE FROM console.table_sets WHERE vpd = :vpd AND (day = :day OR day < :oldest AND day NOT IN (
    SELECT min(day) FROM console.table_sets WHERE vpd = :vpd AND extract(day FROM day) <= {LAST_DAY_AFTER_MONTH}
    GROUP BY date_trunc('month', day)))
""")

_DELETE_UNUSED_ROWS: Final = text("""
DELETE FROM console.table_rows r WHERE vpd = :vpd AND replaced_on IS NOT NULL AND NOT EXISTS (
    SELECT FROM console.table_sets s WHERE s.vpd = :vpd AND s.day >= r.first_day AND s.day < r.replaced_on)
""")

_IN_TABLE: Final = "r.vpd = :vpd AND r.name = :name"
_ON_DAY: Final = f"{_IN_TABLE} AND first_day <= :day AND (replaced_on IS NULL OR replaced_on > :day)"
_OF_PEOPLE: Final = "person_id = ANY(CAST(:people AS text[]))"

_STAMPS: Final = text(f"SELECT person_id, stamp FROM console.table_rows r WHERE {_IN_TABLE} AND replaced_on IS NULL")
_PEOPLE: Final = text(f"SELECT person_id FROM console.table_rows r WHERE {_ON_DAY} AND content <> :no_rows ORDER BY 1")
_ROWS: Final = text(f"""
SELECT person_id, (SELECT content FROM console.table_rows r WHERE {_ON_DAY} AND r.person_id = t.person_id)
FROM unnest(CAST(:people AS text[])) AS t(person_id)
""")
"""A subquery for each person uses the key even before a new trust's rows have statistics."""

_RESTAMP: Final = text(f"""
UPDATE console.table_rows r SET stamp = t.stamp FROM {build_unnest("person_id", "stamp")}
WHERE {_ON_DAY} AND r.person_id = t.person_id AND r.stamp <> t.stamp
""")

_END: Final = text(f"""
WITH same_day AS (DELETE FROM console.table_rows r WHERE {_IN_TABLE} AND {_OF_PEOPLE} AND first_day = :day)
UPDATE console.table_rows r SET replaced_on = :day
WHERE {_IN_TABLE} AND {_OF_PEOPLE} AND first_day < :day AND replaced_on IS NULL
""")

_ADD: Final = text(f"""
INSERT INTO console.table_rows (vpd, name, person_id, first_day, stamp, content)
SELECT :vpd, :name, person_id, :day, stamp, content FROM {build_unnest("person_id", "stamp", content="bytea")}
""")
