"""Migrates the database: one schema, login role and Alembic history per service, and a schema for settings.

``esrbridge admin migrate`` runs this with an administrator's login. One release runs at a time, so it first waits for
the services of any other to stop.
"""

import asyncio
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from contextlib import asynccontextmanager
from time import monotonic
from typing import Final

from alembic import command, context
from alembic.config import Config
from sqlalchemy import Connection, MetaData, text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from shared.common.release import RELEASE
from shared.common.transient_errors import get_sqlstate
from shared.db import locks
from shared.db.engine import make_engine
from shared.db.releases import (
    MIGRATION_PACKAGES,
    SERVICES,
    SETTINGS,
    build_later_release_error,
    build_stamp,
    get_head_revision,
    is_migrated,
)
from shared.db.rights import grants
from shared.db.rights.roles import DEFAULT_ROLES, Roles, claim_roles
from shared.errors import ConfigurationError, DatabaseBusyError

POLL_SECONDS: Final = 0.25

STOP_TIMEOUT_SECONDS: Final = 120.0
"""How long the services of another release may take to stop. Compose and Kubernetes kill them sooner."""

LOCK_TIMEOUT_SECONDS: Final = 600.0
"""How long a change waits for a table, such as one that a backup is reading."""

# The sessions of a lost machine stay open for hours, so silent ones do not count. Only a privileged login sees that.
_OTHER_RELEASES: Final = text("""
SELECT DISTINCT application_name FROM pg_stat_activity WHERE datname = current_database()
    AND split_part(application_name, ' ', 1) = ANY(:names) AND split_part(application_name, ' ', 2) <> :release
    AND (state = 'idle' AND state_change < now() - interval '5 minutes') IS NOT TRUE ORDER BY 1
""")

_LOCK_NOT_AVAILABLE: Final = "55P03"
_INSUFFICIENT_PRIVILEGE: Final = "42501"


async def migrate(engine: AsyncEngine, passwords: Mapping[str, str], services: Sequence[str] = SERVICES) -> None:
    """Migrate the database to this release. Idempotent.

    It uses the default roles without checking which database owns them, so it is for copies on a server that is not
    shared; use ``migrate_at`` for an installation. Raises DatabaseBusyError if another release keeps running, or a
    table stays locked, and ConfigurationError for a later release's database.
    """
    async with _take_database(engine):
        await _migrate_schemas(engine, DEFAULT_ROLES, passwords, services)


def login(service: str) -> str:
    """Return a service's login role name, using the default prefix."""
    return DEFAULT_ROLES.login(service)


async def _migrate_schemas(
    engine: AsyncEngine, roles: Roles, passwords: Mapping[str, str], services: Sequence[str]
) -> None:
    async with engine.connect() as connection:
        try:
            await _execute(connection, f"SET lock_timeout = {round(LOCK_TIMEOUT_SECONDS * 1000)}")
            for service in services:
                await _migrate_service(connection, roles, service, passwords[service])
            await _migrate_settings(connection, roles)
            await _execute(connection, f"COMMENT ON SCHEMA {SETTINGS} IS '{build_stamp()}'")
        except DBAPIError as error:
            if get_sqlstate(error) != _LOCK_NOT_AVAILABLE:
                raise
            raise DatabaseBusyError(
                "timed out waiting to lock a table. Check pg_stat_activity for a long-running transaction, then "
                "migrate again"
            ) from None
        finally:
            await connection.invalidate()  # the next user must not inherit the lock timeout


@asynccontextmanager
async def _take_database(engine: AsyncEngine, report: Callable[[str], None] = lambda _: None) -> AsyncIterator[None]:
    """Wait until nothing else uses the database. Waiters hold no transaction, which would block an index's build."""
    async with engine.connect() as holder:
        await holder.execution_options(isolation_level="AUTOCOMMIT")
        while True:
            if await locks.try_lock_for_session(holder, locks.MIGRATIONS):
                break
            await asyncio.sleep(POLL_SECONDS)
        try:
            await refuse_later_revisions(holder)
            if not await is_migrated(holder):
                await _wait_for_other_releases(holder, report)
            yield
        finally:
            await locks.unlock_for_session(holder, locks.MIGRATIONS)


