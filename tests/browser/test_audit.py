"""The audit page in a real Chromium: accessibility, and searching with the keyboard."""

from pathlib import Path

from playwright.sync_api import Browser, expect

from services.console.dead_letters.actions import DeadLetterCommands
from services.console.dead_letters.search import Search, Selection
from tests.browser.conftest import RunningConsole
from tests.browser.page_checks import open_console_page, sign_in
from tests.service.console.web.rig import ConsoleRig
from tests.support.audit import add_entry
from tests.support.keyboard import press, tab_to, type_in

AUDIT = "/trusts/991/audit"


async def seed_audit_events(site: ConsoleRig) -> None:
    """Record more than a page of audit events, including one reveal."""
    for number in range(1, 61):
        await site.add_dead_letter(number)
    operator = DeadLetterCommands(site.site.work, "busy-operator")
    await operator.assign("991", Selection(search=Search()), "person-2", "his ward")
    await operator.edit("991", "letter-1", {"last_name": "Mended"}, "typing error")
    await add_entry(
        site.site.work.engine,
        "991",
        "looks-at-things",
        "revealed",
        subject="letter-1",
        columns=["last_name"],
        why="a caller asks",
    )


def test_audit_is_browsed_searched_and_downloaded_by_keyboard(
    browser: Browser, axe: str, console: RunningConsole, tmp_path: Path
) -> None:
    with open_console_page(browser, axe, console) as checker:
        sign_in(console, checker.page.context, "auditor", who="auditor-1")
        page = checker.page
        page.goto(AUDIT)
        press(page, "main summary")
        type_in(page, "#person", " ")
        page.keyboard.press("Enter")
        expect(page.locator(".nhsuk-error-summary")).to_be_focused()
        checker.check("audit-person-problem")
        page.goto(f"{AUDIT}?who=nobody")
        checker.check("audit-none")
        console.run(seed_audit_events(console.site))
        page.goto(AUDIT)
        checker.check("audit")
        press(page, "a[rel=next]")
        page.wait_for_url("**before=**")
        checker.check("audit-older")
        page.goto(AUDIT)
        press(page, "main summary")
        type_in(page, "#since", "soon")
        page.keyboard.press("Enter")
        expect(page.locator(".nhsuk-error-summary")).to_be_focused()
        checker.check("audit-problem")
        press(page, "a[href='#since']")
        expect(page.locator("#since")).to_be_focused()
        page.keyboard.press("Control+A")
        page.keyboard.press("Delete")
        page.goto(AUDIT)
        press(page, "main summary")
        type_in(page, "#who", "looks-at-things")
        page.keyboard.press("Enter")
        expect(page.get_by_text("Revealed (last_name)")).to_be_visible()
        expect(page.get_by_text("his ward")).to_have_count(0)
        checker.check("audit-found")
        tab_to(page, "a[download]")
        with page.expect_download() as download:
            page.keyboard.press("Enter")
        download.value.save_as(tmp_path / "audit.csv")
    assert "looks-at-things,revealed,letter-1" in (tmp_path / "audit.csv").read_text(encoding="utf-8")
