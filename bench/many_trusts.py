"""``python -m bench.many_trusts``: time many small trusts' first nights against one's, while some sites hang.

Each trust has a simulated Totara that delays every answer, and each service has one replica. The ratio shows whether
trusts wait for each other. It also rises once the processors are full, so their time is printed beside it.
"""

import argparse
import asyncio
import os
import tempfile
import time
from collections import Counter
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Any, Final

import yaml
from starlette.types import ASGIApp, Receive, Scope, Send

from bench.first_night import count_training
from bench.national import files
from bench.national.servers.deployment import Deployment, deploy_bridge, start_servers
from bench.national.servers.monitoring import monitor_processes, wait_until
from bench.national.stages.whole import deliver_file
from bench.plan import invent_names
from sandbox.totara.http import create_app
from sandbox.totara.site import SandboxTotara
from shared.common.clock import LONDON, FixedClock
from tests.acceptance.simulated_totara import SimulatedSite
from tests.acceptance.site_interface import NewAccount, Site
from tests.support.serving import serve_app

MAX_RATIO: Final = 3.0
FIRST_VPD: Final = 100
TIMEOUT_SECONDS: Final = 900.0
QUIET_SECONDS: Final = 15.0

_CHECKED: Final = "SELECT count(*) FROM outbound.sites WHERE looked_on IS NOT NULL"
_FINISHED: Final = """
SELECT vpd FROM outbound.deliveries WHERE state = 'delivered' AND vpd = ANY($1) GROUP BY vpd HAVING count(*) = $2
"""
_CONNECTIONS: Final = "SELECT count(*) FROM pg_stat_activity WHERE application_name LIKE 'esrbridge-outbound%'"


