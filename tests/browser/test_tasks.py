"""The list of tasks, in a real Chromium."""

from playwright.sync_api import expect

from tests.browser.page_checks import open_console_page, sign_in
from tests.support.console.tasks import PAGE, RESPONSES


def test_a_task_is_set_aside(browser, axe, console):
    console.site.responses |= RESPONSES
    with open_console_page(browser, axe, console) as checker:
        page = checker.page
        sign_in(console, page.context, "operator")
        page.goto("/trusts/991/home")
        checker.check("home")
        page.goto(PAGE)
        checker.check("tasks")
        page.get_by_role("row", name="Starts today").get_by_role("link", name="Set aside").click()
        page.get_by_label("Reason").fill("has a password")
        page.get_by_role("button", name="Set aside").click()
        expect(page.get_by_role("link", name="Set aside (1)")).to_be_visible()
