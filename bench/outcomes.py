"""Compare a nightly check that judges the outcomes with one that does not, on the Totara simulator.

Both run in turn on one loaded trust. The time is the processor time of the bridge and PostgreSQL. The simulator has
other threads, and is not counted. Nor is the day's read of assignments, which is not part of the check.
"""

import argparse
import asyncio
import gc
import tempfile
import time
from datetime import datetime
from pathlib import Path
from statistics import median
from typing import Final
from unittest.mock import AsyncMock, patch

import psutil
import yaml
from sqlalchemy import text

from bench.national import files
from bench.national.servers.deployment import TOKEN
from bench.reconcile import VPD, create_totara
from esrbridge.embedded import Bridge, open_bridge
from esrbridge.folder import CONFIG
from services.outbound.modes.outcomes import OutcomeJudge
from services.outbound.store.outcomes.reports import load_figures
from services.outbound.store.reconciliation import run_store
from shared.common.clock import LONDON, FixedClock
from shared.config import load_config
from shared.db.engine import autocommit
from tests.support.serving import serve_app

PEOPLE: Final = 18_000
ROUNDS: Final = 9
MAX_RATIO: Final = 1.2

_ADD_COMPLETIONS: Final = text("""
INSERT INTO outbound.completions (vpd, person_id, key, revision, file_no, content, state)
SELECT vpd, person_id, key, 1, 0, content || jsonb_build_object('achieved_on', CAST(:day AS date) - place % 730),
    CASE WHEN place % 500 = 0 THEN 'rejected' ELSE 'confirmed' END
FROM (SELECT *, CAST(row_number() OVER () AS integer) AS place FROM outbound.deliveries WHERE kind = 'certification') d
""")
"""Two years of completions that were sent to ESR, of which a few were rejected."""


def read_cpu_seconds(server: psutil.Process) -> float:
    """Return the time used so far by this thread and by PostgreSQL, including its processes that have ended."""
    seconds = time.thread_time()
    for process in (server, *server.children()):
        used = process.cpu_times()
        seconds += used.user + used.system + used.children_user + used.children_system
    return seconds


async def time_check(bridge: Bridge, server: psutil.Process) -> float:
    """Return the cost of one reconciliation."""
    async with bridge.database.begin() as connection:
        await run_store.request(connection, VPD, bridge.clock.now())
    (check,) = (job for job in bridge.components["outbound"].tasks if job.name == "check-lms")
    gc.collect()
    before = read_cpu_seconds(server)
    while await check.run():
        pass
    return read_cpu_seconds(server) - before


async def measure(folder: Path, clock: FixedClock) -> float:
    """Load the trust, print the figures, and return the ratio."""
    async with open_bridge(load_config(folder / CONFIG), folder, clock, counts_events=False) as bridge:
        await bridge.until_idle()
        async with autocommit(bridge.database) as connection:
            await connection.execute(_ADD_COMPLETIONS, {"day": clock.today()})
            await connection.execute(text("VACUUM ANALYZE"))  # or it would run during a measurement
            server = psutil.Process(await connection.scalar(text("SELECT pg_backend_pid()"))).parent()
        judged, plain = [], []
        for _ in range(ROUNDS):
            judged.append(await time_check(bridge, server))
            with patch.object(OutcomeJudge, "begin", AsyncMock(return_value=None)):
                plain.append(await time_check(bridge, server))
        async with bridge.database.connect() as connection:
            outcomes = await load_figures(connection, bridge.config.trusts, clock.now())
    for figures in outcomes[VPD]:
        print(figures.text)
    if not any(figures.judged for figures in outcomes[VPD]):
        raise SystemExit("nobody was judged")
    print(f"with: {min(judged):.2f} to {max(judged):.2f} s; without: {min(plain):.2f} to {max(plain):.2f} s")
    print(f"median of {ROUNDS}: {median(judged):.2f} s with the outcomes, {median(plain):.2f} s without")
    return median(judged) / median(plain)


def main() -> None:
    """The exit code is 1 if the goal is missed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--people", type=int, default=PEOPLE)
    people = parser.parse_args().people
    clock = FixedClock(datetime.fromisoformat(files.NOW).replace(tzinfo=LONDON))
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        folder.chmod(0o755)  # the server may run as another user
        app, lms = create_totara(folder / "totara.sqlite", clock.now().timestamp)
        with serve_app(app) as url:
            (folder / "lms-token").write_text(TOKEN)
            (folder / CONFIG).write_text(
                yaml.safe_dump({"trusts": [files.build_trust_section(VPD, lms | {"url": url})]})
            )
            files.write_full(folder, VPD, people)
            ratio = asyncio.run(measure(folder, clock))
    is_met = ratio <= MAX_RATIO
    print(f"{people:,} people: ratio {ratio:.2f}  goal: at most {MAX_RATIO:g}  {'met' if is_met else 'MISSED'}")
    raise SystemExit(0 if is_met else 1)


if __name__ == "__main__":
    main()
