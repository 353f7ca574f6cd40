"""Check that memory stays flat over an idle week, simulated by polling many times faster.

A leak per poll depends on the number of polls, not on the time between them. The equivalent number of days comes from
the database's transaction rate relative to the normal rate. Calendar-driven work is covered by ``nights``.
"""

import time
from collections.abc import Iterator
from typing import Any, Final

from bench.national.goals import WEEK_DAYS
from bench.national.servers.deployment import SCAN_SECONDS, Deployment, Servers, deploy_bridge
from bench.national.stages.hasty import SPEEDUP
from bench.national.stages.idle import RUNNING_CLOCK, build_lms_settings, load_people

TRUSTS: Final = 1
WARM_UP_SECONDS: Final = 60.0
"""Time for a service to finish loading everything that it loads only once."""

BASELINE_SECONDS: Final = 60.0
"""How long the normal transaction rate is measured for."""

READING_SECONDS: Final = 60.0
"""Time between two memory readings."""

SECONDS_PER_DAY: Final = 86_400
_TRANSACTIONS: Final = "SELECT xact_commit FROM pg_stat_database WHERE datname = current_database()"


def run(servers: Servers, seconds: float) -> Iterator[dict[str, Any]]:
    """Run idle services accelerated for a simulated week or ``seconds``; yield their memory over the days.

    The run takes hours, so partial results are yielded after each reading.
    """
    with deploy_bridge(servers, build_lms_settings(TRUSTS)) as bridge:
        bridge.start(settings=RUNNING_CLOCK)
        load_people(bridge, build_lms_settings(TRUSTS))
        time.sleep(WARM_UP_SECONDS)
        baseline = _measure_transaction_rate(bridge, BASELINE_SECONDS)
        bridge.stop()
        accelerated = RUNNING_CLOCK | {"ESRBRIDGE_SCAN_SECONDS": str(SCAN_SECONDS / SPEEDUP)}
        bridge.start(module="bench.national.stages.hasty", settings=accelerated)
        time.sleep(WARM_UP_SECONDS)
        sizes, days, end = [bridge.read_memory_mib()], [0.0], time.monotonic() + seconds
        while days[-1] < WEEK_DAYS and (interval := min(READING_SECONDS, end - time.monotonic())) > 0:
            days.append(days[-1] + _measure_transaction_rate(bridge, interval) / baseline * interval / SECONDS_PER_DAY)
            sizes.append(bridge.read_memory_mib())
            yield {
                "days": round(days[-1], 2),
                "read on day": [round(day, 3) for day in days],
                "MiB": {name: [reading[name] for reading in sizes] for name in sizes[0]},
            }


def _measure_transaction_rate(bridge: Deployment, seconds: float) -> float:
    """Return the transactions per second, measured over ``seconds``."""
    before, since = bridge.db.fetch_value(_TRANSACTIONS), time.monotonic()
    time.sleep(seconds)
    return float((bridge.db.fetch_value(_TRANSACTIONS) - before) / (time.monotonic() - since))
