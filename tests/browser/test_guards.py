"""The pages of the approvals in each state, and their user journeys, in a real Chromium."""

import pytest
from playwright.sync_api import Browser, expect

from tests.browser.conftest import RunningConsole
from tests.browser.page_checks import check_page, open_console_page, sign_in
from tests.support.console.guards import HOLDS, PAGE, RESPONSES, list_holds
from tests.support.keyboard import tab_to, type_in


@pytest.fixture
def holding(console: RunningConsole) -> RunningConsole:
    """A console whose services have a file and suspensions on hold."""
    console.site.responses |= RESPONSES
    return console


def test_guards_page_with_nothing_held_and_with_services_unavailable(
    browser: Browser, axe: str, console: RunningConsole
) -> None:
    check_page(browser, axe, console, PAGE, "guards-none", "operator")
    console.site.responses |= {"outbound/approvals": 503, "ingest/files": 503}
    check_page(browser, axe, console, PAGE, "guards-away", "operator")


def test_guards_and_their_forms(browser: Browser, axe: str, holding: RunningConsole) -> None:
    holding.site.responses |= list_holds(*HOLDS)
    check_page(browser, axe, holding, f"{PAGE}/holds/suspensions", "guards-viewer", "viewer")
    with open_console_page(browser, axe, holding) as checker:
        sign_in(holding, checker.page.context, "operator")
        page = checker.page
        page.goto(PAGE)
        checker.check("guards")
        page.get_by_role("link", name="Review and decide : Suspensions").click()
        page.get_by_role("radio", name="Reject", exact=True).check()
        page.get_by_role("button", name="Next page").click()
        page.get_by_role("button", name="Confirm decision").click()
        expect(page.locator(".nhsuk-error-summary")).to_be_focused()
        expect(page.get_by_role("radio", name="Reject", exact=True)).to_be_checked()
        checker.check("guards-problem")


def test_held_suspensions_are_released_by_keyboard(browser: Browser, axe: str, holding: RunningConsole) -> None:
    with open_console_page(browser, axe, holding) as checker:
        sign_in(holding, checker.page.context, "operator")
        page = checker.page
        page.goto(f"{PAGE}/holds/suspensions")
        tab_to(page, "#hold-decision")
        page.keyboard.press("ArrowDown")
        type_in(page, "#hold-why", "agreed with workforce")
        page.keyboard.press("Enter")
        expect(page.get_by_text("Your decision has been saved")).to_be_visible()
        assert holding.site.posted[0][0] == "outbound/approvals/suspensions/approve"


def test_held_suspensions_are_rejected_without_javascript(browser: Browser, axe: str, holding: RunningConsole) -> None:
    with open_console_page(browser, axe, holding, java_script_enabled=False) as checker:
        sign_in(holding, checker.page.context, "operator")
        page = checker.page
        page.goto(f"{PAGE}/holds/suspensions")
        page.get_by_role("radio", name="Reject", exact=True).check()
        page.fill("#hold-why", "half a file")
        page.get_by_role("button", name="Confirm decision").click()
        expect(page.get_by_text("Your decision has been saved")).to_be_visible()


def test_upcoming_day_is_approved(browser: Browser, axe: str, holding: RunningConsole) -> None:
    with open_console_page(browser, axe, holding) as checker:
        sign_in(holding, checker.page.context, "operator")
        page = checker.page
        page.goto(PAGE)
        page.get_by_role("link", name="5 August 2026").click()
        checker.check("guards-upcoming")
        page.get_by_role("radio", name="Approve 112 suspensions").check()
        page.fill("#upcoming-why", "August rotation")
        page.get_by_role("button", name="Confirm decision").click()
        expect(page.get_by_text("This approval does not cover people who are added later.")).to_be_visible()
