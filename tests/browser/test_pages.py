"""Every page in each state, in a real Chromium: no axe violations and no overflow at phone width."""

from typing import Any

import pytest
from playwright.sync_api import Browser, Page, expect

from tests.browser.conftest import RunningConsole
from tests.browser.page_checks import PageChecker, check_page, open_console_page, open_page, sign_in
from tests.service.console.web.rig import FILE, HEALTHY_RESPONSES
from tests.support.console import tasks

(VALID_FILE,) = HEALTHY_RESPONSES["ingest/files"]
NIGHT = {"day": "2026-03-03", "sent": 5, "confirmed": 1, "refused": 1, "open": 3, "overdue": 2}
FAILING_NIGHT: dict[str, Any] = {
    "ingest/files": [
        VALID_FILE
        | {"name": "CS_991_CST_CSC_20260303_00000002.DAT", "status": "quarantined", "code": "F001", "accounted": {}},
        VALID_FILE
        | {"name": "CS_991_CST_CSF_20260304_00000004.DAT", "status": "held", "code": "F018", "accounted": {}},
        VALID_FILE | {"status": "splitting", "accounted": {"applied": 1, "pending": 2}, "adds_up": False},
    ],
    "ingest/attention": [
        {"vpd": "991", "what": "feed-silent", "code": "", "number": 1, "since": "2026-03-02T06:00:00+00:00"},
        {"vpd": "991", "what": "file-held", "code": "F018", "number": 1, "since": "2026-03-04T06:00:00+00:00"},
    ],
    "people/attention": [{"vpd": "991", "what": "step-late", "code": "new-day", "number": 1, "since": None}],
    "competency/attention": 503,
    "confirmations/completions/nights": [NIGHT],
    "confirmations/completions/refused": [
        {"code": "E100", "meaning": "ESR does not know the person", "number": 1, "standing": 1}
    ],
    "outbound/matches": [{"person_id": "1"}],
    "ingest/snapshot-requests": [
        {
            "file": "CS_991_CST_CSR_20260304_00000000.DAT",
            "as_at": "2026-03-04T06:00:00",
            "who": "sam",
            "why": "a file is gone",
            "delivered": False,
        }
    ],
}
"""The services' responses on a night with every kind of problem."""

RUNNING_NIGHT = {
    "ingest/files": [VALID_FILE | {"status": "splitting", "accounted": {"applied": 1, "pending": 2}, "adds_up": False}],
    "outbound/site": {"waits": True, "code": "LMS_UNAVAILABLE", "failures": 3, "findings": []},
}
LMS_MISCONFIGURED: dict[str, Any] = {
    "outbound/site": {
        "waits": True, "code": "LMS_MISCONFIGURED token-refused", "failures": 1,
        "findings": [{"code": "token-refused", "sentence": "the site refuses the token"}],
    },
    "outbound/outbound/summary": {"accounts": {"permanent": 40}, "certification": {"wanted": 7}, "evidence": {}},
}  # fmt: skip


@pytest.fixture
def busy(console: RunningConsole) -> RunningConsole:
    """A console with dead letters in each state, and a file with line outcomes."""
    for number in range(1, 56):
        console.run(console.site.add_dead_letter(number, code="R103" if number % 2 else "R104"))
    quarantined = VALID_FILE | {
        "status": "quarantined", "code": "F001", "reason": "the trailer is missing", "accounted": {},
        "offers": ["recheck"], "confirmations": [],
        "faults": [{"line": 3, "column": "", "code": "F001", "text": "the trailer is missing"}],
    }  # fmt: skip
    released = VALID_FILE | {"offers": [], "confirmations": [], "reasons": {"person_unknown": 2}, "released": True}
    console.site.responses[f"ingest/files/{FILE}"] = [quarantined, released]
    outcome = {"file": FILE, "line": 2, "fate": "dead_lettered", "rule": "dead_lettered", "reason": "", "code": "R103"}
    console.site.responses[f"ingest/files/{FILE}/lines/2"] = outcome
    files = [VALID_FILE | {"name": f"file-{n:03}.csv"} for n in range(60)]
    console.site.responses |= {
        "ingest/files": files[:51],
        "ingest/files?after=x": files[50:],
        "ingest/files?status=held": [],
    }
    return console


