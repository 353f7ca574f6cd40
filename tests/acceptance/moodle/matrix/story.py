"""Takes all the courses through one year and a renewal, and notes on each cell what happened."""

import time as timer
from collections import defaultdict
from datetime import date, datetime, time, timedelta
from typing import NamedTuple

from sandbox.esr.format import parse_day
from shared.common.clock import LONDON
from tests.acceptance.moodle.matrix.actor import Actor, describe_courses, step
from tests.acceptance.moodle.matrix.cells import Cell, Course, Resetter, Role
from tests.acceptance.trust import RESUSCITATION, account
from tests.support.acceptance.holds import list_holds, show

COURSES_PER_PERSON = 12
NO_LIMIT = 100_000

# Days after the first training. The story starts in March, so local_recompletion's 1 January precedes the window.
EARLY, AFTER_NEW_YEAR, WINDOW_OPEN, IN_WINDOW, EXPIRED = 275, 298, 307, 330, 380
DAYS_UNTIL_UPKEEP = 10
QUIET_NIGHTS = 3

# The renewal scores less than the first training, so a gradebook that keeps the highest score does not change.
FIRST_SCORE = 90
SCORES = {"pass": 85, "fail": 20, "open": 0}
CONTROLS = {Role.OPENER: "open", Role.FAILER: "fail"}

NIGHTLY_TASKS = step("run_nightly_tasks")
FREQUENT_TASKS = step("run_frequent_tasks")


class Visit(NamedTuple):
    course: Course
    cell: Cell
    intent: str
    score: int


