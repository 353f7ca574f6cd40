"""The demo's console with real services: every link works, and a corrected record is applied."""

import re
from collections import Counter
from collections.abc import Iterator

import httpx2
import pytest
from playwright.sync_api import Browser, expect

from tests.browser.demonstration import running_demo, sign_in_to_demo
from tests.browser.page_checks import open_page
from tests.support.board_pack import find_missing_numbers
from tests.support.embedded import reuse_database
from tests.support.sweeps import is_in_part
from tests.support.waiting import TIMEOUT_SECONDS, eventually_sync

URL_VARIABLE_PART = re.compile(r"(?<=/)[^/?]*\d[^/?]*|(?<==)[^&]*")
"""Matches the parts that differ between URLs of the same kind of page: IDs, numbers and query values."""
MAX_CHECKS_PER_KIND = 1
MAX_CHECKS_PER_ROUTE = 2
MAX_LOADS_PER_KIND = 2
"""The demo has a page for every person, and a list for every combination of ward, staff group and subject."""


@pytest.fixture(scope="module")
def demonstration(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[str, str]]:
    folder = tmp_path_factory.mktemp("demo")
    with reuse_database(folder), running_demo(folder) as served:
        yield served


def test_every_demo_link_works_and_no_page_has_errors(
    browser: Browser, axe: str, demonstration: tuple[str, str]
) -> None:
    url, password = demonstration
    with open_page(browser, axe, url) as checker:
        sign_in_to_demo(checker.page, "everything", password)
        pending, visited, kinds = ["/trusts/999/tonight"], set[str](), Counter[str]()
        checked_routes = Counter[str]()
        while pending:
            path = pending.pop()
            if path in visited:
                continue
            visited.add(path)
            kind = URL_VARIABLE_PART.sub("", path)
            kinds[kind] += 1
            if kinds[kind] > MAX_LOADS_PER_KIND:
                continue
            route = kind.partition("?")[0]
            if kinds[kind] > MAX_CHECKS_PER_KIND or checked_routes[route] >= MAX_CHECKS_PER_ROUTE:
                assert (path, checker.page.request.get(path).status) == (path, 200)
                continue
            checked_routes[route] += 1
            response = checker.page.goto(path)
            assert response is not None
            assert (path, response.status) == (path, 200)
            assert (path, checker.errors) == (path, [])
            if is_in_part(route, 4):
                assert (path, checker.violations()) == (path, [])
            links = checker.page.eval_on_selector_all(
                "a[href]:not([download])", "all => all.map(one => one.getAttribute('href'))"
            )
            pending += [link for link in links if link.startswith("/") and link not in visited]
        assert len(visited) > 12
        assert any("/dead-letters/" in path for path in visited)


def test_record_corrected_in_the_console_is_applied_and_resolved(
    browser: Browser, axe: str, demonstration: tuple[str, str]
) -> None:
    url, password = demonstration
    with open_page(browser, axe, url) as checker:
        page = checker.page
        sign_in_to_demo(page, "operator", password)
        page.goto("/trusts/999/tasks")
        task = page.get_by_role("row", name="the start date (date achieved) is not a valid date")
        expect(task).to_contain_text("Fire Safety (2 years), the record has '20260231'")
        task.get_by_role("link", name="Review").click()
        page.select_option("#edit-column", "date_from")
        page.fill("#edit-value", "2026-02-28")
        page.fill("#edit-why", "typing error")
        page.get_by_role("button", name="Save and replay").click()
        expect(page.get_by_text("typing error").first).to_be_visible()
        # Playwright's objects belong to this thread, so the wait polls with the session's cookies.
        cookies = {cookie["name"]: cookie["value"] for cookie in page.context.cookies()}
        dead_letter_url = page.url
        with httpx2.Client(cookies=cookies, trust_env=False, timeout=TIMEOUT_SECONDS) as client:
            eventually_sync(lambda: ">Resolved<" in client.get(dead_letter_url).raise_for_status().text)
        page.goto(dead_letter_url)
        expect(page.get_by_text("Resolved", exact=True)).to_be_visible()


def test_a_learning_managers_task_takes_one_click_and_the_induction_list_two(
    browser: Browser, axe: str, demonstration: tuple[str, str]
) -> None:
    url, password = demonstration
    with open_page(browser, axe, url) as checker:
        page = checker.page
        sign_in_to_demo(page, "learning-manager", password)
        task = page.get_by_role("row", name="Safeguarding Adults - Level 1 - 3 Years, achieved on 3 March 2026")
        name = task.get_by_role("link").first.inner_text()
        task.get_by_role("link", name="Decide").click()
        expect(page.get_by_role("link", name=name)).to_be_visible()
        page.get_by_role("link", name="Starters", exact=True).click()
        page.get_by_role("link", name="Next month").click()
        expect(page.get_by_role("heading", name="1 April 2026 to 30 April 2026")).to_be_visible()
        doctor = page.locator(".app-starter", has_text="Fire safety (not accepted)").first
        doctor.locator("summary").click()
        expect(doctor.get_by_text("Not accepted under the trust's rules")).to_be_visible()
        checker.check("starters")
        with page.expect_download() as download:
            page.get_by_role("link", name="Download as CSV").click()
        name = doctor.get_by_role("link").inner_text()
        assert name in download.value.path().read_text(encoding="utf-8-sig")
        doctor.get_by_role("link").click()
        expect(page.get_by_role("heading", level=1)).to_contain_text(name.rpartition(" ")[2])


def test_a_managers_pack_is_their_own_and_a_learning_manager_imports_months(browser, axe, demonstration, tmp_path):
    url, password = demonstration
    with open_page(browser, axe, url) as checker:
        page = checker.page
        sign_in_to_demo(page, "manager", password)
        page.goto("/trusts/999/compliance/pack")
        expect(page.locator(".app-pack__owner")).to_have_text("999 Medicine, Example Hospital")
        expect(page.get_by_text("This month will close after 31 March 2026")).to_be_visible()
        assert page.locator(".app-chart").count() == 0
        assert b"Surgery" not in page.request.get("/trusts/999/compliance/pack/download?format=html").body()

        page.context.clear_cookies()
        sign_in_to_demo(page, "everything", password)
        page.goto("/trusts/999/compliance/pack")
        checker.check("board-pack")
        expect(page.get_by_text("Source: invented for this demonstration").first).to_be_visible()
        workbook = page.request.get("/trusts/999/compliance/pack/download?format=xlsx").body()
        missing, count = find_missing_numbers(page.locator(".app-pack").inner_html(), workbook)
        assert (missing, count > 100) == (set(), True)
        page.set_viewport_size({"width": 688, "height": 1009})  # A4 inside the margins
        page.emulate_media(media="print")
        assert page.locator(".app-pack__head--page").first.bounding_box()["y"] < 1009
        assert page.evaluate("document.documentElement.scrollWidth") <= 688
        page.emulate_media(media="screen")

        page.get_by_role("link", name="Import earlier months").click()
        for content in ("Month,Overall\nJan 24,870\n", "Month,Overall\nJan 24,87\n"):
            (tmp_path / "earlier.csv").write_text(content)
            page.get_by_label("Spreadsheet").set_input_files(tmp_path / "earlier.csv")
            page.locator("#why").fill("One more month")
            page.get_by_role("button", name="Import").click()
            expect(page.get_by_text("row 2: 'Overall' must" if "870" in content else "25 months").first).to_be_visible()
            checker.check("import-months")
        expect(page.get_by_text("The months are imported.")).to_be_visible()
