"""A trust that has left is purged from every table, and no other trust is affected."""

import asyncio
from collections.abc import AsyncIterator

import pytest
from sqlalchemy import func, insert, select, text
from sqlalchemy.ext.asyncio import AsyncEngine
from typer.testing import Result

from shared.db.engine import make_engine
from shared.db.releases import SERVICES
from tests.integration.db.test_migrations import APPEND_ONLY_TABLES, TABLES, sample_row
from tests.support.cli import run_cli

LEFT, STAYS = "991", "992"


@pytest.fixture
async def admin(database: str) -> AsyncIterator[AsyncEngine]:
    """An administrator's engine on a database with one row of each trust in every table."""
    engine = make_engine(database, name="test", pool=2)
    async with engine.begin() as connection:
        for _, table in TABLES:
            for vpd in (LEFT, STAYS):
                await connection.execute(insert(table).values(sample_row(table, vpd)))
    yield engine
    await engine.dispose()


async def add_settings_revision(admin: AsyncEngine, vpd: str, settings: str | None) -> None:
    statement = text(
        "INSERT INTO settings.revisions (part, said, starts_at) VALUES (:vpd, CAST(:said AS jsonb), now())"
    )
    async with admin.begin() as connection:
        await connection.execute(statement, {"vpd": vpd, "said": settings})


async def count_rows(admin: AsyncEngine, vpd: str) -> int:
    async with admin.connect() as connection:
        counts = [
            await connection.scalar(select(func.count()).select_from(table).where(table.c.vpd == vpd))
            for _, table in TABLES
        ]
    return sum(counts)


async def run_forget(database: str, *options: str) -> Result:
    env = {"ESRBRIDGE_ADMIN_DATABASE_URL": database}
    return await asyncio.to_thread(run_cli, "forget", LEFT, *options, code=None, env=env)


async def test_all_rows_of_a_trust_that_has_left_are_removed_and_none_of_another(
    admin: AsyncEngine, database: str
) -> None:
    await add_settings_revision(admin, LEFT, "{}")
    await add_settings_revision(admin, LEFT, None)

    counted = await run_forget(database)
    assert (counted.exit_code, await count_rows(admin, LEFT)) == (0, len(TABLES))
    removed = await run_forget(database, "--yes")

    assert removed.exit_code == 0, removed.stderr
    assert [line.split()[0] for line in removed.stdout.splitlines()[:-1]] == list(SERVICES)
    assert (await count_rows(admin, LEFT), await count_rows(admin, STAYS)) == (0, len(TABLES))


async def test_active_trust_is_not_purged(admin: AsyncEngine, database: str) -> None:
    await add_settings_revision(admin, LEFT, "{}")

    refused = await run_forget(database, "--yes")

    assert (refused.exit_code, await count_rows(admin, LEFT)) == (2, len(TABLES))
    assert "is still active" in refused.stderr


async def test_audit_tables_stay_append_only_after_a_purge(admin: AsyncEngine, database: str) -> None:
    assert (await run_forget(database, "--yes")).exit_code == 0
    for table in APPEND_ONLY_TABLES:
        with pytest.raises(Exception, match=r"what was written down is not changed|is added to only"):
            async with admin.begin() as connection:
                await connection.execute(text(f"DELETE FROM {table}"))
