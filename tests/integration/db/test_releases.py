"""Compatibility between releases, using the dumps and statements in ``tests/released``.

Every release must work on the newest tables, and the newest code on every release's data.
"""

import asyncio
import json
import re
from collections import Counter, defaultdict
from collections.abc import Mapping
from datetime import date, datetime
from pathlib import Path
from typing import Any

import asyncpg
import pytest
from rich.console import Console

from esrbridge.demo.scenario import LMS_STATE
from esrbridge.folder import STATE
from esrbridge.lms import IN_PROCESS
from esrbridge.local import postgres
from esrbridge.once import run_once
from esrbridge.settings import upgrade_notes
from esrbridge.simulation import trust_section, write_config
from shared.common.upgrade import is_earlier
from shared.db.engine import make_engine
from shared.db.migrate import migrate
from shared.db.releases import MIGRATION_PACKAGES
from tests.e2e import feed
from tests.released.recordings import list_releases, read_recording
from tests.support.cli import run_cli
from tests.support.sweeps import choose_part
from tests.support.tables import every_catalogue

RELEASES = list_releases("database.sql")
LAST = RELEASES[-1]
each_release = pytest.mark.parametrize(
    "release", [RELEASES[0], *choose_part(RELEASES[1:-1], 3, "databases of releases"), LAST]
)


async def load(url: str, release: str) -> None:
    """Fill an empty database with what a release stored."""
    connection = await asyncpg.connect(url)
    try:
        await connection.execute(read_recording(release, "database.sql"))
    finally:
        await connection.close()


def test_no_recording_is_missing() -> None:
    assert RELEASES[:6] == ["0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0"]
    assert list_releases("statements.jsonl") == RELEASES
    for name in ("folder.json", "outputs.json", "interface.json"):
        assert list_releases(name) == RELEASES[1:]


# --- the newest code on what a release stored -------------------------------------------------------------------


_TABLES = """
SELECT format('%I.%I', table_schema, table_name) AS name,
    string_agg(quote_ident(column_name), ', ' ORDER BY ordinal_position) AS columns
FROM information_schema.columns JOIN information_schema.tables USING (table_schema, table_name)
WHERE table_schema = ANY($1) AND table_name <> 'alembic_version' AND table_type = 'BASE TABLE' GROUP BY 1 ORDER BY 1
"""


async def read_rows(url: str, tables: list[Any]) -> dict[str, Counter[str]]:
    """Return each table's rows, with only the columns that ``tables`` names."""
    connection = await asyncpg.connect(url)
    try:
        return {
            name: Counter(row[0] for row in await connection.fetch(f"SELECT ROW({columns})::text FROM {name}"))
            for name, columns in tables
        }
    finally:
        await connection.close()


@each_release
async def test_released_database_migrates_and_keeps_its_rows(
    release: str, empty_database: str, database: str, passwords: Mapping[str, str]
) -> None:
    await load(empty_database, release)
    tables = await rows_of(empty_database, _TABLES)
    before = await read_rows(empty_database, tables)
    old, new = make_engine(empty_database, name="test"), make_engine(database, name="test")
    await migrate(old, passwords)
    assert await every_catalogue(old) == await every_catalogue(new)
    await old.dispose()
    await new.dispose()
    after = await read_rows(empty_database, tables)
    assert {name: lost for name, rows in before.items() if (lost := rows - after[name])} == {}
    for name in ("people.facts", "outbound.items"):
        assert after[name].total() == before[name].total() > 0


