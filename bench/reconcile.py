"""Benchmark reconciliation without drift against the first load of the same trust, on the Totara simulator.

The services run as separate processes. The simulator runs in this one, so its CPU time is not counted.
"""

import argparse
import asyncio
import json
import tempfile
import time
from collections.abc import Awaitable, Callable
from dataclasses import asdict, dataclass
from datetime import datetime
from pathlib import Path
from typing import Any, Final

from fastapi import FastAPI, Request, Response

from bench.national import files
from bench.national.servers.deployment import TOKEN, Deployment, Servers, deploy_bridge, start_servers
from bench.national.servers.machine import describe_machine
from bench.national.servers.monitoring import SAMPLE_SECONDS, ResourceUsage, monitor_processes, wait_until
from sandbox.totara.http import create_app
from sandbox.totara.site import SandboxTotara
from sandbox.totara.state import TotaraSettings
from shared.common.clock import LONDON
from shared.contracts.lms import reconciliation as contract
from shared.network.service_client import ServiceClient
from tests.support.serving import serve_app

VPD: Final = "901"
PEOPLE: Final = 18_750
"""With eight training records each, that is 150,000."""

MAX_CALLS: Final = 250
MAX_CPU_SHARE: Final = 0.5
MAX_MEMORY_MIB: Final = 200
MAX_GROWTH: Final = 12.0
"""Ten times the size may cost this much more: linear, with a margin for noise."""

TIMEOUT_SECONDS: Final = 4 * 3600
RESULTS: Final = Path(__file__).parent / "results" / "reconcile.json"


@dataclass(frozen=True, slots=True)
class PhaseCost:
    """The cost of a phase. CPU time is that of the six services, and ``database_cpu_seconds`` that of PostgreSQL."""

    calls: int
    seconds: float
    cpu_seconds: float
    database_cpu_seconds: float
    peak_mib: float


@dataclass(frozen=True, slots=True)
class Measurement:
    """One trust's first load, its first check, which stores the observed state, and a later one."""

    accounts: int
    training: int
    load: PhaseCost
    first_check: PhaseCost
    later_check: PhaseCost


class CallCounter:
    """Middleware that counts requests."""

    def __init__(self) -> None:
        self.calls = 0

    async def __call__(self, request: Request, call_next: Callable[[Request], Awaitable[Response]]) -> Response:
        self.calls += 1
        return await call_next(request)


def create_totara(path: Path, clock: Callable[[], float]) -> tuple[FastAPI, dict[str, Any]]:
    """Return a simulated Totara with the mapped certifications, and a trust's settings for it except its URL."""
    settings = TotaraSettings(client_secret=TOKEN, points_per_minute=10**12)
    site = SandboxTotara(path, settings, clock=clock)
    for subject in files.MAPPED:
        site.add_certification(subject.certification or "", "completion", f"{subject.months // 12} year")
    graphql = {"client_id": settings.client_id, "client_secret_file": "lms-token"}
    lms = {"driver": "totara-plugin", "graphql": graphql, "calls_per_minute": 1_000_000, "timeout_seconds": 300}
    return create_app(site), lms


def measure(servers: Servers, people: int) -> Measurement:
    """Load a trust of this size, then reconcile it twice."""
    now = datetime.fromisoformat(files.NOW).replace(tzinfo=LONDON).timestamp()
    app, lms = create_totara(servers.folder / f"totara-{people}.sqlite", lambda: now)
    counter = CallCounter()
    app.middleware("http")(counter)
    with serve_app(app) as url, deploy_bridge(servers, {VPD: lms | {"url": url}}) as bridge:
        bridge.start()
        _reconcile(bridge)  # so that start-up is in neither figure

        def run_phase(work: Callable[[], object]) -> PhaseCost:
            calls, started = counter.calls, time.perf_counter()
            services = {name: process.pid for name, process in bridge.processes.items()}
            with monitor_processes(services | servers.pids()) as usage:
                work()
                seconds = time.perf_counter() - started
                time.sleep(2 * SAMPLE_SECONDS)  # for a last sample
            return _summarise(usage, list(services), counter.calls - calls, seconds)

        load = run_phase(lambda: _load(bridge, people))
        checks = [run_phase(lambda: _reconcile(bridge, people)) for _ in range(2)]
    return Measurement(people, people * files.COMPETENCES_PER_PERSON, load, *checks)


