"""Benchmark the embedded loop: records per second from a full file to the desired state in outbound."""

import asyncio
import tempfile
import time
from datetime import date, datetime
from pathlib import Path

from esrbridge.embedded import open_bridge
from esrbridge.reports.report import collect_report
from esrbridge.simulation import write_simulation
from shared.common.clock import FixedClock
from shared.config import load_config

PEOPLE = 2_000


async def run(folder: Path) -> None:
    write_simulation(folder, trusts=1, people=PEOPLE, days=0, seed=1, start=date(2026, 3, 2))
    config = load_config(folder / "bridge.yaml")
    async with open_bridge(config, folder, FixedClock(datetime.fromisoformat("2026-03-02T06:00"))) as bridge:
        start = time.perf_counter()
        await bridge.until_idle()
        elapsed = time.perf_counter() - start
        report = await collect_report(bridge)
    (file,) = report["trusts"]["901"]["files"]
    if sum(file["accounted"].values()) != file["records"]:
        raise SystemExit("some records of the file are not accounted for")
    print(
        f"{file['records']:,} records in {elapsed:.1f} s: {file['records'] / elapsed:,.0f} records/s, all accounted for"
    )


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        asyncio.run(run(Path(folder)))


if __name__ == "__main__":
    main()
