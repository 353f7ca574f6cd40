"""The migrations that convert what earlier releases stored."""

from tests.support.migrations import run_migration
from tests.support.tables import engine_of

MANAGER = '{"991": {"roles": ["manager"], "organisations": ["W1"]}}'
SESSION = (
    "INSERT INTO console.sessions (vpd, id, who, name, roles, grants, csrf, started_at, seen_at) "
    "VALUES ('', '{}', '', '', '{}', {}, '', now(), now())"
)
OLD_ROWS = (
    SESSION.format("a", '{"991": ["viewer"]}', "NULL"),
    SESSION.format("b", '{"991": []}', f"'{MANAGER}'"),
    "INSERT INTO console.night_issues VALUES ('991', '2026-03-04', 'upgrade-unfinished', '', 1)",
    "INSERT INTO console.nights VALUES ('991', '2026-03-04', 'file-late', '', 2), ('991', '2026-03-04', '', '', 0)",
)


async def test_sessions_keep_their_grants_and_nights_their_issues(database):
    await run_migration(database, "console", "0018_one_release", *OLD_ROWS)
    async with engine_of(database) as engine, engine.connect() as connection:
        grants = await connection.exec_driver_sql("SELECT grants -> '991' FROM console.sessions ORDER BY id")
        issues = await connection.exec_driver_sql("SELECT what, number FROM console.night_issues")
    assert grants.scalars().all() == [
        {"roles": ["viewer"], "organisations": []},
        {"roles": ["manager"], "organisations": ["W1"]},
    ]
    assert issues.all() == [("file-late", 2)]
