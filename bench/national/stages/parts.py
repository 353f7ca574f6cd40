"""Measure the two halves separately: file to broker, and broker to committed state and events."""

import statistics
import time
from typing import Any, Final

from bench.national import files
from bench.national.servers.deployment import UNREACHABLE_LMS, Deployment, Servers, deploy_bridge
from bench.national.servers.monitoring import monitor_processes, wait_until
from bench.national.stages.limits import raw_publish
from bench.national.stages.whole import deliver_file

FIRST_VPD: Final = 901
QUEUES: Final = ("people.records", "competency.records")
MAX_RECORDS: Final = 200_000
"""Maximum records per round: a bridge queue holds no more messages than this and then rejects publishes."""

FAST_POLLING: Final = {"ESRBRIDGE_SCAN_SECONDS": "0.1"}
"""Poll the inbox often, so that the measurement is of the work and not of the wait."""

TIMEOUT_SECONDS: Final = 3600.0


def run(servers: Servers, records: int, rounds: int) -> tuple[dict[str, Any], dict[str, Any]]:
    """Measure file to broker ``rounds`` times, alternating with raw frames, then drain the last round."""
    people = files.count_people_for(min(records, MAX_RECORDS))
    vpds = [str(FIRST_VPD + number) for number in range(rounds)]
    with deploy_bridge(servers, dict.fromkeys(vpds, UNREACHABLE_LMS)) as bridge:
        bridge.start("people", "competency")  # they declare the queues
        bridge.stop()
        bridge.start("ingest", module="bench.national.stages.unbounded", settings=FAST_POLLING)
        ours, raw, checked = [], [], []
        for vpd in vpds:
            bridge.queues.purge(*QUEUES)
            file = files.write_full(bridge.folder / "written", vpd, people)
            raw.append(raw_publish(servers.broker.url, file.records))
            start = time.perf_counter()
            deliver_file(bridge, file)
            ready = wait_until(
                "the file checked",
                TIMEOUT_SECONDS,
                lambda vpd=vpd: _has_status(bridge, vpd, "splitting", "split"),
                0.02,
            )
            end = wait_until("the file split", TIMEOUT_SECONDS, lambda vpd=vpd: _has_status(bridge, vpd, "split"), 0.02)
            ours.append(file.records / (end - start))
            checked.append(ready - start)
        bridge.stop()
        drained = _drain(bridge, servers, file)
    to_broker = {
        "records": file.records,
        "per second": round(statistics.median(ours), 1),
        "seconds until checked": round(statistics.median(checked), 3),
        "raw per second": round(statistics.median(raw), 1),
        "of raw": round(statistics.median(rate / limit for rate, limit in zip(ours, raw, strict=True)), 3),
        "rounds": {"ours": ours, "raw": raw},
    }
    return to_broker, drained


def _has_status(bridge: Deployment, vpd: str, *statuses: str) -> bool:
    rows = bridge.query("SELECT status, code FROM ingest.files WHERE vpd = $1", vpd)
    if rows and rows[0]["code"]:
        raise SystemExit(f"the file was not admitted: {rows[0]['code']}")
    return bool(rows) and rows[0]["status"] in statuses


def _drain(bridge: Deployment, servers: Servers, file: files.GeneratedFile) -> dict[str, Any]:
    """Start people and competency on full queues; time from the first message taken to the last thing committed."""
    full = sum(map(bridge.queues.depth, QUEUES))
    bridge.queues.purge("outbound.events")
    bridge.start("people", "competency", wait=False)
    pids = {name: process.pid for name, process in bridge.processes.items()} | servers.pids()
    with monitor_processes(pids) as usage:
        start = wait_until(
            "the first message taken", TIMEOUT_SECONDS, lambda: sum(map(bridge.queues.depth, QUEUES)) < full, 0.02
        )
        end = wait_until("queues drained", TIMEOUT_SECONDS, lambda: _is_drained(bridge, file))
    return {
        "records": file.records,
        "seconds": round(end - start, 3),
        "per second": round(file.records / (end - start), 1),
        "cpu seconds": usage.cpu,
        "peak MiB": usage.peaks(),
    }


def _is_drained(bridge: Deployment, file: files.GeneratedFile) -> bool:
    if any(bridge.queues.depth(queue) for queue in (*QUEUES, "competency.events")):
        return False
    (row,) = bridge.query(
        "SELECT (SELECT count(*) FROM people.people WHERE vpd = $1 AND state = 'employee') AS people, "
        "(SELECT count(*) FROM competency.decisions"
        " WHERE vpd = $1 AND verdict IN ('certification', 'evidence')) AS told, "
        # Later rows are published bundles, whose receipts cannot come because outbound is not running.
        "(SELECT count(*) FROM people.outbox WHERE written_at <= now()) + "
        "(SELECT count(*) FROM competency.outbox WHERE written_at <= now()) AS unpublished",
        file.vpd,
    )
    expected_decisions = file.certifications + file.evidence
    return bool(row["people"] == file.people and row["told"] == expected_decisions and not row["unpublished"])
