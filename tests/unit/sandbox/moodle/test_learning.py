"""The sandbox Moodle's competency ratings, course completions and reports match the real one as observed."""

import json
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest

from sandbox.moodle.access import CAPABILITIES
from sandbox.moodle.errors import MoodleError
from sandbox.moodle.reports import TIME
from sandbox.moodle.site import SERVICE_ACCOUNT, TOKEN, SandboxMoodle

GRADE = "core_competency_grade_competency"
SUMMARY = "tool_lp_data_for_user_competency_summary"
LIST = "core_competency_list_competencies"
STATUS = "core_completion_get_course_completion_status"
REPORT = "core_reportbuilder_retrieve_report"
FILTERS = "core_reportbuilder_set_filters"
SUMMER = int(datetime(2026, 7, 14, 22, 45, 31, tzinfo=UTC).timestamp())
"""Tuesday, 14 July 2026, 11:45 PM in London."""


class MoodleRig(SandboxMoodle):
    """A site with one learner, whose clock the test moves."""

    def __init__(self, folder: Path) -> None:
        self.second = SUMMER
        super().__init__(folder / "moodle.sqlite", clock=lambda: self.second)
        self.learner = self.add_learner("e1")
        self.course = self.courses.add("FIRE")
        self.report = self.reports.add()
        self.framework = self.competencies.add_framework("CSTF")
        self.fire = self.competencies.add(self.framework, "NHS|CSTF|Fire Safety - 1 Year|")

    def add_learner(self, idnumber: str) -> int:
        return self.add_account(username=idnumber, email=f"{idnumber}@t.example", idnumber=idnumber)

    def invoke(self, function: str, **params: Any) -> Any:
        """Call a function; a list of maps becomes brackets."""
        form: dict[str, Any] = {"wsfunction": function, "wstoken": TOKEN, "moodlewsrestformat": "json"}
        for name, value in params.items():
            form[name] = dict(enumerate(value)) if isinstance(value, list) else str(value)
        return self.call(TOKEN, form)

    def error_code(self, function: str, **params: Any) -> str:
        with pytest.raises(MoodleError) as refused:
            self.invoke(function, **params)
        return refused.value.errorcode

    def grade(self, grade: int, note: str = "", user: int = 0) -> Any:
        return self.invoke(GRADE, userid=user or self.learner, competencyid=self.fire, grade=grade, note=note)

    def summary(self) -> Any:
        return self.invoke(SUMMARY, userid=self.learner, competencyid=self.fire)

    def filtered_rows(self, first: int = 0, last: int = 0, report: int = 0, **extra: Any) -> list[list[str]]:
        filters = {f"{TIME}_operator": 3, f"{TIME}_from": first, f"{TIME}_to": last}
        assert self.invoke(FILTERS, reportid=report or self.report, parameters="{}", values=json.dumps(filters)) is True
        return self.report_rows(report=report, **extra)

    def report_rows(self, report: int = 0, **extra: Any) -> list[list[str]]:
        response = self.invoke(REPORT, reportid=report or self.report, **({"perpage": 0} | extra))
        return [row["columns"] for row in response["data"]["rows"]]


@pytest.fixture
def site(tmp_path: Path) -> MoodleRig:
    return MoodleRig(tmp_path)


# Competencies


def test_the_same_rating_again_is_another_piece_of_evidence_and_the_newest_comes_first(site: MoodleRig) -> None:
    note = '{"src": "ESR", "a": "5 < 6 & 7 > 2 🚒"}'
    assert site.grade(2, note)["note"] == note
    site.second += 1
    site.grade(2, note)
    assert site.grade(1)["id"] == 3
    summary = site.summary()
    assert [item["id"] for item in summary["evidence"]] == [3, 2, 1]
    assert [item["note"] for item in summary["evidence"]] == ["", note, note]
    assert (summary["usercompetency"]["grade"], summary["usercompetency"]["proficiency"]) == (1, False)
    assert summary["evidence"][2]["userdate"] == "Tuesday, 14 July 2026, 11:45 PM"


