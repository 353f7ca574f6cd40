"""Measure the cost of an idle bridge: all services together, with many trusts that send nothing.

Each trust has people with accounts and training, because stored data might be scanned repeatedly.
"""

import time
from collections.abc import Collection
from typing import Any, Final

from bench.national import files
from bench.national.servers.database import execute
from bench.national.servers.deployment import FILES_LMS, Deployment, Servers, deploy_bridge
from bench.national.servers.monitoring import monitor_processes, wait_until
from bench.national.stages.whole import deliver_file

FIRST_VPD: Final = 101
PEOPLE: Final = 10
TIMEOUT_SECONDS: Final = 1800.0
"""Time allowed for the first files."""

WARM_UP_SECONDS: Final = 90.0
"""Unmeasured time after loading, for each trust's first scheduled tasks and last LMS polls."""

RUNNING_CLOCK: Final = {"ESRBRIDGE_NOW": ""}
"""Use the real clock, so that minutely and daily tasks are included in the cost."""

_IS_BUSY_QUERY: Final = """
SELECT (SELECT count(*) FROM ingest.files WHERE status = 'complete') < $1
    OR EXISTS (SELECT FROM outbound.accounts WHERE dirty OR seen IS NULL)
    OR EXISTS (SELECT FROM outbound.deliveries WHERE state = 'wanted') AS is_so
"""

_COUNT_CONNECTIONS: Final = """
SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND application_name LIKE 'esrbridge-%'
"""


def run(servers: Servers, trusts: int, seconds: float) -> dict[str, Any]:
    """Leave the trusts idle after their first file; return CPU use and statements per second."""
    with deploy_bridge(servers, build_lms_settings(trusts)) as bridge:
        execute(servers.database.url, f"ALTER DATABASE {bridge.name} SET log_statement = 'all'")
        bridge.start(settings=RUNNING_CLOCK)
        load_people(bridge, build_lms_settings(trusts))
        time.sleep(WARM_UP_SECONDS)
        return {"trusts": trusts} | measure_idle_cost(bridge, seconds)


def measure_idle_cost(bridge: Deployment, seconds: float) -> dict[str, Any]:
    """Return what the running services use in this time. Their statements must be logged."""
    servers = bridge.servers
    pids = {name: process.pid for name, process in bridge.processes.items()} | servers.pids()
    with monitor_processes(pids) as usage:
        before, start = len(servers.read_statements()), time.monotonic()
        time.sleep(seconds)
        statements, elapsed = servers.read_statements()[before:], time.monotonic() - start
    used = {name: round(cpu / elapsed, 4) for name, cpu in usage.cpu.items()}
    return {
        "cores": used,
        "cores of the services": round(sum(cpu for name, cpu in used.items() if name not in servers.pids()), 4),
        "statements per second": round(len(statements) / elapsed, 2),
        "connections": bridge.db.fetch_value(_COUNT_CONNECTIONS),
        "most frequent": _count_most_frequent(statements),
    }


def build_lms_settings(trusts: int) -> dict[str, dict[str, str]]:
    """Return the LMS settings of each trust, by VPD."""
    return {str(FIRST_VPD + number): FILES_LMS for number in range(trusts)}


def load_people(bridge: Deployment, vpds: Collection[str]) -> None:
    """Deliver each trust's first file and wait until all of it is in the LMS."""
    for vpd in vpds:
        deliver_file(bridge, files.write_full(bridge.folder / "written", vpd, PEOPLE))
    wait_until(
        "every trust's first file", TIMEOUT_SECONDS, lambda: not bridge.query(_IS_BUSY_QUERY, len(vpds))[0]["is_so"]
    )


def _count_most_frequent(statements: list[str], limit: int = 40) -> dict[str, int]:
    """Count the most frequent statements, ignoring the driver's prepared-statement names."""
    counts: dict[str, int] = {}
    for statement in statements:
        counts[statement] = counts.get(statement, 0) + 1
    return dict(sorted(counts.items(), key=lambda pair: -pair[1])[:limit])
