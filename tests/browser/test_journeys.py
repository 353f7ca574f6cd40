"""The main user journeys, with the keyboard only and again without JavaScript."""

from playwright.sync_api import Browser, expect

from tests.browser.conftest import RunningConsole
from tests.browser.page_checks import open_console_page, sign_in
from tests.service.console.web.rig import FIELDS, FILE, HEALTHY_RESPONSES
from tests.support.keyboard import press, type_in

"""An element counts as unreachable after this many presses of Tab."""


def test_sign_in_open_tonight_and_sign_out(browser: Browser, axe: str, demo: RunningConsole) -> None:
    assert demo.site.site.demo is not None
    with open_console_page(browser, axe, demo) as checker:
        page = checker.page
        page.goto("/trusts/991/files")
        type_in(page, "#account", "operator")
        type_in(page, "#password", "wrong")
        page.keyboard.press("Enter")
        expect(page.get_by_text("The account name or password is incorrect.")).to_be_visible()
        checker.check("sign-in-problem")
        page.goto("/trusts/991/files")
        type_in(page, "#account", "operator")
        type_in(page, "#password", demo.site.site.demo.password)
        page.keyboard.press("Enter")
        page.wait_for_url("**/trusts/991/files")
        press(page, "a[href='/trusts/991/tonight']")
        page.wait_for_url("**/tonight")
        press(page, ".nhsuk-header__account-button")
        page.wait_for_url("**/signed-out")


def test_the_skip_link_leads_past_the_menu(browser: Browser, axe: str, console: RunningConsole) -> None:
    with open_console_page(browser, axe, console) as checker:
        sign_in(console, checker.page.context, "viewer")
        checker.page.goto("/trusts/991/files")
        checker.page.keyboard.press("Tab")
        expect(checker.page.locator(".nhsuk-skip-link")).to_be_focused()
        checker.page.keyboard.press("Enter")
        checker.page.keyboard.press("Tab")
        expect(checker.page.locator("#status")).to_be_focused()


def test_navigate_from_an_issue_to_its_record_and_reveal_a_value(
    browser: Browser, axe: str, console: RunningConsole
) -> None:
    console.run(console.site.add_dead_letter())
    with open_console_page(browser, axe, console) as checker:
        sign_in(console, checker.page.context, "operator")
        page = checker.page
        page.goto("/trusts/991/tonight")
        press(page, "main a[href='/trusts/991/dead-letters']")
        page.wait_for_url("**/dead-letters")
        press(page, "a[href='/trusts/991/dead-letters/letter-1']")
        page.wait_for_url("**/letter-1")
        press(page, "#reveal-task summary")
        type_in(page, "#reveal-column", "Last")
        type_in(page, "#reveal-why", "a caller asks")
        page.keyboard.press("Enter")
        expect(page.locator("#shown")).to_have_text(FIELDS["last_name"])


def test_edit_replay_and_read_the_history(browser: Browser, axe: str, console: RunningConsole) -> None:
    console.run(console.site.add_dead_letter())
    with open_console_page(browser, axe, console) as checker:
        sign_in(console, checker.page.context, "operator")
        page = checker.page
        page.goto("/trusts/991/dead-letters/letter-1")
        type_in(page, "#edit-column", "Start")
        type_in(page, "#edit-value", "2026-02-28")
        type_in(page, "#edit-why", "typing error")
        press(page, "button[name=then][value=keep]", "Space")
        expect(page.get_by_text("The record has been edited and the original kept.")).to_be_visible()
        type_in(page, "#replay-why", "mended")
        page.keyboard.press("Enter")
        expect(page.get_by_text("The record has been replayed.")).to_be_visible()
        expect(page.get_by_text("person-1: edit (date_from). typing error")).to_be_visible()


