"""The mappings pages in each state, and their user journeys, in a real Chromium."""

from pathlib import Path

import pytest
from playwright.sync_api import Browser, expect

from tests.browser.conftest import RunningConsole
from tests.browser.page_checks import check_page, open_console_page, sign_in
from tests.support.console.mappings import CONTENT, DRAFT, LINE, MAPPINGS, MAPPINGS_PAGE, OVERVIEW
from tests.support.keyboard import press, tab_to, type_in

EMPTY = {
    "competency/mappings": {"version": 0, "in_force": {}, "draft": None},
    "competency/mappings/missing": [], "competency/mappings/history": [],
    "competency/mappings/proposal": {"version": 0, "listed": False, "certifications": [], "competences": []},
}  # fmt: skip


@pytest.fixture
def mapped(console: RunningConsole) -> RunningConsole:
    """A console whose services have active mappings and a draft."""
    console.site.responses |= MAPPINGS
    return console


@pytest.mark.sweep(4)
@pytest.mark.parametrize(
    ("name", "path"),
    [
        ("mappings", MAPPINGS_PAGE),
        ("mapping-draft", DRAFT),
        ("mapping-line", LINE),
        ("mapping-line-new", f"{DRAFT}/lines/new?competence_id=3100002"),
        ("mapping-yaml", f"{MAPPINGS_PAGE}/yaml"),
        ("mapping-proposal", f"{MAPPINGS_PAGE}/proposal"),
        ("mapping-spreadsheet", f"{MAPPINGS_PAGE}/spreadsheet"),
        ("mapping-preview", f"{MAPPINGS_PAGE}/preview"),
        ("mapping-version", f"{MAPPINGS_PAGE}/versions/3"),
    ],
)
def test_mappings_pages(browser: Browser, axe: str, mapped: RunningConsole, name: str, path: str) -> None:
    check_page(browser, axe, mapped, path, name, "learning manager", "approver")


def test_pages_without_mappings_and_with_a_scheduled_version(
    browser: Browser, axe: str, console: RunningConsole
) -> None:
    console.site.responses |= EMPTY
    check_page(browser, axe, console, MAPPINGS_PAGE, "mappings-none", "learning manager")
    check_page(browser, axe, console, MAPPINGS_PAGE, "mappings-none-viewer", "viewer")
    check_page(browser, axe, console, f"{MAPPINGS_PAGE}/proposal", "mapping-proposal-none", "learning manager")
    console.site.responses |= MAPPINGS
    console.site.responses["competency/mappings"] = OVERVIEW | {"scheduled": [{"version": 4, "from": "2026-04-01"}]}
    check_page(browser, axe, console, MAPPINGS_PAGE, "mappings-later", "approver")
    console.site.responses["competency/mappings/check"] = 503
    check_page(browser, axe, console, DRAFT, "mapping-draft-unchecked", "viewer")


def test_mappings_forms_show_validation_errors(browser: Browser, axe: str, mapped: RunningConsole) -> None:
    with open_console_page(browser, axe, mapped) as checker:
        sign_in(mapped, checker.page.context, "learning manager", "approver")
        page = checker.page
        responses = mapped.site.responses
        responses["competency/mappings/check"] = {"version": 4, "errors": 0, "findings": []}
        responses["competency/mappings/preview?undo=true"] = MAPPINGS["competency/mappings/preview"] | {
            "action": "undo"
        }
        for path, button, name in (
            (f"{MAPPINGS_PAGE}/preview?undo=yes", "Roll back", "undo"),
            (f"{MAPPINGS_PAGE}/preview", "Apply", "apply"),
            (DRAFT, "Discard draft", "discard"),
            (LINE, "Remove mapping", "remove"),
            (f"{DRAFT}/lines/new", "Save to draft", "line"),
            (f"{MAPPINGS_PAGE}/yaml", "Save to draft", "yaml"),
            (f"{MAPPINGS_PAGE}/spreadsheet", "Save to draft and preview", "spreadsheet"),
        ):
            page.goto(path)
            page.get_by_role("button", name=button, exact=True).click()
            expect(page.locator(".nhsuk-error-summary")).to_be_focused()
            checker.check(f"mapping-{name}-problem")
        page.goto(f"{MAPPINGS_PAGE}/proposal")
        page.check("#take-1")
        page.get_by_role("button", name="Save to draft and preview").click()
        expect(page.locator("#as-1-error")).to_be_visible()
        checker.check("mapping-proposal-problem")
        page.goto(f"{MAPPINGS_PAGE}/yaml")
        page.fill("#yaml-content", "mappings: [")
        page.get_by_role("button", name="Save to draft").click()
        expect(page.locator("#yaml-content-error")).to_be_visible()
        checker.check("mapping-yaml-wrong")


