"""The end-to-end stage: from full files to the desired state in outbound, with every line accounted for."""

import shutil
import time
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from bench.national import files
from bench.national.files import GeneratedFile
from bench.national.servers.deployment import UNREACHABLE_LMS, Deployment, Servers, deploy_bridge
from bench.national.servers.monitoring import monitor_processes, wait_until
from bench.national.servers.profiling import profile_processes
from bench.national.verification import verify_run

VPD: Final = "901"
TIMEOUT_SECONDS: Final = 4 * 3600.0


def run(
    servers: Servers,
    records: int,
    *,
    trusts: int = 1,
    replicas: Mapping[str, int] | None = None,
    tapped: bool = True,
    profiles: Path | None = None,
) -> dict[str, Any]:
    """Process full files totalling ``records`` records; return rate, memory, CPU and verification counts."""
    vpds = [str(int(VPD) + index) for index in range(trusts)]
    with deploy_bridge(servers, dict.fromkeys(vpds, UNREACHABLE_LMS)) as bridge:
        if tapped:
            bridge.queues.start_tap()
        bridge.start(replicas=replicas)
        people = files.count_people_for(records // trusts)
        staging = bridge.folder / "written"
        written = [files.write_full(staging, vpd, people) for vpd in vpds]
        pids = {name: process.pid for name, process in bridge.processes.items()} | servers.pids()
        with monitor_processes(pids) as usage, profile_processes(pids, profiles):
            start = time.perf_counter()
            for file in written:
                deliver_file(bridge, file)
            split = wait_until(
                "everything split", TIMEOUT_SECONDS, lambda: all_have_status(bridge, written, "split", "complete")
            )
            complete = wait_until(
                "every line accounted for", TIMEOUT_SECONDS, lambda: all_have_status(bridge, written, "complete")
            )
            end = wait_until("everything desired", TIMEOUT_SECONDS, lambda: is_desired_state_complete(bridge, written))
        counts = verify_run(bridge, written, tapped=tapped)
        shutil.rmtree(staging)
    total = sum(file.records for file in written)
    return {
        "records": total,
        "seconds": round(end - start, 3),
        "seconds until split": round(split - start, 3),
        "seconds until complete": round(complete - start, 3),
        "per second": round(total / (end - start), 1),
        "trusts": trusts,
        "replicas": dict(replicas or {}),
        "tapped": tapped,
        "cpu seconds": usage.cpu,
        "peak MiB": usage.peaks(),
        "growth MiB": usage.growth(),
        "memory": {
            name: _downsample(samples) for name, samples in usage.memory.items() if name not in ("postgres", "rabbitmq")
        },
        "counted": counts,
    }


def deliver_file(bridge: Deployment, file: GeneratedFile) -> None:
    """Move a generated file atomically into the trust's ESR inbox."""
    folder = bridge.folder / file.vpd / "from-esr"
    folder.mkdir(parents=True, exist_ok=True)
    file.path.rename(folder / file.path.name)


def all_have_status(bridge: Deployment, written: Sequence[GeneratedFile], *statuses: str) -> bool:
    """Return whether every trust's full file has one of the statuses. Exit if a file was not admitted."""
    rows = bridge.query("SELECT name, vpd, status, code FROM ingest.files WHERE mode = 'full' OR code <> ''")
    if refused := [row["code"] for row in rows if row["code"]]:
        raise SystemExit(f"files were not admitted: {refused}")
    return sum(row["status"] in statuses for row in rows) >= len(written)


def is_desired_state_complete(bridge: Deployment, written: Sequence[GeneratedFile]) -> bool:
    """Return whether outbound has received everything, including the barriers, which open last."""
    if bridge.queues.depth("outbound.events") or bridge.queues.depth("competency.events"):
        return False
    (row,) = bridge.query(
        "SELECT (SELECT count(*) FROM outbound.gates) AS gates, (SELECT count(*) FROM outbound.accounts) AS accounts,"
        " (SELECT count(*) FROM outbound.deliveries) AS deliveries,"
        " (SELECT count(*) FROM people.outbox) + (SELECT count(*) FROM competency.outbox) AS awaited_receipts"
    )
    if row["awaited_receipts"]:
        return False
    expected = [
        sum(column)
        for column in zip(*((1, file.people, file.certifications + file.evidence) for file in written), strict=True)
    ]
    return bool(row["gates"] == expected[0] and row["accounts"] == expected[1] and row["deliveries"] == expected[2])


def _downsample(samples: Sequence[float], limit: int = 200) -> list[float]:
    step = max(1, len(samples) // limit)
    return [round(sample, 1) for sample in samples[::step]]
