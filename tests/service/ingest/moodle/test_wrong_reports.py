"""Rows that a wrongly built report causes to be skipped are counted and reported."""

import pytest
from structlog.testing import capture_logs

from tests.service.ingest.moodle.rig import DAY, HOUR, MoodleRig, add_learner

USER, COURSE, TIME = "user:idnumber", "course:idnumber", "completion:timecompleted"


def complete_as(moodle_rig: MoodleRig, idnumber: str, course: int) -> None:
    user = add_learner(moodle_rig.site, idnumber)
    moodle_rig.site.courses.enrol(course, user)
    moodle_rig.complete_course(user, course)


async def test_skipped_rows_are_counted_by_reason(moodle_rig: MoodleRig) -> None:
    for idnumber in ("", "998-1", "998-2", "EMP7"):
        complete_as(moodle_rig, idnumber, moodle_rig.fire)
    complete_as(moodle_rig, f"{moodle_rig.vpd}-8", moodle_rig.site.courses.add("", shortname="NEWS"))
    with capture_logs() as logs:
        await moodle_rig.poll(later=HOUR)
    counts = {entry["reason"]: entry["count"] for entry in logs if entry["event"] == "report rows skipped"}
    assert counts == {"no-user-idnumber": 1, "other-trust": 2, "other-user-idnumber": 1, "no-course-idnumber": 1}
    labels = {"job": "moodle-completions", "vpd": moodle_rig.vpd, "reason": "other-trust"}
    registry = moodle_rig.reader._work.metrics.registry
    assert registry.get_sample_value("esrbridge_report_rows_skipped_total", labels) == 2
    assert "EMP7" not in str(logs)


@pytest.mark.parametrize(
    ("columns", "code"),
    [
        ((COURSE, USER, TIME), "report-columns-wrong"),
        ((USER, TIME, COURSE), "report-columns-wrong"),
        (("user:fullname", COURSE, TIME), "report-no-users"),
    ],
)
async def test_wrongly_built_report_is_a_finding_until_it_is_right(
    moodle_rig: MoodleRig, columns: tuple[str, ...], code: str
) -> None:
    moodle_rig.complete_course(moodle_rig.users[0], moodle_rig.fire)
    moodle_rig.reader = moodle_rig.make_poller(report=moodle_rig.site.reports.add(columns=columns))
    assert await moodle_rig.poll(later=HOUR) == 0
    assert moodle_rig.reader.get_waiting() == {f"{moodle_rig.vpd}/moodle": "LMS_MISCONFIGURED"}
    assert await moodle_rig.issue_codes() == [code]
    assert await moodle_rig.issue_codes(is_enabled=False) == []
    moodle_rig.reader = moodle_rig.make_poller()
    assert await moodle_rig.poll(later=HOUR) == 1
    assert await moodle_rig.issue_codes() == []


async def test_completions_without_any_course_idnumber_are_a_finding(moodle_rig: MoodleRig) -> None:
    complete_as(moodle_rig, f"{moodle_rig.vpd}-8", moodle_rig.site.courses.add("", shortname="NEWS"))
    await moodle_rig.poll(later=HOUR)
    assert await moodle_rig.issue_codes() == ["report-no-courses"]


async def test_quiet_week_with_only_a_course_without_idnumber_is_no_finding(moodle_rig: MoodleRig) -> None:
    moodle_rig.complete_course(moodle_rig.users[0], moodle_rig.fire)
    await moodle_rig.poll(later=30 * DAY)
    complete_as(moodle_rig, f"{moodle_rig.vpd}-8", moodle_rig.site.courses.add("", shortname="NEWS"))
    await moodle_rig.poll(later=HOUR)
    assert moodle_rig.reader.get_waiting() == {}


@pytest.mark.parametrize(
    ("idnumber", "is_enrolled", "mode"), [("998-1", False, "live"), ("", True, "live"), ("EMP7", False, "plan")]
)
async def test_trust_without_completions_gets_no_finding(
    moodle_rig: MoodleRig, idnumber: str, is_enrolled: bool, mode: str
) -> None:
    for user in () if is_enrolled else moodle_rig.users:
        for course in (moodle_rig.fire, moodle_rig.moving):
            moodle_rig.site.courses.unenrol(course, user)
    complete_as(moodle_rig, idnumber, moodle_rig.fire)
    moodle_rig.reader = moodle_rig.make_poller(mode=mode)
    await moodle_rig.poll(later=HOUR)
    assert moodle_rig.reader.get_waiting() == {}


async def test_an_outage_replaces_the_finding_of_a_refusal(moodle_rig: MoodleRig) -> None:
    moodle_rig.site.faults.state = "services-off"
    await moodle_rig.poll(later=HOUR)
    assert await moodle_rig.issue_codes()
    moodle_rig.site.faults.state = "maintenance-page"
    await moodle_rig.poll(later=HOUR)
    assert moodle_rig.reader.get_waiting() == {f"{moodle_rig.vpd}/moodle": "LMS_UNAVAILABLE"}
    assert await moodle_rig.issue_codes() == []