def test_reading_a_summary_creates_a_row_without_a_rating(site: MoodleRig) -> None:
    summary = site.summary()
    assert (summary["usercompetency"]["grade"], summary["usercompetency"]["proficiency"]) == (None, None)
    assert (summary["evidence"], summary["cangrade"]) == ([], True)
    assert site.summary()["usercompetency"]["id"] == summary["usercompetency"]["id"]


def test_invalid_ratings_share_one_error_code(site: MoodleRig) -> None:
    for grade in (0, 3, -1):
        pair = {"userid": site.learner, "competencyid": site.fire}
        assert site.error_code(GRADE, **pair, grade=grade) == "invalidpersistenterror"
    assert site.error_code(GRADE, userid=site.learner, competencyid=99, grade=2) == "invalidpersistenterror"
    assert site.error_code(GRADE, userid=99, competencyid=site.fire, grade=2) == "invalidpersistenterror"
    for invalid in ({"grade": ""}, {"grade": 2, "note": "<b>x</b>"}, {"grade": 2, "date": 1}):
        assert site.error_code(GRADE, userid=site.learner, competencyid=site.fire, **invalid) == "invalidparameter"


def test_deleted_and_suspended_accounts_are_rated_all_the_same(site: MoodleRig) -> None:
    site.change(site.learner, suspended=1)
    site.grade(2)
    site.delete(site.learner)
    site.grade(2)
    assert len(site.competencies.notes(site.learner, site.fire)) == 2


def test_deleting_evidence_leaves_the_rating(site: MoodleRig) -> None:
    site.grade(1)
    assert site.invoke("core_competency_delete_evidence", id=site.grade(2)["id"]) is True
    assert site.competencies.rating(site.learner, site.fire) == 2
    assert len(site.summary()["evidence"]) == 1
    assert site.error_code("core_competency_delete_evidence", id=77) == "invalidrecord"


def test_competencies_are_found_by_exact_filters_and_by_anybody(site: MoodleRig) -> None:
    other = site.competencies.add(site.competencies.add_framework("OTHER"), "NHS|CSTF|Fire Safety - 1 Year|")
    site.allow("webservice/rest:use")
    exact = {"column": "idnumber", "value": "NHS|CSTF|Fire Safety - 1 Year|"}
    in_framework = {"column": "competencyframeworkid", "value": str(site.framework)}
    assert [item["id"] for item in site.invoke(LIST, filters=[exact])] == [site.fire, other]
    assert [item["id"] for item in site.invoke(LIST, filters=[exact, in_framework])] == [site.fire]
    assert site.invoke(LIST, filters=[exact | {"value": "nhs|cstf|fire safety - 1 year|"}]) == []
    assert site.error_code(LIST) == "invalidparameter"
    assert site.error_code(LIST, filters=[{"column": "colour", "value": "red"}]) == "invalidparameter"


def test_framework_returns_its_scale_and_the_scale_its_values(site: MoodleRig) -> None:
    framework = site.invoke("core_competency_read_competency_framework", id=site.framework)
    assert [item["proficient"] for item in json.loads(framework["scaleconfiguration"])[1:]] == [0, 1]
    values = site.invoke("core_competency_get_scale_values", scaleid=framework["scaleid"])
    assert [item["id"] for item in values] == [1, 2]
    assert site.error_code("core_competency_read_competency_framework", id=77) == "invalidrecord"


@pytest.mark.parametrize(("function", "right"), [(GRADE, "competencygrade"), (SUMMARY, "usercompetencyview")])
def test_ratings_need_rights(site: MoodleRig, function: str, right: str) -> None:
    site.allow(*(set(CAPABILITIES) - {f"moodle/competency:{right}"}))
    extra = {"grade": 2} if function == GRADE else {}
    assert site.error_code(function, userid=site.learner, competencyid=site.fire, **extra) == "nopermissions"


# Courses


def status(site: MoodleRig, course: int = 0) -> tuple[bool, list[int | None]]:
    completion = site.invoke(STATUS, courseid=course or site.course, userid=site.learner)["completionstatus"]
    return completion["completed"], [item["timecompleted"] for item in completion["completions"]]


