"""``python -m bench.quiet_night``: a large trust's ordinary night in a folder, beside an earlier release.

That release takes the trust live. The working tree gets a copy of its folder and site, and the newest defaults. They
then take turns at ``esrbridge once``, which reads the catalogue and the assignments, reconciles and judges the
outcomes. Processor time includes PostgreSQL's, and not the simulator's. Memory is that of ``once``, which holds all of
the services.
"""

import argparse
import ctypes
import json
import os
import shutil
import subprocess
from contextlib import ExitStack, suppress
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory, TemporaryFile
from typing import Any, Final

import yaml

from bench.commands import PR_SET_CHILD_SUBREAPER, read_busy_seconds
from bench.national.servers.deployment import TOKEN
from bench.national.servers.monitoring import read_peak_mib
from bench.quiet_night import catalogue
from bench.reconcile import VPD
from bench.release import REPO_ROOT, prepare_release
from bench.typical.hospital import Hospital
from esrbridge.folder import CONFIG
from esrbridge.setup.answers import Answers
from esrbridge.setup.new_folder import write_folder
from sandbox.simulate import default_mappings
from sandbox.totara.http import create_app
from sandbox.totara.site import SandboxTotara
from shared.common.clock import LONDON, FixedClock
from tests.support.serving import UNTHROTTLED, serve_app

BASELINE_RELEASE: Final = "6c26fc92"
BASELINE_DEFAULTS: Final = "0.5"

PEOPLE: Final = 18_000
COURSES: Final = 500
MAX_RATIO: Final = 1.15
MAX_MIB: Final = 300

START: Final = datetime(2026, 8, 3, 6, tzinfo=LONDON)
SETTLING_NIGHTS: Final = 2
"""They have the upgrade and the first reads of the new plugin, and are not measured."""
SAMPLE_SECONDS: Final = 0.05
WHY: Final = ("--why", "a benchmark")


@dataclass(frozen=True, slots=True)
class Run:
    """A command's cost and its report."""

    seconds: float
    peak_mib: int
    report: dict[str, Any]


@dataclass(frozen=True, slots=True)
class Side:
    """A release with its own folder and site."""

    name: str
    tree: Path
    folder: Path
    totara: SandboxTotara

    def run(self, now: datetime, command: str, *options: str) -> Run:
        program = [self.tree / ".venv" / "bin" / "esrbridge", *command.split(), self.folder, *options, "--json"]
        environment = os.environ | {"ESRBRIDGE_NOW": now.isoformat()}
        before = read_busy_seconds()
        with TemporaryFile("w+") as output, subprocess.Popen(program, env=environment, stdout=output) as process:
            peak_mib = watch_memory(process)
            output.seek(0)
            text = output.read()
        if process.returncode:
            raise SystemExit(f"{self.name}'s `{command}` exited with {process.returncode}:\n{text[:5000]}")
        run = Run(read_busy_seconds() - before, peak_mib, json.loads(text))
        print(f"{self.name:>8}  {now:%d %b} {command}: {run.seconds:.1f} s, {run.peak_mib} MiB", flush=True)
        return run

    def run_night(self, now: datetime, people: int, esr_file: Path) -> Run:
        shutil.copy(esr_file, self.folder / VPD / "from-esr")
        catalogue.pass_local_courses(self.totara, people, int((now - timedelta(hours=12)).timestamp()))
        self.totara.cron()
        return self.run(now, "once")

    def configure(self, url: str) -> None:
        path = self.folder / CONFIG
        settings = yaml.safe_load(path.read_text())
        (trust,) = settings["trusts"]
        trust.pop("format", None)  # both releases read the settings of the baseline
        trust["defaults"] = BASELINE_DEFAULTS
        trust["lms"] |= {"url": url, "timeout_seconds": 300, **UNTHROTTLED}
        path.write_text(yaml.safe_dump(settings))


def watch_memory(process: subprocess.Popen[bytes]) -> int:
    """Wait for a process, and return its peak. Its own resource usage would include the memory of this one."""
    peak_mib = 0
    while True:
        try:
            process.wait(SAMPLE_SECONDS)
        except subprocess.TimeoutExpired:
            with suppress(IndexError):  # it has just ended
                peak_mib = read_peak_mib(process.pid)
        else:
            return peak_mib


def build_hospital(folder: Path, people: int, courses: int, clock: FixedClock) -> Hospital:
    """Return the typical trust, with a whole catalogue."""
    hospital = Hospital(folder, people, clock)
    totara = hospital.totara
    catalogue.add_local_entries(totara, courses)
    catalogue.add_local_work(totara, int(clock.now().timestamp()))
    catalogue.add_national_passes(totara, hospital.esr.inspect(), clock.today())
    totara.cron()
    return hospital


