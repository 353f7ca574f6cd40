"""Compares what the bridge says about one trust each morning with the ground truth."""

from datetime import date

from tests.region import truth
from tests.region.comparison import Comparison
from tests.region.drawn_faults import RESTORE
from tests.region.faults import FAULTS, Fault
from tests.region.findings import Findings
from tests.region.hospital import Hospital
from tests.region.people import NEVER
from tests.region.questions import CATALOGUE_CHANGED, REPAIRS, Questions
from tests.region.reader import Reader
from tests.region.team import REHIRE_SUSPENDED, Team

STAGED_HOLDS = {"requirements-jump", *(fault.hold for fault in FAULTS)}
LOST_VALIDITY = "validity-differs"
"""The bridge may read a restored LMS during the day, and repairs it only at night."""


class Judge:
    def __init__(self, hospital: Hospital, reader: Reader, team: Team, findings: Findings) -> None:
        self._hospital = hospital
        self._reader = reader
        self._team = team
        self._findings = findings
        self._questions = Questions(hospital, findings)
        self._comparison = Comparison(hospital, reader, findings, self._read_tasks)
        self._repaired_on: dict[Fault, date] = {}
        """The faults that still have an effect."""
        self._began_on = NEVER
        self._issues: list[dict] = []
        self._tasks: list[dict] = []
        self._let_through: set[str] = set()

    @property
    def _fault(self) -> Fault | None:
        """The fault of ``FAULTS`` that is under way."""
        return next((fault for fault in self._repaired_on if not fault.is_drawn), None)

    def list_faults(self) -> list[Fault]:
        return list(self._repaired_on)

    def expect(self, fault: Fault) -> None:
        self._repaired_on[fault] = NEVER
        self._hospital.is_disturbed = True
        if not fault.is_drawn:
            self._began_on = fault.day
            self._let_through.clear()

    def note_repair(self, fault: Fault) -> None:
        self._repaired_on[fault] = self._hospital.today

    def look_before_cron(self) -> None:
        self._comparison.look_before_cron()

    def judge_morning(self, status: dict) -> None:
        hospital = self._hospital
        self._repaired_on = {fault: day for fault, day in self._repaired_on.items() if day >= hospital.exchanged_until}
        hospital.is_disturbed = bool(self._repaired_on)
        issues = status["needs_somebody"]
        if self._fault:
            self._check_fault(self._fault, issues)
        elif not hospital.is_disturbed:
            self._check_ordinary(issues)
        has_question = any(issue["what"] == CATALOGUE_CHANGED for issue in issues)
        if issues != self._issues or has_question:  # one question may have taken the place of another
            self._read_tasks()
        if has_question or self._questions.waits_for_repairs(self._tasks):
            self._team.notice_question()
        self._questions.allow_for_rivals(self._tasks)
        self._questions.allow_for_guesses()
        self._questions.close_finished(self._tasks)
        self._issues = issues
        self._check_falsehoods()
        cases = list(truth.list_cases(hospital))
        self._tally(cases)
        self._comparison.compare(status["outcomes"], cases, self._tasks)
        if self._is_restored() and hospital.is_lms_reachable:
            self._team.finish_restore({issue["what"] for issue in issues})

    def _is_restored(self) -> bool:
        return any(fault.name == RESTORE and day != NEVER for fault, day in self._repaired_on.items())

    def _check_ordinary(self, issues: list[dict]) -> None:
        for issue in issues:
            self._findings.issue_mornings[f"{issue['category']} {issue['what']}"] += 1
            if issue["category"] == "incident":
                self._findings.disagree("incident without a fault", self._hospital, issue["what"])

    def _check_fault(self, fault: Fault, issues: list[dict]) -> None:
        if fault.name in self._findings.faults:
            return
        if fault.needs_file and not self._hospital.has_file_for_esr(after=fault.day):
            self._began_on = self._hospital.today
        morning = (self._hospital.today - self._began_on).days
        before = {(issue["what"], issue["code"]): issue["number"] for issue in self._issues}
        signs = []
        for issue in issues:
            has_grown = issue["number"] > before.get((issue["what"], issue["code"]), 0)
            if has_grown and (issue["category"] == "incident" or issue["what"] == fault.hold):
                signs.append(issue["what"])
        if signs:
            self._findings.faults[fault.name] = f"morning {morning}: {', '.join(signs)}"
        elif morning > fault.shows_after:
            self._findings.disagree("fault unnoticed", self._hospital, fault.name)

    def _check_falsehoods(self) -> None:
        fault = self._fault
        for falsehood in truth.list_falsehoods(self._hospital):
            if self._is_restored() and falsehood.endswith(truth.SUSPENDED):
                continue  # the restore did that, and the repair may wait for the site or the team
            if fault and fault.has_parts and falsehood.endswith(truth.SUSPENDED):
                self._let_through.add(falsehood)
                self._findings.counts[f"suspended by the {fault.name}"] = len(self._let_through)
                if len(self._let_through) <= self._count_tolerated():
                    continue
            self._findings.disagree("false", self._hospital, falsehood)

    def _count_tolerated(self) -> int:
        """Twice the daily limit on suspensions, which is 2 % of the open accounts and at least 5."""
        accounts = sum(account.is_open for accounts in self._hospital.accounts.values() for account in accounts)
        return 2 * max(5, (accounts + len(self._let_through)) * 2 // 100)

    def _tally(self, cases: list[truth.Case]) -> None:
        is_outage = any(fault.is_drawn or (day == NEVER and not fault.hold) for fault, day in self._repaired_on.items())
        for case in cases:
            tally = self._findings.outcomes[case.outcome]
            tally.everyone.add(case.member)
            if case.miss:
                tally.missed.add(case.member)
            if is_outage or not case.is_allowed:
                continue
            tally.allowed.add(case.member)
            if case.miss:
                tally.missed_though_allowed.add(case.member)
                self._findings.disagree(case.outcome, self._hospital, f"{case.member} {case.miss}")

    def _read_tasks(self) -> list[dict]:
        known = {task["key"] for task in self._tasks}
        self._tasks = self._reader.list_tasks(self._hospital.vpd)
        staged_kinds = (self._fault.hold, "requirements-jump") if self._fault else ()
        has_hold = any(task["what"] in STAGED_HOLDS for task in self._tasks)  # nobody decides it, so a month waits
        for task in self._tasks:
            if not task["needs_decision"] or task["key"] in known:
                continue
            is_month_waiting = task["what"] == "month-not-closed" and (has_hold or self._hospital.is_disturbed)
            if task["what"] in staged_kinds or is_month_waiting or self._is_drawn(task):
                self._findings.staged_decisions[f"{task['what']} {task['code']}"] += 1
            elif self._is_about_a_typing_error(task) or not self._questions.explains(task):
                self._findings.decisions[f"{task['what']} {task['code']}"] += 1
        return self._tasks

    def _is_drawn(self, task: dict) -> bool:
        member = self._hospital.by_person_id.get(task["person_id"])
        is_open_question = task["what"] == "matches" and member is not None and member.linked_on == NEVER
        is_repair = task["what"] in (REPAIRS, "account-updates") or task["code"] in (REHIRE_SUSPENDED, LOST_VALIDITY)
        return is_open_question or (is_repair and self._is_restored())

    def _is_about_a_typing_error(self, task: dict) -> bool:
        member = self._hospital.by_person_id.get(task["person_id"])
        return task["what"] == "esr-completions" and member is not None and bool(member.mistyped_until)
