"""The worklist for ESR's administrator, in a real Chromium."""

from playwright.sync_api import expect

from tests.browser.page_checks import open_console_page, sign_in
from tests.support.console.worklist import ENTRY, PAGE


def test_an_entry_is_closed_only_once_it_is_selected(browser, axe, console):
    console.site.responses["outbound/completion-worklist"] = [ENTRY]
    console.site.responses["POST outbound/completion-worklist/done"] = {"decision": "done"}
    with open_console_page(browser, axe, console) as checker:
        page = checker.page
        sign_in(console, page.context, "operator")
        page.goto(PAGE)
        page.locator("#why").fill("deleted in ESR")
        page.get_by_role("button", name="Close entry").click()
        expect(page.get_by_text("There is a problem")).to_be_visible()
        checker.check("worklist-error")

        page.get_by_label("Entry", exact=True).select_option("1")
        page.get_by_role("button", name="Close entry").click()
        expect(page.get_by_text("The entry is closed.")).to_be_visible()
    assert [body["reference"] for _, body in console.site.posted] == ["1"]
