"""Time the learning team's pages for a large trust: ``python -m bench.learning``; see bench/README.md."""

import argparse
import asyncio
import json
import os
import random
import re
import statistics
import tempfile
import time
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import asdict, dataclass
from datetime import UTC, date, datetime, timedelta
from functools import partial
from pathlib import Path
from typing import Any, Final

import httpx2
from sqlalchemy.ext.asyncio import AsyncConnection

from bench.assignments import seed_assignments
from bench.search.timing import percentile
from esrbridge.console import create_console_app
from esrbridge.embedded import Bridge
from esrbridge.local_client import create_local_client
from esrbridge.once import with_bridge
from esrbridge.simulation import trust_section, write_config
from sandbox.esr.system import SandboxEsr
from sandbox.hospital.training import build_compliance_settings
from services.console.web.access.demo import DemoAccounts
from services.console.web.access.rights import Caller
from services.console.web.access.sessions import SessionStore
from shared.common.clock import FixedClock, find_day_end
from shared.contracts.reporting import compliance, months
from shared.platform.service.runtime import freeze_loaded_code

VPD: Final = "999"
DAY: Final = date(2026, 3, 2)
NOW: Final = datetime.fromisoformat(f"{DAY}T06:00")
RESULTS: Final = Path(__file__).parent / "results" / "learning.json"
GOAL_PEOPLE: Final = 20_000
LOOKUP_GOAL_MS: Final = 300
REPORT_GOAL_MS: Final = 1000
PACK_GOAL_MS: Final = 5000
MONTH_END: Final = date(2026, 3, 31)
EARLIER_MONTHS: Final = 24
LOOKUPS: Final = 60
REPORTS: Final = 20
"""Requests for each report: the fewest whose 95th percentile is not simply the slowest."""

_PERSON_LINK: Final = re.compile(rf'href="/trusts/{VPD}(/people/[^"/?]+)"')

Request = Callable[[], Awaitable[httpx2.Response]]


@dataclass(frozen=True, slots=True)
class Timing:
    """A page's response times in milliseconds. ``first`` is the request that fills caches, and is not in the others."""

    name: str
    goal: int | None
    first: float
    median: float
    p95: float
    cpu: float
    """This process's mean processor time, which a busy machine changes less. It lacks the database's."""


async def time_page(name: str, goal: int | None, expected: str, requests: Sequence[Request]) -> Timing:
    """Send the requests in turn. Raises SystemExit unless each page contains ``expected``: an error would look fast."""
    durations = []
    cpu_before = time.process_time()
    for request in requests:
        started = time.perf_counter()
        response = await request()
        durations.append(round(1000 * (time.perf_counter() - started), 1))
        if response.status_code != 200 or expected not in response.text:
            raise SystemExit(f"{name}: status {response.status_code}, and the page should contain {expected!r}")
    cpu = round(1000 * (time.process_time() - cpu_before) / len(requests), 1)
    return Timing(name, goal, durations[0], round(statistics.median(durations[1:]), 1), percentile(durations[1:]), cpu)


async def store_months(bridge: Bridge, clock: FixedClock) -> None:
    """Store a month end, and copy it to the two years before it, so that every chart is full."""
    clock.set(find_day_end(MONTH_END))
    async with bridge.database.begin() as connection:
        await connection.exec_driver_sql(f"DELETE FROM competency.month_ends WHERE day < '{MONTH_END}'")
    await bridge.until_idle()
    client = create_local_client(bridge)
    started = time.perf_counter()
    await client.call(months.RESTATE_MONTH.at(VPD), month=MONTH_END, who="bench", why="time it")
    await bridge.until_idle()
    print(f"closed a month in {time.perf_counter() - started:.1f} s", flush=True)
    if (await client.call(months.LIST_MONTHS.at(VPD)))[0].state != "closed":
        raise SystemExit("the month did not close")
    async with bridge.database.begin() as connection:
        await connection.exec_driver_sql(f"""
            INSERT INTO competency.month_ends SELECT vpd, day - n * interval '1 month', stored_at, figures, settings
            FROM competency.month_ends, generate_series(1, {EARLIER_MONTHS}) AS n
        """)


