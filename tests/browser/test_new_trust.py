"""A new trust without mappings maps all its competences in the browser, with the keyboard only."""

from pathlib import Path

import yaml
from playwright.sync_api import Browser, expect

from esrbridge.lms import IN_PROCESS
from tests.browser.demonstration import running_demo, sign_in_to_demo
from tests.browser.page_checks import open_page
from tests.support.keyboard import press, tab_to, type_in

MAPPINGS_PAGE = "/trusts/999/mappings"


def test_a_new_trusts_competences_are_mapped_without_typing_an_id(browser: Browser, axe: str, tmp_path: Path) -> None:
    lms = {"driver": "sandbox", "url": f"{IN_PROCESS}sandbox-lms.sqlite"}
    trust = {"vpd": "999", "name": "New Hospital", "profile": "esr-cstf", "lms": lms}
    (tmp_path / "bridge.yaml").write_text(yaml.safe_dump({"trusts": [trust]}), encoding="utf-8")
    with running_demo(tmp_path) as (url, password), open_page(browser, axe, url) as checker:
        page = checker.page
        sign_in_to_demo(page, "everything", password)
        press(page, f"a[href='{MAPPINGS_PAGE}']")
        page.wait_for_url(f"**{MAPPINGS_PAGE}")
        checker.check("new-trust")
        press(page, f"main a[href='{MAPPINGS_PAGE}/proposal']")
        page.wait_for_url("**/proposal")
        expect(page.locator("input[type=checkbox]:checked")).to_have_count(19)
        checker.check("new-trust-proposal")
        tab_to(page, "#as-1")
        page.keyboard.type("Saf")  # typing selects the matching option
        expect(page.locator("#take-1")).to_be_checked()
        page.keyboard.press("Shift+Tab")
        page.keyboard.press("Space")
        expect(page.locator("#as-1")).to_have_value("")
        press(page, "#why")
        page.wait_for_url("**/preview")
        expect(page.get_by_text("get an LMS certification for training recorded in ESR")).to_be_visible()
        checker.check("new-trust-preview")
        type_in(page, "#apply-why", "agreed by the board")
        page.keyboard.press("Enter")
        expect(page.get_by_text("The draft has been applied")).to_be_visible()
        expect(page.get_by_role("heading", name="Active mappings: version 1")).to_be_visible()
        checker.check("new-trust-mapped")