def go_live(side: Side, hospital: Hospital, url: str) -> None:
    """Follow docs/connecting/go-live.md, with the settings that ``esrbridge init`` writes."""
    client = side.totara.settings.client_id
    answers = Answers(VPD, "Example Hospital", "totara", url, client, esr="folder", lms_secret=TOKEN)
    answers.archive_days = 400
    write_folder(side.folder, answers, default_mappings())
    side.configure(url)
    hospital.esr.write_full(side.folder / VPD / "from-esr", START.date())
    side.run(START, "go-live plan")
    for stage in ("accounts", "training", "completions"):
        side.run(START, "go-live apply", "--stage", stage, *WHY)
    side.run(START, "go-live start", *WHY)
    side.run(START, "once")


def copy_side(side: Side, place: Path, clock: FixedClock, stack: ExitStack) -> Side:
    """Return the working tree's side."""
    site = shutil.copy(side.totara.path, place / "copy.sqlite")
    settings = replace(side.totara.settings)
    totara = SandboxTotara(site, settings, clock=lambda: clock.now().timestamp())
    copy = Side("now", REPO_ROOT, place / "now", totara)
    subprocess.run(["cp", "-a", side.folder, copy.folder], check=True)  # PostgreSQL's files keep their owner
    copy.configure(stack.enter_context(serve_app(create_app(totara))))
    return copy


def require_quiet(side: Side, run: Run) -> None:
    """Exit unless the night read the assignments and verified every outcome."""
    trust = run.report["trusts"][VPD]
    texts = [figure["text"] for figure in trust["outcomes"]]
    print(f"{side.name:>8}  {'; '.join(texts)}\n{'':>8}  tasks: {trust['tasks']['kinds']}; events: {trust['events']}")
    if "ingest.AssignmentsRead" not in trust["events"] or not all(figure["verified"] for figure in trust["outcomes"]):
        raise SystemExit("that was not a whole nightly check")


def measure(place: Path, people: int, courses: int, rounds: int) -> list[list[Run]]:
    """Return the earlier release's nights, and the working tree's."""
    clock = FixedClock(START)
    hospital = build_hospital(place, people, courses, clock)
    with ExitStack() as stack:
        old = Side(BASELINE_RELEASE, prepare_release(BASELINE_RELEASE), place / "old", hospital.totara)
        go_live(old, hospital, stack.enter_context(serve_app(create_app(old.totara))))
        sides = [old, copy_side(old, place, clock, stack)]
        runs: dict[str, list[Run]] = {side.name: [] for side in sides}
        for night in range(1, 1 + SETTLING_NIGHTS + rounds):
            clock.set(START + timedelta(days=night))
            esr_file = hospital.esr.write_changes(place / "from-esr", clock.today(), with_faults=False)
            for side in reversed(sides) if night % 2 else sides:
                run = side.run_night(clock.now(), people, esr_file)
                if night > SETTLING_NIGHTS:
                    require_quiet(side, run)
                    runs[side.name].append(run)
    return list(runs.values())


def main() -> None:
    """Print the figures. The exit code is 1 if a goal is missed."""
    parser = argparse.ArgumentParser(prog="python -m bench.quiet_night", description=__doc__)
    parser.add_argument("--people", type=int, default=PEOPLE)
    parser.add_argument("--courses", type=int, default=COURSES)
    parser.add_argument("--rounds", type=int, default=3, help="measured nights of each side (%(default)s)")
    options = parser.parse_args()
    # PostgreSQL detaches from the command that starts it. As its new parent, this process is told its CPU time.
    if ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0):
        raise SystemExit("this benchmark needs Linux")
    with TemporaryDirectory() as place:
        Path(place).chmod(0o755)  # the server may run as another user
        before, now = measure(Path(place), options.people, options.courses, options.rounds)
    ratios = sorted(new.seconds / old.seconds for old, new in zip(before, now, strict=True))
    old_mib, new_mib = (max(run.peak_mib for run in runs) for runs in (before, now))
    print(
        f"{options.people:,} people, {options.courses} courses: {median(run.seconds for run in now):.1f} s a night, "
        f"{median(ratios):.2f} of {BASELINE_RELEASE}'s ({ratios[0]:.2f} to {ratios[-1]:.2f}). Goal: at most {MAX_RATIO}"
    )
    print(f"Peak: {new_mib} MiB, and {old_mib} MiB in {BASELINE_RELEASE}. Goal: at most {MAX_MIB}")
    raise SystemExit(0 if median(ratios) <= MAX_RATIO and new_mib <= MAX_MIB else 1)


if __name__ == "__main__":
    main()
