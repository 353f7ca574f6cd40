"""Opening and approving a recall, in a real Chromium."""

from playwright.sync_api import expect

from tests.browser.page_checks import open_console_page, sign_in
from tests.support.console.recalls import PAGE, RESPONSES


def test_an_approval_carries_the_checksum_of_the_list_that_was_shown(browser, axe, console):
    console.site.responses.update(RESPONSES)
    with open_console_page(browser, axe, console) as checker:
        page = checker.page
        sign_in(console, page.context, "operator")
        page.goto(PAGE)
        checker.check("recalls")

        sign_in(console, page.context, "approver")
        page.goto(f"{PAGE}/1")
        checker.check("recall")
        page.get_by_label("Approve:").check()
        page.locator("#why").fill("checked")
        page.get_by_role("button", name="Confirm decision").click()
        expect(page.get_by_text("The training is recalled.")).to_be_visible()
    assert [body["checksum"] for _, body in console.site.posted] == ["c0ffee"]
