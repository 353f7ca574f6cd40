"""A session that expires while the user is filling in a form."""

import pytest
from playwright.sync_api import Browser, Page, expect

from tests.browser.conftest import RunningConsole
from tests.browser.page_checks import open_console_page

LETTER = "/trusts/991/dead-letters/letter-1"


def sign_in(page: Page, demo: RunningConsole, account: str) -> None:
    assert demo.site.site.demo is not None
    page.fill("#account", account)
    page.fill("#password", demo.site.site.demo.password)
    page.keyboard.press("Enter")


@pytest.mark.parametrize(("account", "typed"), [("operator", "date corrected"), ("everything", "")])
def test_form_input_is_restored_only_for_the_same_user(
    browser: Browser, axe: str, demo: RunningConsole, account: str, typed: str
) -> None:
    demo.run(demo.site.add_dead_letter())
    with open_console_page(browser, axe, demo) as checker:
        page = checker.page
        page.goto(LETTER)
        sign_in(page, demo, "operator")
        page.wait_for_url(f"**{LETTER}")
        page.select_option("#edit-column", "date_from")
        page.fill("#edit-value", "2026-02-28")
        page.fill("#edit-why", "date corrected")
        page.context.clear_cookies()
        page.get_by_role("button", name="Save and replay").click()
        sign_in(page, demo, account)
        page.wait_for_url(f"**{LETTER}#typed")
        expect(page.locator("#edit-why")).to_have_value(typed)
        expect(page.locator("#edit-value")).to_have_value("2026-02-28" if typed else "")
        expect(page.get_by_text("We saved what you entered")).to_have_count(1 if typed else 0)
        checker.check(f"typed-again-{account}")
