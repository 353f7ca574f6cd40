"""Measure how long queries wait while millions of facts are migrated: ``python -m bench.migrating``.

A background task reads and updates facts continuously, as the ``people`` service does, and the longest wait is
reported. ``ESRBRIDGE_BENCH_FACTS`` sets the number of facts.
"""

import asyncio
import os
import tempfile
import time
from collections.abc import AsyncIterator, Awaitable
from contextlib import asynccontextmanager
from pathlib import Path
from unittest.mock import AsyncMock

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection, AsyncEngine

from esrbridge.local import postgres
from shared.db import migrate as migrating
from shared.db.engine import make_engine
from shared.db.releases import SERVICES, get_head_revision

FACTS = int(os.environ.get("ESRBRIDGE_BENCH_FACTS", "5000000"))
PASSWORDS = dict.fromkeys(SERVICES, "bench")

_FILL = """
INSERT INTO people.facts SELECT '999', 'assignment', CAST(n AS text), '2026-01-01', CAST(n / 8 AS text),
    'CS_999_CST_CSF_20260302_00000001.DAT', 1, n, jsonb_build_object('person_id', CAST(n / 8 AS text),
    'assignment_id', CAST(n AS text), 'effective_start', '2026-01-01', 'position_id', CAST(n % 5000 AS text),
    'assignment_type', 'E', 'system_assignment_status', 'ACTIVE_ASSIGN', 'primary_assignment', 'Y')
FROM generate_series(1, :facts) n
"""
_MIGRATION = """
from shared.db import online
revision, down_revision, branch_labels, depends_on = "people_9999", "{newest}", None, None
def upgrade() -> None:
    online.create_index("facts_by_file", "facts", ["vpd", "file", "line"], schema="people")
"""


@asynccontextmanager
async def background_queries(engine: AsyncEngine) -> AsyncIterator[list[float]]:
    """Read a person's facts and update one in a loop; yield the list that collects the durations."""
    durations: list[float] = []
    read = text("SELECT count(*) FROM people.facts WHERE vpd = '999' AND owner = :owner")
    change = text(
        "UPDATE people.facts SET file_no = file_no + 1 WHERE vpd = '999' AND entity = 'assignment' AND key = :key"
    )

    async def work() -> None:
        number = 0
        while True:
            number = (number + 7919) % FACTS
            started = time.perf_counter()
            async with engine.begin() as connection:
                await connection.execute(read, {"owner": str(number // 8)})
                await connection.execute(change, {"key": str(number)})
            durations.append(time.perf_counter() - started)

    task = asyncio.create_task(work())
    await asyncio.sleep(1)
    durations.clear()
    try:
        yield durations
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)


async def measure(engine: AsyncEngine, label: str, work: Awaitable[object]) -> None:
    async with background_queries(engine) as durations:
        started = time.perf_counter()
        await work
        seconds = time.perf_counter() - started
    durations.sort()
    longest, median = durations[-1] * 1000, durations[len(durations) // 2] * 1000
    print(f"| {label} | {seconds:.1f} s | {longest:.0f} ms | {median:.1f} ms |", flush=True)


def add_index_migration(folder: Path) -> None:
    (folder / "9999_facts_by_file.py").write_text(_MIGRATION.format(newest=get_head_revision("people")))
    original = migrating.build_alembic_config

    def config_for(service, connection=None):  # noqa: ANN001, ANN202
        config = original(service, connection)
        versions_dir = Path(migrating.__file__).parents[2] / "services" / service / "migrations" / "versions"
        config.set_main_option("version_locations", f"{versions_dir}:{folder}")
        return config

    migrating.build_alembic_config = config_for
    # The real check knows only the release's own migrations.
    migrating.is_schema_current = AsyncMock(side_effect=lambda _, schema: schema != "people")


async def roll_back_after_delay(report: AsyncConnection) -> None:
    """End a transaction after twenty seconds."""
    await asyncio.sleep(20)
    await report.rollback()


async def run(url: str, folder: Path) -> None:
    engine = make_engine(url, name="bench", statement_seconds=None)
    await migrating.migrate(engine, PASSWORDS)
    async with engine.begin() as connection:
        await connection.execute(text(_FILL), {"facts": FACTS})
    async with engine.connect() as connection:
        await connection.execution_options(isolation_level="AUTOCOMMIT")
        await connection.execute(text("VACUUM ANALYZE people.facts"))
        size = await connection.scalar(text("SELECT pg_size_pretty(pg_total_relation_size('people.facts'))"))
    print(f"{FACTS:,} facts, {size} with their indexes\n", flush=True)
    print("| Migration | Took | Longest wait of others | Median |\n|---|---|---|---|", flush=True)
    await measure(engine, "no migration", asyncio.sleep(10))
    await measure(engine, "nothing to do", migrating.migrate(engine, PASSWORDS))
    async with engine.begin() as connection:
        await connection.execute(text("DROP POLICY one_trust ON people.facts"))
    async with engine.connect() as report:
        await report.execute(text("SELECT FROM people.facts LIMIT 1"))
        rollback_task = asyncio.create_task(roll_back_after_delay(report))
        await measure(engine, "a change of the table, which a report holds", migrating.migrate(engine, PASSWORDS))
        await rollback_task
    add_index_migration(folder)
    await measure(engine, "a new index of the table", migrating.migrate(engine, PASSWORDS, ["people"]))
    async with engine.connect() as connection:
        if await connection.scalar(text("SELECT to_regclass('people.facts_by_file')")) is None:
            raise SystemExit("the index was not built")
    await engine.dispose()


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as temp_dir, postgres(Path(temp_dir) / "postgres", prefer_wheel=True) as server:
        asyncio.run(run(server.url, Path(temp_dir)))
