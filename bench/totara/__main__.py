"""``python -m bench.totara``: a first night beside release 0.3.0, and training beside Totara's completion upload.

It needs a real site on this machine that exists only for tests (docs/development/tests.md). While it runs, it replaces
the site's database and plugin. It exits with 1 if a goal is missed.
"""

import argparse
import json
import tempfile
from pathlib import Path
from typing import Final

from bench.release import REPO_ROOT, prepare_release
from bench.totara.night import Night, get_server, run_night, use_plugin
from bench.totara.staff import Staff, create_staff
from tests.acceptance.real_databases import run_command
from tests.acceptance.real_totara import RealSite, open_real_site

BASELINE_RELEASE: Final = "2601a7f9"
NIGHT_GOAL: Final = 0.4
UPLOAD_GOAL: Final = 1 / 3
UPLOAD_SCRIPT: Final = Path(__file__).with_name("upload.php")


def compare_nights(site: RealSite, staff: Staff, baseline: Path, *, with_jobs: bool) -> float:
    """Print both releases' time by operation, and return the ratio of their nights."""
    start = site.back_up()
    nights: list[Night] = []
    for tree in (baseline, REPO_ROOT):
        with use_plugin(site, tree):
            nights.append(run_night(site, staff, tree, with_jobs=with_jobs))
        site.restore(start)
    old, new = nights
    print(f"{'seconds (calls)':44}{BASELINE_RELEASE:>16}{'this tree':>16}")
    totals = {name: sum(old.calls[name] + new.calls[name]) for name in old.calls | new.calls}
    for name in sorted(totals, key=totals.__getitem__, reverse=True):
        cells = [f"{sum(night.calls[name]):10.1f} ({len(night.calls[name]):3})" for night in nights]
        print(f"{name:44}{''.join(cells)}")
    print(f"{'the whole night':44}{old.seconds:10.1f}{new.seconds:16.1f}")
    print(f"{'cron and messages afterwards':44}{old.cron_seconds:10.1f}{new.cron_seconds:16.1f}")
    print(f"{'e-mails':44}{old.emails:10}{new.emails:16}")
    return new.seconds / old.seconds


def compare_with_upload(site: RealSite, staff: Staff) -> float:
    """Print the processor time of the same completions by both ways in, and return the ratio."""
    start = site.back_up()
    seconds = {}
    for way in ("upload", "plugin"):
        command = ["php", str(UPLOAD_SCRIPT), str(get_server()), way]
        with use_plugin(site, REPO_ROOT):
            used = json.loads(run_command(command, json.dumps(staff.completions)).splitlines()[-1])
        staff.require_completions(site)
        site.restore(start)
        seconds[way] = used["php"] + used["postgres"]
        print(f"{way}: PHP {used['php']:.2f} s, PostgreSQL {used['postgres']:.2f} s, {used['queries']:,} queries")
    return float(seconds["plugin"] / seconds["upload"])


def report(ratio: float, goal: float) -> bool:
    """Print a ratio, and return whether it meets its goal."""
    is_met = ratio <= goal
    print(f"ratio {ratio:.2f}, goal at most {goal:.2f}: {'met' if is_met else 'MISSED'}\n", flush=True)
    return is_met


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--people", type=int, default=400, help="with an account and training; 0 leaves them out")
    parser.add_argument("--starters", type=int, default=40, help="who need an account and a job; 0 leaves them out")
    parser.add_argument("--assigned", action="store_true", help="an audience assigns everyone before the night")
    options = parser.parse_args()
    if min(options.people, options.starters) < 0:
        parser.error("the numbers of people cannot be negative")
    goals = []
    with open_real_site() as site, tempfile.TemporaryDirectory() as place:
        baseline = prepare_release(BASELINE_RELEASE)
        if options.starters:
            starters = create_staff(Path(place, "starters"), options.starters, is_trained=False)
            print(f"New accounts with a password e-mail and a job: {options.starters}")
            print(f"ratio {compare_nights(site, starters, baseline, with_jobs=True):.2f}\n", flush=True)
        if options.people:
            staff = create_staff(Path(place, "staff"), options.people, is_trained=True)
            staff.add_to(site)
            print(f"Processor time of {len(staff.completions):,} completions of unassigned people")
            goals.append(report(compare_with_upload(site, staff), UPLOAD_GOAL))
            if options.assigned:
                staff.assign(site)
            print(f"First night: {options.people} accounts to link, those completions, {staff.evidence} of evidence")
            goals.append(report(compare_nights(site, staff, baseline, with_jobs=False), NIGHT_GOAL))
    raise SystemExit(0 if all(goals) else 1)


if __name__ == "__main__":
    main()
