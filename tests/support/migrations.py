"""Runs one migration again, on rows that a test has put into the form in which it finds them."""

from importlib import import_module

from alembic.migration import MigrationContext
from alembic.operations import Operations

from shared.db.rights.grants import list_missing_grants
from shared.db.rights.roles import claim_roles
from tests.support.tables import engine_of


async def run_migration(database, service, name, *statements):
    """Undo the migration if it can be, run ``statements`` as the administrator, and apply it."""
    migration = import_module(f"services.{service}.migrations.versions.{name}")

    def run(connection):
        with Operations.context(MigrationContext.configure(connection)):
            if hasattr(migration, "downgrade"):
                migration.downgrade()
            for statement in statements:
                connection.exec_driver_sql(statement)
            migration.upgrade()

    async with engine_of(database) as engine, engine.begin() as connection:
        await connection.run_sync(run)
        roles = await claim_roles(connection, None, take_over=False)
        for grant in await list_missing_grants(connection, roles, service):
            await connection.exec_driver_sql(grant)