async def time_pages(bridge: Bridge, clock: FixedClock, only: str) -> list[Timing]:
    """Time the pages as a learning manager, who sees the whole trust by name."""
    rng = random.Random(1)
    matrix = await create_local_client(bridge).call(compliance.GET_PEOPLE_MATRIX.at(VPD), reveal=True, limit=10_000)
    staff = rng.choices(matrix.rows, k=LOOKUPS + 1)
    last_page, surnames = max(matrix.total // 50, 1), [person.name.rpartition(" ")[2] for person in staff]
    del matrix
    sessions = SessionStore(bridge.components["console"].work.engine, bridge.config.console.session)
    cookie = await sessions.open(Caller("bench", "A Person", {VPD: frozenset({"learning manager"})}))
    transport = httpx2.ASGITransport(create_console_app(bridge, clock, DemoAccounts(bridge.config)))
    async with httpx2.AsyncClient(transport=transport, base_url=f"http://console/trusts/{VPD}") as client:
        client.cookies.set("esrbridge-session", cookie)
        csrf = (await client.get("/people")).text.partition('name="csrf" value="')[2].partition('"')[0]

        def get(paths: Sequence[str]) -> list[Request]:
            return [partial(client.get, path) for path in paths]

        def search(texts: Sequence[str]) -> list[Request]:
            return [partial(client.post, "/people", data={"csrf": csrf, "text": text}) for text in texts]

        matrix_pages = [f"/compliance/people-matrix?page={rng.randint(1, last_page)}" for _ in range(REPORTS + 1)]
        other_days = [f"/compliance/matrix?day={DAY + timedelta(days)}" for days in range(1, REPORTS + 2)]
        links = [link for path in matrix_pages[:3] for link in _PERSON_LINK.findall((await client.get(path)).text)]
        typed = [name[:-1] + name[-1] * 2 if len(name) > 4 else name for name in surnames]
        found = f"/trusts/{VPD}/people/"
        pages = [
            ("trivial page (the search form)", None, "<form", get(["/people"] * (LOOKUPS + 1))),
            ("search by surname", LOOKUP_GOAL_MS, found, search(surnames)),
            ("search with a typing error", LOOKUP_GOAL_MS, found, search(typed)),
            ("search by employee number", LOOKUP_GOAL_MS, found, search([person.employee_number for person in staff])),
            ("person page", LOOKUP_GOAL_MS, "Fire safety", get(rng.choices(links, k=LOOKUPS + 1))),
            ("starters", REPORT_GOAL_MS, found, get(["/starters"] * (REPORTS + 1))),
            ("ward matrix, counted afresh", REPORT_GOAL_MS, "Fire safety", get(other_days)),
            (
                "ward matrix, nothing changed",
                REPORT_GOAL_MS,
                "Fire safety",
                get(["/compliance/matrix"] * (REPORTS + 1)),
            ),
            ("tasks", REPORT_GOAL_MS, "has no account", get(["/tasks"] * (REPORTS + 1))),
            ("person matrix", REPORT_GOAL_MS, found, get(matrix_pages)),
            ("comparison with the LMS", None, "Other expiry", get(["/compliance/differences"] * 4)),
        ]
        timings = [await time_page(*page) for page in pages if page is pages[0] or re.search(only, page[0])]
        pack, chart = "/compliance/pack", "Chart of Fire safety"
        with_months = [
            ("board pack", PACK_GOAL_MS, chart, get([pack] * (REPORTS + 1))),
            ("board pack as a workbook", PACK_GOAL_MS, "xl/worksheets", get([f"{pack}/download"] * (REPORTS + 1))),
            ("board pack, month so far", PACK_GOAL_MS, chart, get([f"{pack}?day=2026-03-30"] * (REPORTS + 1))),
            ("board summary", PACK_GOAL_MS, "Chart of Valid training", get(["/compliance"] * (REPORTS + 1))),
        ]
        if chosen := [page for page in with_months if re.search(only, page[0])]:
            await store_months(bridge, clock)
            timings += [await time_page(*page) for page in chosen]
        return timings


async def seed(folder: Path, people: int, source: str) -> None:
    """Load the sandbox's hospital from a full file, as a first night would, unless the folder has it already."""
    marker = folder / "seeded"
    options = f"--people {people} --source {source}"
    if marker.exists():
        if marker.read_text() != options:
            raise SystemExit(f"{folder} was seeded with {marker.read_text()}. Pass that, or use another folder")
        return
    started = time.perf_counter()
    settings = {
        "lms": {"driver": "files", "batch": 5000},
        "compliance": build_compliance_settings() | {"source": source},
    }
    write_config(folder, [trust_section(VPD, "Example Hospital") | settings])
    esr = SandboxEsr(folder / "sandbox-esr.sqlite", VPD, seed=1)
    esr.populate_hospital(people, DAY)
    esr.write_full(folder / VPD / "from-esr", DAY)
    print(f"generated {people:,} people in {time.perf_counter() - started:.0f} s", flush=True)

    async def load(bridge: Bridge) -> dict[str, Any]:
        await bridge.until_idle()
        return {}

    await with_bridge(folder, FixedClock(NOW), load)
    marker.write_text(options)
    print(f"seeded in {time.perf_counter() - started:.0f} s", flush=True)


async def seed_tasks(connection: AsyncConnection) -> None:
    """Give one person in 50 a rejected account, and the miss that follows from it."""
    await connection.exec_driver_sql(f"""
        WITH rejected AS (UPDATE outbound.accounts SET refused = 'email-taken' WHERE person_id ~ '[05]0$'
            RETURNING vpd, person_id)
        INSERT INTO outbound.outcome_misses (vpd, person_id, outcome, subject, reason, cause, since, due, is_upcoming)
        SELECT vpd, person_id, 'starters-ready', '', 'no-account', 'accounts-refused', '{NOW}', '{DAY}', false
        FROM rejected ON CONFLICT DO NOTHING
    """)


def print_timings(timings: Sequence[Timing]) -> None:
    """Print each page against its goal, and its median as a multiple of the first page's."""
    print(f"{'ms':<32}{'first':>8}{'median':>8}{'p95':>8}{'cpu':>8}{'goal':>8}{'x trivial':>11}")
    for timing in timings:
        verdict = "" if timing.goal is None else "met" if timing.p95 <= timing.goal else "MISSED"
        figures = f"{timing.first:>8.0f}{timing.median:>8.0f}{timing.p95:>8.0f}{timing.cpu:>8.0f}{timing.goal or '':>8}"
        print(f"{timing.name:<32}{figures}{timing.median / timings[0].median:>11.1f}  {verdict}")


async def measure(folder: Path, people: int, only: str, source: str) -> None:
    """Seed a folder, time its pages, and save the figures of a complete run at the goals' size."""
    await seed(folder, people, source)
    freeze_loaded_code()  # as each service does when it starts
    clock = FixedClock(NOW)
    run = {"people": people, "cores": os.cpu_count(), "load": os.getloadavg()[0], "at": f"{datetime.now(UTC):%Y-%m-%d}"}

    async def work(bridge: Bridge) -> dict[str, Any]:
        async with bridge.database.begin() as connection:
            await seed_assignments(connection, VPD, clock.now())
            await seed_tasks(connection)
        return {"timings": await time_pages(bridge, clock, only)}

    timings = (await with_bridge(folder, clock, work))["timings"]
    print(f"{people:,} people, {run['cores']} cores, load {run['load']:.1f}")
    print_timings(timings)
    if people == GOAL_PEOPLE and not only:
        RESULTS.parent.mkdir(exist_ok=True)
        path = RESULTS if source == "rules" else RESULTS.with_stem(f"learning-{source}")
        path.write_text(json.dumps(run | {"pages": [asdict(timing) for timing in timings]}, indent=2) + "\n")


def main() -> None:
    """Run the benchmark, in a temporary folder unless one is given."""
    parser = argparse.ArgumentParser(prog="python -m bench.learning", description=__doc__)
    parser.add_argument("--people", type=int, default=GOAL_PEOPLE, help="people in the trust")
    parser.add_argument("--folder", type=Path, help="keep the seeded trust here, and reuse it if it exists")
    parser.add_argument("--only", default="", help="time only pages whose name matches this; no results are saved")
    parser.add_argument("--source", choices=("rules", "lms"), default="rules", help="where requirements come from")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as temporary:
        asyncio.run(measure(options.folder or Path(temporary), options.people, options.only, options.source))


if __name__ == "__main__":
    main()
