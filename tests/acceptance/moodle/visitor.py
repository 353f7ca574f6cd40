"""Someone who uses a real Moodle site in Chromium."""

import os
import re
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from playwright.sync_api import Page, sync_playwright

from tests.support.prerequisites import require_program

LOGIN = "/login/index.php"
PASSWORD = "Invented-pass-1"


class Visitor:
    """Signs in afresh for each visit, because the story's clock outruns any session."""

    def __init__(self, site, user: str | int) -> None:
        self._url = site.lms_settings["url"]
        self._username = site.act("allow_sign_in", user=user, password=PASSWORD)

    def visit(self, steps: Callable[[Page], object]):
        """Playwright has an event loop of its own, which would be in the way of the bridge's."""
        with ThreadPoolExecutor(1) as thread:
            return thread.submit(self._visit, steps).result()

    def _visit(self, steps):
        with _open_page(self._url) as page:
            # The form's scripts replace its fields and can replace the new session, so it is posted without them.
            (token,) = set(re.findall(r'name="logintoken" value="(\w+)"', page.request.get(LOGIN).text()))
            form = {"username": self._username, "password": PASSWORD, "logintoken": token}
            assert "/my/" in page.request.post(LOGIN, form=form).url
            return steps(page)


@contextmanager
def _open_page(url: str) -> Iterator[Page]:
    program = os.environ.get("ESRBRIDGE_TEST_CHROMIUM") or require_program("chromium", "chromium")
    with sync_playwright() as playwright:
        browser = playwright.chromium.launch(executable_path=program, args=[] if os.geteuid() else ["--no-sandbox"])
        page = browser.new_page(base_url=url)
        page.set_default_timeout(90_000)
        yield page
