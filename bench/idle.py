"""``python -m bench.idle``: compare four idle trusts, and the first file after a quiet spell, with an earlier release.

Three trusts have a simulated Totara. The fourth has the driver ``files``, whose timestamps show when a change left.
"""

import argparse
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path
from typing import Any, Final

from bench.national import files
from bench.national.servers.database import execute
from bench.national.servers.deployment import FILES_LMS, SCAN_SECONDS, Servers, deploy_bridge, start_servers
from bench.national.stages import idle, latency
from bench.reconcile import create_totara
from bench.release import prepare_release
from tests.support.serving import serve_app

TOTARA_VPDS: Final = ("101", "102", "103")
QUIET_SECONDS: Final = 12.0
"""The pause before each changes file, which is long enough for the services to poll at their slowest."""

BASELINE_RELEASE: Final = "e028b645"
"""The goals are ratios to this release."""
MAX_STATEMENT_RATIO: Final = 0.2
MAX_CONNECTION_RATIO: Final = 0.5


def measure(servers: Servers, release: Path | None, seconds: float, changes_files: int) -> dict[str, Any]:
    """Return the idle cost and the latency of one release, or of the working tree."""
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        trusts: dict[str, Any] = {latency.SMALL_VPD: FILES_LMS | {"batch": "5000"}}
        for vpd in TOTARA_VPDS:
            app, lms = create_totara(folder / f"{vpd}.sqlite", time.time)
            trusts[vpd] = lms | {"url": stack.enter_context(serve_app(app))}
        bridge = stack.enter_context(deploy_bridge(servers, trusts, None if release else latency.WITHOUT_SURGES))
        bridge.release = release
        execute(servers.database.url, f"ALTER DATABASE {bridge.name} SET log_statement = 'all'")
        bridge.start(settings=idle.RUNNING_CLOCK)
        idle.load_people(bridge, TOTARA_VPDS)
        latency.load_full_file(bridge, files.write_full(bridge.folder / "written", latency.SMALL_VPD, latency.PEOPLE))
        time.sleep(idle.WARM_UP_SECONDS)
        cost = idle.measure_idle_cost(bridge, seconds)
        latencies = []
        for number in range(changes_files):
            # The files arrive at evenly spread moments between two scans of the folder.
            time.sleep(QUIET_SECONDS + SCAN_SECONDS * number / changes_files)
            latencies.append(latency.measure_changes_file(bridge, number + 2))
    return cost | (latency.summarise(latencies) if latencies else {})


def main() -> None:
    """Print both releases' figures. The exit code is 1 if a goal is missed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--release", default=BASELINE_RELEASE)
    parser.add_argument("--seconds", type=float, default=120)
    parser.add_argument("--files", type=int, default=11)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, start_servers(Path(folder)) as servers:
        before, now = (
            measure(servers, release, options.seconds, options.files)
            for release in (prepare_release(options.release), None)
        )
    rows = (
        ("SQL statements a minute", "statements per second", 60, MAX_STATEMENT_RATIO),
        ("connections", "connections", 1, MAX_CONNECTION_RATIO),
        ("CPU seconds a minute", "cores of the services", 60, 1),
        ("ms from a file's arrival, median", "p50 ms from file", 1, 1),
        ("ms from its first line, median", "p50 ms", 1, 1),
    )
    print(f"{'':34}{options.release:>10}{'now':>10}{'ratio':>8}")
    for name, key, scale, limit in rows:
        ratio = now[key] / before[key]
        verdict = f"goal: at most {limit:g}  {'met' if ratio <= limit else 'MISSED'}"
        print(f"{name:34}{before[key] * scale:10.1f}{now[key] * scale:10.1f}{ratio:8.2f}  {verdict}")
    raise SystemExit(0 if all(now[key] <= limit * before[key] for _, key, _, limit in rows) else 1)


if __name__ == "__main__":
    main()
