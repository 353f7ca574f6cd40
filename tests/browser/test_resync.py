"""The resync page in a real Chromium."""

from playwright.sync_api import Browser, expect

from tests.browser.conftest import RunningConsole
from tests.browser.page_checks import open_console_page, sign_in
from tests.support.console.resync import PAGE, RESPONSES
from tests.support.keyboard import type_in


def test_resync_is_started_by_keyboard(browser: Browser, axe: str, console: RunningConsole) -> None:
    console.site.responses |= RESPONSES
    with open_console_page(browser, axe, console) as checker:
        sign_in(console, checker.page.context, "operator")
        page = checker.page
        page.goto(PAGE)
        checker.check("retelling")
        page.get_by_role("button", name="Resync all data").click()
        expect(page.locator(".nhsuk-error-summary")).to_be_focused()
        checker.check("retelling-problem")
        type_in(page, "#why", "RabbitMQ lost its disk")
        page.keyboard.press("Enter")
        expect(page.get_by_text("All services have started to resync")).to_be_visible()
        checker.check("retelling-done")
        assert len(console.site.posted) == 5
