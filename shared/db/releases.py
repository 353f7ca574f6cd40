"""Checks whether a database is migrated to this release, without importing the migrations."""

from importlib import resources
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.common.feature_lists import SERVICE_NAMES

SERVICES: Final = SERVICE_NAMES

SETTINGS: Final = "settings"
"""The schema that all services share."""

MIGRATION_PACKAGES: Final = {
    **{service: f"services.{service}.migrations" for service in SERVICES},
    SETTINGS: "shared.settings.migrations",
}
"""The package that contains each schema's migrations."""


def get_head_revision(schema: str) -> str:
    """Return a schema's newest revision. Migration files are numbered, and each revision is named after its number."""
    files = resources.files(MIGRATION_PACKAGES[schema]).joinpath("versions").iterdir()
    return f"{schema}_{max(file.name[:4] for file in files if file.name.endswith('.py'))}"


async def is_schema_current(connection: AsyncConnection, schema: str) -> bool:
    """Return whether a schema has this release's latest migration. After going back, it has later ones too."""
    table = f"{schema}.alembic_version"
    if await connection.scalar(text("SELECT to_regclass(:table)"), {"table": table}) is None:
        return False
    revisions = (await connection.scalars(text(f"SELECT version_num FROM {table}"))).all()
    return len(revisions) == 1 and revisions[0] >= get_head_revision(schema)
