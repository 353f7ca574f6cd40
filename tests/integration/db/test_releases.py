"""What each release stored, as dumped in ``tests/released``, opens whole."""

from collections import Counter
from collections.abc import Mapping
from datetime import date, datetime
from pathlib import Path
from typing import Any

import asyncpg
import pytest
from rich.console import Console

from esrbridge.folder import STATE
from esrbridge.once import run_once
from esrbridge.simulation import trust_section, write_config
from shared.db.engine import make_engine
from shared.db.migrate import migrate
from shared.db.releases import MIGRATION_PACKAGES
from shared.lms.settings import IN_PROCESS
from tests.e2e import feed
from tests.released.recordings import list_releases, read_recording
from tests.support.sweeps import choose_part
from tests.support.tables import every_catalogue
from tools.servers import postgres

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
    for name in ("folder.json", "outputs.json"):
        assert list_releases(name) == RELEASES[1:]


_TABLES = """
SELECT format('%I.%I', table_schema, table_name) AS name, array_agg(quote_ident(column_name)) AS columns
FROM information_schema.columns JOIN information_schema.tables USING (table_schema, table_name)
WHERE table_schema = ANY($1) AND table_name <> 'alembic_version' AND table_type = 'BASE TABLE' GROUP BY 1 ORDER BY 1
"""

AUDIT_TABLES = (
    "console.deeds", "console.actions", "ingest.actions", "people.actions", "competency.mapping_actions",
    "competency.requirement_actions", "outbound.decisions",
)  # fmt: skip
DROPPED = {
    "competency.upgrade_queue", "console.nights", "console.sessions.roles", "outbound.held_surges",
    "outbound.suspected_echoes", "outbound.suspension_approvals", "outbound.hold_lists.created_at",
    "outbound.hold_lists.is_decided", "outbound.policies.fingerprint", "outbound.policies.link_rules",
    "outbound.reconciliations.repaired_on", "outbound.reconciliations.unapproved",
    *AUDIT_TABLES, "console.staff_keys", "outbound.guards",
}  # fmt: skip
"""Tables and columns whose content a migration moves or resets. Their services' tests of migrations follow it."""
RENAMED = {"outbound.accounts": ("borrowed_emails", "former_emails")}
UNCHANGED_PARTS = {
    "competency.decisions.decision": "decision - 'provenance'",
    "competency.mapping_state.framework": "replace(framework, '+fates', '')",
    "competency.mapping_versions.content": "content - 'on_removal'",
}
KEPT_ROWS = {
    "outbound.counters": "name !~ '^(assigned before|suspensions|repairs|erasures|(account|job)_updates|(esr|lms)_)'",
    "outbound.hold_lists": "shown_at IS NOT NULL",
}


async def build_queries(url: str) -> dict[str, str]:
    """Return a query for each table, of what no migration may change."""
    queries = {}
    for table, columns in await rows_of(url, _TABLES):
        kept = [column for column in columns if DROPPED.isdisjoint({table, f"{table}.{column}"})]
        values = ", ".join(UNCHANGED_PARTS.get(f"{table}.{column}", column) for column in kept)
        if kept:
            queries[table] = f"SELECT ROW({values})::text FROM {table} WHERE {KEPT_ROWS.get(table, 'true')}"
    return queries


async def list_trails(url: str) -> list[str]:
    return [table for table, _ in await rows_of(url, _TABLES) if table in AUDIT_TABLES]


async def read_rows(url: str, queries: Mapping[str, str]) -> dict[str, Counter[str]]:
    connection = await asyncpg.connect(url)
    try:
        return {name: Counter(row[0] for row in await connection.fetch(query)) for name, query in queries.items()}
    finally:
        await connection.close()


async def test_the_days_with_held_suspensions_move_to_the_audit_trail(empty_database, passwords):
    await load(empty_database, "0.6.0")
    held_day = "VALUES ('555', '2026-03-02', 40, 900, '2026-03-02 03:00Z', '2026-03-02 09:00Z')"
    columns = "vpd, day, suspensions, accounts, held_at, released_at"
    await rows_of(empty_database, f"INSERT INTO outbound.guards ({columns}) {held_day}")
    engine = make_engine(empty_database, name="test")
    await migrate(engine, passwords)
    await engine.dispose()
    times = "extract(hour FROM CAST(after ->> 'released_at' AS timestamptz) - at)"
    entries = await rows_of(empty_database, f"SELECT action, subject, {times} FROM settings.audit WHERE vpd = '555'")
    assert list(map(tuple, entries)) == [("suspensions held", "40 of 900 accounts, on 2026-03-02", 6)]


@each_release
async def test_released_database_migrates_and_keeps_its_rows(
    release: str, empty_database: str, database: str, passwords: Mapping[str, str]
) -> None:
    await load(empty_database, release)
    queries = await build_queries(empty_database)
    before = await read_rows(empty_database, queries)
    acts = {
        table: await rows_of(empty_database, f"SELECT vpd, who, why FROM {table}")
        for table in await list_trails(empty_database)
    }
    old, new = make_engine(empty_database, name="test"), make_engine(database, name="test")
    await migrate(old, passwords)
    assert await every_catalogue(old) == await every_catalogue(new)
    await old.dispose()
    await new.dispose()
    queries |= {table: queries[table].replace(*names) for table, names in RENAMED.items() if table in queries}
    after = await read_rows(empty_database, queries)
    assert {name: lost for name, rows in before.items() if (lost := rows - after[name])} == {}
    trail = {tuple(row) for row in await rows_of(empty_database, "SELECT vpd, who, why FROM settings.audit")}
    assert {table: lost for table, rows in acts.items() if (lost := set(map(tuple, rows)) - trail)} == {}
    for name in ("people.facts", "outbound.items"):
        assert after[name].total() == before[name].total() > 0


@pytest.mark.usefixtures("without_template")
async def test_next_night_continues_from_the_first_release(tmp_path: Path) -> None:
    """Later releases have a whole folder, which ``tests/acceptance/test_released_folder.py`` opens."""
    write_config(
        tmp_path, [trust_section("999", "Example") | {"lms": {"driver": "sandbox", "url": IN_PROCESS + "lms.sqlite"}}]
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


async def rows_of(url: str, query: str) -> list[Any]:
    arguments = [list(MIGRATION_PACKAGES)] if "$1" in query else []
    connection = await asyncpg.connect(url)
    try:
        return list(await connection.fetch(query, *arguments))
    finally:
        await connection.close()
