"""Measures how many rows a statement reads, from its query plan."""

import json
from collections.abc import Awaitable, Iterator, Mapping
from typing import Any

from sqlalchemy import Executable, TextClause, event, text
from sqlalchemy.ext.asyncio import AsyncConnection


class Heard:
    """A fake connection that records its statements and returns no rows."""

    def __init__(self) -> None:
        self.asked: list[Executable] = []

    async def execute(self, statement: Executable) -> list[Any]:
        self.asked.append(statement)
        return []

    async def most_rows(self, connection: AsyncConnection) -> list[float]:
        """Run each recorded statement and return the most rows that any node of its plan read."""
        found = []
        for statement in self.asked:
            said = statement.compile(dialect=connection.dialect)
            values = tuple(said.params[name] for name in said.positiontup)
            plan = await connection.exec_driver_sql(f"EXPLAIN (ANALYZE, FORMAT JSON) {said}", values)
            found.append(_most(plan.scalar_one()))
        return found


async def most_rows(connection: AsyncConnection, statement: TextClause, said: Mapping[str, Any]) -> float:
    """Run a statement and return the most rows that any node of its plan read."""
    plan = await connection.scalar(text(f"EXPLAIN (ANALYZE, FORMAT JSON) {statement.text}"), said)
    return _most(plan)


async def measure_queries(connection: AsyncConnection, action: Awaitable[object]) -> list[float]:
    """Await an action, then return ``max_rows_read`` for each ``WITH`` query that it ran on the connection."""
    queries = []

    def record(_connection, statement, _many, parameters, _options):
        if isinstance(statement, TextClause) and statement.text.lstrip().startswith("WITH"):
            queries.append((statement, parameters))

    event.listen(connection.sync_connection, "before_execute", record)
    await action
    event.remove(connection.sync_connection, "before_execute", record)
    return [await most_rows(connection, statement, parameters) for statement, parameters in queries]


async def never_analysed(connection: AsyncConnection, *tables: str) -> None:
    """Stop the database from analysing these tables automatically."""
    for table in tables:
        await connection.execute(text(f"ALTER TABLE {table} SET (autovacuum_enabled = off)"))


def _most(plan: str | list[Any]) -> float:
    found = json.loads(plan) if isinstance(plan, str) else plan
    return max(_rows(found[0]["Plan"]))


def _rows(node: Mapping[str, Any]) -> Iterator[float]:
    yield (node["Actual Rows"] + node.get("Rows Removed by Filter", 0)) * node["Actual Loops"]
    for below in node.get("Plans", ()):
        yield from _rows(below)
