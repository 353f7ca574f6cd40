"""Brings an earlier release's export up to date. Migrations also change rows, so the real ones run on a copy."""

from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Final

from alembic import command
from sqlalchemy import Connection, make_url, text
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from esrbridge.moving.export_file import Description, ExportFile
from esrbridge.trust_export import write_export
from shared.db.engine import make_engine
from shared.db.import_trust import replace_rows
from shared.db.migrate import build_alembic_config
from shared.db.releases import MIGRATION_PACKAGES, get_head_revision
from shared.errors import ConfigurationError

UNSTATED_REVISIONS: Final = {
    "0.2.0": "ingest_0016 people_0013 competency_0017 outbound_0035 confirmations_0007 console_0013 settings_0003",
    "0.3.0": "ingest_0016 people_0013 competency_0019 outbound_0039 confirmations_0007 console_0013 settings_0005",
}
"""The releases whose manifests have no ``revisions``."""

_MAY_CREATE: Final = text("SELECT rolsuper OR rolcreatedb FROM pg_roles WHERE rolname = current_user")


async def needs_conversion(connection: AsyncConnection, manifest: Description) -> bool:
    """Return whether an export has earlier tables. Raises ConfigurationError if they cannot be converted here."""
    revisions, newest = _get_revisions(manifest), _get_newest_revisions()
    if revisions.keys() != newest.keys() or any(revisions[schema] > newest[schema] for schema in newest):
        raise ConfigurationError(
            f"this bridge cannot read the tables of the export, which release {manifest.version!r} wrote. Upgrade both "
            "bridges to the same release, and export again"
        )
    if revisions != newest and not await connection.scalar(_MAY_CREATE):
        raise ConfigurationError(
            "an earlier release's export is converted in a temporary database. Give the administrator's login "
            "CREATEDB, or import the file into a folder and export it from there"
        )
    return revisions != newest


async def convert(engine: AsyncEngine, url: str, export: ExportFile, file: Path) -> None:
    """Write an export's tables to ``file`` as this release stores them. ``url`` has the engine's TLS options."""
    manifest = export.manifest
    async with _create_scratch_database(engine, url, manifest.vpd) as scratch:
        await _migrate(scratch, _get_revisions(manifest))
        async with scratch.begin() as connection:
            await replace_rows(connection, manifest.vpd, manifest.rows, export.read_table)
        await _migrate(scratch, _get_newest_revisions())
        await write_export(scratch, manifest.vpd, file, "conversion", manifest.exported_at, None, None)


def _get_revisions(manifest: Description) -> dict[str, str]:
    unstated = UNSTATED_REVISIONS.get(manifest.version, "").split()
    return manifest.revisions or {revision.partition("_")[0]: revision for revision in unstated}


def _get_newest_revisions() -> dict[str, str]:
    return {schema: get_head_revision(schema) for schema in MIGRATION_PACKAGES}


@asynccontextmanager
async def _create_scratch_database(engine: AsyncEngine, url: str, vpd: str) -> AsyncIterator[AsyncEngine]:
    async with engine.execution_options(isolation_level="AUTOCOMMIT").connect() as connection:
        oid = await connection.scalar(text("SELECT oid FROM pg_database WHERE datname = current_database()"))
        name = f"esrbridge_import_{oid}_{vpd}"
        drop = text(f'DROP DATABASE IF EXISTS "{name}"')
        await connection.execute(drop)  # what a killed import left
        await connection.execute(text(f"CREATE DATABASE \"{name}\" TEMPLATE template0 ENCODING 'UTF8'"))
        scratch_url = make_url(url).set(database=name).render_as_string(hide_password=False)
        scratch = make_engine(scratch_url, name="esrbridge-move", statement_seconds=None)
        try:
            yield scratch
        finally:
            await scratch.dispose()
            await connection.execute(drop)


async def _migrate(engine: AsyncEngine, revisions: Mapping[str, str]) -> None:
    """Create only the tables. Roles belong to the whole server, and must stay as they are."""
    for schema in MIGRATION_PACKAGES:
        async with engine.connect() as connection:
            await connection.execute(text(f"CREATE SCHEMA IF NOT EXISTS {schema}"))
            await connection.commit()
            await connection.run_sync(_upgrade, schema, revisions[schema])


def _upgrade(connection: Connection, schema: str, revision: str) -> None:
    command.upgrade(build_alembic_config(schema, connection), revision)
