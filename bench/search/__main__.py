"""Measure how long lists and searches take: ``python -m bench.search``; see bench/README.md."""

import argparse
import asyncio
import os
import secrets
import tempfile
from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from pathlib import Path

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncEngine

from bench.search import letters, lines, pages, report, seeding
from bench.search.timing import Query, QueryTiming, time_query
from esrbridge.embedded import open_bridge
from esrbridge.folder import STATE
from shared.common.clock import FixedClock
from shared.config import BridgeConfig, TrustConfig
from shared.db.engine import make_engine
from shared.db.migrate import migrate
from shared.db.releases import SERVICES
from tools.servers import postgres

TABLES = (
    "console.dead_letters, console.letter_staff, console.operations, console.operation_letters, settings.audit, "
    "ingest.files, ingest.line_fates, ingest.line_codes, ingest.answers, ingest.roster"
)


async def seed_database(admin: AsyncEngine, letter_count: int, line_count: int) -> None:
    """Seed the data to query, unless an earlier run has left it."""
    await migrate(admin, {service: secrets.token_urlsafe(24) for service in SERVICES})
    async with admin.connect() as connection:
        if await connection.scalar(text("SELECT 1 FROM console.dead_letters LIMIT 1")):
            return
    await seeding.seed_dead_letters(admin, letter_count)
    await lines.seed_files(admin, line_count)
    async with admin.connect() as connection:
        raw = await connection.execution_options(isolation_level="AUTOCOMMIT")
        await raw.execute(text(f"VACUUM (FREEZE, ANALYZE) {TABLES}"))
        await raw.execute(text("CHECKPOINT"))


async def time_queries(queries: Sequence[Query], only: str) -> list[QueryTiming]:
    """Time every query whose name contains ``only``, and print each result."""
    timings = []
    for query in queries:
        if only in f"{query.group}/{query.name}":
            timings.append(await time_query(query))
            print(f"{timings[-1].p95:>9.1f} {timings[-1].slowest:>9.1f} ms  {query.group}: {query.name}", flush=True)
    return timings


async def measure(folder: Path, options: argparse.Namespace) -> None:
    """Seed a database in a folder, run the queries and record the timings."""
    trusts = tuple(TrustConfig(mode="live", vpd=vpd, name=f"Trust {vpd}") for vpd in (seeding.VPD, *seeding.OTHER_VPDS))
    clock = FixedClock(datetime.now(UTC) + timedelta(minutes=1))
    with postgres(folder / STATE / "postgres", prefer_wheel=True) as server:
        admin = make_engine(server.url, name="bench", statement_seconds=None)
        started = clock.now()
        await seed_database(admin, options.letters, options.lines)
        print(f"filled in {(datetime.now(UTC) - started).total_seconds() + 60:.0f} s", flush=True)
        async with admin.connect() as connection:
            version = await connection.scalar(text("SHOW server_version"))
        load = os.getloadavg()[0]
        await admin.dispose()
        async with open_bridge(BridgeConfig(trusts=trusts), folder, clock) as bridge:
            timings = await time_queries(
                await letters.build_queries(bridge.readers["console"], options.letters), options.only
            )
            async with pages.route_queries(bridge, options.lines) as queries:
                timings += await time_queries(queries, options.only)
            async with pages.page_queries(bridge, clock, options.letters) as queries:
                timings += await time_queries(queries, options.only)
    if not options.only:
        report.save_results(report.Results(options.letters, options.lines, str(version), load, timings))


def main() -> None:
    """Run the benchmark, in a temporary folder unless one is given."""
    parser = argparse.ArgumentParser(prog="python -m bench.search", description=__doc__)
    parser.add_argument("--letters", type=int, default=1_000_000, help="dead letters of the trust")
    parser.add_argument("--lines", type=int, default=5_000_000, help="accounted lines of the trust")
    parser.add_argument("--folder", type=Path, help="keep the seeded database here, and reuse it if it exists")
    parser.add_argument("--only", default="", help="run only queries whose name contains this; no results are saved")
    options = parser.parse_args()
    if options.folder:
        options.folder.mkdir(parents=True, exist_ok=True)
        asyncio.run(measure(options.folder, options))
        return
    with tempfile.TemporaryDirectory() as folder:
        asyncio.run(measure(Path(folder), options))


if __name__ == "__main__":
    main()
