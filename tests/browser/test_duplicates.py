"""The duplicates pages in each state, and their user journeys, in a real Chromium."""

import pytest
from playwright.sync_api import Browser, expect

from tests.browser.conftest import RunningConsole
from tests.browser.page_checks import check_page, open_console_page, sign_in
from tests.support.console.duplicates import PAGE, PAIR, RESPONSES
from tests.support.keyboard import press, tab_to, type_in


@pytest.fixture
def suspecting(console: RunningConsole) -> RunningConsole:
    """A console whose services report a suspected duplicate."""
    console.site.responses |= RESPONSES
    return console


def test_empty_and_paginated_duplicates_list(browser: Browser, axe: str, console: RunningConsole) -> None:
    check_page(browser, axe, console, PAGE, "duplicates-none", "operator")
    console.site.responses["people/duplicates"] = [PAIR | {"person_id": f"{number:07}"} for number in range(51)]
    check_page(browser, axe, console, PAGE, "duplicates-many", "operator")


def test_duplicates_and_their_forms(browser: Browser, axe: str, suspecting: RunningConsole) -> None:
    with open_console_page(browser, axe, suspecting) as checker:
        sign_in(suspecting, checker.page.context, "operator")
        page = checker.page
        page.goto(f"{PAGE}?state=same")
        checker.check("duplicates-decided")
        page.goto(PAGE)
        checker.check("duplicates")
        page.get_by_role("button", name="Compare").click()
        checker.check("duplicate")
        page.get_by_role("button", name="Show field").click()
        checker.check("duplicate-reveal-problem")
        page.select_option("#reveal-field", "last_name")
        page.fill("#reveal-why", "compares the names")
        page.get_by_role("button", name="Show field").click()
        expect(page.get_by_role("cell", name="Different")).to_be_visible()
        checker.check("duplicate-revealed")
        page.get_by_role("button", name="Confirm decision").click()
        expect(page.locator(".nhsuk-error-summary")).to_be_focused()
        checker.check("duplicate-decide-problem")


def test_compare_and_decide_by_keyboard(browser: Browser, axe: str, suspecting: RunningConsole) -> None:
    with open_console_page(browser, axe, suspecting) as checker:
        sign_in(suspecting, checker.page.context, "operator")
        page = checker.page
        page.goto(PAGE)
        press(page, f"form[action='{PAGE}/pair'] button")
        page.wait_for_url("**/pair")
        tab_to(page, "input[name=decision]")
        page.keyboard.press("Space")
        type_in(page, "#decide-why", "asked her")
        page.keyboard.press("Enter")
        expect(page.get_by_text("One record is now used for both.")).to_be_visible()
        assert suspecting.site.posted[0][1]["decision"] == "same"


def test_records_are_marked_as_different_without_javascript(
    browser: Browser, axe: str, suspecting: RunningConsole
) -> None:
    with open_console_page(browser, axe, suspecting, java_script_enabled=False) as checker:
        sign_in(suspecting, checker.page.context, "operator")
        page = checker.page
        page.goto(PAGE)
        page.get_by_role("button", name="Compare").click()
        page.get_by_role("radio", name="They are different people").check()
        page.fill("#decide-why", "twins")
        page.get_by_role("button", name="Confirm decision").click()
        expect(page.get_by_text("The records will stay separate")).to_be_visible()
