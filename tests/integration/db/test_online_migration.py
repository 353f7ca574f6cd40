"""Migrating while services run: the migration waits for locks without blocking others for long."""

import asyncio
from collections.abc import AsyncIterator, Mapping
from pathlib import Path
from textwrap import dedent
from typing import Any

import pytest
from alembic.config import Config
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from shared.db import migrate as module
from shared.db import releases
from shared.db.engine import make_engine
from shared.db.migrate import migrate
from shared.db.releases import SERVICES, get_head_revision
from shared.errors import DatabaseBusyError
from tests.support.waiting import TIMEOUT_SECONDS


@pytest.fixture
async def engine(database: str) -> AsyncIterator[AsyncEngine]:
    new_engine = make_engine(database, name="test", pool=10)
    yield new_engine
    await new_engine.dispose()


async def test_migrating_with_nothing_to_do_waits_for_no_table(
    engine: AsyncEngine, passwords: Mapping[str, str]
) -> None:
    async with engine.connect() as lock_holder:
        for service in SERVICES:
            tables = await lock_holder.scalars(
                text("SELECT tablename FROM pg_tables WHERE schemaname = :it"), {"it": service}
            )
            for table in tables.all():
                await lock_holder.execute(text(f"LOCK TABLE {service}.{table} IN ROW EXCLUSIVE MODE"))
        async with asyncio.timeout(TIMEOUT_SECONDS):
            await migrate(engine, passwords)


async def wait_for_blocked_lock(connection: AsyncConnection) -> None:
    """Wait until a session is blocked on an exclusive table lock."""
    blocked_locks = text("SELECT count(*) FROM pg_locks WHERE NOT granted AND mode = 'AccessExclusiveLock'")
    async with asyncio.timeout(TIMEOUT_SECONDS):
        while True:
            if await connection.scalar(blocked_locks):
                return


async def test_migration_waiting_for_a_lock_does_not_block_readers(
    engine: AsyncEngine, passwords: Mapping[str, str]
) -> None:
    async with engine.begin() as connection:
        await connection.execute(text("DROP POLICY one_trust ON people.facts"))
    async with engine.connect() as lock_holder, engine.connect() as other:
        await lock_holder.execute(text("SELECT count(*) FROM people.facts"))
        migration = asyncio.create_task(migrate(engine, passwords, ["people"]))
        for _ in range(2):  # it tries again
            await wait_for_blocked_lock(other)
            async with asyncio.timeout(TIMEOUT_SECONDS):
                await other.execute(text("SELECT count(*) FROM people.facts"))
            await other.rollback()
        assert not migration.done()
        await lock_holder.rollback()
        async with asyncio.timeout(TIMEOUT_SECONDS):
            await migration
        policies = await other.scalar(text("SELECT count(*) FROM pg_policies WHERE tablename = 'facts'"))
        assert policies == 2 * 2  # of people and competency


async def test_permanent_lock_is_reported_and_the_migration_can_be_rerun(
    engine: AsyncEngine, passwords: Mapping[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "MAX_ATTEMPTS", 2)
    async with engine.begin() as connection:
        await connection.execute(text("DROP POLICY one_trust ON people.facts"))
    async with engine.connect() as lock_holder:
        await lock_holder.execute(text("SELECT count(*) FROM people.facts"))
        with pytest.raises(DatabaseBusyError, match="pg_stat_activity"):
            await migrate(engine, passwords, ["people"])
    await migrate(engine, passwords, ["people"])


MIGRATION = """
    from shared.db import online

    revision, down_revision, branch_labels, depends_on = "people_9999", "{newest}", None, None


    def upgrade() -> None:
        online.create_index("facts_by_file", "facts", ["vpd", "file"], schema="people", where="line > 0")
"""


@pytest.fixture
def one_migration_more(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "9999_facts_by_file.py").write_text(dedent(MIGRATION).format(newest=get_head_revision("people")))
    original = module.build_alembic_config

    def config_for(service: str, *arguments: Any) -> Config:
        config = original(service, *arguments)
        if service == "people":
            versions = Path(module.__file__).parents[2] / "services" / service / "migrations" / "versions"
            config.set_main_option("version_locations", f"{versions}:{tmp_path}")
        return config

    monkeypatch.setattr(module, "build_alembic_config", config_for)
    monkeypatch.setattr(
        releases, "get_head_revision", lambda schema: "people_9999" if schema == "people" else get_head_revision(schema)
    )


@pytest.mark.usefixtures("one_migration_more")
async def test_index_is_built_concurrently_and_rebuilt_after_an_interruption(
    engine: AsyncEngine, passwords: Mapping[str, str]
) -> None:
    valid = text("SELECT indisvalid FROM pg_index WHERE indexrelid = to_regclass('people.facts_by_file')")
    write = text("INSERT INTO people.deletions VALUES ('999', 'person', :key, 1, 1)")
    touch = text("UPDATE people.facts SET line = line")
    async with engine.connect() as lock_holder, engine.connect() as other:
        await lock_holder.execute(touch)
        migration = asyncio.create_task(migrate(engine, passwords, ["people"]))
        async with asyncio.timeout(TIMEOUT_SECONDS):
            while True:
                if await other.scalar(valid) is False:  # the index is being built and waits for the open transaction
                    break
                await other.rollback()
        await other.execute(touch)
        await other.execute(write, {"key": "1"})
        await other.commit()
        migration.cancel()
        await asyncio.gather(migration, return_exceptions=True)
        await lock_holder.rollback()
        assert await other.scalar(valid) is False
        await other.rollback()
        async with asyncio.timeout(TIMEOUT_SECONDS):
            await migrate(engine, passwords, ["people"])
        assert await other.scalar(valid) is True
        assert await other.scalar(text("SELECT version_num FROM people.alembic_version")) == "people_9999"
