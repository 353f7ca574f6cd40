"""Bulk plans for dead letters in a real Chromium: accessibility, keyboard use and use without JavaScript."""

from collections.abc import Mapping

from playwright.sync_api import Browser, expect

from services.console.dead_letters.search import Selection
from services.console.limits import DeadLetterLimits
from services.console.runs.planning import BulkPlanner
from services.console.runs.running import BulkRunner
from shared.config.console import RoleName
from tests.browser.conftest import RunningConsole
from tests.browser.page_checks import open_console_page, sign_in
from tests.service.console.web.rig import ConsoleRig
from tests.support.keyboard import press, tab_to, type_in

LIST = "/trusts/991/dead-letters"
RUNS = "/trusts/991/dead-letter-runs"
ROLE_BY_USER: Mapping[str, RoleName] = {"person-1": "operator", "person-2": "approver"}


async def run_plans(site: ConsoleRig) -> None:
    runner = BulkRunner(site.site.work, BulkPlanner(site.site.work, limits=DeadLetterLimits()))
    while await runner.run():
        pass


def add_dead_letters(console: RunningConsole, count: int) -> None:
    for index in range(1, count + 1):
        console.run(console.site.add_dead_letter(index, code="R103"))


def test_plan_is_created_started_and_paused_by_keyboard(browser: Browser, axe: str, console: RunningConsole) -> None:
    add_dead_letters(console, 3)
    with open_console_page(browser, axe, console) as checker:
        sign_in(console, checker.page.context, "operator")
        page = checker.page
        page.goto(RUNS)
        checker.check("runs-none")
        page.goto(LIST)
        press(page, "#pick-1", "Space")
        press(page, "#pick-2", "Space")
        press(page, "button[name=which][value=chosen]")
        expect(page.get_by_text("This plan covers the 2 records you selected.")).to_be_visible()
        checker.check("run-new")
        press(page, "main form button")
        expect(page.locator(".nhsuk-error-summary")).to_be_focused()
        checker.check("run-new-problem")
        press(page, "#kind", "Space")
        type_in(page, "#why", "mended at the sender")
        press(page, "main summary")
        press(page, "#insist", "Space")
        checker.check("run-new-all")
        press(page, "main form button")
        expect(page.get_by_text("The plan has been created.")).to_be_visible()
        checker.check("run-planned")
        type_in(page, "#start-why", "looked at both")
        page.keyboard.press("Enter")
        expect(page.get_by_text("The plan has started.")).to_be_visible()
        tab_to(page, "#updates")
        console.run(run_plans(console.site))
        expect(page.locator("#run-progress")).to_have_text("2 of 2 records processed")
        expect(page.locator("#letters")).to_contain_text("Sent, awaiting outcome")
        expect(page.locator("#updates")).to_be_focused()
        checker.check("run-running")
        page.keyboard.press("Enter")
        page.wait_for_url("**updates=off**")
        type_in(page, "#pause-why", "a moment")
        page.keyboard.press("Enter")
        expect(page.get_by_text("Paused by person-1.")).to_be_visible()
        checker.check("run-paused")
        tab_to(page, "#resume-why")
        page.goto(RUNS)
        checker.check("runs")


def test_the_actions_follow_a_run_as_it_updates(browser: Browser, axe: str, console: RunningConsole) -> None:
    add_dead_letters(console, 2)
    planner = BulkPlanner(console.site.site.work)
    number = console.run(planner.plan("991", "discard", Selection(ids=("letter-1", "letter-2")), "sam", "x")).operation
    console.run(planner.start("991", number, "sam", "x"))
    with open_console_page(browser, axe, console) as checker:
        sign_in(console, checker.page.context, "operator")
        page = checker.page
        page.goto(f"{RUNS}/{number}")
        page.fill("#pause-why", "a moment")
        with page.expect_response(f"**{RUNS}/{number}"):
            pass
        expect(page.locator("#pause-why")).to_have_value("a moment")
        console.run(run_plans(console.site))
        expect(page.locator("#undo")).to_be_visible(timeout=15_000)
        expect(page.locator("#pause, #stop")).to_have_count(0)


def test_empty_selection_shows_an_error_on_the_list(browser: Browser, axe: str, console: RunningConsole) -> None:
    add_dead_letters(console, 2)
    with open_console_page(browser, axe, console) as checker:
        sign_in(console, checker.page.context, "operator")
        checker.page.goto(LIST)
        press(checker.page, "button[name=which][value=chosen]")
        expect(checker.page.get_by_role("link", name="Select at least 1 record")).to_be_visible()
        checker.check("letters-choose")
        press(checker.page, "a[href='#pick-1']")
        expect(checker.page.locator("#pick-1")).to_be_focused()


def test_a_large_discard_by_two_people_and_its_undo_without_javascript(
    browser: Browser, axe: str, console: RunningConsole
) -> None:
    add_dead_letters(console, 12)
    with open_console_page(browser, axe, console, java_script_enabled=False) as checker:
        page = checker.page

        def switch_user(who: str) -> None:
            page.context.clear_cookies()
            sign_in(console, page.context, ROLE_BY_USER[who], who=who)

        switch_user("person-1")
        page.goto(LIST)
        page.get_by_role("button", name="Replay or discard all open records").click()
        page.get_by_label("Discard").check()
        page.fill("#why", "an old test file")
        page.get_by_role("button", name="Create plan").click()
        expect(page.get_by_text("You created this plan, so someone else must approve it.")).to_be_visible()
        plan = page.url.partition("?")[0]
        switch_user("person-2")
        page.goto(plan)
        page.fill("#approve-why", "looked at all")
        page.get_by_role("button", name="Approve plan").click()
        expect(page.get_by_text("The plan has been approved and is ready to start.")).to_be_visible()
        switch_user("person-1")
        page.goto(plan)
        page.fill("#start-why", "now")
        page.get_by_role("button", name="Start").click()
        console.run(run_plans(console.site))
        page.goto(plan)
        expect(page.get_by_text("12 discarded.")).to_be_visible()
        page.fill("#undo-why", "they are ours")
        page.get_by_role("button", name="Reopen records").click()
        expect(page.get_by_text("The records that this plan discarded have been reopened.")).to_be_visible()


def test_plan_awaiting_approval_as_seen_by_author_and_approver(
    browser: Browser, axe: str, console: RunningConsole
) -> None:
    add_dead_letters(console, 12)
    with open_console_page(browser, axe, console) as checker:
        page = checker.page
        sign_in(console, page.context, "operator")
        page.goto(LIST)
        page.get_by_role("button", name="Replay or discard all open records").click()
        page.get_by_label("Discard").check()
        page.fill("#why", "an old test file")
        page.get_by_role("button", name="Create plan").click()
        checker.check("run-proposed")
        plan = page.url.partition("?")[0]
        page.context.clear_cookies()
        sign_in(console, page.context, "approver", who="person-2")
        page.goto(plan)
        checker.check("run-to-approve")
        page.get_by_role("button", name="Approve plan").click()
        checker.check("run-approve-problem")
