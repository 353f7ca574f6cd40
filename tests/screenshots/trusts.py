"""Builds the invented trusts, serves their consoles and signs in with every role."""

import re
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from playwright.sync_api import Browser, Page

from esrbridge.demo.scenario import VPD
from esrbridge.local.processes import free_ports
from esrbridge.setup.sample import TOTARA_STATE
from tests.browser.demonstration import running_demo, sign_in_to_demo
from tests.browser.servers import run_server
from tests.support.cli import run_cli_process
from tests.support.waiting import TIMEOUT_SECONDS, eventually_sync


@dataclass(frozen=True, slots=True)
class OpenTrust:
    """A bridge's folder, and a browser tab that is signed in to its console."""

    folder: Path
    page: Page

    def visit(self, path: str) -> None:
        response = self.page.goto(f"/trusts/{VPD}/{path}")
        assert response is not None
        assert response.ok, f"{path}: HTTP {response.status}"


@contextmanager
def open_demo(browser: Browser, folder: Path) -> Iterator[OpenTrust]:
    """A small demo hospital on its last morning."""
    with running_demo(folder) as (url, password), _open_tab(browser, url) as page:
        sign_in_to_demo(page, "everything", password)
        yield OpenTrust(folder, page)


@contextmanager
def open_sample(browser: Browser, scratch: Path) -> Iterator[OpenTrust]:
    """The trust of ``init --sample``, with its first plan made and its questions unanswered."""
    lms_port, port = free_ports(2)
    folder, log = scratch / "trust", scratch / "console.txt"
    run_cli_process("init", folder, "--sample", "--sample-port", lms_port)
    with run_server(scratch / "totara.txt", lms_port, "sandbox", "totara", "--state", folder / TOTARA_STATE):
        run_cli_process("go-live", "plan", folder, code=None)
        with run_server(log, port, "esrbridge.console", folder), _open_tab(browser, f"http://127.0.0.1:{port}") as page:
            [password] = eventually_sync(lambda: re.findall(r"Password:\s+(\S+)", log.read_text("utf-8")))
            sign_in_to_demo(page, "everything", password)
            yield OpenTrust(folder, page)


def _open_tab(browser: Browser, url: str) -> Page:
    # Every shot must fit in the window, because a full-page capture distorts tables with vertical headings.
    page = browser.new_page(base_url=url, viewport={"width": 1024, "height": 2400})
    page.set_default_timeout(1000 * TIMEOUT_SECONDS)
    return page
