"""What a nurse sees in a browser as her training becomes due, and what ESR gets."""

from functools import partial

import pytest

from tests.acceptance.moodle.pages import (
    confirm,
    confirm_in_course,
    list_reminders,
    open_activity,
    read_notice,
    read_timeline,
)
from tests.acceptance.moodle.real_site import wants_real_site
from tests.acceptance.moodle.renewals import COURSE, add_course, add_trained, go_to
from tests.acceptance.moodle.visitor import Visitor
from tests.acceptance.trust import FIRE, account

pytestmark = pytest.mark.skipif(not wants_real_site(), reason="Only a real Moodle site has pages.")

LEAFLET, TEST = "LEAFLET", "TEST"


def hand_in_workbook(page):
    open_activity(page, "workbook")
    page.get_by_role("button", name="Add submission").or_(page.get_by_role("button", name="Edit submission")).click()
    page.frame_locator(".tox-edit-area iframe").locator("body").fill("This year's answers")
    page.get_by_role("button", name="Save changes").click()
    page.wait_for_selector(".submissionstatussubmitted")
    return read_notice(page)


def mark_in_gradebook(page, site, person):
    (item,) = site.select("SELECT id, courseid FROM {grade_items} WHERE itemname = 'workbook'")
    page.goto(f"/grade/report/singleview/index.php?id={item['courseid']}&item=grade&itemid={item['id']}")
    page.get_by_label("Edit mode").check()
    key = f"{item['id']}_{site.account(account(person)).id}"
    page.check(f"input[name=override_{key}]")
    page.fill(f"input[name=finalgrade_{key}]", "80")
    page.get_by_role("button", name="Save", exact=True).click()
    page.wait_for_selector(".alert-success")


def enrol_nurse(trust):
    """She does the workbook today, and the two other courses in the days after."""
    add_course(trust, "workbook")
    trust.lms.act("add_locked_certificate", course=COURSE, key="workbook")
    trust.lms.act("turn_on_reminders")
    (person,) = add_trained(trust, 1, "workbook")
    first = trust.clock.today()
    for course, activity in ((LEAFLET, "page"), (TEST, "quiz")):
        trust.run_nights()
        trust.lms.add_course_with(course, [activity])
        trust.lms.set_period(course, 12, renewal_days=60)
        trust.lms.assign(account(person), course)
        trust.lms.train(account(person), course, activity)
        trust.lms.run_moodle_cron()
    return person, first


@pytest.mark.timeout(900)
def test_valid_started_undone_renewed_early_due_reminded_and_expired(trust):
    person, first = enrol_nurse(trust)
    nurse = Visitor(trust.lms, account(person))
    manager = Visitor(trust.lms, int(trust.lms.act("add_manager")))

    go_to(trust, 30)
    assert nurse.visit(read_timeline) == []
    assert "Valid until" in nurse.visit(read_notice)
    assert "This course is mapped to ESR" in manager.visit(read_notice)

    go_to(trust, 200)
    question = nurse.visit(partial(confirm_in_course, link="Start my renewal"))
    assert ("feedback in: workbook." in question, "able to open: certificate." in question) == (True, True)
    assert "80.00" not in nurse.visit(partial(open_activity, name="workbook"))
    nurse.visit(partial(confirm_in_course, link="Undo the start"))
    assert "80.00" in nurse.visit(partial(open_activity, name="workbook"))
    nurse.visit(partial(open_activity, name="certificate"))

    nurse.visit(partial(confirm_in_course, link="Start my renewal"))
    record = f"/local/esrbridge/index.php?userid={trust.lms.account(account(person)).id}"
    manager.visit(lambda page: (page.goto(record), confirm(page, "put back")))
    nurse.visit(partial(open_activity, name="page", course=LEAFLET))
    assert "does not by itself renew" in nurse.visit(partial(read_notice, course=LEAFLET))

    second = go_to(trust, 210)
    notice = nurse.visit(hand_in_workbook)
    assert ("waiting to be marked: workbook" in notice, "Still to do" in notice) == (True, False)
    manager.visit(partial(mark_in_gradebook, site=trust.lms, person=person))
    notice = nurse.visit(read_notice)
    assert (f"Completed on {second.day} {second:%B %Y}" in notice, "mark" in notice) == (True, False)
    trust.run_nights(2)
    assert (trust.esr.days(person, FIRE), list_reminders(trust)) == ([first, second], [])

    for day in range(305, 312):
        go_to(trust, day)
    assert list_reminders(trust) == ["Please renew 2 of your courses"]
    assert [name.split(": renew by ")[0] for name in nurse.visit(read_timeline)] == [
        "LEAFLET training",
        "TEST training",
    ]
    assert "Please take this course again" in nurse.visit(partial(read_notice, course=TEST))
    nurse.visit(partial(open_activity, name="page", course=LEAFLET))
    assert len(nurse.visit(read_timeline)) == 1

    go_to(trust, 362)
    assert list_reminders(trust)[1:] == ["Please renew TEST training"]
    go_to(trust, 400)
    assert [name.split(": expired on ")[0] for name in nurse.visit(read_timeline)] == ["TEST training"]
    assert "Expired on" in nurse.visit(partial(read_notice, course=TEST))
    assert len(list_reminders(trust)) == 2
