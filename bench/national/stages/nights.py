"""Check that memory stays flat over idle days in which every trust's scheduled tasks run.

The clock advances an hour at a time, once everything due is done. The polling that would fill those hours is covered by
the ``week`` stage.
"""

import time
from collections.abc import Iterator
from datetime import datetime, timedelta
from functools import partial
from typing import Any, Final

from bench.national import files
from bench.national.servers.deployment import SCAN_SECONDS, Deployment, Servers, deploy_bridge
from bench.national.servers.monitoring import monitor_processes, wait_until
from bench.national.stages import clocked, idle
from shared.common.clock import LONDON

_STEPS: Final = " UNION ALL ".join(
    f"SELECT state, due_at FROM {service}.nights"
    for service in ("ingest", "people", "competency", "outbound", "confirmations")
)
_DONE: Final = f"SELECT count(*) FROM ({_STEPS}) steps WHERE state = 'done'"
_ALL_DONE: Final = f"""
SELECT NOT EXISTS (SELECT FROM ({_STEPS}) steps WHERE state <> 'done' AND due_at <= $1)
   AND NOT EXISTS (SELECT FROM outbound.sites WHERE looked_on IS DISTINCT FROM $2)
"""


def run(servers: Servers, trusts: int, days: int) -> Iterator[dict[str, Any]]:
    """Simulate ``days`` days after a warm-up day that loads everything; yield the results after each."""
    first = datetime.fromisoformat(files.NOW).replace(tzinfo=LONDON)
    with deploy_bridge(servers, idle.build_lms_settings(trusts)) as bridge:
        clocked.set_clock(bridge.folder, first)
        bridge.start(module=clocked.__name__, settings=idle.RUNNING_CLOCK)
        idle.load_people(bridge, idle.build_lms_settings(trusts))
        _simulate_day(bridge, first)
        sizes, before, cpu = [bridge.read_memory_mib()], bridge.db.fetch_value(_DONE), []
        for day in range(1, days + 1):
            with monitor_processes({name: process.pid for name, process in bridge.processes.items()}) as usage:
                _simulate_day(bridge, first + timedelta(days=day))
            cpu.append(round(sum(usage.cpu.values()), 1))
            sizes.append(bridge.read_memory_mib())
            yield {
                "trusts": trusts,
                "days": day,
                "steps": bridge.db.fetch_value(_DONE) - before,
                "cpu seconds": cpu,
                "MiB": {name: [reading[name] for reading in sizes] for name in sizes[0]},
            }


def _simulate_day(bridge: Deployment, since: datetime) -> None:
    """Simulate one day. A step that fails or is skipped ends the run."""
    for hour in range(1, 25):
        now = since + timedelta(hours=hour)
        clocked.set_clock(bridge.folder, now)
        time.sleep(SCAN_SECONDS)  # let tasks outside the scheduler see this hour too
        all_done = partial(bridge.db.fetch_value, _ALL_DONE, now, now.date())
        wait_until(f"what is due by {now:%A %H:%M}", idle.TIMEOUT_SECONDS, all_done, interval=1)
