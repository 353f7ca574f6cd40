"""Measure how long it takes to catch up on files that arrive during a database or broker outage."""

import time
from collections.abc import Callable
from typing import Any, Final

from bench.national import files
from bench.national.files import Written
from bench.national.proof import prove
from bench.national.servers.watching import until
from bench.national.servers.world import AWAY, Servers, World, world
from bench.national.stages.whole import PATIENCE, all_have, desired, hand_in

ARRIVING: Final = 3
"""Trusts whose full file arrives in each outage."""

FIRST: Final = 901


def run(servers: Servers, records: int, outage: float) -> dict[str, Any]:
    """Process one file as a baseline, then files for three more trusts in each outage of ``outage`` seconds."""
    vpds = [str(FIRST + number) for number in range(1 + 2 * ARRIVING)]
    with world(servers, dict.fromkeys(vpds, AWAY)) as bridge:
        bridge.queues.tap()
        bridge.start()
        people = files.people_for(records)
        written = [files.write_full(bridge.folder / "written", vpd, people) for vpd in vpds]
        start = time.perf_counter()
        hand_in(bridge, written[0])
        undisturbed = records / (_caught_up(bridge, written[:1]) - start)
        told: dict[str, Any] = {"records of a file": written[0].records, "outage seconds": outage}
        told["undisturbed per second"] = round(undisturbed, 1)
        done = 1
        for name, cut in (("database", servers.kill_database), ("broker", lambda: _kill_broker(servers, bridge))):
            arriving = written[done : done + ARRIVING]
            done += ARRIVING
            back = _outage(bridge, arriving, outage, cut)
            drained = _caught_up(bridge, written[:done]) - back
            rate = sum(one.records for one in arriving) / drained
            told[name] = {
                "records": sum(one.records for one in arriving),
                "seconds to drain": round(drained, 2),
                "per second": round(rate, 1),
                "of undisturbed": round(rate / undisturbed, 3),
            }
        told["counted"] = prove(bridge, written, again=True)
    return told


def _outage(bridge: World, arriving: list[Written], seconds: float, cut: Callable[[], Callable[[], None]]) -> float:
    """Kill a server, deliver files and restart it; return the time at which it was back."""
    restart = cut()
    for one in arriving:
        time.sleep(seconds / len(arriving))
        hand_in(bridge, one)
    restart()
    return time.perf_counter()


def _kill_broker(servers: Servers, bridge: World) -> Callable[[], None]:
    servers.broker.kill()

    def restart() -> None:
        servers.broker.restart()
        bridge.queues.reconnect()

    return restart


def _caught_up(bridge: World, written: list[Written]) -> float:
    until("every line accounted for", PATIENCE, lambda: all_have(bridge, written, "complete"), 0.25)
    return until("everything desired", PATIENCE, lambda: desired(bridge, written))
