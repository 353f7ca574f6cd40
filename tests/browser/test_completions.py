"""The completions pages in each state, and their user journeys, in a real Chromium."""

import pytest
from playwright.sync_api import Browser, expect

from tests.browser.conftest import RunningConsole
from tests.browser.page_checks import check_page, open_console_page, sign_in
from tests.support.console.completions import COMPLETIONS_PAGE, FILE, HISTORY_PAGE, LEDGER, PERSON
from tests.support.keyboard import press, tab_to, type_in

EMPTY = {
    "confirmations/completions": [], "confirmations/completions/nights": [], "confirmations/completions/refused": [],
    "confirmations/completions/files": {"files": [], "next": ""}, "outbound/answers/stopped-completions": 503,
    "confirmations/completions/unmatched": {"unmatched": [], "next": ""},
}  # fmt: skip


@pytest.fixture
def busy(console: RunningConsole) -> RunningConsole:
    """A console whose services report sent completions."""
    console.site.responses |= LEDGER
    return console


@pytest.mark.sweep(4)
@pytest.mark.parametrize(
    ("name", "path"),
    [
        ("completions", COMPLETIONS_PAGE),
        ("completion-items", f"{COMPLETIONS_PAGE}/items"),
        ("completion-items-code", f"{COMPLETIONS_PAGE}/items?state=rejected&code=B201"),
        ("completion-refused", f"{COMPLETIONS_PAGE}/refused"),
        ("completion-unmatched", f"{COMPLETIONS_PAGE}/unmatched"),
        ("completion-files", f"{COMPLETIONS_PAGE}/files"),
        ("completion-file", f"{COMPLETIONS_PAGE}/files/{FILE}"),
        ("completion-text", f"{COMPLETIONS_PAGE}/text?file=answers.DAT&line=3"),
        ("completion-life", HISTORY_PAGE),
    ],
)
def test_completions_pages(browser: Browser, axe: str, busy: RunningConsole, name: str, path: str) -> None:
    check_page(browser, axe, busy, path, name, "operator")


@pytest.mark.sweep(4)
@pytest.mark.parametrize("page", ["", "/items", "/refused", "/unmatched", "/files"])
def test_empty_completions_pages(browser: Browser, axe: str, console: RunningConsole, page: str) -> None:
    console.site.responses |= EMPTY
    check_page(
        browser,
        axe,
        console,
        f"{COMPLETIONS_PAGE}{page}",
        f"completions-none{page.replace('/', '-')}",
        "learning manager",
    )


def test_completions_forms_show_validation_errors(browser: Browser, axe: str, busy: RunningConsole) -> None:
    with open_console_page(browser, axe, busy) as checker:
        sign_in(busy, checker.page.context, "operator")
        page = checker.page
        page.goto(COMPLETIONS_PAGE)
        for button, name in (("Find by staff number", "staff"), ("Send now", "write")):
            page.get_by_role("button", name=button).click()
            expect(page.locator(".nhsuk-error-summary")).to_be_focused()
            checker.check(f"completions-{name}-problem")
        page.fill("#staff", PERSON)
        page.get_by_role("button", name="Find by staff number").click()
        expect(page.get_by_role("heading", name=f"Completions for person {PERSON}")).to_be_visible()
        checker.check("completions-person")
        busy.site.responses["POST outbound/completion-decisions"] = (
            "no matching completion has been withdrawn by an operator"
        )
        page.get_by_role("radio", name="Abandon it").first.check()
        page.fill("#life-1-why", "a test")
        page.get_by_role("button", name="Confirm decision").first.click()
        expect(page.get_by_text("No matching completion has been withdrawn by an operator").first).to_be_visible()
        checker.check("completions-refusal")


def test_rejected_completion_is_resent_by_keyboard(browser: Browser, axe: str, busy: RunningConsole) -> None:
    with open_console_page(browser, axe, busy) as checker:
        sign_in(busy, checker.page.context, "operator")
        page = checker.page
        page.goto(COMPLETIONS_PAGE)
        press(page, f"a[href='{COMPLETIONS_PAGE}/refused']")
        page.wait_for_url("**/refused")
        press(page, f"main a[href^='{COMPLETIONS_PAGE}/items']")
        page.wait_for_url("**/items**")
        press(page, f"main a[href='{HISTORY_PAGE}']")
        page.wait_for_url(f"**{HISTORY_PAGE}")
        tab_to(page, "input[name=decision]")
        page.keyboard.press("Space")
        type_in(page, "#life-1-why", "mended at the trust")
        page.keyboard.press("Enter")
        expect(page.get_by_text("It will be sent again in the next file")).to_be_visible()
        assert busy.site.posted[-1][1]["decision"] == "resend"


def test_completions_are_found_and_decided_without_javascript(browser: Browser, axe: str, busy: RunningConsole) -> None:
    with open_console_page(browser, axe, busy, java_script_enabled=False) as checker:
        sign_in(busy, checker.page.context, "operator")
        page = checker.page
        page.goto(COMPLETIONS_PAGE)
        page.fill("#staff", PERSON)
        page.get_by_role("button", name="Find by staff number").click()
        page.get_by_role("radio", name="Withdraw it").last.check()
        page.fill("#life-2-why", "not theirs")
        page.get_by_role("button", name="Confirm decision").last.click()
        expect(page.get_by_text("It has been withdrawn.")).to_be_visible()
        assert PERSON not in page.url
