"""Brings an earlier release's export up to date. Migrations also change rows, so the real ones run on a copy."""

from pathlib import Path
from typing import Final

from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from esrbridge.moving.export_file import Description, ExportFile
from esrbridge.scratch_database import (
    create_scratch_database,
    get_newest_revisions,
    may_create_database,
    migrate_tables,
)
from esrbridge.trust_export import write_export
from shared.db.import_trust import replace_rows
from shared.errors import ConfigurationError

UNSTATED_REVISIONS: Final = {
    "0.2.0": "ingest_0016 people_0013 competency_0017 outbound_0035 confirmations_0007 console_0013 settings_0003",
    "0.3.0": "ingest_0016 people_0013 competency_0019 outbound_0039 confirmations_0007 console_0013 settings_0005",
}
"""The releases whose manifests have no ``revisions``."""


async def needs_conversion(connection: AsyncConnection, manifest: Description) -> bool:
    """Return whether an export has earlier tables. Raises ConfigurationError if they cannot be converted here."""
    revisions, newest = _get_revisions(manifest), get_newest_revisions()
    if revisions.keys() != newest.keys() or any(revisions[schema] > newest[schema] for schema in newest):
        raise ConfigurationError(
            f"this bridge cannot read the tables of the export, which release {manifest.version!r} wrote. Upgrade both "
            "bridges to the same release, and export again"
        )
    if revisions != newest and not await may_create_database(connection):
        raise ConfigurationError(
            "an earlier release's export is converted in a temporary database. Give the administrator's login "
            "CREATEDB, or import the file into a folder and export it from there"
        )
    return revisions != newest


async def convert(engine: AsyncEngine, url: str, export: ExportFile, file: Path) -> None:
    """Write an export's tables to ``file`` as this release stores them. ``url`` has the engine's TLS options."""
    manifest = export.manifest
    async with create_scratch_database(engine, url, f"import_{manifest.vpd}") as scratch:
        await migrate_tables(scratch, _get_revisions(manifest))
        async with scratch.begin() as connection:
            await replace_rows(connection, manifest.vpd, manifest.rows, export.read_table)
        await migrate_tables(scratch, get_newest_revisions())
        await write_export(scratch, manifest.vpd, file, "conversion", manifest.exported_at, None, None)


def _get_revisions(manifest: Description) -> dict[str, str]:
    unstated = UNSTATED_REVISIONS.get(manifest.version, "").split()
    return manifest.revisions or {revision.partition("_")[0]: revision for revision in unstated}