class Story:
    def __init__(self, trust, courses: list[Course]) -> None:
        self.trust = trust
        self.courses = courses
        self.actor = Actor()
        self.first_day: date = trust.clock.today() + timedelta(days=1)
        self._cells: dict[tuple[str, str], Cell] = {}
        """By account and course."""

    def run(self) -> None:
        self._set_up()
        self._train_everyone()
        self._renew(EARLY, Role.EARLY)
        self._do_upkeep(EARLY + DAYS_UNTIL_UPKEEP)
        self._act_on(AFTER_NEW_YEAR, NIGHTLY_TASKS)
        self._act_on(WINDOW_OPEN, NIGHTLY_TASKS)
        self._renew(IN_WINDOW, Role.WINDOW)
        self._do_upkeep(IN_WINDOW + DAYS_UNTIL_UPKEEP)
        self._renew(EXPIRED, Role.EXPIRED)
        self._pass_quiet_nights(EXPIRED + 1)

    def _set_up(self) -> None:
        self._employ()
        for course in self.courses:
            name = f"{self.trust.vpd}|LOCAL|Course {course.competence_id} - 1 Year|"
            self.trust.esr.add_version(RESUSCITATION, course.competence_id, name, self.trust.ago(3650))
        self.trust.settings = {
            "mappings": [{"competence_id": each.competence_id, "certification": each.name} for each in self.courses],
            "for_esr": [each.competence_id for each in self.courses],
            "surges": {"max_completions_always": NO_LIMIT},
            "reconciliation": {"max_changes_always": NO_LIMIT},
        }
        plans = describe_courses(self.courses)
        self.actor.act(step("prepare_site", resetlimit=NO_LIMIT), step("add_courses", plans=plans))
        self._run_bridge()

    def _employ(self) -> None:
        """Let each person play one role in about as many courses as a real person has."""
        teams = defaultdict(self.trust.employ)
        for index, course in enumerate(self.courses):
            for role, cell in course.cells.items():
                cell.person = teams[index // COURSES_PER_PERSON, role]
                self._cells[account(cell.person), course.name] = cell

    def _train_everyone(self) -> None:
        visits = [Visit(course, cell, "pass", FIRST_SCORE) for course in self.courses for cell in course.cells.values()]
        enrolment = step("enrol_learners", plans=describe_courses(self.courses))
        self.actor.act(step("pass_first_login"), enrolment)
        self._train(0, step("update_statistics"), visits)
        self.actor.act(step("update_statistics"))
        self._run_bridge()

    def _renew(self, days: int, role: Role) -> None:
        reset_by_teacher = [course for course in self.courses if course.resetter == Resetter.TEACHER]
        self._act_on(days - 1, step("reset_courses", plans=describe_courses(reset_by_teacher)), FREQUENT_TASKS)
        intents = {role: "pass"} | (CONTROLS if role != Role.EXPIRED else {})
        visits = [
            Visit(course, cell, intents[cell.role], SCORES[intents[cell.role]])
            for course in self.courses
            for cell in course.cells.values()
            if cell.role in intents
        ]
        self._train(days, NIGHTLY_TASKS, visits)
        for course in self.courses:
            course.cells[role].trained_on = self.trust.clock.today()
        self._run_bridge()
        self._note_what_is_told(role)

    def _train(self, days: int, preparation, visits: list[Visit]) -> None:
        rows = [
            {"course": each.course.name, "user": account(each.cell.person), "intent": each.intent, "score": each.score}
            for each in visits
        ]
        training = step("train", plans=describe_courses(self.courses), visits=rows)
        results = self._act_on(days, preparation, training, FREQUENT_TASKS)["train"]
        for visit, result in zip(visits, results, strict=True):
            visit.cell.help.update(result["help"])
            visit.cell.is_blocked |= result["is_blocked"]
            visit.cell.error = visit.cell.error or result["error"]

    def _do_upkeep(self, days: int) -> None:
        self._act_on(days, step("do_upkeep", plans=describe_courses(self.courses)), FREQUENT_TASKS)

    def _pass_quiet_nights(self, first: int) -> None:
        for days in range(first, first + QUIET_NIGHTS):
            self._act_on(days, NIGHTLY_TASKS)
        # ESR loads on the second night what the bridge sends on the first.
        self._run_bridge()
        self.trust.clock.set(self.trust.clock.now() + timedelta(days=1))
        self.trust.run_esr()
        self._read_esr()
        since = int(self._get_morning(first).timestamp())
        for row in self.actor.act(step("count_completed_events", since=since))["count_completed_events"]:
            if cell := self._cells.get((row["learner"], row["course"])):
                cell.quiet_completions = int(row["events"])

    def _act_on(self, days: int, *steps):
        self.trust.clock.set(self._get_morning(days))
        return self.actor.act(*steps)

    def _get_morning(self, days: int) -> datetime:
        return datetime.combine(self.first_day + timedelta(days=days), time(8), LONDON)

    def _run_bridge(self) -> None:
        start = timer.monotonic()
        self.trust.run_nights()
        self.actor.seconds["bridge"] += timer.monotonic() - start
        self._read_esr()

    def _read_esr(self) -> None:
        days = defaultdict(set)
        for person in {cell.person for cell in self._cells.values()}:
            for row in self.trust.esr.inspect().achievements(person):
                days[person, row["competence_id"]].add(parse_day(row["date_from"]))
        for course in self.courses:
            for cell in course.cells.values():
                cell.days_in_esr = days[cell.person, course.competence_id]
                cell.days_ever_in_esr |= cell.days_in_esr

    def _note_what_is_told(self, role: Role) -> None:
        """Note what an operator can see on the morning after a day of training."""
        readings = self.actor.act(step("list_uncounted", prefix=account("")), step("list_problems"))
        held = self._list_held()
        for course in self.courses:
            cell = course.cells[role]
            for row in readings["list_uncounted"]:
                if (row["user"], row["course"]) == (account(cell.person), course.name):
                    cell.told_by.add(f"uncounted {row['uncountedbasis']}")
            for problem in readings["list_problems"]:
                if problem["course"] == course.name:
                    cell.told_by.add(problem["code"])
            if any(change["person_id"] == cell.person and self._is_about(change, course) for change in held):
                cell.told_by.add("held")

    def _list_held(self) -> list[dict]:
        if "esr-completions" not in list_holds(self.trust):
            return []
        return show(self.trust, "esr-completions")["changes"]

    @staticmethod
    def _is_about(change: dict, course: Course) -> bool:
        return course.name in str(change) or course.competence_id in str(change)
