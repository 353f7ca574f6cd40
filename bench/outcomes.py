"""Measure what judging the outcomes adds to a nightly check, on the Totara simulator.

The judging is timed inside each check, because two checks on a busy machine differ by more than it costs. The time is
the processor time of the bridge and PostgreSQL. The simulator has other threads, and is not counted. Nor is the day's
read of assignments, which is not part of the check.
"""

import argparse
import asyncio
import tempfile
import time
from collections import Counter
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from datetime import datetime
from pathlib import Path
from statistics import median
from typing import Final
from unittest.mock import patch

import psutil
import yaml
from sqlalchemy import text

from bench.national import files
from bench.national.servers.deployment import TOKEN
from bench.reconcile import VPD, create_totara
from esrbridge.embedded import Bridge, open_bridge
from esrbridge.folder import CONFIG
from services.outbound.modes.outcomes import OutcomeJudge
from services.outbound.rules.outcomes.tally import OutcomeTally
from services.outbound.store.outcomes.reports import load_figures
from services.outbound.store.reconciliation import run_store
from shared.common.clock import LONDON, FixedClock
from shared.config import load_config
from shared.db.engine import autocommit
from tests.support.serving import serve_app

PEOPLE: Final = 18_000
ROUNDS: Final = 5
MAX_RATIO: Final = 1.2

_ADD_COMPLETIONS: Final = text("""
INSERT INTO outbound.completions (vpd, person_id, key, revision, file_no, content, state)
SELECT vpd, person_id, key, 1, 0, content || jsonb_build_object('achieved_on', CAST(:day AS date) - place % 730),
    CASE WHEN place % 500 = 0 THEN 'rejected' ELSE 'confirmed' END
FROM (SELECT *, CAST(row_number() OVER () AS integer) AS place FROM outbound.deliveries WHERE kind = 'certification') d
""")
"""Two years of completions that were sent to ESR, of which a few were rejected."""


class Stopwatch:
    """Adds up the processor time of functions, by their names."""

    def __init__(self, backends: Sequence[psutil.Process]) -> None:
        self._backends = dict.fromkeys(backends, 0.0)
        self.seconds: Counter[str] = Counter()

    def read(self) -> float:
        """Return the time used so far by this thread and by PostgreSQL, with its parallel workers that have ended."""
        for process in self._backends:
            with suppress(psutil.NoSuchProcess):
                used = process.cpu_times()
                self._backends[process] = used.user + used.system + used.children_user + used.children_system
        return time.thread_time() + sum(self._backends.values())

    def time_pure(self, function: Callable[..., object]) -> Callable[..., object]:
        def timed(*arguments: object) -> object:
            before = time.thread_time()
            result = function(*arguments)
            self.seconds[function.__name__] += time.thread_time() - before
            return result

        return timed

    def time_with_database(self, function: Callable[..., Awaitable[object]]) -> Callable[..., Awaitable[object]]:
        async def timed(*arguments: object) -> object:
            before = self.read()
            result = await function(*arguments)
            self.seconds[function.__name__] += self.read() - before
            return result

        return timed


async def time_check(bridge: Bridge, server: psutil.Process) -> float:
    """Return the cost of one reconciliation, divided by that of everything in it but the outcomes."""
    async with bridge.database.begin() as connection:
        await run_store.request(connection, VPD, bridge.clock.now())
    (check,) = (job for job in bridge.components["outbound"].tasks if job.name == "check-lms")
    watch = Stopwatch([server, *server.children()])
    with (
        patch.object(OutcomeJudge, "begin", watch.time_with_database(OutcomeJudge.begin)),
        patch.object(OutcomeTally, "add", watch.time_pure(OutcomeTally.add)),
        patch.object(OutcomeJudge, "finish", watch.time_with_database(OutcomeJudge.finish)),
    ):
        before = watch.read()
        while await check.run():
            pass
        whole = watch.read() - before
    parts = ", ".join(f"{name} {seconds:.2f}" for name, seconds in watch.seconds.items())
    print(f"check {whole:.2f} s, of which the outcomes' {parts}")
    return whole / (whole - watch.seconds.total())


async def measure(folder: Path, clock: FixedClock) -> float:
    """Load the trust, print the figures, and return the ratio."""
    async with open_bridge(load_config(folder / CONFIG), folder, clock, counts_events=False) as bridge:
        await bridge.until_idle()
        async with autocommit(bridge.database) as connection:
            await connection.execute(_ADD_COMPLETIONS, {"day": clock.today()})
            await connection.execute(text("VACUUM ANALYZE"))  # or it would run during a measurement
            server = psutil.Process(await connection.scalar(text("SELECT pg_backend_pid()"))).parent()
        ratios = [await time_check(bridge, server) for _ in range(ROUNDS)]
        async with bridge.database.connect() as connection:
            outcomes = await load_figures(connection, bridge.config.trusts, clock.now())
    for figures in outcomes[VPD]:
        print(figures.text)
    if not any(figures.judged for figures in outcomes[VPD]):
        raise SystemExit("nobody was judged")
    return median(ratios)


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
