"""From a surname to the reason for a missing subject, and on to its fix."""

from pathlib import Path

from playwright.sync_api import Browser, expect

from tests.browser.page_checks import open_page
from tests.e2e.help_desk_trust import PASSWORD, load_help_desk_trust, serve_help_desk_trust


def test_a_surname_leads_to_the_reason_in_three_clicks(
    browser: Browser, axe: str, copy_loaded_trust, tmp_path: Path
) -> None:
    copy_loaded_trust(load_help_desk_trust, tmp_path)
    with serve_help_desk_trust(tmp_path) as trust, open_page(browser, axe, trust.url) as checker:
        page = checker.page
        page.goto("/")
        page.fill("#account", "operator")
        page.fill("#password", PASSWORD)
        page.get_by_role("button", name="Sign in").click()

        page.get_by_role("link", name="Find a person").click()
        page.get_by_label("Name, email address or number").fill("failderow")
        page.get_by_role("button", name="Search").click()
        expect(page.get_by_text("1 person found")).to_be_visible()
        checker.check("search")
        page.get_by_role("link", name="Fay Failedrow").click()
        expect(page.get_by_text("A record of this training arrived, but could not be loaded")).to_be_in_viewport()
        checker.check("person")
        assert "failedrow" not in (page.url + page.title()).casefold()
        page.go_back()
        expect(page.get_by_text("1 person found")).to_be_visible()
        assert "failedrow" not in page.url.casefold()
        page.go_forward()

        page.get_by_role("link", name="View the failed record").click()
        expect(page.get_by_role("button", name="Save and replay")).to_be_visible()
        page.go_back()
        page.get_by_role("link", name="Printable training record").click()
        expect(page.get_by_role("heading", level=1)).to_contain_text("Training record for Fay Failedrow")
        checker.check("record")
        page.get_by_role("link", name="Other pages").click()
        expect(page.get_by_role("link", name="Subject access")).to_be_visible()
        checker.check("other pages")
