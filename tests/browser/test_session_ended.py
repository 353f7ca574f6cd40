"""A session that expires while the user is filling in a form."""

import pytest
from playwright.sync_api import Browser, Page, expect

from tests.browser.conftest import Served
from tests.browser.looking import looking

LETTER = "/trusts/991/dead-letters/letter-1"


def sign_in(page: Page, demo: Served, account: str) -> None:
    assert demo.site.site.demo is not None
    page.fill("#account", account)
    page.fill("#password", demo.site.site.demo.password)
    page.keyboard.press("Enter")


@pytest.mark.parametrize(("account", "typed"), [("operator", "date corrected"), ("everything", "")])
def test_what_was_typed_is_there_again_for_whoever_typed_it(
    browser: Browser, axe: str, demo: Served, account: str, typed: str
) -> None:
    demo.do(demo.site.letter())
    with looking(browser, axe, demo) as seen:
        page = seen.page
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
        seen.at(f"typed-again-{account}")
