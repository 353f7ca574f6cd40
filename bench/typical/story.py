"""The steps of a go-live and of the nights after it, and what each costs."""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

from bench.national.servers.monitoring import monitor_processes, read_peak_mib
from bench.typical.hospital import Hospital
from bench.typical.services import Services
from shared.common.clock import LONDON

START: Final = datetime(2026, 8, 3, 6, tzinfo=LONDON)
STAGES: Final = ("accounts", "training", "completions")
FIRST_NIGHT: Final = ("load and match", "plan", *STAGES)

FEW_DOCTORS: Final = 10
"""The offers of the night that the others are compared with. It has every cost that comes with any change at all."""

POLL: Final = "a poll alone"
"""A step without work. It has the waiting that the method adds to each night's steps."""

CHECKS: Final = ("check before few offers", "check before offers", "check before rotation")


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
        for stage in STAGES:
            with self._measure(stage):
                services.apply(stage)
                services.read_lms()
        services.go_live()
        records = file.read_bytes().count(b"\nCMA~")
        self._say(f"{records:,} training records, {self._hospital.verify_training():,} certifications verified")

    def rotate(self, doctors: int) -> None:
        """Run the nights of a few offers, of the other offers, and of the hires. Nobody approves anything."""
        hospital = self._hospital
        accounts = hospital.count_accounts()
        with self._measure("first cron"):  # it opens the renewal window of much that was written
            hospital.run_own_night()
            self._services.read_lms()
        with self._measure(POLL):
            self._services.settle()
            self._services.read_lms()
        first_day = START.date() + timedelta(days=len(CHECKS))
        rotation = hospital.esr.plan_rotation(doctors, START.date(), first_day)
        for night, check, offers in ((1, CHECKS[0], FEW_DOCTORS), (2, CHECKS[1], doctors - FEW_DOCTORS)):
            self._run_check(check, START + timedelta(days=night))
            hospital.esr.announce(rotation, offers, self._services.clock.today())
            self._load_changes("few offers" if night == 1 else "offers")
        self._run_check(CHECKS[2], START + timedelta(days=3))
        hospital.esr.hire(rotation.starters, first_day)
        self._load_changes("rotation")
        hospital.verify_rotation(rotation)
        if (added := hospital.count_accounts() - accounts) != doctors:
            raise SystemExit(f"{doctors:,} starters got {added:,} accounts")
        self._say(f"{doctors:,} starters and leavers, {hospital.verify_training():,} certifications verified")

    def _run_check(self, step: str, now: datetime) -> None:
        """Begin a day, on which the services check everything although ESR has no news."""
        with self._measure(step):
            self._services.set_clock(now)
            self._services.settle()
            self._services.read_lms()

    def _load_changes(self, step: str) -> None:
        services = self._services
        with self._measure(step):
            file = self._hospital.esr.write_changes(services.from_esr, services.clock.today(), with_faults=False)
            services.load(file)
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
        self._say(f"{step}: {cost.total:.1f} s, {cost.calls:,} calls, {max(peaks.values())} MiB {cost.seconds}")

    def _say(self, text: str) -> None:
        print(f"{self._name:>8}  {text}", flush=True)
