"""Measures how many rows a statement reads, from its query plan."""

import json
from collections.abc import Awaitable, Iterator, Mapping
from typing import Any

from sqlalchemy import Executable, TextClause, event, text
from sqlalchemy.ext.asyncio import AsyncConnection


class RecordingConnection:
    """A fake connection that records its statements and returns no rows."""

    def __init__(self) -> None:
        self.statements: list[Executable] = []

    async def execute(self, statement: Executable) -> list[Any]:
        self.statements.append(statement)
        return []

    async def max_rows_read(self, connection: AsyncConnection) -> list[float]:
        """Run each recorded statement and return the most rows that any node of its plan read."""
        counts = []
        for statement in self.statements:
            compiled = statement.compile(dialect=connection.dialect)
            values = tuple(compiled.params[name] for name in compiled.positiontup)
            plan = await connection.exec_driver_sql(f"EXPLAIN (ANALYZE, FORMAT JSON) {compiled}", values)
            counts.append(_max_node_rows(plan.scalar_one()))
        return counts


async def max_rows_read(connection: AsyncConnection, statement: TextClause, parameters: Mapping[str, Any]) -> float:
    """Run a statement and return the most rows that any node of its plan read."""
    plan = await connection.scalar(text(f"EXPLAIN (ANALYZE, FORMAT JSON) {statement.text}"), parameters)
    return _max_node_rows(plan)


async def measure_queries(connection: AsyncConnection, action: Awaitable[object], keyword: str = "WITH") -> list[float]:
    """Await an action, then return ``max_rows_read`` for each ``keyword`` query that it ran on the connection."""
    queries = []

    def record(_connection, statement, _many, parameters, _options):
        if isinstance(statement, TextClause) and statement.text.lstrip().startswith(keyword):
            queries.append((statement, parameters))

    event.listen(connection.sync_connection, "before_execute", record)
    await action
    event.remove(connection.sync_connection, "before_execute", record)
    return [await max_rows_read(connection, statement, parameters) for statement, parameters in queries]


async def disable_autovacuum(connection: AsyncConnection, *tables: str) -> None:
    """Stop the database from analysing these tables automatically."""
    for table in tables:
        await connection.execute(text(f"ALTER TABLE {table} SET (autovacuum_enabled = off)"))


def _max_node_rows(plan: str | list[Any]) -> float:
    parsed = json.loads(plan) if isinstance(plan, str) else plan
    return max(_rows(parsed[0]["Plan"]))


def _rows(node: Mapping[str, Any]) -> Iterator[float]:
    yield (node["Actual Rows"] + node.get("Rows Removed by Filter", 0)) * node["Actual Loops"]
    for child in node.get("Plans", ()):
        yield from _rows(child)
