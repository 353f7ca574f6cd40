"""The account matching pages in each state, and their user journeys, in a real Chromium."""

import pytest
from playwright.sync_api import Browser, expect

from tests.browser.conftest import RunningConsole
from tests.browser.page_checks import check_page, open_console_page, sign_in
from tests.support.console.matches import PAGE, RESPONSES
from tests.support.keyboard import press, tab_to, type_in


@pytest.fixture
def matches_console(console: RunningConsole) -> RunningConsole:
    """A console whose services have an account match that needs a decision."""
    console.site.responses |= RESPONSES
    return console


def test_matches_page_when_empty_and_with_decisions_unavailable(
    browser: Browser, axe: str, console: RunningConsole
) -> None:
    check_page(browser, axe, console, PAGE, "matches-none", "learning manager")
    console.site.responses["outbound/decisions"] = 503
    check_page(browser, axe, console, PAGE, "matches-done", "learning manager")


def test_matches_and_their_forms(browser: Browser, axe: str, matches_console: RunningConsole) -> None:
    with open_console_page(browser, axe, matches_console) as checker:
        sign_in(matches_console, checker.page.context, "learning manager")
        page = checker.page
        page.goto(PAGE)
        checker.check("matches")
        page.get_by_role("link", name="9000001").click()
        checker.check("match")
        page.get_by_role("button", name="Show field").click()
        checker.check("match-reveal-problem")
        page.select_option("#reveal-field", "last_name")
        page.fill("#reveal-why", "compares the names")
        page.get_by_role("button", name="Show field").click()
        expect(page.get_by_role("cell", name="Placeholder")).to_be_visible()
        checker.check("match-revealed")
        page.get_by_role("button", name="Confirm decision").click()
        expect(page.locator(".nhsuk-error-summary")).to_be_focused()
        checker.check("match-decide-problem")
        page.goto(PAGE)
        page.get_by_role("button", name="Find").click()
        expect(page.locator(".nhsuk-error-summary")).to_be_focused()
        checker.check("matches-find-problem")
        page.fill("#staff", "9000002")
        page.get_by_role("button", name="Find").click()
        expect(page.get_by_role("heading", name="Decisions about person 9000002")).to_be_visible()
        checker.check("matches-found")
        page.get_by_role("link", name="Unlink the account").click()
        checker.check("match-undo")
        page.get_by_role("button", name="Unlink account").click()
        checker.check("match-undo-problem")


def test_reveal_a_field_and_decide_by_keyboard(browser: Browser, axe: str, matches_console: RunningConsole) -> None:
    with open_console_page(browser, axe, matches_console) as checker:
        sign_in(matches_console, checker.page.context, "operator")
        page = checker.page
        page.goto(PAGE)
        press(page, f".app-row a[href^='{PAGE}/']")
        page.wait_for_url(f"**{PAGE}/*")
        type_in(page, "#reveal-field", "Last")
        type_in(page, "#reveal-why", "compares the names")
        page.keyboard.press("Enter")
        expect(page.get_by_role("cell", name="Different")).to_be_visible()
        tab_to(page, "input[name=decision]")
        page.keyboard.press("ArrowDown")
        page.keyboard.press("Space")
        type_in(page, "#decide-why", "asked them")
        page.keyboard.press("Enter")
        expect(page.get_by_text("The account has been linked.")).to_be_visible()
        assert matches_console.site.posted[0][1]["lms_id"] == "18"


def test_account_is_unlinked_without_javascript(browser: Browser, axe: str, matches_console: RunningConsole) -> None:
    with open_console_page(browser, axe, matches_console, java_script_enabled=False) as checker:
        sign_in(matches_console, checker.page.context, "operator")
        page = checker.page
        page.goto(PAGE)
        page.get_by_role("link", name="Unlink the account").click()
        page.fill("#undo-why", "it was her twin")
        page.get_by_role("button", name="Unlink account").click()
        expect(page.get_by_text("The link has been undone")).to_be_visible()
