"""The page "Last night" shows everything that needs attention without scrolling."""

import pytest
from playwright.sync_api import Browser, expect

from shared.contracts.attention.issues import IssueKind
from tests.browser.conftest import RunningConsole
from tests.browser.page_checks import open_page, sign_in

LAPTOP = {"width": 1280, "height": 720}
KINDS = (
    IssueKind.FEED_SILENT, IssueKind.FILE_HELD, IssueKind.FILE_QUARANTINED, IssueKind.ACCOUNTS_MISSING,
    IssueKind.ANSWERS_OVERDUE, IssueKind.LMS_UNCHECKED, IssueKind.CHANGES_OVERDUE, IssueKind.STEP_LATE,
)  # fmt: skip


@pytest.mark.parametrize("count", [4, 8])
def test_incidents_fit_one_screen(browser: Browser, axe: str, console: RunningConsole, count: int) -> None:
    console.site.responses["ingest/attention"] = [
        {"vpd": "991", "what": kind, "number": 12, "since": "2026-01-01T06:00:00+00:00"} for kind in KINDS[:count]
    ]
    with open_page(browser, axe, console.url, viewport=LAPTOP) as checker:
        sign_in(console, checker.page.context, "operator", both_trusts=True)
        checker.page.goto("/trusts/991/tonight")
        issues = checker.page.get_by_role("region", name=f"{count} incidents need attention")
        expect(issues.get_by_role("listitem")).to_have_count(count)
        box = issues.bounding_box()
        assert box is not None
        assert box["y"] + box["height"] <= LAPTOP["height"]
        checker.check("tonight")