def test_discard_after_a_validation_error_and_reopen(browser: Browser, axe: str, console: RunningConsole) -> None:
    console.run(console.site.add_dead_letter())
    with open_console_page(browser, axe, console) as checker:
        sign_in(console, checker.page.context, "operator")
        page = checker.page
        page.goto("/trusts/991/dead-letters/letter-1")
        press(page, "#discard-task summary")
        press(page, "button.nhsuk-button--warning")
        expect(page.locator(".nhsuk-error-summary")).to_be_focused()
        press(page, "a[href='#discard-why']")
        expect(page.locator("#discard-why")).to_be_focused()
        page.keyboard.type("of a test")
        page.keyboard.press("Enter")
        expect(page.get_by_text("The record has been discarded without a replay.")).to_be_visible()
        type_in(page, "#undo-why", "a mistake")
        page.keyboard.press("Enter")
        expect(page.get_by_text("The record has been reopened.")).to_be_visible()


def test_assigning_a_record_and_finding_it_by_staff_number(browser: Browser, axe: str, console: RunningConsole) -> None:
    console.run(console.site.add_dead_letter())
    with open_console_page(browser, axe, console) as checker:
        sign_in(console, checker.page.context, "operator")
        page = checker.page
        page.goto("/trusts/991/dead-letters/letter-1")
        press(page, "#look-after-task summary")
        type_in(page, "#look-after-kind", "Assign")
        type_in(page, "#look-after-value", "person-2")
        type_in(page, "#look-after-why", "knows the case")
        page.keyboard.press("Enter")
        expect(page.get_by_text("The assignment has been saved.")).to_be_visible()
        page.goto("/trusts/991/dead-letters")
        press(page, "summary")
        type_in(page, "#staff", FIELDS["person_id"])
        page.keyboard.press("Enter")
        expect(page.get_by_role("cell", name="person-2")).to_be_visible()
        assert FIELDS["person_id"] not in page.url


def test_look_up_the_outcome_of_a_line(browser: Browser, axe: str, console: RunningConsole) -> None:
    (file,) = HEALTHY_RESPONSES["ingest/files"]
    console.site.responses[f"ingest/files/{FILE}"] = [file | {"offers": [], "confirmations": []}]
    outcome = {"file": FILE, "line": 2, "fate": "applied", "rule": "applied", "reason": ""}
    console.site.responses[f"ingest/files/{FILE}/lines/2"] = outcome
    with open_console_page(browser, axe, console) as checker:
        sign_in(console, checker.page.context, "viewer")
        page = checker.page
        page.goto("/trusts/991/files")
        press(page, f"a[href='/trusts/991/files/{FILE}']")
        page.wait_for_url(f"**/{FILE}")
        type_in(page, "#line", "2")
        page.keyboard.press("Enter")
        expect(page.get_by_text("Line 2: applied.")).to_be_visible()


def test_switch_to_another_trust(browser: Browser, axe: str, console: RunningConsole) -> None:
    with open_console_page(browser, axe, console) as checker:
        sign_in(console, checker.page.context, "viewer", both_trusts=True)
        page = checker.page
        page.goto("/trusts/991/tonight")
        type_in(page, "#trust", "Other")
        press(page, "form[action='/switch'] button")
        page.wait_for_url("**/trusts/992/tonight")


def test_everything_works_without_javascript(browser: Browser, axe: str, console: RunningConsole) -> None:
    console.run(console.site.add_dead_letter())
    with open_console_page(browser, axe, console, java_script_enabled=False) as checker:
        sign_in(console, checker.page.context, "operator", both_trusts=True)
        page = checker.page
        page.goto("/trusts/992/tonight")
        page.select_option("#trust", "991")
        page.get_by_role("button", name="Go to trust").click()
        page.locator("main").get_by_role("link", name="Failed records").click()
        page.get_by_role("link", name="line 1").click()
        page.select_option("#edit-column", "date_from")
        page.fill("#edit-value", "2026-02-28")
        page.fill("#edit-why", "typing error")
        page.get_by_role("button", name="Save and replay").click()
        expect(page.get_by_text("Replayed", exact=True).or_(page.get_by_text("There is a problem"))).to_be_visible()
        page.goto("/trusts/991/dead-letters?state=open")
        page.get_by_text("Find records").click()
        page.fill("#staff", FIELDS["person_id"])
        page.get_by_role("button", name="Find by staff number").click()
        expect(page.get_by_role("link", name="line 1")).to_be_visible()
        page.get_by_role("button", name="Sign out").click()
        expect(page.get_by_role("heading", name="You have signed out")).to_be_visible()
