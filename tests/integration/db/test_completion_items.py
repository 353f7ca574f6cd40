"""The migration that turns completions already sent to ESR into items."""

from collections.abc import Mapping
from datetime import datetime
from typing import Any, Final

import pytest
from alembic import command
from sqlalchemy import Connection, text
from sqlalchemy.ext.asyncio import AsyncEngine

from shared.db.migrate import build_alembic_config
from tests.support.tables import engine_of

CONTENT: Final = '{"competence_id": "5001", "achieved_on": "2026-03-01", "person_id": "1", "cause": {}}'
OLD_ROWS: Final = (
    (
        "INSERT INTO outbound.accounts (vpd, person_id, revision, file_no, person, dirty) "
        "VALUES ('999', '1', 7, 1, '{}', false)"
    ),
    (
        "INSERT INTO outbound.outfiles (vpd, number, name, current_run, content, delivered_at) VALUES "
        "('999', 1, 'F1', '2026-03-03 18:00', 'abc', '2026-03-03 18:01+00'), "
        "('999', 2, 'F2', '2026-07-04 18:00', 'def', NULL)"
    ),
    (
        "INSERT INTO outbound.completions (vpd, person_id, key, revision, file_no, content, state, code, reference, "
        f"sent_file, position) VALUES ('999', '1', 'a', 3, 1, '{CONTENT}', 'rejected', 'B202', 'R1', 'F1', 1), "
        f"('999', '1', 'b', 3, 1, '{CONTENT}', 'written', '', 'R2', 'F2', 1), "
        f"('999', '1', 'c', 3, 1, '{CONTENT}', 'waiting', '', NULL, NULL, NULL)"
    ),
)


@pytest.fixture
async def admin(empty_database):
    async with engine_of(empty_database) as engine:
        async with engine.begin() as connection:
            await connection.execute(text("CREATE SCHEMA outbound"))
        yield engine


async def run_alembic(admin: AsyncEngine, revision: str) -> None:
    def run(connection: Connection) -> None:
        command.upgrade(build_alembic_config("outbound", connection), revision)

    async with admin.begin() as connection:
        await connection.run_sync(run)


async def fetch_rows(admin: AsyncEngine, query: str) -> list[Mapping[str, Any]]:
    async with admin.connect() as connection:
        return [dict(row) for row in (await connection.execute(text(query))).mappings()]


async def test_sent_completions_become_items_and_open_ones_are_reconsidered(
    admin: AsyncEngine,
) -> None:
    await run_alembic(admin, "outbound_0004")
    async with admin.begin() as connection:
        for statement in OLD_ROWS:
            await connection.exec_driver_sql(statement)
    await run_alembic(admin, "outbound_0010")
    first, second = await fetch_rows(admin, "SELECT * FROM outbound.items ORDER BY sent_file")
    assert (first["reference"], first["change"], first["state"], first["code"]) == ("R1", "new", "rejected", "B202")
    assert (first["person_revision"], first["file_number"]) == (7, 1)
    assert first["sent_at"] == first["written_at"]
    assert (second["state"], second["sent_at"]) == ("written", None)
    assert second["written_at"] == datetime.fromisoformat("2026-07-04T17:00+00:00")
    due = await fetch_rows(admin, "SELECT key FROM outbound.completions WHERE look_on IS NOT NULL ORDER BY key")
    assert [row["key"] for row in due] == ["a", "c"]
    files = await fetch_rows(admin, "SELECT announced, records, sha256 FROM outbound.outfiles ORDER BY number")
    assert [(row["announced"], row["records"], row["sha256"][:6]) for row in files] == [
        (True, 1, "ba7816"), (False, 1, "cb8379"),
    ]  # fmt: skip
