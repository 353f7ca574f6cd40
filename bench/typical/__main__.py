"""``python -m bench.typical``: take the typical large trust live as services, and rotate its doctors.

An earlier release goes live at the same time on servers of its own, so that a busy machine slows both alike.
"""

import argparse
import json
import tempfile
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from contextlib import contextmanager
from dataclasses import asdict, dataclass
from datetime import datetime, timedelta
from pathlib import Path
from typing import Final

from bench.national.servers.monitoring import monitor_processes, read_peak_mib
from bench.national.sizes import RESULTS
from bench.release import BASELINE_RELEASE, prepare_release
from bench.typical.hospital import Hospital
from bench.typical.services import Services, start_services
from shared.common.clock import LONDON, FixedClock

PEOPLE: Final = 18_000
DOCTORS: Final = 1_000
MAX_MIB: Final = 300
START: Final = datetime(2026, 8, 3, 6, tzinfo=LONDON)
OFFER_NIGHT: Final = START + timedelta(days=1)
ROTATION_NIGHT: Final = START + timedelta(days=2)


@dataclass(frozen=True, slots=True)
class Cost:
    """A step's processor time by process, its calls to the LMS, and each service's peak memory up to its end."""

    seconds: dict[str, float]
    calls: int
    peak_mib: dict[str, int]

    @property
    def total(self) -> float:
        return sum(self.seconds.values())


class Story:
    """One release's run, with the cost of each step."""

    def __init__(self, name: str, hospital: Hospital, services: Services) -> None:
        self._name = name
        self._hospital = hospital
        self._services = services
        self.costs: dict[str, Cost] = {}

    def go_live(self) -> None:
        """Follow docs/connecting/go-live.md, until the bridge has read back what it wrote."""
        services = self._services
        with self._measure("load and match"):
            file = self._hospital.esr.write_full(services.from_esr, START.date())
            services.load(file)
            services.read_lms()
        with self._measure("plan"):
            services.make_plan()
        for stage in ("accounts", "training", "completions"):
            with self._measure(stage):
                services.apply(stage)
                services.read_lms()
        services.go_live()
        records = file.read_bytes().count(b"\nCMA~")
        self._say(f"{records:,} training records, {self._hospital.verify_training():,} certifications verified")

    def rotate(self, doctors: int) -> None:
        """Run the nights of the offers and of the hires. Nobody approves anything."""
        hospital = self._hospital
        accounts = hospital.count_accounts()
        rotation = hospital.esr.announce_rotation(doctors, START.date(), ROTATION_NIGHT.date())
        self._run_night("offers", OFFER_NIGHT)
        hospital.esr.hire(rotation.starters, ROTATION_NIGHT.date())
        self._run_night("rotation", ROTATION_NIGHT)
        hospital.verify_rotation(rotation)
        if (added := hospital.count_accounts() - accounts) != doctors:
            raise SystemExit(f"{doctors:,} starters got {added:,} accounts")
        self._say(f"{doctors:,} starters and leavers, {hospital.verify_training():,} certifications verified")

    def _run_night(self, step: str, now: datetime) -> None:
        services = self._services
        with self._measure(step):
            services.set_clock(now)
            services.load(self._hospital.esr.write_changes(services.from_esr, now.date(), with_faults=False))
            self._hospital.run_own_night()
            services.read_lms()
        self._say(f"on hold: {services.count_held() or 'nothing'}")

    @contextmanager
    def _measure(self, step: str) -> Iterator[None]:
        bridge, counter = self._services.bridge, self._services.counter
        pids = {name: process.pid for name, process in bridge.processes.items()}
        calls = counter.calls
        with monitor_processes(pids | bridge.servers.pids()) as usage:
            yield
        peaks = {name: read_peak_mib(pid) for name, pid in pids.items()}
        cost = self.costs[step] = Cost(usage.cpu, counter.calls - calls, peaks)
        self._say(f"{step}: {cost.total:.0f} s, {cost.calls:,} calls, {max(peaks.values())} MiB {cost.seconds}")

    def _say(self, text: str) -> None:
        print(f"{self._name:>8}  {text}", flush=True)


def measure(release: Path | None, people: int, doctors: int) -> dict[str, Cost]:
    """Return the costs of a release, or of the working tree. Only that rotates, because 0.4 numbers no starter."""
    clock = FixedClock(START)
    with tempfile.TemporaryDirectory() as place:
        folder = Path(place)
        folder.chmod(0o755)  # the servers may run as other users
        hospital = Hospital(folder, people, clock)
        with start_services(folder, hospital.totara, clock, release) as services:
            story = Story(release.name if release else "now", hospital, services)
            story.go_live()
            if not release:
                story.rotate(doctors)
    return story.costs


def main() -> None:
    """Print the figures. The exit code is 1 if Totara is wrong or a goal is missed."""
    parser = argparse.ArgumentParser(prog="python -m bench.typical", description=__doc__)
    parser.add_argument("--people", type=int, default=PEOPLE)
    parser.add_argument("--doctors", type=int, default=DOCTORS)
    options = parser.parse_args()
    releases = (prepare_release(BASELINE_RELEASE), None)
    with ProcessPoolExecutor(len(releases)) as pool:
        runs = [pool.submit(measure, release, options.people, options.doctors) for release in releases]
        before, now = (run.result() for run in runs)
    RESULTS.mkdir(parents=True, exist_ok=True)
    (RESULTS / "typical.json").write_text(json.dumps({BASELINE_RELEASE: before, "now": now}, default=asdict, indent=1))
    old_ms, new_ms = (sum(costs[step].total for step in before) / options.people * 1000 for costs in (before, now))
    peaks = now["rotation"].peak_mib
    print(f"First night: {new_ms:.1f} ms a person, {new_ms / old_ms:.3f} of {BASELINE_RELEASE}'s. Goal: at most 1")
    print(f"Peak MiB: {peaks}. Goal: at most {MAX_MIB}")
    raise SystemExit(0 if new_ms <= old_ms and max(peaks.values()) <= MAX_MIB else 1)


if __name__ == "__main__":
    main()