@each_release
async def test_check_reads_a_released_database_and_leaves_it_unmigrated(release: str, empty_database: str, tmp_path):
    await load(empty_database, release)
    tables = await rows_of(empty_database, _TABLES)
    before = await read_rows(empty_database, tables)
    write_config(tmp_path, [trust_section(vpd, "Example") for vpd in ("901", "999")])
    environment = {"ESRBRIDGE_ADMIN_DATABASE_URL": empty_database}
    result = await asyncio.to_thread(run_cli, "check", tmp_path, "--json", "--no-secrets", "--upgrade", env=environment)
    codes = {change["code"] for change in json.loads(result.stdout).get("upgrade", ())}
    assert ("network-rules" in codes, "skips-a-release" in codes) == (is_earlier(release, "0.3.0"), release == "0.1.0")
    later_codes = {"surges", "emptied-jobs", "framework-names", "new-routes", "version-periods", "servers"}
    assert bool(codes - later_codes) == is_earlier(release, "0.3.0")
    assert ("servers" in codes) == is_earlier(release, "0.6.0")
    assert ("new-routes" in codes) == is_earlier(release, "0.5.0")
    assert "database-unread" not in codes
    assert await rows_of(empty_database, _TABLES) == tables
    assert await read_rows(empty_database, tables) == before


async def test_notes_after_0_3_are_only_for_the_trusts_concerned(empty_database, database, tmp_path):
    await load(empty_database, "0.3.0")
    (tmp_path / "ours.yaml").write_text("extends: esr-cstf")
    write_config(tmp_path, [trust_section("901", "Example") | {"profile": "ours.yaml"}, trust_section("999", "Other")])
    codes = ("own-profile", "surges", "emptied-jobs", "framework-names", "profile-corrections", "version-periods")
    for url, expected in (
        (empty_database, [("", "new-routes"), ("", "servers"), *(("901", code) for code in codes)]),
        (database, []),
    ):
        environment = {"ESRBRIDGE_ADMIN_DATABASE_URL": url}
        result = await asyncio.to_thread(run_cli, "check", tmp_path, "--json", "--no-secrets", env=environment)
        changes = json.loads(result.stdout).get("upgrade", ())
        assert [(change["vpd"], change["code"]) for change in changes] == expected


async def test_every_upgrade_note_can_count_before_and_after_the_migration(empty_database: str, database: str) -> None:
    await load(empty_database, upgrade_notes.OLDEST_COVERED_RELEASE)
    for url in (empty_database, database):
        for note in filter(lambda note: note.rows, upgrade_notes.TRUST_NOTES):
            await rows_of(url, f"SELECT count(*) FROM {note.rows}".replace(":vpd", "'901'"))


async def test_migration_leaves_the_database_of_a_later_release_alone(database: str, passwords) -> None:
    """Compose runs the earlier release's migration when it goes back."""
    engine = make_engine(database, name="test")
    await rows_of(database, "UPDATE people.alembic_version SET version_num = 'people_9999'")
    await migrate(engine, passwords)
    await engine.dispose()
    assert [row[0] for row in await rows_of(database, "TABLE people.alembic_version")] == ["people_9999"]


@pytest.mark.usefixtures("without_template")
async def test_next_night_continues_from_the_first_release(tmp_path: Path) -> None:
    """Later releases have a whole folder, which ``tests/acceptance/test_released_folder.py`` opens."""
    write_config(
        tmp_path, [trust_section("999", "Example") | {"lms": {"driver": "sandbox", "url": IN_PROCESS + LMS_STATE}}]
    )
    (tmp_path / STATE).mkdir()
    with postgres(tmp_path / STATE / "postgres", prefer_wheel=True) as server:
        await load(server.url, "0.1.0")
    inbox = tmp_path / "999" / "from-esr"
    inbox.mkdir(parents=True, exist_ok=True)
    day = date(2026, 3, 5)
    (inbox / feed.name("999", day, 4)).write_bytes(feed.feed("999", day, 4, feed.staff([9_100_001])))
    report = await run_once(tmp_path, datetime(2026, 3, 5, 6), Console(quiet=True), bars=False)  # noqa: DTZ001
    trust = report["trusts"]["999"]
    assert [file["status"] for file in trust["files"]] == ["complete"] * len(trust["files"])
    assert trust["files"][-1]["name"] == feed.name("999", day, 4)
    assert all(file["adds_up"] for file in trust["files"])


# --- each release on the newest tables ----------------------------------------------------------------------------


