"""Opens a folder's database. It is migrated only if that has not been done for this release."""

import secrets
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncEngine

from esrbridge.folder import STATE
from esrbridge.local.cluster import running_cluster
from shared.config import BridgeConfig
from shared.db.conditions import any_of, has_rows
from shared.db.engine import autocommit, make_engine
from shared.db.releases import SERVICES, is_migrated
from shared.db.rights.roles import DEFAULT_ROLES
from shared.settings import leaver_periods, live_trusts, pauses

_OVERRIDES: Final = ("settings.live_trusts", "settings.leaver_periods", "settings.pauses")
_HAS_OVERRIDES: Final = text("SELECT " + any_of(*map(has_rows, _OVERRIDES)))


@asynccontextmanager
async def open_database(folder: Path) -> AsyncIterator[AsyncEngine]:
    """Start the folder's PostgreSQL, and yield an administrator's engine for its migrated database."""
    with running_cluster(folder / STATE / "postgres") as url:
        engine = make_engine(url, name="esrbridge-folder", is_direct=True)
        try:
            if await migrate_if_behind(engine):
                from esrbridge.migrations.own_folders import mark_folders_of_init  # noqa: PLC0415 - rarely needed

                mark_folders_of_init(folder)
            yield engine
        finally:
            await engine.dispose()


async def migrate_if_behind(database: AsyncEngine) -> bool:
    """Migrate a folder's database, and return whether that was due. Raises ConfigurationError for a later release's."""
    async with autocommit(database) as connection:
        if await is_migrated(connection):
            return False
    from shared.db.migrate import migrate_at  # noqa: PLC0415 - rarely needed and slow to import

    await migrate_at(get_url(database), _create_passwords())
    return True


async def reset_passwords(database: AsyncEngine) -> dict[str, str]:
    """Give each service's login a new password and return them, so that none has to be stored."""
    passwords = _create_passwords()
    changes = "".join(f"ALTER ROLE {DEFAULT_ROLES.login(name)} PASSWORD '{new}'; " for name, new in passwords.items())
    async with autocommit(database) as connection:
        # Repeated hashing protects a password that could be guessed. These cannot, and every connection would pay.
        await connection.exec_driver_sql(f"DO $$ BEGIN SET LOCAL scram_iterations = 1; {changes}END $$")
    return passwords


def get_url(database: AsyncEngine) -> str:
    """Return the engine's ``postgresql://`` URL, with its password."""
    return database.url.set(drivername="postgresql").render_as_string(hide_password=False)


def _create_passwords() -> dict[str, str]:
    return {service: secrets.token_urlsafe(24) for service in SERVICES}


async def apply_go_lives(database: AsyncEngine, config: BridgeConfig) -> BridgeConfig:
    """Return a folder's settings with the approved go-lives and leavers' periods, and without the paused trusts."""
    async with autocommit(database) as connection:
        if not await connection.scalar(_HAS_OVERRIDES):
            return config.apply_pauses({})
        config = await live_trusts.apply_to(connection, config)
        config = await leaver_periods.apply_to(connection, config)
        return config.apply_pauses(await pauses.load_all(connection))
