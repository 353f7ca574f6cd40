"""Measure how long it takes to catch up on files that arrive during a database or broker outage."""

import time
from collections.abc import Callable
from typing import Any, Final

from bench.national import files
from bench.national.files import GeneratedFile
from bench.national.servers.deployment import UNREACHABLE_LMS, Deployment, Servers, deploy_bridge
from bench.national.servers.monitoring import wait_until
from bench.national.stages.whole import TIMEOUT_SECONDS, all_have_status, deliver_file, is_desired_state_complete
from bench.national.verification import verify_run

TRUSTS_PER_OUTAGE: Final = 3
"""Trusts whose full file arrives in each outage."""

FIRST_VPD: Final = 901


def run(servers: Servers, records: int, outage: float) -> dict[str, Any]:
    """Process one file as a baseline, then files for three more trusts in each outage of ``outage`` seconds."""
    vpds = [str(FIRST_VPD + number) for number in range(1 + 2 * TRUSTS_PER_OUTAGE)]
    with deploy_bridge(servers, dict.fromkeys(vpds, UNREACHABLE_LMS)) as bridge:
        bridge.queues.start_tap()
        bridge.start()
        people = files.count_people_for(records)
        written = [files.write_full(bridge.folder / "written", vpd, people) for vpd in vpds]
        start = time.perf_counter()
        deliver_file(bridge, written[0])
        undisturbed = records / (_wait_until_caught_up(bridge, written[:1]) - start)
        figures: dict[str, Any] = {"records of a file": written[0].records, "outage seconds": outage}
        figures["undisturbed per second"] = round(undisturbed, 1)
        done = 1
        for name, kill in (("database", servers.kill_database), ("broker", lambda: _kill_broker(servers, bridge))):
            arriving = written[done : done + TRUSTS_PER_OUTAGE]
            done += TRUSTS_PER_OUTAGE
            restarted_at = _simulate_outage(bridge, arriving, outage, kill)
            drained = _wait_until_caught_up(bridge, written[:done]) - restarted_at
            rate = sum(file.records for file in arriving) / drained
            figures[name] = {
                "records": sum(file.records for file in arriving),
                "seconds to drain": round(drained, 2),
                "per second": round(rate, 1),
                "of undisturbed": round(rate / undisturbed, 3),
            }
        figures["counted"] = verify_run(bridge, written, allow_duplicates=True)
    return figures


def _simulate_outage(
    bridge: Deployment, arriving: list[GeneratedFile], seconds: float, kill: Callable[[], Callable[[], None]]
) -> float:
    """Kill a server, deliver files and restart it; return the time at which it was back."""
    restart = kill()
    for file in arriving:
        time.sleep(seconds / len(arriving))
        deliver_file(bridge, file)
    restart()
    return time.perf_counter()


def _kill_broker(servers: Servers, bridge: Deployment) -> Callable[[], None]:
    servers.broker.kill()

    def restart() -> None:
        servers.broker.restart()
        bridge.queues.reconnect()

    return restart


def _wait_until_caught_up(bridge: Deployment, written: list[GeneratedFile]) -> float:
    wait_until("every line accounted for", TIMEOUT_SECONDS, lambda: all_have_status(bridge, written, "complete"), 0.25)
    return wait_until("everything desired", TIMEOUT_SECONDS, lambda: is_desired_state_complete(bridge, written))
