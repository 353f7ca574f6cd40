"""A trust that has left is purged from every table, and no other trust is affected."""

import asyncio
from collections.abc import AsyncIterator

import pytest
from sqlalchemy import func, insert, select, text
from sqlalchemy.ext.asyncio import AsyncEngine
from typer.testing import Result

from shared.db.engine import make_engine
from shared.db.releases import SERVICES
from tests.integration.db.test_migrations import ADDED_TO_ONLY, TABLES, row
from tests.support.cli import run_cli

LEFT, STAYS = "991", "992"


@pytest.fixture
async def admin(database: str) -> AsyncIterator[AsyncEngine]:
    """An administrator's engine on a database with one row of each trust in every table."""
    engine = make_engine(database, name="test", pool=2)
    async with engine.begin() as connection:
        for _, table in TABLES:
            for vpd in (LEFT, STAYS):
                await connection.execute(insert(table).values(row(table, vpd)))
    yield engine
    await engine.dispose()


async def said_last(admin: AsyncEngine, vpd: str, said: str | None) -> None:
    statement = text(
        "INSERT INTO settings.revisions (part, said, starts_at) VALUES (:vpd, CAST(:said AS jsonb), now())"
    )
    async with admin.begin() as connection:
        await connection.execute(statement, {"vpd": vpd, "said": said})


async def rows(admin: AsyncEngine, vpd: str) -> int:
    async with admin.connect() as connection:
        counts = [
            await connection.scalar(select(func.count()).select_from(table).where(table.c.vpd == vpd))
            for _, table in TABLES
        ]
    return sum(counts)


async def forget(database: str, *options: str) -> Result:
    env = {"ESRBRIDGE_ADMIN_DATABASE_URL": database}
    return await asyncio.to_thread(run_cli, "forget", LEFT, *options, code=None, env=env)


async def test_all_rows_of_a_trust_that_has_left_are_removed_and_none_of_another(
    admin: AsyncEngine, database: str
) -> None:
    await said_last(admin, LEFT, "{}")
    await said_last(admin, LEFT, None)

    counted = await forget(database)
    assert (counted.exit_code, await rows(admin, LEFT)) == (0, len(TABLES))
    removed = await forget(database, "--yes")

    assert removed.exit_code == 0, removed.stderr
    assert [line.split()[0] for line in removed.stdout.splitlines()[:-1]] == list(SERVICES)
    assert (await rows(admin, LEFT), await rows(admin, STAYS)) == (0, len(TABLES))


async def test_a_trust_that_is_served_is_not_forgotten(admin: AsyncEngine, database: str) -> None:
    await said_last(admin, LEFT, "{}")

    refused = await forget(database, "--yes")

    assert (refused.exit_code, await rows(admin, LEFT)) == (2, len(TABLES))
    assert "is still active" in refused.stderr


async def test_an_audit_lets_nobody_change_it_afterwards(admin: AsyncEngine, database: str) -> None:
    assert (await forget(database, "--yes")).exit_code == 0
    for table in ADDED_TO_ONLY:
        with pytest.raises(Exception, match=r"what was written down is not changed|is added to only"):
            async with admin.begin() as connection:
                await connection.execute(text(f"DELETE FROM {table}"))
