"""What a bridge costs while nothing comes: all services together, with many trusts that sleep.

Each trust has people, with accounts and training, as what is known of them may be looked at again and again.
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
"""Seconds that the first files may take."""

SETTLING: Final = 90.0
"""Seconds after that which are not measured: each trust's first night, and the last looks at its site."""

RUNNING_CLOCK: Final = {"ESRBRIDGE_NOW": ""}
"""What is done by the minute or the day costs, too."""

_AT_WORK: Final = """
SELECT (SELECT count(*) FROM ingest.files WHERE status = 'complete') < $1
    OR EXISTS (SELECT FROM outbound.accounts WHERE dirty OR seen IS NULL)
    OR EXISTS (SELECT FROM outbound.deliveries WHERE state = 'wanted') AS is_so
"""


def run(servers: Servers, trusts: int, seconds: float) -> dict[str, Any]:
    """Serve so many trusts after their first file; return processor time and statements a second."""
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
    """Return the LMS of each of so many trusts, by VPD."""
    return {str(FIRST + number): FILES for number in range(trusts)}


def bring_people(bridge: World, trusts: int) -> None:
    """Hand in each trust's first file, and wait until all of it is in the LMS."""
    for vpd in sites(trusts):
        hand_in(bridge, files.write_full(bridge.folder / "written", vpd, PEOPLE))
    until("every trust's first file", PATIENCE, lambda: not bridge.ask(_AT_WORK, trusts)[0]["is_so"])


def _frequent(said: list[str], most: int = 40) -> dict[str, int]:
    """Return how often each statement was asked; what differs in nothing but its name for the driver is one."""
    found: dict[str, int] = {}
    for one in said:
        found[one] = found.get(one, 0) + 1
    return dict(sorted(found.items(), key=lambda pair: -pair[1])[:most])
