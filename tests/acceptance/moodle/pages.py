"""What a learner reads and does on a real site's pages."""

from tests.acceptance.moodle.renewals import COURSE


def open_course(page, course=COURSE):
    page.goto(f"/course/view.php?idnumber={course}")


def read_notice(page, course=COURSE):
    open_course(page, course)
    return page.inner_text("#user-notifications")


def read_timeline(page):
    page.goto("/my/")
    block = page.locator(".block_timeline")
    block.locator(".timeline-event-list-item:visible, [data-region$=empty-message]:visible").first.wait_for()
    # Moodle 5.3 cannot show an event without its course, which follows the dot.
    assert all("·" in row.inner_text() for row in block.locator(".timeline-event-list-item").all())
    return [link.inner_text().strip() for link in block.locator(".event-name a").all()]


def open_activity(page, name, course=COURSE):
    open_course(page, course)
    page.locator(".activityname a", has_text=name).click()
    return page.inner_text("#region-main")


def confirm(page, link):
    """Follow a link, confirm its question, and return that."""
    page.get_by_role("link", name=link).click()
    question = page.inner_text("#notice")
    page.get_by_role("button", name="Continue").click()
    page.wait_for_selector(".alert-success")
    return question


def confirm_in_course(page, link, course=COURSE):
    open_course(page, course)
    return confirm(page, link)


def list_reminders(trust):
    return [email.subject for email in trust.lms.emails() if "renew" in email.subject]
