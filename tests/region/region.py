"""Three trusts and one bridge, day after day."""

from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from datetime import date, datetime, time
from pathlib import Path

from shared.common.clock import LONDON, FixedClock
from tests.acceptance.esr import ScriptedEsr
from tests.acceptance.moodle.simulated_site import open_simulated_site as open_moodle
from tests.acceptance.simulated_totara import open_simulated_site as open_totara
from tests.region import rates
from tests.region.administrators import Administrators
from tests.region.bridge import Bridge
from tests.region.diary import DAY, Diary, Dice
from tests.region.drawn_faults import draw_fault
from tests.region.faults import FAULTS, Fault
from tests.region.findings import Findings
from tests.region.hospital import Hospital
from tests.region.judge import Judge
from tests.region.learning import Learning
from tests.region.reader import Reader
from tests.region.sites import Moodle, Totara, TotaraWithJobFeed
from tests.region.team import Team
from tests.region.workforce import Workforce
from tests.support.embedded import keep_database_running

PRODUCTS = {"901": TotaraWithJobFeed, "902": Moodle, "903": Totara}
WEEKDAY_TRUST = "903"
NIGHT, MORNING, EVENING = time(6), time(7), time(18)


class Region:
    def __init__(
        self, hospitals: list[Hospital], folder: Path, clock: FixedClock, size: int, seed: int, pace: rates.Pace
    ) -> None:
        self.findings = Findings()
        self._hospitals = hospitals
        self._bridge = Bridge(folder, clock)
        self._reader = Reader(folder, clock)
        self._clock = clock
        self._diary = Diary()
        # Learners react to the bridge. With dice of their own, a change to it leaves the workforce as it was.
        self._dice = Dice(seed)
        self._workforce = Workforce(hospitals, size, self._diary, self._dice)
        self._learning = [
            Learning(hospital, self._diary, Dice(f"{seed} {hospital.vpd}"), self.findings) for hospital in hospitals
        ]
        self._fault_dice = Dice(f"{seed} faults") if pace.draws_faults else None
        # Faults come first in the evening, so that a restore loses nothing that the bridge has not read.
        self._fault_diary = Diary()
        # A catalogue's own diary comes next, so that no pass is deleted on the day that it is made.
        self._catalogue_diaries = {hospital: Diary() for hospital in hospitals}
        self._administrators = {}
        self._teams = {}
        self._judges = {}
        for hospital, diary in self._catalogue_diaries.items():
            shared = (diary, Dice(f"{seed} {hospital.vpd} catalogue"), self.findings, pace)
            self._administrators[hospital] = Administrators(hospital, *shared)
            self._teams[hospital] = Team(hospital, self._bridge, *shared)
            self._judges[hospital] = Judge(hospital, self._reader, self._teams[hospital], self.findings)

    def go_live(self, *, is_planned: bool) -> None:
        """Without a plan, which takes as long as ten nights, the trusts start in live mode."""
        self._workforce.establish()
        for staff in (*self._administrators.values(), *self._learning):
            staff.establish()
        self._workforce.plan_first_weeks()
        self._diary.run_until(self._clock.today())
        self._set_time(rates.GO_LIVE, NIGHT)
        for hospital in self._hospitals:
            hospital.run_esr()
        if is_planned:
            self._bridge.configure(self._hospitals)
            for hospital in self._hospitals:
                self._bridge.go_live(hospital.vpd)
        else:
            self._bridge.configure(self._hospitals, mode="live", retention={"keep_leavers": True})
            self._bridge.run_night()
        self._run_crons()
        for hospital in self._hospitals:
            if isinstance(hospital.lms, Moodle) and not is_planned:
                hospital.lms.site.approve_resets()

    def run_day_and_night(self) -> None:
        today = self._clock.today()
        self._set_time(today, EVENING)
        self._fault_diary.run_until(today)
        for hospital in self._hospitals:
            self._draw_fault(hospital)
            self._teams[hospital].link_accounts()
            if not hospital.awaits_restore:
                self._catalogue_diaries[hospital].run_until(today)
                self._administrators[hospital].live()
        for learning in self._learning:
            learning.live(today)
        self._workforce.live(today)
        self._diary.run_until(today)
        for fault in FAULTS:
            if fault.day == today:
                self._begin(fault, self._diary)
        self._set_time(today + DAY, NIGHT)
        for hospital in self._hospitals:
            hospital.run_esr()
        report = self._bridge.run_night()
        for judge in self._judges.values():
            judge.look_before_cron()
        self._run_crons()
        for hospital, judge in self._judges.items():
            judge.judge_morning(report["trusts"][hospital.vpd])
        self._check_exit_code(report)
        self.findings.counts["nights"] += 1

    def count_people(self) -> None:
        for hospital in self._hospitals:
            for member in hospital.members:
                self.findings.untidiness.update(member.traits)
            self.findings.histories += [f"{hospital.vpd} unfinished: {change}" for change in hospital.changes]

    def close(self) -> None:
        self._reader.close()

    def _check_exit_code(self, report: dict) -> None:
        categories = {issue["category"] for trust in report["trusts"].values() for issue in trust["needs_somebody"]}
        self.findings.counts["nights with exit code 1"] += report["exit"]
        if report["exit"] != ("incident" in categories):
            self.findings.disagree("exit code", self._hospitals[0], f"is {report['exit']} with {sorted(categories)}")

    def _run_crons(self) -> None:
        self._set_time(self._clock.today(), MORNING)
        for hospital in self._hospitals:
            hospital.lms.run_cron(hospital.today)
            hospital.observe_lms()

    def _draw_fault(self, hospital: Hospital) -> None:
        under_way = self._judges[hospital].list_faults()
        fault = self._fault_dice and draw_fault(hospital, self._fault_dice, under_way)
        if fault:
            self.findings.drawn_faults[fault.name] += 1
            self.findings.drawn_faults["of those, on top of another"] += bool(under_way)
            self._begin(fault, self._fault_diary)

    def _begin(self, fault: Fault, diary: Diary) -> None:
        (hospital,) = (hospital for hospital in self._hospitals if hospital.vpd == fault.vpd)
        self._judges[hospital].expect(fault)
        self._continue(hospital, fault, fault.stage(hospital, self._dice), diary)

    def _continue(self, hospital: Hospital, fault: Fault, steps: Iterator[object], diary: Diary) -> None:
        try:
            next(steps)
        except StopIteration:
            self._judges[hospital].note_repair(fault)
        else:
            diary.plan(hospital.today + DAY, self._continue, hospital, fault, steps, diary)

    def _set_time(self, day: date, hour: time) -> None:
        self._clock.set(datetime.combine(day, hour, LONDON))


@contextmanager
def open_region(folder: Path, size: int, seed: int, pace: rates.Pace) -> Iterator[Region]:
    clock = FixedClock(datetime.combine(rates.GO_LIVE - DAY, EVENING, LONDON))
    bridge_folder = folder / "bridge"
    hospitals = []
    esr = None
    with keep_database_running(bridge_folder), ExitStack() as sites:
        for vpd, product in PRODUCTS.items():
            esr = ScriptedEsr(folder / vpd / "esr.sqlite", vpd, clock, beside=esr)
            esr.reject_leavers()
            open_site = open_moodle if product is Moodle else open_totara
            lms = product(sites.enter_context(open_site(folder / vpd, clock)), esr.inspect())
            hospitals.append(Hospital(esr, lms, bridge_folder / vpd, clock, has_daily_files=vpd != WEEKDAY_TRUST))
        with closing(Region(hospitals, bridge_folder, clock, size, seed, pace)) as region:
            yield region