def test_different_subjects_are_confirmed_on_the_preview(browser: Browser, axe: str, mapped: RunningConsole) -> None:
    sentence = "the subjects differ: 'Fire Safety - 2 Years' is fire safety, but 'IG-1Y' is information governance."
    finding = {"code": "MW10", "level": "warning", "mappings": [1], "sentence": sentence, "needs_confirmation": True}
    mapped.site.responses["competency/mappings/check"] = {"version": 4, "errors": 0, "findings": [finding]}
    with open_console_page(browser, axe, mapped) as checker:
        sign_in(mapped, checker.page.context, "approver")
        page = checker.page
        page.goto(f"{MAPPINGS_PAGE}/preview")
        checker.check("mapping-preview-subjects")
        page.get_by_label("I have checked").check()
        page.get_by_label("Reason for applying").fill("one module teaches both")
        page.get_by_role("button", name="Apply", exact=True).click()
        expect(page.get_by_text("The draft has been applied, and is active now.")).to_be_visible()
    assert mapped.site.posted[-1][1]["confirmed"] is True


def test_missing_mapping_is_added_and_applied_by_keyboard(browser: Browser, axe: str, mapped: RunningConsole) -> None:
    with open_console_page(browser, axe, mapped) as checker:
        sign_in(mapped, checker.page.context, "learning manager", "approver")
        page = checker.page
        safeguarding = MAPPINGS["competency/mappings/missing"][0] | {"competence_id": "3100003", "name": "Level 2"}
        mapped.site.responses["competency/mappings/missing"] = [safeguarding]
        page.goto(MAPPINGS_PAGE)
        press(page, "main a[href*='competence_id=3100003']")
        page.wait_for_url("**/lines/new**")
        type_in(page, "#certification", "Safeguarding adults, level 1")
        type_in(page, "#line-why", "our course")
        page.keyboard.press("Enter")
        expect(page.get_by_text("The draft has been saved.")).to_be_visible()
        mapped.site.responses["competency/mappings/check"] = {"version": 4, "errors": 0, "findings": []}
        press(page, f"a[href='{MAPPINGS_PAGE}/preview']")
        page.wait_for_url("**/preview")
        type_in(page, "#apply-why", "agreed by the board")
        page.keyboard.press("Enter")
        expect(page.get_by_text("The draft has been applied")).to_be_visible()
        assert [path for path, _ in mapped.site.posted] == ["competency/mappings/draft", "competency/mappings/apply"]


def test_proposal_is_adjusted_and_saved_by_keyboard(browser: Browser, axe: str, mapped: RunningConsole) -> None:
    with open_console_page(browser, axe, mapped) as checker:
        sign_in(mapped, checker.page.context, "learning manager")
        page = checker.page
        page.goto(MAPPINGS_PAGE)
        press(page, f"main a[href='{MAPPINGS_PAGE}/proposal']")
        page.wait_for_url("**/proposal")
        expect(page.locator("input[type=checkbox]:checked")).to_have_count(1)
        checker.check("mapping-proposal-ticked")
        tab_to(page, "#as-1")
        page.keyboard.type("Con")  # typing selects the matching option
        expect(page.locator("#take-1")).to_be_checked()
        page.keyboard.press("Shift+Tab")
        page.keyboard.press("Space")
        expect(page.locator("#as-1")).to_have_value("")
        press(page, "#why")
        page.wait_for_url("**/preview")
    assert [path for path, _ in mapped.site.posted] == ["competency/mappings/draft"]


def test_mappings_are_downloaded_and_uploaded_without_javascript(
    browser: Browser, axe: str, mapped: RunningConsole, tmp_path: Path
) -> None:
    with open_console_page(browser, axe, mapped, java_script_enabled=False) as checker:
        sign_in(mapped, checker.page.context, "learning manager")
        page = checker.page
        page.goto(f"{MAPPINGS_PAGE}/yaml")
        with page.expect_download() as download:
            page.get_by_role("button", name="Download YAML").click()
        file = tmp_path / "mappings.yaml"
        download.value.save_as(file)
        page.set_input_files("#file", file)
        page.fill("#yaml-why", "back again")
        page.get_by_role("button", name="Save to draft").click()
        expect(page.get_by_text("The draft has been saved.")).to_be_visible()
        assert mapped.site.posted[0][1]["content"] == CONTENT
