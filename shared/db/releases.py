"""Says which release a database belongs to, without importing the migrations.

A migration ends by stamping the database, in the comment of the shared schema. The revisions alone would not do: roles
get their rights afterwards, and a release may change its messages but no table. Every role can read the comment, and a
dump keeps it.
"""

from functools import cache
from importlib import resources
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.common.feature_lists import SERVICE_NAMES
from shared.common.release import RELEASE
from shared.errors import ConfigurationError, DatabaseNotMigratedError

SERVICES: Final = SERVICE_NAMES

SETTINGS: Final = "settings"
"""The schema that all services share."""

MIGRATION_PACKAGES: Final = {
    **{service: f"services.{service}.migrations" for service in SERVICES},
    SETTINGS: "shared.settings.migrations",
}
"""The package that contains each schema's migrations."""

_SELECT_STAMP: Final = text(f"SELECT COALESCE(obj_description(to_regnamespace('{SETTINGS}'), 'pg_namespace'), '')")


@cache
def get_head_revision(schema: str) -> str:
    """Return a schema's newest revision. Migration files are numbered, and each revision is named after its number."""
    files = resources.files(MIGRATION_PACKAGES[schema]).joinpath("versions").iterdir()
    return f"{schema}_{max(file.name[:4] for file in files if file.name.endswith('.py'))}"


def build_stamp() -> str:
    """Return the stamp of a database that is migrated to this release."""
    return " ".join((RELEASE, *map(get_head_revision, MIGRATION_PACKAGES)))


async def is_migrated(connection: AsyncConnection) -> bool:
    """Return whether a migration to this release has run to its end. Raises ConfigurationError for a later release."""
    stamp: str = await connection.scalar(_SELECT_STAMP)
    release = stamp.partition(" ")[0]
    if _to_numbers(release) > _to_numbers(RELEASE):
        raise build_later_release_error(f"release {release}")
    return stamp == build_stamp()


async def require_this_release(connection: AsyncConnection) -> None:
    """Raise DatabaseNotMigratedError for the database of an earlier release, or ConfigurationError for a later one."""
    if not await is_migrated(connection):
        raise DatabaseNotMigratedError(
            f"the database is not migrated to release {RELEASE}. Run `esrbridge admin migrate`, or wait for it to end"
        )


def build_later_release_error(release: str) -> ConfigurationError:
    """Return the refusal of a database that this release could damage."""
    return ConfigurationError(
        f"the database belongs to {release}, and this is {RELEASE}. Nothing was changed. Run that release, or restore "
        "the backup from before its upgrade (docs/hosting/upgrading.md)"
    )


def _to_numbers(release: str) -> list[int]:
    return [int(part) for part in release.split(".") if part.isdecimal()]
