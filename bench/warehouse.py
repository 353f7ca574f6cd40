"""``python -m bench.warehouse``: what the tables add to a large trust's night, in time and in storage.

It runs the demo's trust in a folder, where learners and ESR have an ordinary day before each night. Times are elapsed,
so they include PostgreSQL's, and the night's leaves out the simulators' own days.
"""

import argparse
import asyncio
import io
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import Any, Final

from rich.console import Console
from sqlalchemy import text

from bench.quiet_night.__main__ import watch_memory
from esrbridge.demo.run import run_demo
from esrbridge.demo.scenario import Scenario
from esrbridge.demo_folder import THIRD_DAY, read_day
from esrbridge.embedded import Bridge
from esrbridge.once import with_bridge
from services.console.warehouse.maker import TableMaker
from shared.platform.service.runtime import freeze_loaded_code

PEOPLE: Final = 18_000
MAX_SECONDS: Final = 5.0
MAX_MB: Final = 5.0

_SIZE: Final = text("""
SELECT sum(pg_total_relation_size(name)) / 1e6
FROM unnest(ARRAY['console.table_sets', 'console.table_rows', 'console.feed', 'competency.month_rows']) AS name
""")
"""With indexes, and with the dead rows that no vacuum has freed yet."""

_seconds: Counter[str] = Counter()


@dataclass(frozen=True, slots=True)
class Night:
    """The time of the tables and of all else, and how much the tables grew."""

    tables: float
    rest: float
    megabytes: float


def _time(owner: type, name: str) -> None:
    method: Callable[..., Awaitable[Any]] = getattr(owner, name)

    async def timed(*arguments: object, **options: object) -> object:
        began = time.perf_counter()
        try:
            return await method(*arguments, **options)
        finally:
            _seconds[name] += time.perf_counter() - began

    setattr(owner, name, timed)


async def _read_megabytes(bridge: Bridge) -> float:
    async with bridge.database.connect() as connection:
        return float(await connection.scalar(_SIZE))


async def run_nights(folder: Path, people: int, seed: int, count: int) -> list[Night]:
    """Return the cost of some nights. The bridge stays open, as services do, and the night before warms it up."""
    screen = Console(file=io.StringIO())
    if read_day(folder) is None:
        await run_demo(folder, people, seed, screen)
        print(f"The first three nights: tables {_seconds['run']:.0f} s", flush=True)
    scenario = Scenario(folder, people, seed, screen)
    nights = []

    async def run(bridge: Bridge) -> dict[str, Any]:
        for _ in range(1 + count):
            day = (read_day(folder) or THIRD_DAY) + timedelta(days=1)
            before = await _read_megabytes(bridge)
            _seconds.clear()
            freeze_loaded_code()
            await scenario.run_until(bridge, day)
            tables, size = _seconds["run"], await _read_megabytes(bridge)
            night = Night(tables, _seconds["until_idle"] - tables, size - before)
            print(f"{day}: tables {tables:.1f} s, {night.megabytes:.1f} of {size:.0f} MB; all else {night.rest:.0f} s")
            nights.append(night)
        return {}

    await with_bridge(folder, scenario.clock, run)
    return nights[1:]


def measure_fetch(folder: Path) -> None:
    """Print what it takes to fetch the last set, beside a command that only lists the sets."""
    command = [Path(sys.executable).with_name("esrbridge"), "reports", "tables"]
    with TemporaryDirectory() as place:
        for action, *options in (["list"], ["fetch", "--reveal", "--output", place]):
            began = time.perf_counter()
            with subprocess.Popen([*command, action, folder, *options], stdout=subprocess.DEVNULL) as process:
                peak_mib = watch_memory(process)
            if process.returncode:
                raise SystemExit(f"{action} failed")
            print(f"{action}: {time.perf_counter() - began:.1f} s, {peak_mib} MiB")
        print(f"The files have {sum(path.stat().st_size for path in Path(place).iterdir()) / 1e6:.0f} MB")


def main() -> None:
    """Print the figures. The exit code is 1 if a goal is missed."""
    parser = argparse.ArgumentParser(prog="python -m bench.warehouse", description=__doc__)
    parser.add_argument("--people", type=int, default=PEOPLE)
    parser.add_argument("--nights", type=int, default=3, help="measured nights (%(default)s)")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--folder", type=Path, help="keep the trust here, or go on with the one that is")
    options = parser.parse_args()
    _time(TableMaker, "run")
    _time(Bridge, "until_idle")
    with TemporaryDirectory() as place:
        Path(place).chmod(0o755)  # the server may run as another user
        folder = options.folder or Path(place, "trust")
        nights = asyncio.run(run_nights(folder, options.people, options.seed, options.nights))
        measure_fetch(folder)
    seconds, megabytes = median(night.tables for night in nights), median(night.megabytes for night in nights)
    share = median(night.tables / night.rest for night in nights)
    print(f"The tables take {seconds:.1f} s, {share:.2f} of the rest of the night. Goal: at most {MAX_SECONDS} s")
    print(f"They grow by {megabytes:.1f} MB a day. Goal: at most {MAX_MB}")
    raise SystemExit(0 if seconds <= MAX_SECONDS and megabytes <= MAX_MB else 1)


if __name__ == "__main__":
    main()
