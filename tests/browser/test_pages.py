"""Every page in each state, in a real Chromium: no axe violations and no overflow at phone width."""

from typing import Any

import pytest
from playwright.sync_api import Browser, Page, expect

from shared.config.console import RoleName
from tests.browser.conftest import Served
from tests.browser.looking import Look, looking, sign_in
from tests.service.console.web.rig import FILE, FINE

(SOUND,) = FINE["ingest/files"]
NIGHT = {"day": "2026-03-03", "sent": 5, "confirmed": 1, "refused": 1, "open": 3, "overdue": 2}
WRONG: dict[str, Any] = {
    "ingest/files": [
        SOUND
        | {"name": "CS_991_CST_CSC_20260303_00000002.DAT", "status": "quarantined", "code": "F001", "accounted": {}},
        SOUND | {"name": "CS_991_CST_CSF_20260304_00000004.DAT", "status": "held", "code": "F018", "accounted": {}},
        SOUND | {"status": "splitting", "accounted": {"applied": 1, "pending": 2}, "adds_up": False},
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
    "outbound/guards": [{"day": "2026-03-04", "suspensions": 40, "waiting": 40}],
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

RUNNING = {
    "ingest/files": [SOUND | {"status": "splitting", "accounted": {"applied": 1, "pending": 2}, "adds_up": False}],
    "outbound/site": {"waits": True, "code": "LMS_UNAVAILABLE", "failures": 3, "findings": []},
}
SHUT: dict[str, Any] = {
    "outbound/site": {
        "waits": True, "code": "LMS_MISCONFIGURED token-refused", "failures": 1,
        "findings": [{"code": "token-refused", "sentence": "the site refuses the token"}],
    },
    "outbound/outbound/summary": {"accounts": {"permanent": 40}, "certification": {"wanted": 7}, "evidence": {}},
}  # fmt: skip


@pytest.fixture
def busy(console: Served) -> Served:
    """A console with dead letters in each state, and a file with line outcomes."""
    for number in range(1, 56):
        console.do(console.site.letter(number, code="R103" if number % 2 else "R104"))
    refused = SOUND | {
        "status": "quarantined", "code": "F001", "reason": "the trailer is missing", "accounted": {},
        "offers": ["recheck"], "confirmations": [],
        "faults": [{"line": 3, "column": "", "code": "F001", "text": "the trailer is missing"}],
    }  # fmt: skip
    held = SOUND | {"offers": [], "confirmations": [], "reasons": {"person_unknown": 2}, "released": True}
    console.site.said[f"ingest/files/{FILE}"] = [refused, held]
    fate = {"file": FILE, "line": 2, "fate": "dead_lettered", "rule": "dead_lettered", "reason": "", "code": "R103"}
    console.site.said[f"ingest/files/{FILE}/lines/2"] = fate
    many = [SOUND | {"name": f"file-{n:03}.csv"} for n in range(60)]
    console.site.said |= {"ingest/files": many[:51], "ingest/files?after=x": many[50:], "ingest/files?status=held": []}
    return console


def look(browser: Browser, axe: str, served: Served, path: str, name: str, *roles: RoleName) -> None:
    with looking(browser, axe, served) as seen:
        if roles:
            sign_in(served, seen.page.context, *roles)
        seen.page.goto(path)
        seen.at(name)


@pytest.mark.parametrize(
    ("name", "said"), [("tonight-good", {}), ("tonight-running", RUNNING), ("tonight-wrong", WRONG)]
)
def test_tonight(browser: Browser, axe: str, console: Served, name: str, said: dict[str, Any]) -> None:
    console.site.said |= said
    look(browser, axe, console, "/trusts/991/tonight", name, "operator")


def test_pages_that_need_no_sign_in(browser: Browser, axe: str, console: Served, demo: Served) -> None:
    for name, path in (
        ("sign-in-nobody", "/sign-in"),
        ("signed-out", "/signed-out"),
        ("accessibility", "/accessibility"),
    ):
        look(browser, axe, console, path, name)
    look(browser, axe, console, "/nothing-here", "not-found")
    look(browser, axe, demo, "/sign-in", "sign-in-demo")


def test_pages_that_say_no(browser: Browser, axe: str, console: Served) -> None:
    look(browser, axe, console, "/trusts/991/settings", "forbidden", "viewer")
    look(browser, axe, console, "/trusts/992/tonight", "no-such-trust", "viewer")
    console.site.said["ingest/files"] = 503
    look(browser, axe, console, "/trusts/991/files", "service-away", "viewer")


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
        ("letter-done", "/trusts/991/dead-letters/letter-1?done=note"),
        ("settings", "/trusts/991/settings"),
    ],
)
def test_pages_of_a_trust(browser: Browser, axe: str, busy: Served, name: str, path: str) -> None:
    look(browser, axe, busy, path, name, "operator")


