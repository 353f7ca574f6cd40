"""Migrates the database: one schema, login role and Alembic history per service, and a schema for settings.

``esrbridge admin migrate`` runs this with an administrator's login while the services are running. A table change waits
for the table's users and blocks everyone behind it, so it uses a short lock timeout and retries.
docs/reference/postgresql.md says what a migration may do.
"""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from contextlib import asynccontextmanager
from typing import Final

from alembic import command, context
from alembic.config import Config
from sqlalchemy import Connection, MetaData, text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from shared.common.transient_errors import classify_error, get_sqlstate
from shared.db import locks
from shared.db.engine import make_engine
from shared.db.releases import MIGRATION_PACKAGES, SERVICES, SETTINGS, is_schema_current
from shared.db.rights import grants
from shared.db.rights.roles import DEFAULT_ROLES, Roles, claim_roles
from shared.errors import ConfigurationError, DatabaseBusyError

__all__ = ["build_alembic_config", "login", "migrate", "migrate_at", "run_environment"]

LOCK_TIMEOUT_MILLISECONDS: Final = 500
"""How long a change waits for a table, blocking others behind it."""

RETRY_DELAY_SECONDS: Final = 1.0
"""The delay before a change is retried, which lets the blocked statements run."""

MAX_ATTEMPTS: Final = 400
"""About ten minutes of retries."""

_INSUFFICIENT_PRIVILEGE: Final = "42501"


async def migrate(engine: AsyncEngine, passwords: Mapping[str, str], services: Sequence[str] = SERVICES) -> None:
    """Migrate the database to this release. Idempotent, and safe while the previous release is running.

    It uses the default roles without checking which database owns them, so it is for copies on a server that is not
    shared; use ``migrate_at`` for an installation. Raises DatabaseBusyError if a table stays locked for too long.
    """
    async with _hold_migration_lock(engine):
        await _migrate_schemas(engine, DEFAULT_ROLES, passwords, services)


def login(service: str) -> str:
    """Return a service's login role name, using the default prefix."""
    return DEFAULT_ROLES.login(service)


async def _migrate_schemas(
    engine: AsyncEngine, roles: Roles, passwords: Mapping[str, str], services: Sequence[str]
) -> None:
    for service in services:
        await _migrate_service(engine, roles, service, passwords[service])
    await _migrate_settings(engine, roles)


@asynccontextmanager
async def _hold_migration_lock(engine: AsyncEngine) -> AsyncIterator[None]:
    """Stop other hosts from migrating. Waiters hold no transaction, because building an index waits for all of them."""
    async with engine.connect() as holder:
        await holder.execution_options(isolation_level="AUTOCOMMIT")
        while True:
            if await locks.try_lock_for_session(holder, locks.MIGRATIONS):
                break
            await asyncio.sleep(RETRY_DELAY_SECONDS / 4)
        try:
            yield
        finally:
            await locks.unlock_for_session(holder, locks.MIGRATIONS)


async def _migrate_service(engine: AsyncEngine, roles: Roles, service: str, password: str) -> None:
    """Migrate one schema. Each migration, and each table's grants, has its own transaction."""

    async def prepare(connection: AsyncConnection) -> None:
        async with connection.begin():
            await grants.prepare_roles(connection, roles, service, password)

    async def upgrade(connection: AsyncConnection) -> None:
        await _upgrade_if_behind(connection, service)

    async def grant_missing(connection: AsyncConnection) -> None:
        async with connection.begin():
            missing_grants = await grants.list_missing_grants(connection, roles, service)
        for statements in missing_grants:
            async with connection.begin():
                for statement in statements:
                    await connection.execute(text(statement))

    for step in (prepare, upgrade, grant_missing):
        await _retry_on_lock_timeout(engine, service, step)


async def _migrate_settings(engine: AsyncEngine, roles: Roles) -> None:
    """Migrate the schema that all services share."""

    async def prepare(connection: AsyncConnection) -> None:
        async with connection.begin():
            if await connection.scalar(text("SELECT to_regnamespace(:name)"), {"name": SETTINGS}) is None:
                await connection.execute(text(f"CREATE SCHEMA {SETTINGS}"))

    async def upgrade(connection: AsyncConnection) -> None:
        await _upgrade_if_behind(connection, SETTINGS)

    async def share(connection: AsyncConnection) -> None:
        async with connection.begin():
            for statement in await grants.list_missing_shared_grants(connection, roles, SETTINGS, SERVICES):
                await connection.execute(text(statement))

    for step in (prepare, upgrade, share):
        await _retry_on_lock_timeout(engine, SETTINGS, step)


