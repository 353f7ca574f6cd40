"""``python -m bench.first_night LMS``: time a trust's first full file from its arrival until the LMS holds all of it.

Everyone has an account that must be found and linked, and nobody is enrolled yet, which is the slowest case. The
services run as separate processes. The site is a simulator, unless the environment names a real one
(docs/development/tests.md).
"""

import argparse
import re
import tempfile
import time
from collections import defaultdict
from contextlib import ExitStack
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path
from typing import Final

import httpx2
from fastapi import FastAPI, Request, Response

from bench.national import files
from bench.national.servers.deployment import Servers, deploy_bridge, start_servers
from bench.national.servers.monitoring import wait_until
from bench.plan import invent_names
from bench.reconcile import VPD
from shared.common.clock import LONDON, FixedClock
from tests.acceptance import sites as totara_sites
from tests.acceptance.moodle import sites as moodle_sites
from tests.acceptance.moodle.site_interface import MoodleSite
from tests.acceptance.site_interface import NewAccount, Site
from tests.support.serving import serve_app

PEOPLE: Final = 7_000
CHECKED_PEOPLE: Final = 11
TIMEOUT_SECONDS: Final = 3 * 3600

_GRAPHQL_OPERATION: Final = re.compile(r"\{ (\w+)")
_DELIVERED: Final = "SELECT count(*) FROM outbound.deliveries WHERE state = 'delivered'"


@dataclass
class SiteUsage:
    """The start and end of each call that a site received."""

    calls: list[tuple[float, float]] = field(default_factory=list)
    by_operation: defaultdict[str, list[float]] = field(default_factory=lambda: defaultdict(list))
    """The seconds of each call."""

    def count_busy_seconds(self, since: float) -> float:
        """Return how long the site was answering at least one call."""
        seconds = 0.0
        for start, end in sorted(self.calls):
            seconds += max(0.0, end - max(start, since))
            since = max(since, end)
        return seconds


def create_proxy(url: str, usage: SiteUsage) -> FastAPI:
    """Return an application that forwards calls to a site and records their usage."""
    app, client = FastAPI(), httpx2.AsyncClient(timeout=300, trust_env=False)

    @app.post("/{path:path}")
    async def forward(path: str, request: Request) -> Response:
        body, started = await request.body(), time.perf_counter()
        headers = {name: request.headers[name] for name in ("content-type", "authorization") if name in request.headers}
        response = await client.post(f"{url}/{path}", content=body, headers=headers)
        usage.calls.append((started, time.perf_counter()))
        operation = _GRAPHQL_OPERATION.search(body.decode())
        usage.by_operation[operation[1] if operation else path].append(time.perf_counter() - started)
        return Response(response.content, response.status_code, media_type="application/json")

    return app


def count_training(site: Site | MoodleSite, idnumber: str) -> int:
    """Count a person's completions and evidence. Training that has expired by a real Totara's clock is evidence."""
    completions = sum(len(site.completions(idnumber, subject.certification or "")) for subject in files.MAPPED)
    return completions + len(site.evidence(idnumber))


def run_night(servers: Servers, site: Site | MoodleSite, people: int) -> None:
    """Run the night, check the site, and print the figures."""
    names = invent_names(people)
    for subject in files.MAPPED:
        site.add_certification(subject.certification or "", subject.months // 12)
    site.add_accounts([NewAccount(files.make_employee_number(n), f"u{n}", *name) for n, name in enumerate(names)])
    existing, usage = len(site.accounts()), SiteUsage()
    settings = {"accounts": {"link": {"by": "auto"}}}
    with (
        serve_app(create_proxy(site.lms_settings["url"], usage)) as url,
        deploy_bridge(servers, {VPD: site.lms_settings | {"url": url}}, settings) as bridge,
    ):
        bridge.start()
        started = time.perf_counter()
        file = files.write_full(bridge.folder, VPD, people, names=names)
        records = file.certifications + file.evidence
        wait_until("the training", TIMEOUT_SECONDS, lambda: bridge.db.fetch_value(_DELIVERED) == records, 2)
        seconds = time.perf_counter() - started
    accounts = site.accounts()
    held = {count_training(site, account.idnumber) for account in accounts[-CHECKED_PEOPLE:]}
    if len(accounts) != existing or held != {files.COMPETENCES_PER_PERSON} or site.emails():
        raise SystemExit("the site has duplicate accounts, lacks training, or has sent e-mails")
    print(f"{people:,} existing accounts, {file.certifications:,} completions, {file.evidence:,} items of evidence")
    kind, busy_seconds = "real" if site.is_real else "simulated", usage.count_busy_seconds(started)
    print(f"{seconds:.0f} s, of which the {kind} site took {busy_seconds:.0f} s in {len(usage.calls):,} calls")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("lms", choices=("totara", "moodle"))
    parser.add_argument("--people", type=int, default=PEOPLE)
    options = parser.parse_args()
    now = datetime.fromisoformat(files.NOW).replace(tzinfo=LONDON)
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        folder.chmod(0o755)  # the servers may run as other users
        servers = stack.enter_context(start_servers(folder))
        if options.lms == "totara":
            run_night(servers, stack.enter_context(totara_sites.open_site(folder, FixedClock(now))), options.people)
        else:
            run_night(servers, stack.enter_context(moodle_sites.open_site(folder, now))[0], options.people)


if __name__ == "__main__":
    main()
