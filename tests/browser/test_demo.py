"""The demo's console with real services: every link works, and a corrected record is applied."""

import re
from collections import Counter
from collections.abc import Iterator

import httpx2
import pytest
from playwright.sync_api import Browser, expect

from tests.browser.demonstration import demonstrated, enter
from tests.browser.looking import open_page
from tests.support.waiting import TIMEOUT_SECONDS, eventually_sync

VALUE = re.compile(r"(?<=/)[^/?]*\d[^/?]*|(?<==)[^&]*")
"""Matches the parts that differ between URLs of the same kind of page: IDs, numbers and query values."""
SOME = 2


@pytest.fixture(scope="module")
def demonstration(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[str, str]]:
    with demonstrated(tmp_path_factory.mktemp("demo")) as served:
        yield served


def test_every_link_of_the_demonstration_leads_somewhere_and_no_page_has_a_fault(
    browser: Browser, axe: str, demonstration: tuple[str, str]
) -> None:
    url, password = demonstration
    with open_page(browser, axe, url) as seen:
        enter(seen.page, "everything", password)
        waiting, visited, kinds = ["/trusts/999/tonight"], set[str](), Counter[str]()
        while waiting:
            path = waiting.pop()
            if path in visited:
                continue
            visited.add(path)
            kind = VALUE.sub("", path)
            kinds[kind] += 1
            if kinds[kind] > SOME:  # for further pages of the same kind, only check that they load
                assert (path, seen.page.request.get(path).status) == (path, 200)
                continue
            answer = seen.page.goto(path)
            assert answer is not None
            assert (path, answer.status) == (path, 200)
            assert (path, seen.violations(), seen.troubles) == (path, [], [])
            links = seen.page.eval_on_selector_all(
                "a[href]:not([download])", "all => all.map(one => one.getAttribute('href'))"
            )
            waiting += [link for link in links if link.startswith("/") and link not in visited]
        assert len(visited) > 12
        assert any("/dead-letters/" in path for path in visited)


def test_a_record_that_is_mended_on_a_page_is_applied_and_its_case_closes(
    browser: Browser, axe: str, demonstration: tuple[str, str]
) -> None:
    url, password = demonstration
    with open_page(browser, axe, url) as seen:
        page = seen.page
        enter(page, "operator", password)
        page.goto("/trusts/999/dead-letters")
        page.locator("td a[href*='/dead-letters/']").first.click()
        page.select_option("#edit-column", "date_from")
        page.fill("#edit-value", "2026-02-28")
        page.fill("#edit-why", "typing error")
        page.get_by_role("button", name="Save and replay").click()
        expect(page.get_by_text("The record has been edited and replayed.")).to_be_visible()
        # Playwright's objects belong to this thread, so the wait polls with the session's cookies.
        cookies = {cookie["name"]: cookie["value"] for cookie in page.context.cookies()}
        dead_letter_url = page.url
        with httpx2.Client(cookies=cookies, trust_env=False, timeout=TIMEOUT_SECONDS) as client:
            eventually_sync(lambda: ">Resolved<" in client.get(dead_letter_url).raise_for_status().text)
        page.goto(dead_letter_url)
        expect(page.get_by_text("Resolved", exact=True)).to_be_visible()
