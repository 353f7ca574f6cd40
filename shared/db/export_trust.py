"""Reads everything that the database stores for one trust, and nothing of any other."""

from collections.abc import AsyncIterator, Sequence
from dataclasses import dataclass
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.db.releases import SERVICES

OMITTED_TABLES: Final = ("outbox", "sessions", "sign_ins", "attempts")
"""Messages on their way, and the state of sign-ins, which belongs to no trust."""

_ROWS_PER_FETCH: Final = 500


@dataclass(frozen=True, slots=True)
class TrustTable:
    """A table with rows of trusts. Its names are quoted for SQL where necessary."""

    name: str
    trust_column: str
    binary_columns: Sequence[str]


async def list_trust_tables(connection: AsyncConnection) -> list[TrustTable]:
    """Return the tables from the catalogue, so that a new one cannot be forgotten."""
    rows = await connection.execute(_TABLES, {"schemas": [*SERVICES, "settings"], "omitted": list(OMITTED_TABLES)})
    return [*(TrustTable(name, "vpd", binary) for name, binary in rows), TrustTable("settings.revisions", "part", ())]


async def stream_rows(connection: AsyncConnection, table: TrustTable, vpd: str) -> AsyncIterator[Sequence[str]]:
    """Yield batches of a trust's rows, each as a JSON object. Binary values are in Base64."""
    binary = ", ".join(
        f"'{name}', replace(encode(t.\"{name}\", 'base64'), E'\\n', '')" for name in table.binary_columns
    )
    row = f"CAST(to_jsonb(t.*) || jsonb_build_object({binary}) AS text)"
    query = text(f"SELECT {row} FROM {table.name} t WHERE t.{table.trust_column} = :vpd")
    async with connection.stream_scalars(query, {"vpd": vpd}) as rows:
        async for batch in rows.partitions(_ROWS_PER_FETCH):
            yield batch


# information_schema would hide a table that the login may not read, and the export would be incomplete without a word.
_TABLES: Final = text("""
SELECT format('%I.%I', n.nspname, c.relname),
    COALESCE(array_agg(CAST(a.attname AS text)) FILTER (WHERE a.atttypid = CAST('bytea' AS regtype)), '{}')
FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace JOIN pg_attribute a ON a.attrelid = c.oid
WHERE c.relkind = 'r' AND NOT a.attisdropped AND n.nspname = ANY(:schemas) AND c.relname <> ALL(:omitted)
GROUP BY 1 HAVING bool_or(a.attname = 'vpd') ORDER BY 1
""")