async def _retry_on_lock_timeout(
    engine: AsyncEngine, schema: str, step: Callable[[AsyncConnection], Awaitable[None]]
) -> None:
    """Run a step, retrying while it conflicts with other locks. Committed parts are not repeated."""
    for _ in range(MAX_ATTEMPTS):
        try:
            async with engine.connect() as connection:
                await _set_lock_timeout(connection, LOCK_TIMEOUT_MILLISECONDS)
                try:
                    await step(connection)
                except BaseException:
                    await connection.invalidate()  # the next user must not inherit our lock timeout
                    raise
                await connection.rollback()  # ends the transaction that read the revision
                await _set_lock_timeout(connection, 0)
        except DBAPIError as error:
            if classify_error(error) is not DatabaseBusyError or get_sqlstate(error) not in _LOCK_CONFLICTS:
                raise
        else:
            return
        await asyncio.sleep(RETRY_DELAY_SECONDS)
    raise DatabaseBusyError(
        f"timed out waiting to lock a table in '{schema}'. Check pg_stat_activity for a long-running transaction, "
        "then migrate again"
    )


_LOCK_CONFLICTS: Final = frozenset({"40P01", "55P03"})
"""The SQLSTATEs of a deadlock and of a lock timeout."""


async def _set_lock_timeout(connection: AsyncConnection, milliseconds: int) -> None:
    async with connection.begin():
        await connection.execute(text(f"SET lock_timeout = {milliseconds}"))


def run_environment(metadata: MetaData) -> None:
    """Run migrations on the connection supplied by ``migrate``.

    Called from each service's ``migrations/env.py``.
    """
    connection: Connection = context.config.attributes["connection"]
    context.configure(
        connection=connection,
        target_metadata=metadata,
        version_table_schema=metadata.schema,
        include_schemas=True,
        transactional_ddl=True,
        transaction_per_migration=True,
    )
    with context.begin_transaction():
        context.run_migrations()


def build_alembic_config(schema: str, connection: Connection | None = None) -> Config:
    """Build the Alembic configuration for a schema's migrations."""
    config = Config()
    package, _, folder = MIGRATION_PACKAGES[schema].rpartition(".")
    config.set_main_option("script_location", f"{package}:{folder}")
    config.set_main_option("path_separator", "os")
    if connection is not None:
        config.attributes["connection"] = connection
    return config


async def _upgrade_if_behind(connection: AsyncConnection, schema: str) -> None:
    """Alembic would import every migration to find that there is nothing to do, at each command on a folder."""
    async with connection.begin():
        is_behind = not await is_schema_current(connection, schema)
    if is_behind:
        await connection.run_sync(_upgrade, schema)


def _upgrade(connection: Connection, schema: str) -> None:
    command.upgrade(build_alembic_config(schema, connection), "head")


async def migrate_at(
    url: str, passwords: Mapping[str, str], roles: Roles | None = None, *, take_over: bool = False
) -> None:
    """Migrate the database at ``url`` as an administrator. If ``roles`` is None, keep the existing roles.

    Raises ConfigurationError if the login lacks a required privilege, or if the roles belong to another database and
    ``take_over`` is false. Raises DatabaseBusyError in the same cases as ``migrate``.
    """
    engine = make_engine(url, name="esrbridge-migrate", statement_seconds=None)
    try:
        async with _hold_migration_lock(engine):
            async with engine.begin() as connection:
                claimed = await claim_roles(connection, roles, take_over=take_over)
            await _migrate_schemas(engine, claimed, passwords, SERVICES)
    except DBAPIError as error:
        if get_sqlstate(error) != _INSUFFICIENT_PRIVILEGE:
            raise
        raise ConfigurationError(
            "PostgreSQL denied permission for the migration. The login needs CREATEROLE and must own the database, "
            "the tables and the services' roles. See 'Migration is denied' in docs/reference/postgresql.md"
        ) from None
    finally:
        await engine.dispose()
