"""A temporary database beside the bridge's own, in which the real migrations can run on a copy of some rows."""

from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from typing import Final

from sqlalchemy import make_url, text
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from shared.db.engine import make_engine
from shared.db.migrate import upgrade_schema
from shared.db.releases import MIGRATION_PACKAGES, get_head_revision

_MAY_CREATE: Final = text("SELECT rolsuper OR rolcreatedb FROM pg_roles WHERE rolname = current_user")


async def may_create_database(connection: AsyncConnection) -> bool:
    """Return whether the login has CREATEDB."""
    return bool(await connection.scalar(_MAY_CREATE))


def get_newest_revisions() -> dict[str, str]:
    """Return this release's last migration of each schema."""
    return {schema: get_head_revision(schema) for schema in MIGRATION_PACKAGES}


@asynccontextmanager
async def create_scratch_database(engine: AsyncEngine, url: str, purpose: str) -> AsyncIterator[AsyncEngine]:
    """Yield an empty database, and drop it afterwards. ``url`` has the engine's TLS options."""
    async with engine.execution_options(isolation_level="AUTOCOMMIT").connect() as connection:
        oid = await connection.scalar(text("SELECT oid FROM pg_database WHERE datname = current_database()"))
        name = f"esrbridge_{purpose}_{oid}"
        drop = text(f'DROP DATABASE IF EXISTS "{name}"')
        await connection.execute(drop)  # what a killed command left
        await connection.execute(text(f"CREATE DATABASE \"{name}\" TEMPLATE template0 ENCODING 'UTF8'"))
        scratch_url = make_url(url).set(database=name).render_as_string(hide_password=False)
        scratch = make_engine(scratch_url, name="esrbridge-scratch", statement_seconds=None)
        try:
            yield scratch
        finally:
            await scratch.dispose()
            await connection.execute(drop)


async def migrate_tables(engine: AsyncEngine, revisions: Mapping[str, str]) -> None:
    """Migrate only the tables. Roles belong to the whole server, and must stay as they are."""
    for schema in MIGRATION_PACKAGES:
        async with engine.connect() as connection:
            await connection.execute(text(f"CREATE SCHEMA IF NOT EXISTS {schema}"))
            await connection.commit()
            await upgrade_schema(connection, schema, revisions[schema])
