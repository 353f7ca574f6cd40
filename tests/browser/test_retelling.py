"""The resync page in a real Chromium."""

from playwright.sync_api import Browser, expect

from tests.browser.conftest import Served
from tests.browser.looking import looking, sign_in
from tests.browser.test_journeys import type_in
from tests.service.console.web.test_retelling import ANSWERS, HERE


def test_having_everything_told_again_with_the_keyboard_alone(browser: Browser, axe: str, console: Served) -> None:
    console.site.said |= ANSWERS
    with looking(browser, axe, console) as seen:
        sign_in(console, seen.page.context, "operator")
        page = seen.page
        page.goto(HERE)
        seen.at("retelling")
        page.get_by_role("button", name="Resync all data").click()
        expect(page.locator(".nhsuk-error-summary")).to_be_focused()
        seen.at("retelling-problem")
        type_in(page, "#why", "RabbitMQ lost its disk")
        page.keyboard.press("Enter")
        expect(page.get_by_text("All services have started to resync")).to_be_visible()
        seen.at("retelling-done")
        assert len(console.site.posted) == 5
