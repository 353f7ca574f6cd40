"""Deletes all data of a trust that has left. An administrator runs it while the services are running.

The trust's last settings are kept, so that a message still in flight can be handled instead of waiting for ever.
"""

from collections.abc import Awaitable, Callable
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from shared.db.engine import make_engine
from shared.db.releases import SERVICES, SETTINGS, require_this_release
from shared.errors import ConfigurationError

RowCounts = dict[str, int]
"""Row counts by service."""


async def count_trust_rows(engine: AsyncEngine, vpd: str) -> RowCounts:
    """Return how many rows each service stores for a trust."""
    return await _apply_to_tables(engine, vpd, _count_rows)


async def is_in_settings(connection: AsyncConnection, vpd: str) -> bool:
    """Return whether the settings that the services have stored list a trust."""
    return bool(await connection.scalar(_IS_SERVED, {"vpd": vpd}))


async def purge_trust(engine: AsyncEngine, vpd: str) -> RowCounts:
    """Delete a trust's rows and return the counts. Raises ConfigurationError if the trust is still served."""
    async with engine.connect() as connection:
        if await is_in_settings(connection, vpd):
            raise ConfigurationError(
                f"trust {vpd} is still active. Remove it from bridge.yaml, wait for the services to reload, then try "
                "again"
            )
    removed = await _apply_to_tables(engine, vpd, _delete_rows)
    async with engine.begin() as connection:  # purging confirms that the trust's removal was intentional
        await connection.execute(text("DELETE FROM settings.removals WHERE part = :vpd"), {"vpd": vpd})
        for schema, table in await connection.execute(_TABLES, {"schemas": [SETTINGS]}):
            await _delete_rows(connection, f"{schema}.{table}", vpd)
    return removed


async def _apply_to_tables(
    engine: AsyncEngine, vpd: str, action: Callable[[AsyncConnection, str, str], Awaitable[int]]
) -> RowCounts:
    async with engine.connect() as connection:
        tables = (await connection.execute(_TABLES, {"schemas": list(SERVICES)})).all()
    rows = dict.fromkeys(SERVICES, 0)
    for schema, table in tables:
        async with engine.begin() as connection:
            rows[schema] += await action(connection, f"{schema}.{table}", vpd)
    return rows


async def _count_rows(connection: AsyncConnection, table: str, vpd: str) -> int:
    return int(await connection.scalar(text(f"SELECT count(*) FROM {table} WHERE vpd = :vpd"), {"vpd": vpd}) or 0)


async def _delete_rows(connection: AsyncConnection, table: str, vpd: str) -> int:
    """Delete a trust's rows from a table, disabling the trigger that makes an audit table append-only."""
    is_append_only = await connection.scalar(_HAS_TRIGGERS, {"table": table})
    if is_append_only:
        await connection.execute(text(f"ALTER TABLE {table} DISABLE TRIGGER USER"))
    result = await connection.execute(text(f"DELETE FROM {table} WHERE vpd = :vpd"), {"vpd": vpd})
    if is_append_only:
        await connection.execute(text(f"ALTER TABLE {table} ENABLE TRIGGER USER"))
    return result.rowcount


async def count_or_purge(url: str, vpd: str, *, remove: bool) -> RowCounts:
    """Count a trust's rows or, with ``remove``, delete them, using an administrator's login."""
    engine = make_engine(url, name="esrbridge-forget", statement_seconds=None)
    try:
        async with engine.connect() as connection:
            await require_this_release(connection)
        return await (purge_trust if remove else count_trust_rows)(engine, vpd)
    finally:
        await engine.dispose()


_TABLES: Final = text("""
SELECT table_schema, table_name FROM information_schema.columns
WHERE column_name = 'vpd' AND table_schema = ANY(:schemas) ORDER BY 1, 2
""")

_HAS_TRIGGERS: Final = text("""
SELECT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = CAST(:table AS regclass) AND NOT tgisinternal)
""")

_IS_SERVED: Final = text("""
SELECT said IS NOT NULL FROM settings.revisions WHERE part = :vpd ORDER BY revision DESC LIMIT 1
""")