def test_the_last_activity_completes_a_course_at_once(site: MoodleRig) -> None:
    course = site.courses.add("TWO", 2)
    site.courses.enrol(course, site.learner)
    site.courses.complete_activity(course, site.learner, 1)
    assert status(site, course) == (False, [SUMMER, None])
    site.second += 3
    site.courses.complete_activity(course, site.learner, 2)
    assert status(site, course) == (True, [SUMMER, SUMMER + 3])
    assert [row[2] for row in site.filtered_rows(SUMMER + 3, SUMMER + 3)] == ["Tuesday, 14 July 2026, 11:45 PM"]


def test_activity_before_enrolment_completes_after_two_cron_runs(
    site: MoodleRig,
) -> None:
    site.courses.complete_activity(site.course, site.learner)
    site.second += 86400
    site.courses.enrol(site.course, site.learner)
    assert status(site) == (False, [None])
    site.courses.run_cron()
    assert status(site) == (False, [SUMMER])
    site.courses.run_cron()
    assert status(site) == (True, [SUMMER])
    assert len(site.filtered_rows(SUMMER, SUMMER)) == 1


def test_a_date_that_has_passed_is_noted_by_cron(site: MoodleRig) -> None:
    course = site.courses.add("DATED", 1, after=SUMMER - 100)
    site.courses.enrol(course, site.learner)
    site.courses.complete_activity(course, site.learner)
    for completed in (False, False, True):
        assert status(site, course)[0] is completed
        site.courses.run_cron()
    assert len(site.filtered_rows(SUMMER, SUMMER)) == 1


def test_each_completion_status_error_has_its_code(site: MoodleRig) -> None:
    pair = {"courseid": site.course, "userid": site.learner}
    assert site.error_code(STATUS, **pair) == "usernotenroled"
    site.courses.enrol(site.course, site.learner)
    assert site.error_code(STATUS, **pair | {"courseid": 99}) == "invalidrecord"
    assert site.error_code(STATUS, **pair | {"userid": 99}) == "invaliduser"
    for right, code in (("report/completion:view", "cannotviewreport"), ("moodle/course:view", "requireloginerror")):
        site.allow(*(set(CAPABILITIES) - {right}))
        assert site.error_code(STATUS, **pair) == code
    site.allow(*CAPABILITIES)
    site.delete(site.learner)
    assert site.error_code(STATUS, **pair) == "userdeleted"


# Reports


def complete_course(site: MoodleRig) -> None:
    site.courses.enrol(site.course, site.learner)
    site.courses.complete_activity(site.course, site.learner)


def test_times_are_printed_in_the_time_zone_of_the_caller(site: MoodleRig) -> None:
    complete_course(site)
    assert site.filtered_rows() == [["e1", "FIRE", "Tuesday, 14 July 2026, 11:45 PM"]]
    site.change(SERVICE_ACCOUNT, timezone="Pacific/Auckland")
    assert site.filtered_rows() == [["e1", "FIRE", "Wednesday, 15 July 2026, 10:45 AM"]]


def test_range_is_inclusive_and_0_is_unbounded(site: MoodleRig) -> None:
    complete_course(site)
    ranges = [(0, SUMMER), (SUMMER, 0), (SUMMER, SUMMER), (SUMMER + 1, 0), (0, SUMMER - 1)]
    assert [len(site.filtered_rows(*bounds)) for bounds in ranges] == [1, 1, 1, 0, 0]


def test_a_filter_stays_until_it_is_reset(site: MoodleRig) -> None:
    complete_course(site)
    assert site.filtered_rows(SUMMER + 1) == []
    assert site.report_rows() == []
    assert site.invoke("core_reportbuilder_filters_reset", reportid=site.report) is True
    assert len(site.report_rows()) == 1


def test_unknown_report_filter_is_accepted_and_ignored(site: MoodleRig) -> None:
    complete_course(site)
    bare = site.reports.add("Bare", filters=())
    assert len(site.filtered_rows(1, 1, report=bare)) == 1


