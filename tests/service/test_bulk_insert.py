"""Bulk inserts derived from a table, on PostgreSQL."""

import pytest
from sqlalchemy import BigInteger, Column, MetaData, Table, Text, select, text
from sqlalchemy.dialects.postgresql import JSONB

from shared.db.bulk import build_bulk_insert, build_unnest, execute_bulk, execute_in_key_order, to_columns
from shared.db.engine import make_engine

THINGS = Table(
    "things",
    MetaData(),
    Column("vpd", Text, primary_key=True),
    Column("user", Text(collation="C"), primary_key=True),
    Column("revision", BigInteger),
    Column("data", JSONB),
    Column("state", Text),
    prefixes=["TEMPORARY"],
)


async def test_rows_are_inserted_ignored_or_updated_by_primary_key(database: str) -> None:
    insert = build_bulk_insert(
        THINGS, ("user", "revision"), scalars=("vpd",), on_conflict="ignore", sort=True, returning=("user",)
    )
    upsert = build_bulk_insert(
        THINGS,
        ("user", "revision", "data"),
        scalars=("vpd",),
        expressions={"state": "'changed'"},
        on_conflict="update",
        update_if="held.revision < excluded.revision",
    )
    keep_state = build_bulk_insert(
        THINGS, ("user", "revision", "state"), scalars=("vpd",), on_conflict="update", keep=("state",)
    )
    engine = make_engine(database, name="bulk")
    try:
        async with engine.begin() as connection:
            await connection.run_sync(THINGS.create)
            rows = {"vpd": "901", "user": ["b", "a"], "revision": [2, 2]}
            assert list(await connection.scalars(insert, rows)) == ["a", "b"]
            assert list(await connection.scalars(insert, rows)) == []
            await connection.execute(upsert, rows | {"revision": [1, 3], "data": ["[1]", "[3]"]})
            stored = await connection.execute(select(THINGS).order_by(THINGS.c.user))
            assert stored.all() == [("901", "a", 3, [3], "changed"), ("901", "b", 2, None, None)]
            await connection.execute(keep_state, rows | {"revision": [7, 7], "state": ["new", "new"]})
            stored = await connection.execute(select(THINGS.c.revision, THINGS.c.state).order_by(THINGS.c.user))
            assert stored.all() == [(7, "changed"), (7, None)]
    finally:
        await engine.dispose()


def test_an_unknown_column_fails_when_the_statement_is_built() -> None:
    with pytest.raises(KeyError, match="revison"):
        build_bulk_insert(THINGS, ("vpd", "revison"))


async def test_rows_are_passed_as_typed_arrays_in_key_order(database: str) -> None:
    query, names = text(f"SELECT * FROM {build_unnest('user', revision='bigint')}"), ("user", "revision")
    engine = make_engine(database, name="bulk")
    try:
        async with engine.begin() as connection:
            rows = await execute_in_key_order(connection, query, names, {("b",): (2,), ("a",): (None,)})
            assert rows == [("a", None), ("b", 2)]
            assert await execute_bulk(connection, text("not sent"), names, []) == []
    finally:
        await engine.dispose()


def test_every_row_needs_one_value_for_each_column() -> None:
    assert to_columns(("a", "b"), []) == {"a": [], "b": []}
    with pytest.raises(ValueError, match="shorter"):
        to_columns(("a", "b"), [(1, 2), (3,)])
