"""Runs the demo, and its console as a subprocess."""

import re
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

from playwright.sync_api import Page

from tests.browser.conftest import free_port
from tests.browser.servers import run_server
from tests.support.cli import run_cli


@contextmanager
def running_demo(folder: Path) -> Iterator[tuple[str, str]]:
    """Run the demo in a folder and serve its console. Yield the console's URL and the printed password."""
    with ThreadPoolExecutor(1) as pool:  # Playwright's event loop is running in this thread
        pool.submit(run_cli, "demo", folder, "--people", 120).result()
    port, log = free_port(), folder / "console.txt"
    with run_server(log, port, "esrbridge.console", folder):
        [password] = re.findall(r"Password:\s+(\S+)", log.read_text(encoding="utf-8"))
        yield f"http://127.0.0.1:{port}", password


def sign_in_to_demo(page: Page, account: str, password: str) -> None:
    page.goto("/")
    page.fill("#account", account)
    page.fill("#password", password)
    page.get_by_role("button", name="Sign in").click()
    page.wait_for_url("**/trusts/999/*")
