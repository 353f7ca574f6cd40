"""Benchmark a large trust's first night with the driver ``moodle-plugin``: link every account, then write the training.

The services run as separate processes. Nobody is enrolled yet, which is the slowest case.

On the simulator, the night is the time measured plus what the same calls cost on a real site. If the environment names
a real site (see docs/tests.md), the night runs there, and its costs are printed for ``REAL_COSTS_MS``.
"""

import argparse
import tempfile
import time
from collections import defaultdict
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Final
from urllib.parse import parse_qsl

import httpx2
from fastapi import FastAPI, Request, Response

from bench.national import files
from bench.national.servers.deployment import Servers, deploy_bridge, start_servers
from bench.national.servers.monitoring import wait_until
from bench.plan import invent_names
from bench.reconcile import VPD
from shared.common.clock import LONDON
from tests.acceptance.moodle.site_interface import MoodleSite
from tests.acceptance.moodle.sites import open_site
from tests.acceptance.site_interface import NewAccount
from tests.support.serving import serve_app

PEOPLE: Final = 20_000
MAX_CALLS_PER_PERSON: Final = 0.1
MAX_MINUTES: Final = 60
TIMEOUT_SECONDS: Final = 3 * 3600

REAL_COSTS_MS: Final = {
    "add_evidence": 5.10,
    "find_accounts": 0.49,
    "get_changes": 669.13,
    "get_site": 868.26,
    "link_accounts": 1.08,
    "list_accounts": 0.83,
    "list_courses": 16.40,
    "list_training": 201.76,
    "record_completions": 14.36,
    "save_accounts": 6.19,
    "set_idnumbers": 4.01,
}
"""The time per row of each function, including each call's own, measured on a real site.

The feed and the listing of training return nothing on a first night, so theirs is the time per call.
"""

_DELIVERED: Final = "SELECT count(*) FROM outbound.deliveries WHERE state = 'delivered'"


@dataclass
class Usage:
    """The calls of one function. Rows are those sent or returned, and at least one for each call."""

    calls: int = 0
    rows: int = 0
    seconds: float = 0.0


def create_proxy(url: str, usage: dict[str, Usage]) -> FastAPI:
    """Return an application that forwards calls to a site and records their usage."""
    app, client = FastAPI(), httpx2.AsyncClient(timeout=300, trust_env=False)

    @app.post("/{path:path}")
    async def forward(path: str, request: Request) -> Response:
        body, started = await request.body(), time.perf_counter()
        headers = {"Content-Type": request.headers["content-type"]}
        response = await client.post(f"{url}/{path}", content=body, headers=headers)
        seconds, result = time.perf_counter() - started, response.json()
        entry = usage[dict(parse_qsl(body[:200].decode()))["wsfunction"].removeprefix("local_esrbridge_")]
        rows = result.get("items", ()) if isinstance(result, dict) else result
        entry.calls, entry.rows, entry.seconds = (
            entry.calls + 1,
            entry.rows + max(len(rows), 1),
            entry.seconds + seconds,
        )
        return Response(response.content, response.status_code, media_type="application/json")

    return app


def run_night(servers: Servers, site: MoodleSite, people: int) -> tuple[float, dict[str, Usage]]:
    """Return the seconds from the file's arrival until the site has all its training, and the calls made."""
    names = invent_names(people)
    for subject in files.MAPPED:
        site.add_certification(subject.certification or "", subject.months // 12)
    site.add_accounts([NewAccount(files.make_employee_number(n), f"u{n}", *name) for n, name in enumerate(names)])
    existing = len(site.accounts())
    usage: dict[str, Usage] = defaultdict(Usage)
    fields = [{"from": "ni_number", "to": "ninumber"}, {"from": "birth_date", "to": "dob", "kind": "date"}]
    settings = {"accounts": {"link": {"by": "auto"}, "fields": fields}}
    with (
        serve_app(create_proxy(site.lms_settings["url"], usage)) as url,
        deploy_bridge(servers, {VPD: site.lms_settings | {"url": url}}, settings) as bridge,
    ):
        bridge.start()
        started = time.perf_counter()
        file = files.write_full(bridge.folder, VPD, people, names=names)
        records = file.certifications + file.evidence
        wait_until("the training", TIMEOUT_SECONDS, lambda: bridge.db.fetch_value(_DELIVERED) == records, 1)
        seconds = time.perf_counter() - started
    last = site.accounts()[-1].idnumber
    is_trained = any(site.certified_on(last, subject.certification or "") for subject in files.MAPPED)
    if len(site.accounts()) != existing or not is_trained or site.emails():
        raise SystemExit("the site has duplicate accounts, lacks training, or has sent e-mails")
    print(f"{people:,} existing accounts, {file.certifications:,} completions, {file.evidence:,} items of evidence")
    return seconds, usage


def report(seconds: float, usage: dict[str, Usage], people: int, *, is_real: bool) -> bool:
    """Print the figures, and return whether the goals were met."""
    costs = {
        name: entry.seconds * 1000 / entry.rows if is_real else REAL_COSTS_MS[name] for name, entry in usage.items()
    }
    for name, entry in sorted(usage.items()):
        print(f"  {name:20}{entry.calls:6,} calls{entry.rows:9,} rows{costs[name]:8.2f} ms a row on a real site")
    site_seconds = sum(entry.rows * costs[name] for name, entry in usage.items()) / 1000
    night_seconds = seconds if is_real else seconds + site_seconds
    source = "of which the site took" if is_real else "on the simulator, plus a real site's"
    print(f"{seconds:.0f} s, {source} {site_seconds:.0f} s")
    scale = "" if people == PEOPLE else f" (extrapolated to {PEOPLE:,} people)"
    goals = (
        ("LMS calls per person", sum(entry.calls for entry in usage.values()) / people, MAX_CALLS_PER_PERSON),
        (f"minutes{scale}", night_seconds / 60 * PEOPLE / people, MAX_MINUTES),
    )
    for name, value, limit in goals:
        print(f"{name:42}{value:9.3f}  goal: at most {limit:g}  {'met' if value <= limit else 'MISSED'}")
    return all(value <= limit for _, value, limit in goals)


def main() -> None:
    """Run the benchmark. The exit code is 1 if a goal is missed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--people", type=int, default=PEOPLE)
    people = parser.parse_args().people
    now = datetime.fromisoformat(files.NOW).replace(tzinfo=LONDON)
    with tempfile.TemporaryDirectory() as folder:
        Path(folder).chmod(0o755)  # the servers may run as other users
        with start_servers(Path(folder)) as servers, open_site(Path(folder), now) as (site, _):
            is_met = report(*run_night(servers, site, people), people, is_real=site.is_real)
    raise SystemExit(0 if is_met else 1)


if __name__ == "__main__":
    main()
