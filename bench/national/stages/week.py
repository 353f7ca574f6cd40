"""Check that memory stays flat over an idle week, simulated by polling many times faster.

A leak per poll depends on the number of polls, not on the time between them. The equivalent number of days comes from
the database's transaction rate relative to the normal rate. Calendar-driven work is covered by ``nights``.
"""

import time
from collections.abc import Iterator
from typing import Any, Final

from bench.national.goals import WEEK
from bench.national.servers.world import SCAN_SECONDS, Servers, World, world
from bench.national.stages.hasty import HASTE
from bench.national.stages.idle import RUNNING_CLOCK, bring_people, sites

TRUSTS: Final = 1
SETTLING: Final = 60.0
"""Time for a service to finish loading everything that it loads only once."""

USUAL: Final = 60.0
"""How long the normal transaction rate is measured for."""

PART: Final = 60.0
"""Time between two memory readings."""

DAY: Final = 86_400
_TRANSACTIONS: Final = "SELECT xact_commit FROM pg_stat_database WHERE datname = current_database()"


def run(servers: Servers, seconds: float) -> Iterator[dict[str, Any]]:
    """Run idle services accelerated for a simulated week or ``seconds``; yield their memory over the days.

    The run takes hours, so partial results are yielded after each reading.
    """
    with world(servers, sites(TRUSTS)) as bridge:
        bridge.start(settings=RUNNING_CLOCK)
        bring_people(bridge, TRUSTS)
        time.sleep(SETTLING)
        usual = _rate(bridge, USUAL)
        bridge.stop()
        hasty = RUNNING_CLOCK | {"ESRBRIDGE_SCAN_SECONDS": str(SCAN_SECONDS / HASTE)}
        bridge.start(module="bench.national.stages.hasty", settings=hasty)
        time.sleep(SETTLING)
        sizes, days, end = [bridge.sizes()], [0.0], time.monotonic() + seconds
        while days[-1] < WEEK and (part := min(PART, end - time.monotonic())) > 0:
            days.append(days[-1] + _rate(bridge, part) / usual * part / DAY)
            sizes.append(bridge.sizes())
            yield {
                "days": round(days[-1], 2),
                "read on day": [round(day, 3) for day in days],
                "MiB": {name: [one[name] for one in sizes] for name in sizes[0]},
            }


def _rate(bridge: World, seconds: float) -> float:
    """Return the transactions per second, measured over ``seconds``."""
    before, since = bridge.asker.value(_TRANSACTIONS), time.monotonic()
    time.sleep(seconds)
    return float((bridge.asker.value(_TRANSACTIONS) - before) / (time.monotonic() - since))
