"""A learner's pages and e-mails, with Moodle's whole cron, against what ESR gets."""

import socket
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
from tests.acceptance.moodle.renewals import COURSE, add_course, add_trained, go_to, train
from tests.acceptance.moodle.visitor import Visitor
from tests.acceptance.trust import FIRE, account

pytestmark = [
    pytest.mark.skipif(not wants_real_site(), reason="Only a real Moodle site has pages."),
    pytest.mark.timeout(900),
]

PACKAGE = """<!doctype html><button onclick="pass()">Pass</button><script>
let frame = window;
while (!frame.API) frame = frame.parent;
const api = frame.API;
api.LMSInitialize("");
function pass() {
    api.LMSSetValue("cmi.suspend_data", String(Math.random()));
    api.LMSSetValue("cmi.core.score.raw", "90");
    api.LMSSetValue("cmi.core.lesson_status", "passed");
    api.LMSCommit("");
}
function leave() {
    api.LMSSetValue("cmi.core.session_time", "00:20:00");
    api.LMSFinish("");
}
</script>"""


def run_cron(trust):
    trust.lms.act("run_whole_cron")


def write_day(day):
    return f"{day.day} {day:%B %Y}"


def read_record(page):
    page.goto("/local/esrbridge/index.php")
    return page.inner_text("#region-main")


def take_package(page):
    """Return what the course's page says before the package has been closed, and afterwards."""
    open_activity(page, "scorm")
    page.get_by_role("button", name="Enter").click()
    button = page.frame_locator("#scorm_object").get_by_role("button", name="Pass")
    button.click()
    before = page.request.get(f"/course/view.php?idnumber={COURSE}").text()
    button.evaluate("leave()")
    return before, read_notice(page)


def test_package_with_last_years_score_is_being_checked_and_then_counts(trust):
    add_course(trust, "scorm")
    trust.lms.act("give_package_content", course=COURSE, html=PACKAGE)
    (person,) = add_trained(trust, 1)
    first = trust.clock.today()
    nurse = Visitor(trust.lms, account(person))
    nurse.visit(take_package)
    run_cron(trust)

    second = go_to(trust, 250)
    before, after = nurse.visit(take_package)

    assert ("being checked" in before, "has not renewed" in before) == (True, False)
    assert (f"Completed on {write_day(second)}" in after, "renew" in after) == (True, False)
    run_cron(trust)
    trust.run_nights(2)
    assert trust.esr.days(person, FIRE) == [first, second]


def tick_as_asked(page):
    asked = read_notice(page)
    page.get_by_role("button", name="Mark tick as done").click()
    page.locator("[data-toggletype='manual:undo']").wait_for()
    return asked, read_notice(page)


def list_certificates(trust):
    return [email for email in trust.lms.emails() if "certificate" in email.subject]


def test_tick_after_a_teachers_is_sent_and_gets_a_new_certificate(trust):
    add_course(trust, "tick")
    trust.lms.act("add_mailed_certificate", course=COURSE, key="tick")
    (person,) = add_trained(trust, 1)
    first = trust.clock.today()
    trust.lms.override_tick(account(person), COURSE)
    run_cron(trust)
    old = trust.lms.open_certificate(account(person), COURSE)
    assert len(list_certificates(trust)) == 1

    second = go_to(trust, 340)
    asked, told = Visitor(trust.lms, account(person)).visit(tick_as_asked)
    run_cron(trust)
    trust.run_nights(2)
    run_cron(trust)

    assert "Still to do for your renewal: tick." in asked
    assert f"Completed on {write_day(second)}" in told
    assert trust.esr.days(person, FIRE) == [first, second]
    new = trust.lms.open_certificate(account(person), COURSE)
    assert (new.day, new.code == old.code, len(list_certificates(trust))) == (second, False, 2)

    trust.lms.remove(account(person), COURSE, second)
    run_cron(trust)
    assert (trust.lms.open_certificate(account(person), COURSE), len(list_certificates(trust))) == (old, 2)


def read_earlier_work(page):
    """Return the text of her newest archive that has any, and its file's address."""
    read_record(page)
    page.get_by_role("link", name="Read your work").first.click()
    return page.inner_text("#region-main"), page.get_by_role("link", name="my answers.html").get_attribute("href")


def download(page, url):
    response = page.request.get(url)
    return response.ok and (response.headers["content-disposition"].split(";")[0], response.text())


def test_she_reads_her_archived_workbook_and_a_manager_undoes_the_start_after_a_failure(trust):
    add_course(trust, "workbook", "quiz")
    person, other = add_trained(trust, 2, "workbook", "quiz")
    first = trust.clock.today()
    trust.lms.act("attach_workbook", user=account(person), course=COURSE, name="my answers.html", content="<b>Mine")
    trust.lms.mark_again(account(person), COURSE)
    run_cron(trust)
    nurse, colleague = (Visitor(trust.lms, account(learner)) for learner in (person, other))
    manager = Visitor(trust.lms, int(trust.lms.act("add_manager")))

    go_to(trust, 200)
    nurse.visit(partial(confirm_in_course, link="Start my renewal"))
    text, url = nurse.visit(read_earlier_work)
    assert ("80.00" in text, "Written at" in text, "Checked at" in text) == (True, True, True)
    assert [user.visit(partial(download, url=url)) for user in (nurse, colleague)] == [("attachment", "<b>Mine"), False]

    go_to(trust, 201)
    train(trust, person, "quiz", is_pass=False)
    record = f"/local/esrbridge/index.php?userid={trust.lms.account(account(person)).id}"
    assert "will be archived" in manager.visit(lambda page: (page.goto(record), confirm(page, "put back"))[1])
    run_cron(trust)
    assert "80.00" in nurse.visit(partial(open_activity, name="workbook"))
    assert "quiz, attempts: 1" in nurse.visit(read_record)

    go_to(trust, 340)
    run_cron(trust)
    assert "Checked at" in nurse.visit(read_earlier_work)[0]
    trust.run_nights(2)
    assert trust.esr.days(person, FIRE) == [first]


def read_heading_and_name(page):
    (name,) = read_timeline(page)
    return page.inner_text("[data-region=event-list-content-date]").split(", ")[1].strip(), name


def test_reminder_outlasts_a_failing_mail_server_and_a_hidden_course_is_not_due(trust):
    add_course(trust, "quiz")
    trust.lms.act("turn_on_reminders")
    (person,) = add_trained(trust, 1, "quiz")
    nurse = Visitor(trust.lms, account(person))
    go_to(trust, 330)

    with socket.socket() as refusing:
        refusing.bind(("127.0.0.1", 0))
        trust.lms.act("set_mail_server", host=f"127.0.0.1:{refusing.getsockname()[1]}")
        go_to(trust, 336)
        go_to(trust, 337)
    assert list_reminders(trust) == []
    trust.lms.act("set_mail_server", host="")
    run_cron(trust)
    go_to(trust, 338)
    assert list_reminders(trust) == ["Please renew ANNUAL training"]
    assert len(trust.lms.select("SELECT id FROM {notifications} WHERE component = 'local_esrbridge'")) == 1
    heading, name = nurse.visit(read_heading_and_name)
    assert name == f"ANNUAL training: renew by {heading}"
    assert "Due for renewal" in nurse.visit(read_record)

    trust.lms.hide(COURSE)
    assert (nurse.visit(read_timeline), "Still valid" in nurse.visit(read_record)) == ([], True)
    go_to(trust, 360)
    go_to(trust, 370)
    run_cron(trust)
    record = nurse.visit(read_record)
    assert ("Expired" in record, "due" in record.lower(), len(list_reminders(trust))) == (True, False, 1)
