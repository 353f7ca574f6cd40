"""Compares what the bridge says about one trust each morning with the ground truth."""

from tests.region import fates, truth
from tests.region.faults import FAULTS, Fault
from tests.region.findings import Findings
from tests.region.hospital import Hospital
from tests.region.people import NEVER, Member
from tests.region.questions import CATALOGUE_CHANGED, Questions
from tests.region.reader import Reader
from tests.region.team import Team

STAGED_HOLDS = {"requirements-jump", *(fault.hold for fault in FAULTS)}


class Judge:
    def __init__(self, hospital: Hospital, reader: Reader, team: Team, findings: Findings) -> None:
        self._hospital = hospital
        self._reader = reader
        self._team = team
        self._findings = findings
        self._questions = Questions(hospital, findings)
        self._fault: Fault | None = None
        self._began_on = NEVER
        self._repaired_on = NEVER
        self._issues: list[dict] = []
        self._tasks: list[dict] = []
        self._let_through: set[str] = set()
        self._differences: dict[tuple[str, Member], str] = {}
        self._wrong_counts: dict[str, str] = {}

    def expect(self, fault: Fault) -> None:
        self._fault = fault
        self._began_on = fault.day
        self._repaired_on = NEVER
        self._let_through.clear()

    def note_repair(self) -> None:
        self._repaired_on = self._hospital.today

    def judge_morning(self, status: dict) -> None:
        hospital = self._hospital
        if self._repaired_on < hospital.exchanged_until:
            self._fault = None
        issues = status["needs_somebody"]
        if self._fault:
            self._check_fault(self._fault, issues)
        else:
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
        if not self._fault:
            self._compare_misses(status["outcomes"], cases)
            self._compare_fates(status["outcomes"])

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
        is_outage = self._fault and not self._fault.hold and self._repaired_on == NEVER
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

    def _read_tasks(self) -> None:
        known = {task["key"] for task in self._tasks}
        self._tasks = self._reader.list_tasks(self._hospital.vpd)
        staged_kinds = (self._fault.hold, "requirements-jump") if self._fault else ()
        has_hold = any(task["what"] in STAGED_HOLDS for task in self._tasks)  # nobody decides it, so a month waits
        for task in self._tasks:
            if not task["needs_decision"] or task["key"] in known:
                continue
            if task["what"] in staged_kinds or (task["what"] == "month-not-closed" and has_hold):
                self._findings.staged_decisions[f"{task['what']} {task['code']}"] += 1
            elif self._is_about_a_typing_error(task) or not self._questions.explains(task):
                self._findings.decisions[f"{task['what']} {task['code']}"] += 1

    def _is_about_a_typing_error(self, task: dict) -> bool:
        member = self._hospital.by_person_id.get(task["person_id"])
        return task["what"] == "esr-completions" and member is not None and bool(member.mistyped_until)

    def _compare_misses(self, figures: list[dict], cases: list[truth.Case]) -> None:
        """The bridge looks before the LMS's cron runs, and the truth after it, so they may differ for one morning."""
        hospital = self._hospital
        true = {(case.outcome, case.member): case.miss for case in cases if case.miss and case.is_known}
        reported = self._read_misses(figures)
        differences = {key for key in true.keys() ^ reported.keys() if not truth.is_unknowable(hospital, *key)}
        differences -= {(case.outcome, case.member) for case in cases if case.is_unclear} - true.keys()
        counts = self._findings.counts
        counts["misses on a morning: agreed"] += len(true.keys() & reported.keys())
        counts["misses on a morning: differ for the first time"] += len(differences - self._differences.keys())
        texts = {key: f"unreported: {true[key]}" if key in true else f"untrue: {reported[key]}" for key in differences}
        for key, text in texts.items():
            outcome, member = key
            if text == self._differences.get(key):
                self._findings.disagree("misses differ", hospital, f"{member} {outcome} {text}")
            elif key not in true:
                self._findings.disagree("false miss for one morning", hospital, f"{member} {outcome} {text}")
        self._differences = texts

    def _compare_fates(self, figures: list[dict]) -> None:
        """They too may differ for one morning."""
        wrong_counts = dict(fates.list_wrong_counts(self._hospital, figures))
        for name in wrong_counts.keys() & self._wrong_counts.keys():
            self._findings.disagree("fates differ", self._hospital, f"{name} {wrong_counts[name]}")
        self._wrong_counts = wrong_counts

    def _read_misses(self, figures: list[dict]) -> dict[tuple[str, Member], str]:
        hospital = self._hospital
        for figure in figures:
            if not figure["verified"]:
                self._findings.disagree("misses differ", hospital, figure["text"])
        if not any(figure["missed"] for figure in figures):
            return {}
        misses = [miss for miss in self._reader.list_misses(hospital.vpd) if not miss["is_upcoming"]]
        if not all(map(self._is_in_a_task, misses)):
            self._read_tasks()  # one task may have taken the place of another of its kind
        for miss in misses:
            if not self._is_in_a_task(miss):
                self._findings.disagree("miss in no task", hospital, f"{miss['person_id']} {miss['reason']}")
        return {(miss["outcome"], hospital.by_person_id[miss["person_id"]]): _describe(miss) for miss in misses}

    def _is_in_a_task(self, miss: dict) -> bool:
        if (miss["reason"], miss["cause"]) == ("not-carried-over", "on-its-way"):
            return True  # a pass in another course is on its way back from ESR, and becomes a task after five days
        kind = miss["cause"] or "outcome-missed"
        return any(task["what"] == kind and task["person_id"] in ("", miss["person_id"]) for task in self._tasks)


def _describe(miss: dict) -> str:
    return " ".join(filter(None, (miss["reason"], miss["cause"], miss.get("subject"))))
