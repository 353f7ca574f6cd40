"""Reads everything that the database stores for one trust, and nothing of any other."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass
from typing import Any, Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.db.releases import MIGRATION_PACKAGES

OMITTED_TABLES: Final = ("outbox", "sessions", "sign_ins", "attempts", "pauses", "marks")
"""Messages on their way, sign-ins, which belong to no trust, and whether and how well this bridge serves it."""

JSON_NULLS: Final = "_json_nulls"
"""A row's key for its optional JSON columns that hold JSON's null, which would otherwise be read as SQL's."""

JSON_LINES: Final[dict[str, Any]] = {"format": "csv", "quote": "\x01", "delimiter": "\x02"}
"""Makes COPY pass lines of JSON unchanged, because JSON has no raw control characters."""


@dataclass(frozen=True, slots=True)
class TrustTable:
    """A table with rows of trusts. Its name is quoted for SQL where necessary."""

    name: str
    trust_column: str
    columns: Sequence[str] = ()
    binary_columns: Sequence[str] = ()
    json_columns: Sequence[str] = ()
    nullable_columns: Sequence[str] = ()
    identity_columns: Sequence[str] = ()

    @property
    def label(self) -> str:
        """Its name in an export."""
        return self.name.replace('"', "")


async def list_trust_tables(connection: AsyncConnection) -> list[TrustTable]:
    """Return the tables from the catalogue, so that a new one cannot be forgotten."""
    rows = await connection.execute(_TABLES, {"schemas": list(MIGRATION_PACKAGES), "omitted": list(OMITTED_TABLES)})
    return [*(TrustTable(*row) for row in rows), TrustTable("settings.revisions", "part")]


async def read_revisions(connection: AsyncConnection) -> dict[str, str]:
    """Return each schema's last migration."""
    return {
        schema: await connection.scalar(text(f"SELECT max(version_num) FROM {schema}.alembic_version"))
        for schema in MIGRATION_PACKAGES
    }


async def copy_rows(
    connection: AsyncConnection, table: TrustTable, vpd: str, write: Callable[[bytes], Awaitable[None]]
) -> int:
    """Stream a trust's rows as lines of JSON, and return their number. Binary values are in Base64."""
    binary = ", ".join(
        f"'{name}', replace(encode(t.\"{name}\", 'base64'), E'\\n', '')" for name in table.binary_columns
    )
    optional = [name for name in table.json_columns if name in table.nullable_columns]
    row = f"to_jsonb(t.*) || jsonb_build_object({binary})"
    if optional:
        names = ", ".join(f"CASE WHEN t.\"{name}\" = 'null' THEN '{name}' END" for name in optional)
        nulls = f"NULLIF(array_remove(ARRAY[{names}], NULL), '{{}}')"
        row += f" || jsonb_strip_nulls(jsonb_build_object('{JSON_NULLS}', {nulls}))"
    query = f"SELECT {row} FROM {table.name} t WHERE t.{table.trust_column} = $1"
    driver = await get_driver(connection)
    status = await driver.copy_from_query(query, vpd, output=write, **JSON_LINES)
    return int(status.removeprefix("COPY "))


async def get_driver(connection: AsyncConnection) -> Any:  # noqa: ANN401 - asyncpg's COPY has no annotations
    """Return the driver's connection, for COPY. A statement must have begun the transaction."""
    return (await connection.get_raw_connection()).driver_connection


# information_schema would hide a table that the login may not read, and the export would be incomplete without a word.
_TABLES: Final = text("""
SELECT format('%I.%I', n.nspname, c.relname), 'vpd', array_agg(name ORDER BY a.attnum),
    COALESCE(array_agg(name) FILTER (WHERE a.atttypid = CAST('bytea' AS regtype)), '{}'),
    COALESCE(array_agg(name) FILTER (WHERE a.atttypid = CAST('jsonb' AS regtype)), '{}'),
    COALESCE(array_agg(name) FILTER (WHERE NOT a.attnotnull), '{}'),
    COALESCE(array_agg(name) FILTER (WHERE a.attidentity <> ''), '{}')
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace JOIN pg_attribute a ON a.attrelid = c.oid,
    CAST(a.attname AS text) AS name
WHERE c.relkind = 'r' AND a.attnum > 0 AND NOT a.attisdropped AND n.nspname = ANY(:schemas)
    AND c.relname <> ALL(:omitted)
GROUP BY 1 HAVING bool_or(a.attname = 'vpd') ORDER BY 1
""")