@pytest.mark.parametrize(
    ("name", "said"), [("tonight-good", {}), ("tonight-running", RUNNING_NIGHT), ("tonight-wrong", FAILING_NIGHT)]
)
def test_tonight(browser: Browser, axe: str, console: RunningConsole, name: str, said: dict[str, Any]) -> None:
    console.site.responses |= said
    check_page(browser, axe, console, "/trusts/991/tonight", name, "operator")


def test_pages_that_need_no_sign_in(browser: Browser, axe: str, console: RunningConsole, demo: RunningConsole) -> None:
    for name, path in (
        ("sign-in-nobody", "/sign-in"),
        ("signed-out", "/signed-out"),
        ("accessibility", "/accessibility"),
    ):
        check_page(browser, axe, console, path, name)
    check_page(browser, axe, console, "/nothing-here", "not-found")
    check_page(browser, axe, demo, "/sign-in", "sign-in-demo")


def test_error_pages(browser: Browser, axe: str, console: RunningConsole) -> None:
    check_page(browser, axe, console, "/trusts/991/settings", "forbidden", "viewer")
    check_page(browser, axe, console, "/trusts/992/tonight", "no-such-trust", "viewer")
    console.site.responses["ingest/files"] = 503
    check_page(browser, axe, console, "/trusts/991/files", "service-away", "viewer")


@pytest.mark.sweep(4)
@pytest.mark.parametrize(
    ("name", "path"),
    [
        ("files", "/trusts/991/files"),
        ("files-last", "/trusts/991/files?after=x"),
        ("files-none", "/trusts/991/files?status=held"),
        ("file", f"/trusts/991/files/{FILE}"),
        ("file-line", f"/trusts/991/files/{FILE}?line=2"),
        ("file-line-wrong", f"/trusts/991/files/{FILE}?line=x"),
        ("full-file", "/trusts/991/full-file"),
        ("hand-in", "/trusts/991/hand-in"),
        ("letters", "/trusts/991/dead-letters"),
        ("letters-next", "/trusts/991/dead-letters?after=letter-50"),
        ("letters-found", "/trusts/991/dead-letters?code=R104&line=2"),
        ("letters-none", "/trusts/991/dead-letters?state=discarded"),
        ("letters-wrong", "/trusts/991/dead-letters?line=x"),
        ("letter", "/trusts/991/dead-letters/letter-1"),
        ("settings", "/trusts/991/settings"),
        ("manual", "/manual/quick-start.md"),
    ],
)
def test_pages_of_a_trust(browser: Browser, axe: str, busy: RunningConsole, name: str, path: str) -> None:
    check_page(browser, axe, busy, path, name, "operator")


def test_viewer_sees_a_dead_letter_without_forms(browser: Browser, axe: str, console: RunningConsole) -> None:
    console.run(console.site.add_dead_letter())
    with open_console_page(browser, axe, console) as checker:
        sign_in(console, checker.page.context, "viewer")
        checker.page.goto("/trusts/991/dead-letters/letter-1")
        checker.check("letter-viewer")
        expect(checker.page.locator("main form")).to_have_count(0)


def test_a_list_of_trusts_and_the_switcher(browser: Browser, axe: str, console: RunningConsole) -> None:
    with open_console_page(browser, axe, console) as checker:
        sign_in(console, checker.page.context, "viewer", both_trusts=True)
        checker.page.goto("/")
        expect(checker.page.locator("#night-state")).to_have_text("No issues at 2 trusts.")
        expect(checker.page.locator(".app-trust--unknown")).to_have_count(2)
        checker.check("trusts")
        console.site.responses |= tasks.RESPONSES | FAILING_NIGHT
        console.site.responses["outbound/attention"] = [{"vpd": "991", "what": "matches", "number": 1}]
        checker.page.goto("/")
        expect(checker.page.locator("#night-state")).to_have_text("1 trust needs attention.")
        first = checker.page.locator(".app-trust").first
        expect(first).to_contain_text(
            "No files have arrived from ESR for several days at Example Hospital, and 2 other issues"
        )
        for words in ("2 miss out", "Not verified", "1 overdue"):
            expect(first).to_contain_text(words)
        checker.check("trusts-wrong")
        checker.page.goto("/trusts/991/tonight")
        checker.check("tonight-switcher")


