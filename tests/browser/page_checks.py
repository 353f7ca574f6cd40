"""Checks run on every page: no axe violations, no overflow at phone width, and no browser errors."""

import os
import re
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path
from typing import Any, Final

from playwright.sync_api import Browser, BrowserContext, ConsoleMessage, Page, Request
from playwright.sync_api import Error as PlaywrightError

from services.console.web.access.rights import Caller
from shared.config.console import RoleName
from tests.browser.conftest import RunningConsole
from tests.support.sweeps import choose_part
from tests.support.waiting import TIMEOUT_SECONDS

OUTPUT: Final = Path(__file__).parent / ".output"
AXE_TAGS: Final = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"]
PHONE: Final = {"width": 320, "height": 640}
DESKTOP: Final = {"width": 1280, "height": 900}
_EXPECTED_HTTP_ERROR: Final = re.compile(
    r"Failed to load resource: the server responded with a status of (401|403|404|409|422|429|503)"
)
_WATCH_NAVIGATION: Final = """([width, timeout]) => ({rearranged: new Promise((resolve, reject) => {
    const list = document.querySelector(".nhsuk-header__navigation-list");
    if (!list) return resolve();
    new MutationObserver(() => innerWidth === width && resolve()).observe(list, {childList: true});
    setTimeout(() => reject(new Error("the header did not rearrange its links")), timeout);
})})"""
# Describing every element that passes, and sending that to Python, would take longer than the checks.
_FIND_VIOLATIONS: Final = """async tags => {
    const results = await axe.run(document, {runOnly: {type: "tag", values: tags}, resultTypes: ["violations"]});
    return results.violations;
}"""
# A wide table may scroll sideways, but nobody looks there for what they can do.
_FIND_HIDDEN_ACTIONS: Final = """() => [...document.querySelectorAll("main :is(a[href], button, input, select)")]
    .filter(control => !control.closest(".app-matrix, .app-manual") && control.checkVisibility())
    .filter(control => control.getBoundingClientRect().left + 24 > innerWidth)
    .filter(control => control.tagName !== "A" || control.closest("td:last-child, .nhsuk-button"))
    .map(control => control.outerHTML.slice(0, 200))"""
_IDLE_TABS: Final[dict[tuple[Browser, str, bool], Page]] = {}


class PageChecker:
    """Wraps a page, collects its browser errors and checks its accessibility and layout."""

    def __init__(self, page: Page, axe: str, url: str) -> None:
        self.page = page
        self._axe = axe
        self._url = url
        self.errors: list[str] = []
        self.listeners = {
            "console": self._on_console_message,
            "pageerror": lambda error: self.errors.append(str(error)),
            "request": self._on_request,
        }
        for event, listener in self.listeners.items():
            page.on(event, listener)

    def _on_console_message(self, message: ConsoleMessage) -> None:
        if message.type in ("error", "warning") and not _EXPECTED_HTTP_ERROR.search(message.text):
            self.errors.append(message.text)

    def _on_request(self, request: Request) -> None:
        if not request.url.startswith(self._url):
            self.errors.append(f"asked another host: {request.url}")

    def check(self, name: str) -> None:
        """Check the page in its current state, at desktop and phone size."""
        with_axe = choose_part(("desk", "phone"), 2, name)
        for device, size in (("desk", DESKTOP), ("phone", PHONE)):
            self._resize(size)
            if device in with_axe:
                assert (name, self.violations()) == (name, [])
            scroll_width = self.page.evaluate("document.documentElement.scrollWidth")
            assert (name, device, scroll_width <= size["width"]) == (name, device, True)
            assert (name, device, self.page.evaluate(_FIND_HIDDEN_ACTIONS)) == (name, device, [])
        self._resize(DESKTOP)
        assert (name, self.errors) == (name, [])
        # A page of the manual must be a link. The template's filter `linked` makes it one.
        assert (name, re.findall(r"docs/\S+\.md", self.page.text_content("body"))) == (name, [])

    def _resize(self, size: dict[str, int]) -> None:
        """Resize the window and wait for the header to rearrange its links, which it does after a delay.

        If that happens while axe runs, axe finds no background behind the links and reports too little contrast.
        """
        if self.page.viewport_size != size:
            watcher = self.page.evaluate_handle(_WATCH_NAVIGATION, [size["width"], 1000 * TIMEOUT_SECONDS])
            self.page.set_viewport_size(size)
            watcher.evaluate("watcher => watcher.rearranged")

    def violations(self) -> list[tuple[str, list[str]]]:
        """Return each axe violation as its rule ID and the offending elements."""
        if not self.page.evaluate("'axe' in window"):
            self.page.evaluate(self._axe)
        violations = self.page.evaluate(_FIND_VIOLATIONS, AXE_TAGS)
        return [(violation["id"], [node["html"][:200] for node in violation["nodes"]]) for violation in violations]