def _summarise(usage: ResourceUsage, services: list[str], calls: int, seconds: float) -> PhaseCost:
    cpu_seconds = round(sum(usage.cpu[name] for name in services), 2)
    peak_mib = max(usage.peaks()[name] for name in services)
    return PhaseCost(calls, round(seconds, 1), cpu_seconds, usage.cpu["postgres"], peak_mib)


def _load(bridge: Deployment, people: int) -> None:
    files.write_full(bridge.folder, VPD, people)
    # The rows are counted only when none are pending, because the query adds to the database's CPU time.
    query = (
        "SELECT CASE WHEN EXISTS (SELECT FROM outbound.deliveries WHERE state IN ('wanted', 'withdrawing')) THEN 0 "
        "ELSE (SELECT count(*) FROM outbound.deliveries WHERE state = 'delivered') END"
    )
    expected = people * files.COMPETENCES_PER_PERSON
    wait_until("all training to be delivered", TIMEOUT_SECONDS, lambda: bridge.db.fetch_value(query) == expected, 1)


def _reconcile(bridge: Deployment, people: int = 0) -> None:
    """Request a run, wait for it, and make sure that it checked everything and found nothing."""

    async def run() -> contract.ReconciliationRun:
        client = ServiceClient.over_http(f"http://127.0.0.1:{bridge.ports['outbound']}", TOKEN, "bench", 60)
        result = await client.call(contract.START_RUN.at(VPD), who="bench", why="a benchmark")
        async with asyncio.timeout(TIMEOUT_SECONDS):
            while result.finished_at is None:
                await asyncio.sleep(0.5)
                result = await client.call(contract.GET_RUN.at(VPD, result.number))
        return result

    result = asyncio.run(run())
    checked = (result.accounts.checked, result.training.checked)
    if result.state != "done" or result.repairs or checked != (people, people * files.COMPETENCES_PER_PERSON):
        raise SystemExit(f"unexpected result: {result.summary}")


def _print_report(tenth: Measurement, whole: Measurement) -> bool:
    """Print the figures and the goals, and return whether all goals were met."""
    print(f"{'':44}{'LMS calls':>10}{'seconds':>9}{'CPU s':>8}{'database CPU s':>16}{'peak MiB':>10}")
    for size in (tenth, whole):
        for name, cost in (("load", size.load), ("first check", size.first_check), ("later check", size.later_check)):
            label = f"{size.accounts:,} accounts, {size.training:,} records: {name}"
            print(
                f"{label:44}{cost.calls:10,}{cost.seconds:9.1f}{cost.cpu_seconds:8.1f}"
                f"{cost.database_cpu_seconds:16.1f}{cost.peak_mib:10.0f}"
            )
    checks = (whole.first_check, whole.later_check)

    def total(cost: PhaseCost) -> float:
        return cost.cpu_seconds + cost.database_cpu_seconds

    goals = (
        ("LMS calls", max(cost.calls for cost in checks), MAX_CALLS),
        ("CPU, share of the load", max(cost.cpu_seconds for cost in checks) / whole.load.cpu_seconds, MAX_CPU_SHARE),
        ("the same with the database", max(map(total, checks)) / total(whole.load), MAX_CPU_SHARE),
        ("peak MiB of a process", max(cost.peak_mib for cost in checks), MAX_MEMORY_MIB),
        ("CPU, whole against a tenth", total(whole.later_check) / total(tenth.later_check), MAX_GROWTH),
    )
    for name, value, limit in goals:
        print(f"{name:28}{value:9.2f}  goal: at most {limit:g}  {'met' if value <= limit else 'MISSED'}")
    return all(value <= limit for _, value, limit in goals)


def main() -> None:
    """Measure a tenth of the size, then the whole. The figures are saved only for the full size."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--people", type=int, default=PEOPLE)
    people = parser.parse_args().people
    with tempfile.TemporaryDirectory() as folder:
        Path(folder).chmod(0o755)  # the servers may run as other users
        with start_servers(Path(folder)) as servers:
            machine = describe_machine(servers)
            tenth, whole = measure(servers, max(1, people // 10)), measure(servers, people)
    is_met = _print_report(tenth, whole)
    if people == PEOPLE:
        results = {"machine": machine, "tenth": asdict(tenth), "whole": asdict(whole)}
        RESULTS.parent.mkdir(exist_ok=True)
        RESULTS.write_text(json.dumps(results, indent=2) + "\n")
    raise SystemExit(0 if is_met else 1)


if __name__ == "__main__":
    main()