@pytest.mark.sweep(4)
@pytest.mark.parametrize(
    ("name", "said"), [("lms-good", {}), ("lms-away", RUNNING_NIGHT), ("lms-shut", LMS_MISCONFIGURED)]
)
def test_lms_page(browser: Browser, axe: str, console: RunningConsole, name: str, said: dict[str, Any]) -> None:
    console.site.responses |= said
    check_page(browser, axe, console, "/trusts/991/lms", name, "operator")


def expand_task(page: Page, task: str) -> None:
    """Expand a task's form unless it is already open."""
    if page.locator(f"#{task}-task:not([open])").count():
        page.locator(f"#{task}-task summary").click()


def check_dead_letter_forms(checker: PageChecker) -> None:
    page = checker.page
    page.goto("/trusts/991/dead-letters/letter-1")
    for button, name in (("Show value", "reveal"), ("Save change", "edit"), ("Replay", "replay")):
        expand_task(page, name)
        page.get_by_role("button", name=button, exact=True).click()
        checker.check(f"letter-{name}-problem")
    expand_task(page, "reveal")
    page.select_option("#reveal-column", "last_name")
    page.fill("#reveal-why", "a test")
    page.get_by_role("button", name="Show value").click()
    expect(page.locator("#shown")).to_have_text("Placeholder")
    checker.check("letter-revealed")
    expand_task(page, "discard")
    page.fill("#discard-why", "of a test")
    page.get_by_role("button", name="Discard").click()
    expect(page.get_by_role("heading", name="Reopen this record")).to_be_visible()
    checker.check("letter-discarded")


def test_dead_letter_forms_in_each_state(browser: Browser, axe: str, console: RunningConsole) -> None:
    console.run(console.site.add_dead_letter())
    with open_console_page(browser, axe, console) as checker:
        sign_in(console, checker.page.context, "operator")
        check_dead_letter_forms(checker)


def test_tonight_page_refreshes_in_place_until_stopped(browser: Browser, axe: str, console: RunningConsole) -> None:
    with open_page(browser, axe, console.url) as checker:
        sign_in(console, checker.page.context, "viewer")
        page = checker.page
        page.clock.install()
        page.goto("/trusts/991/tonight")
        expect(page.locator("#night-state")).to_have_text("There are no incidents.")
        page.get_by_role("link", name="Settings").or_(page.get_by_role("link", name="Files", exact=True)).first.focus()
        console.run(console.site.add_dead_letter())
        page.clock.fast_forward(16_000)
        expect(page.get_by_text("1 task is open").first).to_be_visible()
        expect(page.get_by_role("link", name="Files", exact=True)).to_be_focused()
        checker.check("tonight-renewed")
        page.get_by_role("link", name="Stop updating this page").click()
        console.run(console.site.add_dead_letter(2))
        page.clock.fast_forward(60_000)
        expect(page.get_by_text("A record could not be applied.").first).to_be_visible()


def test_session_expiry_during_auto_refresh_redirects_to_sign_in(
    browser: Browser, axe: str, console: RunningConsole
) -> None:
    with open_page(browser, axe, console.url) as checker:
        sign_in(console, checker.page.context, "viewer")
        checker.page.clock.install()
        checker.page.goto("/trusts/991/tonight")
        console.site.session_clock.advance(minutes=31)
        checker.page.clock.fast_forward(16_000)
        checker.page.wait_for_url("**/sign-in")