async def refuse_later_revisions(connection: AsyncConnection) -> None:
    """Raise ConfigurationError for a later release's tables. Its migration leaves no stamp if it is interrupted."""
    for schema in MIGRATION_PACKAGES:
        if await read_revision(connection, schema) > get_head_revision(schema):
            raise build_later_release_error("a later release")


async def _wait_for_other_releases(connection: AsyncConnection, report: Callable[[str], None]) -> None:
    """Wait for other releases' services to stop. Those of this release only wait for the stamp."""
    deadline = monotonic() + STOP_TIMEOUT_SECONDS
    parameters = {"names": [f"esrbridge-{service}" for service in SERVICES], "release": RELEASE}
    reported: Sequence[str] = ()
    while running := (await connection.scalars(_OTHER_RELEASES, parameters)).all():
        if running != reported:
            report(f"waiting for another release to stop: {', '.join(running)}")
            reported = running
        if monotonic() >= deadline:
            raise DatabaseBusyError(
                f"another release is still running: {', '.join(running)}. Nothing was changed. Stop its services and "
                "migrate again. If they have stopped, end their sessions with pg_terminate_backend"
            )
        await asyncio.sleep(POLL_SECONDS)


async def read_revision(connection: AsyncConnection, schema: str) -> str:
    """Return a schema's last migration, or an empty string if it has had none."""
    table = f"{schema}.alembic_version"
    if await connection.scalar(text("SELECT to_regclass(:table)"), {"table": table}) is None:
        return ""
    return await connection.scalar(text(f"SELECT max(version_num) FROM {table}")) or ""


async def _migrate_service(connection: AsyncConnection, roles: Roles, service: str, password: str) -> None:
    """Migrate one schema. Each migration has its own transaction."""
    async with connection.begin():
        await grants.prepare_roles(connection, roles, service, password)
    await _upgrade_if_behind(connection, service)
    async with connection.begin():
        for statement in await grants.list_missing_grants(connection, roles, service):
            await connection.execute(text(statement))


async def _migrate_settings(connection: AsyncConnection, roles: Roles) -> None:
    """Migrate the schema that all services share."""
    async with connection.begin():
        if await connection.scalar(text("SELECT to_regnamespace(:name)"), {"name": SETTINGS}) is None:
            await connection.execute(text(f"CREATE SCHEMA {SETTINGS}"))
    await _upgrade_if_behind(connection, SETTINGS)
    async with connection.begin():
        for statement in await grants.list_missing_shared_grants(connection, roles, SETTINGS, SERVICES):
            await connection.execute(text(statement))


async def _execute(connection: AsyncConnection, statement: str) -> None:
    async with connection.begin():
        await connection.execute(text(statement))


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
    async with connection.begin():
        is_behind = await read_revision(connection, schema) != get_head_revision(schema)
    if is_behind:  # Alembic would import every migration to find that there is nothing to do
        await upgrade_schema(connection, schema, "head")


async def upgrade_schema(connection: AsyncConnection, schema: str, revision: str) -> None:
    """Run a schema's migrations up to a revision."""
    await connection.run_sync(lambda sync: command.upgrade(build_alembic_config(schema, sync), revision))
    await connection.rollback()  # Alembic leaves open the transaction in which it read the revision


async def migrate_at(
    url: str,
    passwords: Mapping[str, str],
    roles: Roles | None = None,
    *,
    take_over: bool = False,
    report: Callable[[str], None] = lambda _: None,
) -> None:
    """Migrate the database at ``url`` as an administrator. If ``roles`` is None, keep the existing roles.

    Raises ConfigurationError if the login lacks a required privilege, or if the roles belong to another database and
    ``take_over`` is false. Raises DatabaseBusyError in the same cases as ``migrate``.
    """
    engine = make_engine(url, name="esrbridge-migrate", statement_seconds=None)
    try:
        async with _take_database(engine, report):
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
