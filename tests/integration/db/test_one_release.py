"""One release runs at a time: a migration waits for any other, and a process refuses another's database."""

import asyncio
from contextlib import asynccontextmanager

import asyncpg
import pytest

from shared.common.release import RELEASE
from shared.db import migrate as migration
from shared.db.engine import make_engine
from shared.db.releases import require_this_release
from shared.errors import ConfigurationError, DatabaseBusyError, DatabaseNotMigratedError
from tests.support.cli import run_cli

AS_OF_0_6 = "COMMENT ON SCHEMA settings IS NULL"
LATER_STAMP = "COMMENT ON SCHEMA settings IS '0.10.0 ingest_0001'"
LATER_TABLES = f"{AS_OF_0_6}; UPDATE people.alembic_version SET version_num = 'people_9999'"

pytestmark = pytest.mark.fresh_sessions


@pytest.fixture
async def engine(database):
    engine = make_engine(database, name="test")
    yield engine
    await engine.dispose()


@asynccontextmanager
async def session(database, name="test"):
    connection = await asyncpg.connect(database, server_settings={"application_name": name})
    try:
        yield connection
    finally:
        await connection.close()


async def execute(database, statement):
    async with session(database) as connection:
        await connection.execute(statement)


async def check_release(engine):
    async with engine.connect() as connection:
        await require_this_release(connection)


@pytest.mark.parametrize("name", ["esrbridge-people 0.6.0", "esrbridge-console"])
async def test_migration_waits_for_another_release_to_stop(engine, database, passwords, monkeypatch, name):
    await execute(database, AS_OF_0_6)
    async with session(database, name):
        with monkeypatch.context() as patch:
            patch.setattr(migration, "STOP_TIMEOUT_SECONDS", 0)
            with pytest.raises(DatabaseBusyError, match=f"still running: {name}. Nothing was changed"):
                await migration.migrate(engine, passwords)
        waiting = asyncio.create_task(migration.migrate(engine, passwords))
        with pytest.raises(DatabaseNotMigratedError):
            await check_release(engine)
    await waiting
    await check_release(engine)


async def test_migration_does_not_wait_for_services_that_wait_for_it(engine, database, passwords, monkeypatch):
    monkeypatch.setattr(migration, "STOP_TIMEOUT_SECONDS", 0)
    await execute(database, AS_OF_0_6)
    async with session(database, f"esrbridge-people {RELEASE}"):
        await migration.migrate(engine, passwords)
    await check_release(engine)


async def test_interrupted_migration_leaves_the_services_waiting(engine, database, passwords, monkeypatch):
    monkeypatch.setattr(migration, "LOCK_TIMEOUT_SECONDS", 0.05)
    await execute(database, f"{AS_OF_0_6}; DROP POLICY one_trust ON people.facts")
    async with session(database) as backup:
        await backup.execute("BEGIN; SELECT count(*) FROM people.facts")
        with pytest.raises(DatabaseBusyError, match="pg_stat_activity"):
            await migration.migrate(engine, passwords)
    with pytest.raises(DatabaseNotMigratedError):
        await check_release(engine)
    await migration.migrate(engine, passwords)
    await check_release(engine)


async def test_migrating_again_waits_for_no_table(engine, database, passwords, monkeypatch):
    monkeypatch.setattr(migration, "LOCK_TIMEOUT_SECONDS", 0.05)
    async with session(database) as service:
        await service.execute("BEGIN; LOCK TABLE people.facts, outbound.accounts IN ROW EXCLUSIVE MODE")
        await migration.migrate(engine, passwords)
    await check_release(engine)


@pytest.mark.parametrize("statement", [LATER_STAMP, LATER_TABLES])
async def test_migration_refuses_a_later_release(engine, database, passwords, statement):
    await execute(database, statement)
    with pytest.raises(ConfigurationError, match="restore the backup"):
        await migration.migrate(engine, passwords)


@pytest.mark.parametrize(("statement", "advice"), [(AS_OF_0_6, "admin migrate"), (LATER_STAMP, "release 0.10.0")])
@pytest.mark.parametrize(
    "command", ["forget 991 --yes", "pause 991 --why test", "export 991 {0}/991.zip --archive {0} --why test"]
)
def test_command_refuses_another_release(database, tmp_path, statement, advice, command):
    asyncio.run(execute(database, statement))
    environment = {"ESRBRIDGE_ADMIN_DATABASE_URL": database}
    assert advice in run_cli("admin", *command.format(tmp_path).split(), code=2, env=environment).stderr
