"""Makes a migrated copy of a database that may be in use. The original is only read."""

import asyncio
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from esrbridge.scratch_database import (
    create_scratch_database,
    get_newest_revisions,
    may_create_database,
    migrate_tables,
)
from shared.db.engine import make_engine
from shared.db.export_trust import TrustTable, get_driver, list_trust_tables
from shared.db.migrate import read_revision, refuse_later_revisions
from shared.db.releases import MIGRATION_PACKAGES, SERVICES
from shared.errors import ConfigurationError, DatabaseUnavailableError
from shared.network.tls import describe_failure

_BUFFERED_PIECES: Final = 16

_SEQUENCES: Final = text("""
SELECT format('%I.%I', schemaname, sequencename) AS name, last_value AS value FROM pg_sequences
WHERE schemaname = ANY(:schemas) AND last_value IS NOT NULL
""")
_SET_SEQUENCE: Final = text("SELECT setval(CAST(CAST(:name AS text) AS regclass), :value)")


@asynccontextmanager
async def open_migrated_copy(url: str, vpds: Sequence[str]) -> AsyncIterator[AsyncEngine]:
    """Yield a temporary database with these trusts' rows after their migration. Raises ConfigurationError."""
    engine = make_engine(url, name="esrbridge-check", statement_seconds=None)
    try:
        try:
            async with engine.connect() as connection:
                revisions = await _read_revisions(connection)
        except OSError as error:
            raise DatabaseUnavailableError(f"the database cannot be reached ({describe_failure(error)})") from None
        async with create_scratch_database(engine, url, "plan") as scratch:
            await migrate_tables(scratch, revisions)
            async with engine.connect() as source, scratch.begin() as target:
                await _copy_trusts(source, target, vpds)
            await migrate_tables(scratch, get_newest_revisions())
            yield scratch
    finally:
        await engine.dispose()


async def _read_revisions(connection: AsyncConnection) -> dict[str, str]:
    await refuse_later_revisions(connection)
    revisions = {schema: await read_revision(connection, schema) for schema in MIGRATION_PACKAGES}
    if not all(revisions.values()):
        raise ConfigurationError(
            "no plan can be made of this database: it is empty, or has no stored settings. To see one before anything "
            "is written, upgrade with 'mode: plan' in the trusts' settings"
        )
    if not await may_create_database(connection):
        raise ConfigurationError("the plan is made in a temporary database. Give the administrator's login CREATEDB")
    return revisions


async def _copy_trusts(source: AsyncConnection, target: AsyncConnection, vpds: Sequence[str]) -> None:
    # One snapshot, although the services go on working. Row security must fail rather than hide rows.
    await source.execute(text("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ READ ONLY"))
    await source.execute(text("SET LOCAL row_security = off"))
    for sequence in await source.execute(_SEQUENCES, {"schemas": list(MIGRATION_PACKAGES)}):
        await target.execute(_SET_SEQUENCE, {"name": sequence.name, "value": sequence.value})
    outboxes = [TrustTable(f"{service}.outbox", "vpd") for service in SERVICES]
    for table in (*await list_trust_tables(source), *outboxes):
        await target.execute(text(f"ALTER TABLE {table.name} DISABLE TRIGGER USER"))
        await _copy_table(source, target, table, vpds)
        await target.execute(text(f"ALTER TABLE {table.name} ENABLE TRIGGER USER"))
        await target.execute(text(f"ANALYZE {table.name}"))


async def _copy_table(source: AsyncConnection, target: AsyncConnection, table: TrustTable, vpds: Sequence[str]) -> None:
    """Stream the rows. The same migrations made both tables, so their columns are in the same order."""
    reader = await get_driver(source)
    writer = await get_driver(target)
    pieces: asyncio.Queue[bytes | None] = asyncio.Queue(_BUFFERED_PIECES)

    async def receive() -> AsyncIterator[bytes]:
        while (piece := await pieces.get()) is not None:
            yield piece

    schema, _, name = table.label.partition(".")
    query = f"SELECT * FROM {table.name} WHERE {table.trust_column} = ANY($1::text[])"  # noqa: S608 - from the catalogue
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(writer.copy_to_table(name, schema_name=schema, source=receive(), format="binary"))
        await reader.copy_from_query(query, list(vpds), output=pieces.put, format="binary")
        await pieces.put(None)
