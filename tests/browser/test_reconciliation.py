"""The reconciliation page in a real Chromium."""

from playwright.sync_api import Browser, expect

from tests.browser.conftest import RunningConsole
from tests.browser.page_checks import check_page, open_console_page, sign_in
from tests.support.console.reconciliation import PAGE, RESPONSES


def test_page_for_a_viewer_and_without_the_service(browser: Browser, axe: str, console: RunningConsole) -> None:
    check_page(browser, axe, console, PAGE, "reconciliation-unavailable", "operator")
    console.site.responses |= RESPONSES
    check_page(browser, axe, console, PAGE, "reconciliation-viewer", "viewer")


def test_operator_repairs_a_difference(browser: Browser, axe: str, console: RunningConsole) -> None:
    console.site.responses |= RESPONSES
    with open_console_page(browser, axe, console) as checker:
        sign_in(console, checker.page.context, "operator")
        page = checker.page
        page.goto(PAGE)
        checker.check("reconciliation")
        confirm = page.get_by_role("button", name="Confirm decision on differences")
        confirm.click()
        expect(page.locator(".nhsuk-error-summary")).to_be_focused()
        checker.check("reconciliation-problem")
        page.get_by_role("radio", name="9000002").check()
        page.get_by_role("radio", name="Repair: the bridge").check()
        page.fill("#differences-why", "changed by mistake")
        confirm.click()
        expect(page.get_by_text("The repair has been requested")).to_be_visible()
    assert console.site.posted[0][1]["id"] == "77aa"
