"""Measure the cost of an idle bridge: all services together, with many trusts that send nothing.

Each trust has people with accounts and training, because stored data might be scanned repeatedly.
"""

import time
from typing import Any, Final

from bench.national import files
from bench.national.servers.database import execute
from bench.national.servers.watching import until, watching
from bench.national.servers.world import FILES, Servers, World, world
from bench.national.stages.whole import hand_in

FIRST: Final = 101
PEOPLE: Final = 10
PATIENCE: Final = 1800.0
"""Time allowed for the first files."""

SETTLING: Final = 90.0
"""Unmeasured time after loading, for each trust's first scheduled tasks and last LMS polls."""

RUNNING_CLOCK: Final = {"ESRBRIDGE_NOW": ""}
"""Use the real clock, so that minutely and daily tasks are included in the cost."""

_AT_WORK: Final = """
SELECT (SELECT count(*) FROM ingest.files WHERE status = 'complete') < $1
    OR EXISTS (SELECT FROM outbound.accounts WHERE dirty OR seen IS NULL)
    OR EXISTS (SELECT FROM outbound.deliveries WHERE state = 'wanted') AS is_so
"""


def run(servers: Servers, trusts: int, seconds: float) -> dict[str, Any]:
    """Leave the trusts idle after their first file; return CPU use and statements per second."""
    with world(servers, sites(trusts)) as bridge:
        execute(servers.database.url, f"ALTER DATABASE {bridge.name} SET log_statement = 'all'")
        bridge.start(settings=RUNNING_CLOCK)
        bring_people(bridge, trusts)
        time.sleep(SETTLING)
        pids = {name: process.pid for name, process in bridge.processes.items()} | servers.pids()
        with watching(pids) as watch:
            before, start = len(servers.statements()), time.monotonic()
            time.sleep(seconds)
            said, lasted = servers.statements()[before:], time.monotonic() - start
    used = {name: round(one / lasted, 4) for name, one in watch.cpu.items()}
    return {
        "trusts": trusts,
        "cores": used,
        "cores of the services": round(sum(one for name, one in used.items() if name not in servers.pids()), 4),
        "statements per second": round(len(said) / lasted, 1),
        "most frequent": _frequent(said),
    }


def sites(trusts: int) -> dict[str, dict[str, str]]:
    """Return the LMS settings of each trust, by VPD."""
    return {str(FIRST + number): FILES for number in range(trusts)}


def bring_people(bridge: World, trusts: int) -> None:
    """Deliver each trust's first file and wait until all of it is in the LMS."""
    for vpd in sites(trusts):
        hand_in(bridge, files.write_full(bridge.folder / "written", vpd, PEOPLE))
    until("every trust's first file", PATIENCE, lambda: not bridge.ask(_AT_WORK, trusts)[0]["is_so"])


def _frequent(said: list[str], most: int = 40) -> dict[str, int]:
    """Count the most frequent statements, ignoring the driver's prepared-statement names."""
    found: dict[str, int] = {}
    for one in said:
        found[one] = found.get(one, 0) + 1
    return dict(sorted(found.items(), key=lambda pair: -pair[1])[:most])
