"""What a page shows after an action, in a real Chromium."""

from playwright.sync_api import expect

from tests.browser.page_checks import open_console_page, sign_in
from tests.service.console.web.rig import FILE

LETTER = "/trusts/991/dead-letters/letter-1"
POLL_TIMEOUT = 20_000


def test_a_replay_that_fails_again_gets_its_forms_back(browser, axe, console):
    console.run(console.site.add_dead_letter())
    with open_console_page(browser, axe, console) as checker:
        page = checker.page
        sign_in(console, page.context, "operator")
        page.goto(LETTER)
        page.locator("#replay-task").evaluate("task => task.open = true")
        page.fill("#replay-why", "fixed")
        page.get_by_role("button", name="Replay", exact=True).click()
        expect(page.locator("[data-progress]")).to_contain_text("has been replayed")
        console.run(console.site.add_dead_letter(replay=1))
        expect(page.get_by_role("heading", name="The replay failed again")).to_be_visible(timeout=POLL_TIMEOUT)
        expect(page.locator("#replay-why")).to_have_count(1)
        checker.check("letter-failed-again")


def test_a_corrected_upload_is_followed_to_its_result(browser, axe, console):
    (file,) = console.site.responses["ingest/files"]
    bad = file | {"status": "quarantined", "code": "F005", "accounted": {}, "offers": ["discard"], "sha256": "1" * 64}
    console.site.responses[f"ingest/files/{FILE}"] = [bad, file | {"status": "received", "accounted": {}}]
    with open_console_page(browser, axe, console) as checker:
        page = checker.page
        sign_in(console, page.context, "operator")
        page.goto("/trusts/991/hand-in")
        page.set_input_files("#file", {"name": FILE, "mimeType": "text/plain", "buffer": b"corrected"})
        page.fill("#why", "sent again")
        page.get_by_role("button", name="Upload").click()
        expect(page.locator("#done")).to_be_visible()
        checker.check("file-uploaded")
        console.site.responses[f"ingest/files/{FILE}"] = [bad, file]
        expect(page.locator("[data-result]").first).to_have_text("Complete", timeout=POLL_TIMEOUT)
        expect(page.locator("#done")).to_be_hidden()


def test_an_error_loses_nothing_and_back_sends_nothing_again(browser, axe, console):
    with open_console_page(browser, axe, console) as checker:
        page = checker.page
        sign_in(console, page.context, "operator")
        page.goto("/trusts/991/full-file")
        console.site.responses["POST ingest/snapshot-requests"] = 503
        page.fill("#why", "file 4 is gone")
        page.keyboard.press("Enter")
        page.get_by_role("link", name="Go back to what you entered").click()
        expect(page.locator("#why")).to_have_value("file 4 is gone")

        page.goto("/trusts/991/hand-in")
        page.get_by_role("button", name="Upload").click()
        expect(page.get_by_text("There is a problem")).to_be_visible()
        page.get_by_role("link", name="Back to files").click()
        page.wait_for_url("**/files")
        page.go_back()
        expect(page.get_by_role("heading", level=1)).to_contain_text("Upload a file")
