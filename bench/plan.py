"""Benchmark a go-live plan against loading the full file, on the Totara simulator.

The services run as separate processes, in plan mode. The simulator runs in this one, and its time is included.
"""

import argparse
import asyncio
import tempfile
import time
from datetime import datetime
from pathlib import Path
from random import Random
from typing import Final

from bench.matching.names import NameSource
from bench.national import files
from bench.national.servers.deployment import TOKEN, Deployment, Servers, deploy_bridge, start_servers
from bench.national.servers.monitoring import wait_until
from bench.reconcile import VPD, CallCounter
from sandbox import database
from sandbox.totara import state
from sandbox.totara.http import create_app
from sandbox.totara.site import SandboxTotara
from shared.common.clock import LONDON
from shared.contracts.lms import plan as contract
from shared.network.service_client import ServiceClient
from tests.support.serving import serve_app

PEOPLE: Final = 18_000
NEW_ONE_IN: Final = 10
"""One in this many people has no account yet."""

MAX_CALLS_PER_PERSON: Final = 0.05
TIMEOUT_SECONDS: Final = 3600

_ALL_STORED: Final = (
    "SELECT CASE WHEN EXISTS (SELECT FROM outbound.gates WHERE stream = 'feed' AND upto > 0) "
    "THEN (SELECT count(*) FROM outbound.deliveries) ELSE 0 END"
)


def invent_names(people: int) -> list[files.Name]:
    """Return names with realistic frequencies, in ESR's encoding."""
    source = NameSource(Random(1))
    communities = (source.draw_community() for _ in range(people))
    names = ((source.draw_first_name(community), source.draw_last_name(community)) for community in communities)
    return [(_to_latin_1(first), _to_latin_1(last)) for first, last in names]


def _to_latin_1(name: str) -> str:
    return name.encode("iso-8859-1", "ignore").decode("iso-8859-1")


def create_site(path: Path, names: list[files.Name]) -> SandboxTotara:
    """Return a site on which most people have an account, with their employee number as its idnumber."""
    now = datetime.fromisoformat(files.NOW).replace(tzinfo=LONDON).timestamp()
    site = SandboxTotara(path, state.TotaraSettings(client_secret=TOKEN, points_per_minute=10**12), clock=lambda: now)
    for subject in files.MAPPED:
        site.add_certification(subject.certification or "", "completion", f"{subject.months // 12} year")
    with database.transaction(path) as db:
        for number, (first_name, last_name) in enumerate(names):
            if number % NEW_ONE_IN:
                idnumber = files.make_employee_number(number)
                values = {"idnumber": idnumber, "firstname": first_name, "lastname": last_name, "timemodified": 1}
                state.insert(db, "user", values | {"username": f"u{number}", "email": f"u{number}@trust.example"})
    return site


def measure(servers: Servers, people: int) -> bool:
    """Load the file, make a plan, print the figures, and return whether the goals were met."""
    names = invent_names(people)
    site = create_site(servers.folder / "totara.sqlite", names)
    app, counter = create_app(site), CallCounter()
    app.middleware("http")(counter)
    graphql = {"client_id": site.settings.client_id, "client_secret_file": "lms-token"}
    lms = {"driver": "totara-plugin", "graphql": graphql, "calls_per_minute": 1_000_000, "timeout_seconds": 300}
    settings = {"mode": "plan", "accounts": {"link": {"by": "auto"}}}
    with serve_app(app) as url, deploy_bridge(servers, {VPD: lms | {"url": url}}, settings) as bridge:
        bridge.start()
        started = time.perf_counter()
        files.write_full(bridge.folder, VPD, people, names=names)
        records = people * files.COMPETENCES_PER_PERSON
        wait_until("the file to load", TIMEOUT_SECONDS, lambda: bridge.db.fetch_value(_ALL_STORED) == records, 1)
        loaded = time.perf_counter()
        counts = asyncio.run(_make_plan(bridge))
        load_seconds, plan_seconds = loaded - started, time.perf_counter() - loaded
    new_accounts = len(range(0, people, NEW_ONE_IN))
    listed = (counts["link"], counts["new-account"], counts["certification"] + counts["evidence"])
    if listed != (people - new_accounts, new_accounts, records):
        raise SystemExit(f"unexpected plan: {counts}")
    print(f"{people:,} people, {records:,} records, {sum(counts.values()):,} items in the plan")
    print(f"load {load_seconds:.0f} s, matching and plan {plan_seconds:.0f} s, {counter.calls:,} LMS calls")
    goals = (
        ("time, share of the load", plan_seconds / load_seconds, 1),
        ("LMS calls per person", counter.calls / people, MAX_CALLS_PER_PERSON),
    )
    for name, value, limit in goals:
        print(f"{name:28}{value:9.3f}  goal: at most {limit:g}  {'met' if value <= limit else 'MISSED'}")
    return all(value <= limit for _, value, limit in goals)


async def _make_plan(bridge: Deployment) -> dict[str, int]:
    """Request a plan, wait for it, and return the number of items of each kind."""
    client = ServiceClient.over_http(f"http://127.0.0.1:{bridge.ports['outbound']}", TOKEN, "bench", 60)
    plan = await client.call(contract.REQUEST_PLAN.at(VPD), who="bench", why="a benchmark")
    async with asyncio.timeout(TIMEOUT_SECONDS):
        while plan.finished_at is None:
            await asyncio.sleep(0.5)
            plan = await client.call(contract.GET_PLAN.at(VPD, plan.number))
    return {kind: count for by_kind in plan.counts.values() for kind, count in by_kind.items()}


def main() -> None:
    """Run the benchmark. The exit code is 1 if a goal is missed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--people", type=int, default=PEOPLE)
    people = parser.parse_args().people
    with tempfile.TemporaryDirectory() as folder:
        Path(folder).chmod(0o755)  # the servers may run as other users
        with start_servers(Path(folder)) as servers:
            is_met = measure(servers, people)
    raise SystemExit(0 if is_met else 1)


if __name__ == "__main__":
    main()
