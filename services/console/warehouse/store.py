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
    restamped, added = [], []
    for person_id, rows in changes.items():
        stamp, content = rows or ("", None)
        if content != before.get(person_id):
            added.append((person_id, stamp, content))
        elif rows:
            restamped.append((person_id, stamp))
    await execute_bulk(connection, _RESTAMP, ("person_id", "stamp"), restamped, **table)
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
DELETE FROM console.table_rows WHERE ctid = ANY(ARRAY(
    SELECT ctid FROM (
        SELECT ctid, first_day, lead(first_day) OVER (PARTITION BY name, person_id ORDER BY first_day) AS replaced_on
        FROM console.table_rows WHERE vpd = :vpd
    ) r WHERE replaced_on <= :oldest AND NOT EXISTS (
        SELECT FROM console.table_sets s WHERE s.vpd = :vpd AND s.day >= r.first_day AND s.day < r.replaced_on)))
""")

_IN_TABLE: Final = "FROM console.table_rows r WHERE r.vpd = :vpd AND r.name = :name"
_OF_PERSON: Final = f"{_IN_TABLE} AND r.person_id = t.person_id AND first_day <= :day ORDER BY first_day DESC LIMIT 1"

_STAMPS: Final = text(f"""
SELECT person_id, stamp FROM (
    SELECT DISTINCT ON (person_id) person_id, stamp, content IS NULL AS has_ended {_IN_TABLE}
    ORDER BY person_id DESC, first_day DESC
) newest WHERE NOT has_ended
""")

_PEOPLE: Final = text(f"""
SELECT person_id FROM (
    SELECT DISTINCT ON (person_id) person_id, content <> :no_rows AS has_rows {_IN_TABLE} AND first_day <= :day
    ORDER BY person_id DESC, first_day DESC
) newest WHERE has_rows ORDER BY person_id
""")

_ROWS: Final = text(f"""
SELECT person_id, (SELECT content {_OF_PERSON}) FROM unnest(CAST(:people AS text[])) AS t(person_id)
""")

_RESTAMP: Final = text(f"""
WITH newest AS MATERIALIZED (
    SELECT t.*, (SELECT first_day {_OF_PERSON}) AS first_day FROM {build_unnest("person_id", "stamp")}
)
UPDATE console.table_rows r SET stamp = n.stamp FROM newest n
WHERE (r.vpd, r.name, r.person_id, r.first_day) = (:vpd, :name, n.person_id, n.first_day) AND r.stamp <> n.stamp
""")

_ADD: Final = text(f"""
INSERT INTO console.table_rows (vpd, name, person_id, first_day, stamp, content)
SELECT :vpd, :name, person_id, :day, stamp, content FROM {build_unnest("person_id", "stamp", content="bytea")}
ON CONFLICT (vpd, name, person_id, first_day) DO UPDATE SET stamp = excluded.stamp, content = excluded.content
""")