@contextmanager
def open_console_page(
    browser: Browser, axe: str, served: RunningConsole, *, java_script_enabled: bool = True
) -> Iterator[PageChecker]:
    """Open a tab without cookies. A test that changes its clock, or needs other options, uses ``open_page``.

    The tab is kept for the next test, because a new one starts a process and compiles the styles and axe again.
    """
    key = (browser, served.url, java_script_enabled)
    page = _IDLE_TABS.pop(key, None) or _open_tab(browser, served.url, java_script_enabled=java_script_enabled)
    with ExitStack() as unless_kept:
        unless_kept.callback(page.context.close)
        with _checking(page, axe, served.url) as checker:
            yield checker
        if key not in _IDLE_TABS and page.context.pages == [page]:
            _clear_tab(page)
            _IDLE_TABS[key] = page
            unless_kept.pop_all()


@contextmanager
def open_page(browser: Browser, axe: str, url: str, **options: Any) -> Iterator[PageChecker]:
    """Open a page in a new browser context."""
    page = _open_tab(browser, url, **options)
    with closing(page.context), _checking(page, axe, url) as checker:
        yield checker


def _open_tab(browser: Browser, url: str, **options: Any) -> Page:
    context = browser.new_context(base_url=url, **({"viewport": DESKTOP} | options))
    context.set_default_timeout(1000 * TIMEOUT_SECONDS)
    return context.new_page()


def _clear_tab(page: Page) -> None:
    page.goto("/static/console.js")  # shown as text. Going to about:blank would end the tab's process
    page.evaluate("sessionStorage.clear(), localStorage.clear()")
    page.context.clear_cookies()
    page.emulate_media(media="null")
    if page.viewport_size != DESKTOP:
        page.set_viewport_size(DESKTOP)


@contextmanager
def _checking(page: Page, axe: str, url: str) -> Iterator[PageChecker]:
    """If the test fails, save a screenshot of each open tab."""
    checker = PageChecker(page, axe, url)
    try:
        yield checker
    except Exception as error:
        test_name = re.sub(r"\W+", "-", os.environ["PYTEST_CURRENT_TEST"])[:200]
        for number, tab in enumerate(page.context.pages, 1):
            path = OUTPUT / f"{test_name}{number}.png"
            with suppress(PlaywrightError):  # a crashed page must not hide the failure itself
                tab.screenshot(path=path, full_page=True)
                error.add_note(f"screenshot: {path}")
        raise
    for event, listener in checker.listeners.items():
        page.remove_listener(event, listener)


def sign_in(
    served: RunningConsole,
    context: BrowserContext,
    *roles: RoleName,
    who: str = "person-1",
    both_trusts: bool = False,
    organisations: tuple[str, ...] = ("1",),
) -> None:
    """Sign a user in by setting the session cookie. The sign-in pages are tested separately."""
    trusts = ("991", "992") if both_trusts else ("991",)
    caller = Caller(who, "A Person", {vpd: frozenset(roles) for vpd in trusts}, dict.fromkeys(trusts, organisations))
    cookie = served.run(served.site.site.sessions.open(caller))
    context.add_cookies(
        [
            {
                "name": served.site.site.cookie_name("session"), "value": cookie, "domain": "127.0.0.1", "path": "/",
                "secure": True, "httpOnly": True, "sameSite": "Lax",
            }
        ]
    )  # fmt: skip


def check_page(browser: Browser, axe: str, served: RunningConsole, path: str, name: str, *roles: RoleName) -> None:
    with open_console_page(browser, axe, served) as checker:
        if roles:
            sign_in(served, checker.page.context, *roles)
        checker.page.goto(path)
        checker.check(name)