def test_completion_is_listed_once_per_enrolment(site: MoodleRig) -> None:
    complete_course(site)
    site.courses.enrol(site.course, site.learner, "cohort")
    assert len(site.filtered_rows()) == 2
    site.courses.unenrol(site.course, site.learner)
    assert site.filtered_rows() == []
    assert site.error_code(STATUS, courseid=site.course, userid=site.learner) == "usernotenroled"
    site.courses.enrol(site.course, site.learner)
    assert len(site.filtered_rows(SUMMER, SUMMER)) == 1


def test_deleted_users_vanish_and_empty_enrolments_give_blank_rows(site: MoodleRig) -> None:
    complete_course(site)
    site.change(site.learner, suspended=1)
    site.courses.enrol(site.course)
    site.invoke("core_reportbuilder_filters_reset", reportid=site.report)
    assert sorted(site.report_rows()) == [["", "FIRE", ""], ["e1", "FIRE", "Tuesday, 14 July 2026, 11:45 PM"]]
    site.delete(site.learner)
    assert site.report_rows() == [["", "FIRE", ""]]


def test_page_size_defaults_to_ten_and_tie_order_is_unstable(site: MoodleRig) -> None:
    for number in range(12):
        user = site.add_learner(f"x{number}")
        site.courses.enrol(site.course, user)
        site.courses.complete_activity(site.course, user)
    site.filtered_rows()
    assert len(site.invoke(REPORT, reportid=site.report)["data"]["rows"]) == 10
    assert [len(site.report_rows(page=page, perpage=5)) for page in (-1, 0, 1, 2, 3)] == [5, 5, 5, 2, 0]
    assert [len(site.report_rows(perpage=size)) for size in (0, -1, 100000)] == [12, 12, 12]
    assert len({tuple(row[0] for row in site.report_rows()) for _ in range(5)}) > 1


def test_only_an_audience_with_the_right_sees_a_report(site: MoodleRig) -> None:
    hidden = site.reports.add("Hidden", audience=False)
    visible = site.invoke("core_reportbuilder_list_reports")["reports"]
    assert [item["id"] for item in visible] == [site.report]
    assert site.error_code(REPORT, reportid=hidden) == "errorreportview"
    assert site.error_code(REPORT, reportid=77) == "invalidrecord"
    site.allow(*(set(CAPABILITIES) - {"moodle/reportbuilder:view"}))
    assert site.error_code(REPORT, reportid=site.report) == "errorreportview"
    assert site.error_code(FILTERS, reportid=site.report, values="no json") == "errorreportview"
    site.allow(*CAPABILITIES)
    assert site.error_code(FILTERS, reportid=site.report, values="no json") == "invalidparameter"


def test_edited_completion_date_shows_in_the_report_and_not_in_the_criteria(site: MoodleRig) -> None:
    site.courses.enrol(site.course, site.learner)
    site.courses.complete_activity(site.course, site.learner)
    site.courses.set_completion_time(site.course, site.learner, SUMMER - 86400)
    assert site.filtered_rows(SUMMER - 86400, SUMMER - 86400) == [["e1", "FIRE", "Monday, 13 July 2026, 11:45 PM"]]
    status = site.invoke(STATUS, courseid=site.course, userid=site.learner)["completionstatus"]
    assert [criterion["timecompleted"] for criterion in status["completions"]] == [SUMMER]


def test_range_with_two_open_ends_also_lists_people_who_have_not_completed(site: MoodleRig) -> None:
    site.courses.enrol(site.course, site.learner)
    assert site.filtered_rows(0, 0) == [["e1", "FIRE", ""]]
    assert site.filtered_rows(1, 0) == []


@pytest.mark.parametrize("code", ["sitepolicynotagreed", "usernotfullysetup", "forcepasswordchangenotice"])
def test_unfinished_login_stops_reports_but_not_the_site_information(site: MoodleRig, code: str) -> None:
    if code == "forcepasswordchangenotice":
        site.change(SERVICE_ACCOUNT, must_change_password=1)
    else:
        site.faults.login_error = code
    assert site.invoke("core_webservice_get_site_info")["userid"] == SERVICE_ACCOUNT
    assert site.error_code(REPORT, reportid=site.report) == code
