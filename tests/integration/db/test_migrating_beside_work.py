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
from shared.db.engine import make_engine
from shared.db.migrate import migrate
from shared.db.releases import SERVICES, get_head_revision
from shared.errors import DatabaseBusyError
from tests.support.waiting import TIMEOUT_SECONDS


@pytest.fixture
async def engine(database: str) -> AsyncIterator[AsyncEngine]:
    made = make_engine(database, name="test", pool=10)
    yield made
    await made.dispose()


async def test_migrating_with_nothing_to_do_waits_for_no_table(
    engine: AsyncEngine, passwords: Mapping[str, str]
) -> None:
    async with engine.connect() as work:
        for service in SERVICES:
            tables = await work.scalars(text("SELECT tablename FROM pg_tables WHERE schemaname = :it"), {"it": service})
            for table in tables.all():
                await work.execute(text(f"LOCK TABLE {service}.{table} IN ROW EXCLUSIVE MODE"))
        async with asyncio.timeout(TIMEOUT_SECONDS):
            await migrate(engine, passwords)


async def waiting_change(connection: AsyncConnection) -> None:
    """Wait until a session is blocked on an exclusive table lock."""
    wanted = text("SELECT count(*) FROM pg_locks WHERE NOT granted AND mode = 'AccessExclusiveLock'")
    async with asyncio.timeout(TIMEOUT_SECONDS):
        while True:
            if await connection.scalar(wanted):
                return


async def test_a_change_lets_others_pass_while_somebody_holds_its_table(
    engine: AsyncEngine, passwords: Mapping[str, str]
) -> None:
    async with engine.begin() as connection:
        await connection.execute(text("DROP POLICY one_trust ON people.facts"))
    async with engine.connect() as work, engine.connect() as other:
        await work.execute(text("SELECT count(*) FROM people.facts"))
        going = asyncio.create_task(migrate(engine, passwords, ["people"]))
        for _ in range(2):  # it tries again
            await waiting_change(other)
            async with asyncio.timeout(TIMEOUT_SECONDS):
                await other.execute(text("SELECT count(*) FROM people.facts"))
            await other.rollback()
        assert not going.done()
        await work.rollback()
        async with asyncio.timeout(TIMEOUT_SECONDS):
            await going
        policies = await other.scalar(text("SELECT count(*) FROM pg_policies WHERE tablename = 'facts'"))
        assert policies == 2 * 2  # of people and competency


async def test_a_table_that_is_never_free_is_named_and_nothing_is_left_half_done(
    engine: AsyncEngine, passwords: Mapping[str, str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(module, "MAX_ATTEMPTS", 2)
    async with engine.begin() as connection:
        await connection.execute(text("DROP POLICY one_trust ON people.facts"))
    async with engine.connect() as work:
        await work.execute(text("SELECT count(*) FROM people.facts"))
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
    inner = module.build_alembic_config

    def config_for(service: str, *arguments: Any) -> Config:
        config = inner(service, *arguments)
        if service == "people":
            own = Path(module.__file__).parents[2] / "services" / service / "migrations" / "versions"
            config.set_main_option("version_locations", f"{own}:{tmp_path}")
        return config

    monkeypatch.setattr(module, "build_alembic_config", config_for)


@pytest.mark.usefixtures("one_migration_more")
async def test_an_index_is_built_while_others_write_and_one_that_was_broken_off_is_built_again(
    engine: AsyncEngine, passwords: Mapping[str, str]
) -> None:
    valid = text("SELECT indisvalid FROM pg_index WHERE indexrelid = to_regclass('people.facts_by_file')")
    write = text("INSERT INTO people.deletions VALUES ('999', 'person', :key, 1, 1)")
    touch = text("UPDATE people.facts SET line = line")
    async with engine.connect() as work, engine.connect() as other:
        await work.execute(touch)
        going = asyncio.create_task(migrate(engine, passwords, ["people"]))
        async with asyncio.timeout(TIMEOUT_SECONDS):
            while True:
                if await other.scalar(valid) is False:  # the index is being built and waits for the open transaction
                    break
                await other.rollback()
        await other.execute(touch)
        await other.execute(write, {"key": "1"})
        await other.commit()
        going.cancel()
        await asyncio.gather(going, return_exceptions=True)
        await work.rollback()
        assert await other.scalar(valid) is False
        await other.rollback()
        async with asyncio.timeout(TIMEOUT_SECONDS):
            await migrate(engine, passwords, ["people"])
        assert await other.scalar(valid) is True
        assert await other.scalar(text("SELECT version_num FROM people.alembic_version")) == "people_9999"
