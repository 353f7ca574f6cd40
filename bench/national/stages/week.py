"""Whether services keep their size over a week in which nothing comes: they look for work many times as often.

What a look leaves behind shows by their number, whatever time lies between two. How many days they stand for is told by
the transactions of the database, against those of the usual pace. The calendar is the matter of ``nights``.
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
"""Seconds until everything has been loaded that a service loads once."""

USUAL: Final = 60.0
"""Seconds for which the usual pace is measured."""

PART: Final = 60.0
"""Seconds between two readings of the sizes."""

DAY: Final = 86_400
_TRANSACTIONS: Final = "SELECT xact_commit FROM pg_stat_database WHERE datname = current_database()"


def run(servers: Servers, seconds: float) -> Iterator[dict[str, Any]]:
    """Let services rest in haste for a week, or until the seconds are up; give the size of each over the days.

    What is known so far is given after each part: it takes hours.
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
    """Return the transactions a second in so many seconds."""
    before, since = bridge.asker.value(_TRANSACTIONS), time.monotonic()
    time.sleep(seconds)
    return float((bridge.asker.value(_TRANSACTIONS) - before) / (time.monotonic() - since))