class SlowSites:
    """Serves each trust's site under ``/VPD``. A hung site accepts a call and never answers."""

    def __init__(self) -> None:
        self.delay_seconds = 0.0
        self.hung: set[str] = set()
        self.calls = Counter[str]()
        self.sites: dict[str, Site] = {}
        self._apps: dict[str, ASGIApp] = {}
        self._last_call = time.monotonic()

    def add_site(self, vpd: str, url: str, folder: Path, names: Sequence[files.Name]) -> dict[str, Any]:
        """Create a site on which these people have accounts, and return its settings."""
        clock = FixedClock(datetime.fromisoformat(files.NOW).replace(tzinfo=LONDON))
        totara = SandboxTotara(folder / f"{vpd}.sqlite", clock=clock.now().timestamp)
        site = self.sites[vpd] = SimulatedSite(totara, f"{url}/{vpd}", folder, clock)
        for subject in files.MAPPED:
            site.add_certification(subject.certification or "", subject.months // 12)
        site.add_accounts([NewAccount(files.make_employee_number(n), f"u{n}", *name) for n, name in enumerate(names)])
        self._apps[vpd] = create_app(totara)
        return dict(site.lms_settings)

    def is_quiet(self) -> bool:
        return time.monotonic() - self._last_call > QUIET_SECONDS

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        vpd = scope["path"].split("/")[1]
        self.calls[vpd] += 1
        self._last_call = time.monotonic()
        if vpd in self.hung:
            while (await receive())["type"] != "http.disconnect":
                pass
            return
        await asyncio.sleep(self.delay_seconds)
        await self._apps[vpd]({**scope, "root_path": f"/{vpd}"}, receive, send)


@dataclass(frozen=True, slots=True)
class Night:
    """How long a night took, and whether every healthy trust finished."""

    seconds: float
    is_complete: bool


def run_night(
    bridge: Deployment, sites: SlowSites, vpds: Sequence[str], names: Sequence[files.Name], limit_seconds: float
) -> Night:
    """Deliver these trusts' files at once, wait until the healthy sites hold all training, and print the figures."""
    written = [files.write_full(bridge.folder / "written", vpd, len(names), names=names) for vpd in vpds]
    healthy = [vpd for vpd in vpds if vpd not in sites.hung]
    pids = {name: process.pid for name, process in bridge.processes.items()} | bridge.servers.pids()
    finished: list[Any] = []
    connections = 0
    sites.calls.clear()
    with monitor_processes(pids) as usage:
        started, own_cpu = time.monotonic(), time.process_time()
        for file in written:
            deliver_file(bridge, file)
        while len(finished) < len(healthy) and time.monotonic() - started < limit_seconds:
            time.sleep(0.5)
            finished = bridge.query(_FINISHED, healthy, len(names) * files.COMPETENCES_PER_PERSON)
            connections = max(connections, bridge.db.fetch_value(_CONNECTIONS))
        seconds, own_cpu = time.monotonic() - started, time.process_time() - own_cpu
    for row in finished:
        site = sites.sites[row["vpd"]]
        held = [count_training(site, account.idnumber) for account in site.accounts()[-len(names) :]]
        if held != [files.COMPETENCES_PER_PERSON] * len(names):
            raise SystemExit(f"the site of trust {row['vpd']} lacks training")
    print(f"{len(finished)} of {len(healthy)} healthy trusts in {seconds:.0f} s, with {sites.calls.total():,} calls")
    print(f"  outbound: at most {usage.peaks()['outbound']:.0f} MiB and {connections} database connections")
    print(f"  processor seconds: {usage.cpu}, sites {own_cpu:.0f}; load average {os.getloadavg()[0]:.1f}")
    return Night(seconds, len(finished) == len(healthy))


def count_calls_after_change(bridge: Deployment, sites: SlowSites) -> int:
    """Change the first trust's settings, and return the number of calls to the other trusts' sites."""
    path = bridge.folder / "bridge.yaml"
    settings = yaml.safe_load(path.read_text())
    changed = settings["trusts"][0]
    changed["lms"]["calls_per_minute"] = 601
    sites.calls.clear()
    path.write_text(yaml.safe_dump(settings))
    wait_until("the new settings", TIMEOUT_SECONDS, lambda: sites.calls[changed["vpd"]] and sites.is_quiet())
    return sites.calls.total() - sites.calls[changed["vpd"]]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--trusts", type=int, default=100)
    parser.add_argument("--hung", type=int, default=10)
    parser.add_argument("--people", type=int, default=20, help="in each trust")
    parser.add_argument("--delay", type=float, default=2.0, help="seconds that a site takes for each call")
    options = parser.parse_args()
    if not 0 <= options.hung < options.trusts:
        parser.error("--hung must be less than --trusts, and not negative")
    alone, *together = [str(FIRST_VPD + number) for number in range(1 + options.trusts)]
    names = invent_names(options.people)
    sites = SlowSites()
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        folder.chmod(0o755)  # the servers may run as other users
        url = stack.enter_context(serve_app(sites))
        settings = {vpd: sites.add_site(vpd, url, folder, names) for vpd in (alone, *together)}
        servers = stack.enter_context(start_servers(folder))
        bridge = stack.enter_context(deploy_bridge(servers, settings, {"accounts": {"link": {"by": "auto"}}}))
        bridge.start()
        wait_until("the sites' checks", TIMEOUT_SECONDS, lambda: bridge.db.fetch_value(_CHECKED) == len(settings), 1)
        wait_until("quiet sites", TIMEOUT_SECONDS, sites.is_quiet)
        print(f"A change to one trust's settings: {count_calls_after_change(bridge, sites):,} calls to other sites")
        sites.delay_seconds = options.delay
        one = run_night(bridge, sites, [alone], names, TIMEOUT_SECONDS)
        sites.hung = set(together[: options.hung])  # their files are read first, which is the worst case
        many = run_night(bridge, sites, together, names, (MAX_RATIO + 1) * one.seconds)
    ratio = many.seconds / one.seconds
    print(f"Ratio: {'' if many.is_complete else 'over '}{ratio:.2f}. The goal is at most {MAX_RATIO:.0f}")
    if ratio > MAX_RATIO or not one.is_complete:
        raise SystemExit("the goal was missed")


if __name__ == "__main__":
    main()
