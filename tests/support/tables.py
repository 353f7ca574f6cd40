"""Every table of the schema, its catalogue entries and a sample row."""

import importlib
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import UTC, date, datetime
from typing import Any, Final

from sqlalchemy import (
    JSON,
    BigInteger,
    Boolean,
    Date,
    DateTime,
    Integer,
    LargeBinary,
    MetaData,
    Table,
    Text,
    text,
)
from sqlalchemy.dialects.postgresql import ARRAY, INT4MULTIRANGE, JSONB, Range
from sqlalchemy.ext.asyncio import AsyncEngine

from shared.db.engine import make_engine
from shared.db.releases import SERVICES

METADATA: Final[dict[str, MetaData]] = {
    service: importlib.import_module(f"services.{service}{'.store' * (service == 'outbound')}.schema").METADATA
    for service in SERVICES
}
TABLES: Final[list[tuple[str, Table]]] = [
    (service, table) for service in SERVICES for table in METADATA[service].sorted_tables
]
APPEND_ONLY_TABLES: Final = {"console.edits"}


@asynccontextmanager
async def engine_of(url: str, *, pool: int = 4) -> AsyncIterator[AsyncEngine]:
    engine = make_engine(url, name="test", pool=pool)
    try:
        yield engine
    finally:
        await engine.dispose()


_COLUMNS: Final = """
SELECT c.relname, a.attname, format_type(a.atttypid, a.atttypmod), a.attnotnull, a.attidentity,
    pg_get_expr(d.adbin, d.adrelid), col_description(c.oid, a.attnum)
FROM pg_class c JOIN pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
LEFT JOIN pg_attrdef d ON (d.adrelid, d.adnum) = (c.oid, a.attnum)
WHERE c.relnamespace = CAST(:schema AS regnamespace) AND c.relkind = 'r' AND c.relname <> 'alembic_version'
ORDER BY 1, 2
"""
_INDEXES: Final = (
    "SELECT indexdef FROM pg_indexes WHERE schemaname = :schema AND tablename <> 'alembic_version' ORDER BY 1"
)
_CONSTRAINTS: Final = """
SELECT conrelid::regclass::text, conname, pg_get_constraintdef(oid) FROM pg_constraint
WHERE connamespace = CAST(:schema AS regnamespace) AND conrelid::regclass::text NOT LIKE '%alembic_version'
ORDER BY 1, 2
"""


async def catalogue(engine: AsyncEngine, service: str) -> dict[str, list[tuple[Any, ...]]]:
    """Return PostgreSQL's description of a schema's tables, including defaults, index conditions and comments."""
    async with engine.connect() as connection:
        queries = {"columns": _COLUMNS, "indexes": _INDEXES, "constraints": _CONSTRAINTS}
        return {
            name: [tuple(row) for row in await connection.execute(text(query), {"schema": service})]
            for name, query in queries.items()
        }


async def every_catalogue(engine: AsyncEngine) -> dict[str, Any]:
    return {service: await catalogue(engine, service) for service in SERVICES}


def sample_row(table: Table, vpd: str) -> dict[str, Any]:
    """Return a sample row for a table."""
    samples: dict[type[Any], Any] = {
        BigInteger: 1,
        Integer: 1,
        Boolean: True,
        Text: "x",
        JSON: {"a": 1},
        JSONB: {"a": 1},
        INT4MULTIRANGE: [Range(1, 2)],
        LargeBinary: b"x",
        Date: date(2026, 3, 3),
    }
    values: dict[str, Any] = {}
    for column in table.columns:
        if column.name == "vpd":
            values["vpd"] = vpd
        elif isinstance(column.type, DateTime):
            values[column.name] = datetime(2026, 3, 3, tzinfo=UTC if column.type.timezone else None)
        elif isinstance(column.type, ARRAY):
            values[column.name] = [samples[type(column.type.item_type)]]
        elif column.identity is None:
            values[column.name] = samples[type(column.type)]
    return values
