"""A trust that has left is exported and purged from every table, and no other trust is affected."""

import asyncio
import base64
import json
from collections.abc import AsyncIterator
from zipfile import ZipFile

import pytest
from sqlalchemy import func, insert, select, text
from sqlalchemy.ext.asyncio import AsyncEngine
from typer.testing import Result

from shared.db.engine import make_engine
from shared.db.export_trust import OMITTED_TABLES
from shared.db.releases import SERVICES
from tests.support.cli import run_cli
from tests.support.tables import APPEND_ONLY_TABLES, TABLES, sample_row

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
    return await asyncio.to_thread(run_cli, "admin", "forget", LEFT, *options, code=None, env=env)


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


async def test_an_export_has_every_row_of_one_trust_and_none_of_another(admin, database, tmp_path) -> None:
    for vpd in (LEFT, STAYS):
        await add_settings_revision(admin, vpd, "{}")
        (tmp_path / vpd).mkdir()
        (tmp_path / vpd / "abc.dat").write_text(f"a file of {vpd}")
    file = tmp_path / "export.zip"

    async def run_export(vpd: str, code: int) -> Result:
        arguments = ("admin", "export", vpd, file, "--archive", tmp_path, "--why", "leaving")
        return await asyncio.to_thread(run_cli, *arguments, code=code, env={"ESRBRIDGE_ADMIN_DATABASE_URL": database})

    assert "nothing is stored for trust 993" in (await run_export("993", 2)).stderr
    assert list(tmp_path.glob("*export*")) == []
    await run_export(LEFT, 0)

    with ZipFile(file) as bundle:
        members = {name: bundle.read(name) for name in bundle.namelist()}
    rows = {
        name.removeprefix("tables/").removesuffix(".jsonl"): [json.loads(line) for line in content.splitlines()]
        for name, content in members.items()
        if name.startswith("tables/")
    }
    exported = {table.fullname for _, table in TABLES if table.name not in OMITTED_TABLES} | {"settings.revisions"}
    assert {name for name in rows if rows[name]} == exported
    assert {row.get("vpd") or row["part"] for listed in rows.values() for row in listed} == {LEFT}
    assert json.loads(members["manifest.json"])["rows"] == {name: len(listed) for name, listed in rows.items()}
    assert members["raw/abc.dat"] == b"a file of 991"
    async with admin.connect() as connection:
        content = await connection.scalar(text("SELECT content FROM outbound.outfiles WHERE vpd = '991'"))
        assert await connection.scalar(text("SELECT vpd FROM settings.audit WHERE why = 'leaving'")) == LEFT
    assert base64.b64decode(rows["outbound.outfiles"][0]["content"]) == content
    assert not file.stat().st_mode & 0o007
    assert "already exists" in (await run_export(LEFT, 2)).stderr
