"""Measure the latency of a 300-record changes file, alone and alongside a full file.

The trust's LMS is a folder, so the last change has left when its CSV file appears. Latency is reported from two
starting points: the file appearing in the inbox, and the splitter reading its first line. The second excludes the inbox
polling interval, which is the default of two seconds.
"""

import math
import shutil
import time
from pathlib import Path
from typing import Any, Final

from bench.national import files
from bench.national.files import GeneratedFile
from bench.national.servers.deployment import FILES_LMS, UNREACHABLE_LMS, Deployment, Servers, deploy_bridge
from bench.national.servers.monitoring import wait_until
from bench.national.stages.whole import TIMEOUT_SECONDS, VPD, deliver_file

SMALL_VPD: Final = "902"
PEOPLE: Final = 1_000
RECORDS: Final = 300
MAX_LATENCY_SECONDS: Final = 300.0
"""A changes file that takes longer than this ends the run."""

WITHOUT_SURGES: Final = {"surges": {"max_updates_always": 1_000_000}}
"""All the files arrive on one day, so their changes would add up to a surge and wait for approval."""

_COMPLETE: Final = "SELECT 1 FROM ingest.files WHERE vpd = $1 AND name = $2 AND status = 'complete'"


def run(servers: Servers, quiet: int, beside: int, full: int) -> dict[str, Any]:
    """Measure ``quiet`` files, then up to ``beside`` while another trust's full file of ``full`` records runs."""
    lms = {VPD: UNREACHABLE_LMS, SMALL_VPD: FILES_LMS | {"batch": "5000"}}
    with deploy_bridge(servers, lms, WITHOUT_SURGES) as bridge:
        bridge.start()
        load_full_file(bridge, files.write_full(bridge.folder / "written", SMALL_VPD, PEOPLE))
        numbers = iter(range(2, 1_000_000))
        alone = [measure_changes_file(bridge, next(numbers)) for _ in range(quiet)]
        large = files.write_full(bridge.folder / "written", VPD, files.count_people_for(full))
        deliver_file(bridge, large)
        wait_until(
            "the full file on its way",
            TIMEOUT_SECONDS,
            lambda: _has_status(bridge, large, "splitting", "split", "complete"),
            0.02,
        )
        concurrent: list[tuple[float, float]] = []
        start, finished = time.perf_counter(), False
        while len(concurrent) < beside and not finished:
            latency = measure_changes_file(bridge, next(numbers))
            finished = _has_status(bridge, large, "complete")
            if not finished or not concurrent:
                concurrent.append(latency)
        elapsed = time.perf_counter() - start
    return {
        "records": RECORDS,
        "full file": large.records,
        "full file outlasted them": not finished,
        "seconds beside": round(elapsed, 1),
        "quiet": summarise(alone),
        "beside": summarise(concurrent),
    }


def load_full_file(bridge: Deployment, file: GeneratedFile) -> None:
    """Deliver the small trust's full file and wait until its LMS has everything."""
    deliver_file(bridge, file)
    wait_until(
        "the small full file complete", TIMEOUT_SECONDS, lambda: bool(bridge.query(_COMPLETE, file.vpd, file.path.name))
    )
    rows = file.people + file.certifications + file.evidence
    wait_until("the small trust's LMS filled", MAX_LATENCY_SECONDS, lambda: _count_lms_rows(bridge) >= rows)


def measure_changes_file(bridge: Deployment, number: int) -> tuple[float, float]:
    """Deliver a changes file; return the ms to its last effect, from arrival and from its first line."""
    shutil.rmtree(_lms_folder(bridge), ignore_errors=True)
    file = files.write_changes(bridge.folder / "written", SMALL_VPD, number, PEOPLE, RECORDS)
    rows = file.people + file.certifications + file.evidence
    start = time.time()
    deliver_file(bridge, file)
    wait_until(f"effects of changes file {number}", MAX_LATENCY_SECONDS, lambda: _count_lms_rows(bridge) >= rows, 0.004)
    end = max(path.stat().st_mtime for path in _lms_folder(bridge).glob("*.csv"))
    (row,) = bridge.query(
        "SELECT extract(epoch FROM last_turn)::float8 AS first FROM ingest.files WHERE vpd = $1 AND name = $2",
        SMALL_VPD, file.path.name,
    )  # fmt: skip
    wait_until(
        "the changes file complete",
        MAX_LATENCY_SECONDS,
        lambda: bool(bridge.query(_COMPLETE, SMALL_VPD, file.path.name)),
        0.01,
    )
    return 1000 * (end - start), 1000 * (end - row["first"])


def _lms_folder(bridge: Deployment) -> Path:
    return bridge.folder / SMALL_VPD / "to-lms"


def _count_lms_rows(bridge: Deployment) -> int:
    """Count the rows written for the LMS, without headers and the withdrawals that precede a new date."""
    paths = (path for path in _lms_folder(bridge).glob("*.csv") if not path.name.startswith("withdraw_"))
    return sum(path.read_bytes().count(b"\n") - 1 for path in paths)


def _has_status(bridge: Deployment, file: GeneratedFile, *statuses: str) -> bool:
    rows = bridge.query("SELECT status FROM ingest.files WHERE vpd = $1 AND name = $2", file.vpd, file.path.name)
    return bool(rows) and rows[0]["status"] in statuses


def summarise(latencies: list[tuple[float, float]]) -> dict[str, Any]:
    from_file, from_line = (sorted(column) for column in zip(*latencies, strict=True))
    return {
        "files": len(latencies),
        "p50 ms": _percentile(from_line, 0.50),
        "p99 ms": _percentile(from_line, 0.99),
        "p50 ms from file": _percentile(from_file, 0.50),
        "p99 ms from file": _percentile(from_file, 0.99),
        "all": [[round(value, 1) for value in pair] for pair in latencies],
    }


def _percentile(ordered: list[float], share: float) -> float:
    """Return the nearest-rank percentile of sorted values."""
    return round(ordered[math.ceil(share * len(ordered)) - 1], 1)