async def rejected_statements(url: str, release: str, containing: str = "") -> list[str]:
    """Plan the statements of a release under their services' roles, and return PostgreSQL's errors."""
    errors = []
    connection = await asyncpg.connect(url)
    await connection.execute("SET plan_cache_mode = force_generic_plan")
    for line in read_recording(release, "statements.jsonl").splitlines():
        service, statement = json.loads(line)
        if containing not in statement:
            continue
        values = ", ".join(["NULL"] * max((int(number) for number in re.findall(r"\$(\d+)", statement)), default=0))
        try:
            await connection.execute(f"BEGIN; SET LOCAL ROLE esrbridge_{service}; PREPARE one AS {statement}")
            await connection.execute(f"EXPLAIN EXECUTE one{f'({values})' if values else ''}")
        except asyncpg.PostgresError as error:
            errors.append(f"{service}: {error}: {statement}")
        await connection.execute("ROLLBACK; DEALLOCATE ALL")
    await connection.close()
    return errors


@each_release
async def test_newest_tables_accept_every_statement_of_a_release(release: str, database: str) -> None:
    assert await rejected_statements(database, release) == []


async def test_dropping_a_column_that_the_last_release_uses_is_detected(database: str) -> None:
    connection = await asyncpg.connect(database)
    await connection.execute("ALTER TABLE outbound.completions DROP COLUMN look_on")
    await connection.close()
    assert "look_on" in (await rejected_statements(database, LAST, "outbound.completions"))[0]


_COLUMNS = """
SELECT table_schema, table_name, column_name, data_type, is_nullable = 'YES' AS nullable,
    column_default IS NOT NULL OR is_identity = 'YES' AS filled
FROM information_schema.columns WHERE table_schema = ANY($1) AND table_name <> 'alembic_version'
"""
_RULES = """
SELECT CAST(conrelid AS regclass)::text AS on_table, pg_get_constraintdef(oid) AS rule FROM pg_constraint
WHERE contype <> 'n' AND connamespace = ANY(SELECT oid FROM pg_namespace WHERE nspname = ANY($1))
UNION
SELECT CAST(indrelid AS regclass)::text, regexp_replace(pg_get_indexdef(indexrelid), 'INDEX \\S+', '')
FROM pg_index JOIN pg_class c ON c.oid = indrelid
WHERE indisunique AND c.relnamespace = ANY(SELECT oid FROM pg_namespace WHERE nspname = ANY($1))
"""


async def rows_of(url: str, query: str) -> list[Any]:
    arguments = [list(MIGRATION_PACKAGES)] if "$1" in query else []
    connection = await asyncpg.connect(url)
    try:
        return list(await connection.fetch(query, *arguments))
    finally:
        await connection.close()


HARMLESS_RULES = {
    # That release leaves the new column entry_id NULL, and NULLs never conflict in a unique index.
    "0.1.0": {("console.deeds", "CREATE UNIQUE  ON console.deeds USING btree (vpd, entry_id)")},
}
"""The newer constraints and unique indexes that a release's rows cannot break."""


@each_release
async def test_a_row_that_a_release_writes_breaks_no_newer_rule(
    release: str, empty_database: str, database: str
) -> None:
    await load(empty_database, release)
    columns: dict[tuple[str, str], dict[str, Any]] = defaultdict(dict)
    for row in await rows_of(empty_database, _COLUMNS):
        columns[row["table_schema"], row["table_name"]][row["column_name"]] = row
    stricter = [
        f"{row['table_schema']}.{row['table_name']}.{row['column_name']}"
        for row in await rows_of(database, _COLUMNS)
        if (known := columns.get((row["table_schema"], row["table_name"]))) is not None
        and not row["nullable"]
        and not row["filled"]
        and ((old := known.get(row["column_name"])) is None or old["nullable"] or old["filled"])
    ]
    assert stricter == []
    old_rules = {tuple(row) for row in await rows_of(empty_database, _RULES)}
    old_tables = {f"{schema}.{table}" for schema, table in columns}
    new_rules = {tuple(row) for row in await rows_of(database, _RULES) if row["on_table"] in old_tables}
    assert new_rules - old_rules == HARMLESS_RULES.get(release, set())
