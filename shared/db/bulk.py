"""Builds and runs statements that work on many rows at once.

Each column is sent as one array and expanded with ``unnest``, so the SQL is the same for any number of rows and
PostgreSQL prepares it only once. Build each statement once, at import time or in a constructor, rather than per call.
"""

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Literal

import msgspec
from sqlalchemy import JSON, Row, Table, TextClause, text
from sqlalchemy.dialects.postgresql.asyncpg import dialect
from sqlalchemy.ext.asyncio import AsyncConnection

_DIALECT = dialect()  # type: ignore[no-untyped-call]


def build_bulk_insert(
    table: Table,
    arrays: Sequence[str],
    *,
    scalars: Sequence[str] = (),
    expressions: Mapping[str, str] | None = None,
    on_conflict: Literal["fail", "ignore", "update"] = "fail",
    keep: Sequence[str] = (),
    update_if: str = "",
    sort: bool = False,
    returning: Sequence[str] = (),
) -> TextClause:
    """Return an INSERT whose parameters are named after the columns. Raises KeyError for an unknown column.

    Args:
        table: The table to write to.
        arrays: Columns whose parameter is a list with one value for each row. JSON is passed as encoded text.
        scalars: Columns whose parameter is one value for all rows.
        expressions: Columns that are set by an SQL expression.
        on_conflict: What happens to a row whose primary key exists. "update" overwrites the given columns.
        keep: Columns that such an update leaves as they are.
        update_if: An SQL condition for that update. The stored row is ``held`` and the new one is ``excluded``.
        sort: Write in primary key order, so that concurrent batches cannot deadlock. Not needed for sorted input.
        returning: Columns to return for each row that was written.
    """
    quote = _DIALECT.identifier_preparer.quote
    parameters, values = [], {}
    for name in arrays:
        # asyncpg would pass each JSON value through a codec; a cast from text in the server is faster.
        is_json = isinstance(table.c[name].type, JSON)
        parameters.append(f"CAST(:{name} AS {'TEXT' if is_json else _get_sql_type(table, name)}[])")
        values[name] = f"CAST(t.{quote(name)} AS {_get_sql_type(table, name)})" if is_json else f"t.{quote(name)}"
    values |= {name: f"CAST(:{name} AS {_get_sql_type(table, name)})" for name in scalars}
    values |= {table.c[name].name: expression for name, expression in (expressions or {}).items()}
    key = [column.name for column in table.primary_key]

    sql = (
        f"INSERT INTO {table.fullname} AS held ({_join(list(values))}) "
        f"SELECT {', '.join(values.values())} FROM unnest({', '.join(parameters)}) AS t({_join(arrays)})"
    )
    if sort:
        sql += " ORDER BY " + ", ".join(values[name] for name in key if name in arrays)
    if on_conflict == "ignore":
        sql += f" ON CONFLICT ({_join(key)}) DO NOTHING"
    elif on_conflict == "update":
        unchanged = {*key, *(table.c[name].name for name in keep)}
        changes = ", ".join(f"{quote(name)} = excluded.{quote(name)}" for name in values if name not in unchanged)
        sql += f" ON CONFLICT ({_join(key)}) DO UPDATE SET {changes}" + (f" WHERE {update_if}" if update_if else "")
    if returning:
        sql += f" RETURNING {_join(returning)}"
    return text(sql)


def build_unnest(*texts: str, **others: str) -> str:
    """Return the SQL of a table ``t`` whose columns are the array parameters of the same names.

    ``texts`` are text columns, and ``others`` gives the SQL type of each remaining one.
    """
    types = dict.fromkeys(texts, "text") | others
    arrays = ", ".join(f"CAST(:{name} AS {sql_type}[])" for name, sql_type in types.items())
    return f"unnest({arrays}) AS t({_join(list(types))})"


def to_columns(names: Sequence[str], rows: Iterable[Sequence[object]]) -> dict[str, list[Any]]:
    """Return the array parameters for these rows. Raises ValueError if a row has not one value for each name."""
    columns = list(zip(*rows, strict=True)) or [()] * len(names)
    return {name: list(column) for name, column in zip(names, columns, strict=True)}


def to_json(value: object) -> str:
    """Return the text that is passed for a JSON column."""
    return msgspec.json.encode(value).decode()


async def execute_bulk(
    connection: AsyncConnection,
    statement: TextClause,
    names: Sequence[str],
    rows: Sequence[Sequence[object]],
    **scalars: object,
) -> Sequence[Row[*tuple[Any, ...]]]:
    """Run a statement with one array for each name, and return the rows it returns. Without rows it is not sent."""
    if not rows:
        return []
    result = await connection.execute(statement, scalars | to_columns(names, rows))
    return result.all() if result.returns_rows else []


async def execute_in_key_order(
    connection: AsyncConnection, statement: TextClause, names: Sequence[str], rows: Mapping[Any, tuple[object, ...]]
) -> Sequence[Row[*tuple[Any, ...]]]:
    """Run ``execute_bulk`` for rows that are each a key tuple followed by its values.

    They are sorted by key, so that concurrent batches cannot deadlock.
    """
    return await execute_bulk(connection, statement, names, [key + rows[key] for key in sorted(rows)])


def _get_sql_type(table: Table, column: str) -> str:
    # Strip the collation, which is not allowed inside a cast.
    return table.c[column].type.compile(_DIALECT).partition(" COLLATE ")[0]


def _join(columns: Sequence[str]) -> str:
    return ", ".join(map(_DIALECT.identifier_preparer.quote, columns))