def test_a_viewer_sees_a_letter_without_any_form(browser: Browser, axe: str, busy: Served) -> None:
    with looking(browser, axe, busy) as seen:
        sign_in(busy, seen.page.context, "viewer")
        seen.page.goto("/trusts/991/dead-letters/letter-1")
        seen.at("letter-viewer")
        expect(seen.page.locator("main form")).to_have_count(0)


def test_a_list_of_trusts_and_the_switcher(browser: Browser, axe: str, console: Served) -> None:
    with looking(browser, axe, console) as seen:
        sign_in(console, seen.page.context, "viewer", both=True)
        seen.page.goto("/")
        expect(seen.page.locator("#night-state")).to_have_text("No issues at 2 trusts. You do not need to do anything.")
        seen.at("trusts")
        console.site.said |= WRONG
        seen.page.goto("/")
        expect(seen.page.locator("#night-state")).to_have_text("1 trust needs attention.")
        first = seen.page.locator(".app-trust").first
        expect(first).to_contain_text(
            "No files have arrived from ESR for several days at Example Hospital, and 2 other issues"
        )
        seen.at("trusts-wrong")
        seen.page.goto("/trusts/991/tonight")
        seen.at("tonight-switcher")


@pytest.mark.parametrize(("name", "said"), [("lms-good", {}), ("lms-away", RUNNING), ("lms-shut", SHUT)])
def test_the_page_of_the_lms(browser: Browser, axe: str, console: Served, name: str, said: dict[str, Any]) -> None:
    console.site.said |= said
    look(browser, axe, console, "/trusts/991/lms", name, "operator")


def unfold(page: Page, task: str) -> None:
    """Expand a task's form unless it is already open."""
    if page.locator(f"#{task}-task:not([open])").count():
        page.locator(f"#{task}-task summary").click()


def forms(seen: Look) -> None:
    page = seen.page
    page.goto("/trusts/991/dead-letters/letter-1")
    for button, name in (("Show value", "reveal"), ("Save change", "edit"), ("Replay", "replay")):
        unfold(page, name)
        page.get_by_role("button", name=button, exact=True).click()
        seen.at(f"letter-{name}-problem")
    unfold(page, "reveal")
    page.select_option("#reveal-column", "last_name")
    page.fill("#reveal-why", "a test")
    page.get_by_role("button", name="Show value").click()
    expect(page.locator("#shown")).to_have_text("Placeholder")
    seen.at("letter-revealed")
    unfold(page, "discard")
    page.fill("#discard-why", "of a test")
    page.get_by_role("button", name="Discard").click()
    expect(page.get_by_role("heading", name="Reopen this record")).to_be_visible()
    seen.at("letter-discarded")


def test_a_letters_forms_in_each_of_their_states(browser: Browser, axe: str, busy: Served) -> None:
    with looking(browser, axe, busy) as seen:
        sign_in(busy, seen.page.context, "operator")
        forms(seen)


def test_the_night_renews_itself_in_place_and_stops_when_asked(browser: Browser, axe: str, console: Served) -> None:
    with looking(browser, axe, console) as seen:
        sign_in(console, seen.page.context, "viewer")
        page = seen.page
        page.clock.install()
        page.goto("/trusts/991/tonight")
        expect(page.locator("#night-state")).to_have_text("There are no issues. You do not need to do anything.")
        page.get_by_role("link", name="Settings").or_(page.get_by_role("link", name="Files", exact=True)).first.focus()
        console.do(console.site.letter())
        page.clock.fast_forward(16_000)
        expect(page.locator("#night-state")).to_have_text("1 issue needs attention.")
        expect(page.get_by_role("link", name="Files", exact=True)).to_be_focused()
        seen.at("tonight-renewed")
        page.get_by_role("link", name="Stop updating this page").click()
        console.do(console.site.letter(2))
        page.clock.fast_forward(60_000)
        expect(page.get_by_text("A record could not be applied.").first).to_be_visible()


def test_a_session_that_ends_while_a_page_renews_itself_leads_to_the_sign_in(
    browser: Browser, axe: str, console: Served
) -> None:
    with looking(browser, axe, console) as seen:
        sign_in(console, seen.page.context, "viewer")
        seen.page.clock.install()
        seen.page.goto("/trusts/991/tonight")
        console.site.moments.later(minutes=31)
        seen.page.clock.fast_forward(16_000)
        seen.page.wait_for_url("**/sign-in")
