"""Compare an almost unchanged full file with the first one: the cost of a trust's monthly full file."""

import time
from typing import Any, Final

from bench.national import files
from bench.national.files import GeneratedFile
from bench.national.servers.database import execute
from bench.national.servers.deployment import UNREACHABLE_LMS, Deployment, Servers, deploy_bridge
from bench.national.servers.monitoring import monitor_processes, wait_until
from bench.national.stages.whole import TIMEOUT_SECONDS, VPD, deliver_file, is_desired_state_complete
from shared.accounting import Fate

_OUTCOMES_QUERY: Final = "SELECT fates FROM ingest.files WHERE vpd = $1 AND name = $2 AND status = 'complete'"


def run(servers: Servers, records: int) -> dict[str, Any]:
    """Process a full file, then a second in which one record in a hundred differs."""
    people = files.count_people_for(records)
    with deploy_bridge(servers, {VPD: UNREACHABLE_LMS}) as bridge:
        bridge.start()
        written = [files.write_full(bridge.folder / "written", VPD, people, number) for number in (1, 2)]
        pids = {name: process.pid for name, process in bridge.processes.items()} | servers.pids()
        seconds, cpu = [], []
        for file in written:
            with monitor_processes(pids) as usage:
                start = time.perf_counter()
                deliver_file(bridge, file)
                wait_until(
                    "every line accounted for", TIMEOUT_SECONDS, lambda file=file: bool(_count_outcomes(bridge, file))
                )
                seconds.append(
                    wait_until(
                        "everything desired", TIMEOUT_SECONDS, lambda: is_desired_state_complete(bridge, written[:1])
                    )
                    - start
                )
            cpu.append(usage.cpu)
            # PostgreSQL vacuums after this many new rows. In production it has weeks between full files.
            execute(servers.url(bridge.name), "VACUUM ANALYZE")
        outcomes = _count_outcomes(bridge, written[1])
        changed = -(-people // files.CHANGED_ONE_IN) * files.RECORDS_PER_PERSON
        if (outcomes[Fate.APPLIED], outcomes[Fate.UNCHANGED]) != (changed, written[1].records - changed):
            raise SystemExit(f"{changed} records should be new, the others unchanged: {outcomes}")
    return {
        "records": written[1].records,
        "seconds": [round(duration, 3) for duration in seconds],
        "times as fast": round(seconds[0] / seconds[1], 2),
        "cpu seconds": cpu,
        "times less cpu": round(sum(cpu[0].values()) / sum(cpu[1].values()), 2),
    }


def _count_outcomes(bridge: Deployment, file: GeneratedFile) -> dict[int, int]:
    """Return the number of lines with each outcome; empty until the file is complete."""
    rows = bridge.query(
        f"SELECT key, value FROM ({_OUTCOMES_QUERY}) f, jsonb_each_text(f.fates)", file.vpd, file.path.name
    )
    return {int(key): int(value) for key, value in rows}
