"""Runs the demo and its console as subprocesses."""

import os
import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from playwright.sync_api import Page

from tests.browser.conftest import free_port
from tests.support.waiting import wait_for_port

DEMO_TIMEOUT_SECONDS = 300


@contextmanager
def running_demo(folder: Path) -> Iterator[tuple[str, str]]:
    """Run the demo in a folder and serve its console. Yield the console's URL and the printed password."""
    clean_env = {name: value for name, value in os.environ.items() if not name.startswith("ESRBRIDGE_")}
    demo = [sys.executable, "-m", "esrbridge.cli", "demo", str(folder), "--people", "120"]
    subprocess.run(demo, check=True, capture_output=True, timeout=DEMO_TIMEOUT_SECONDS, env=clean_env)
    port = free_port()
    log = folder / "console.txt"
    with log.open("w", encoding="utf-8") as out:
        serve = [sys.executable, "-m", "esrbridge.console", str(folder), "--port", str(port)]
        process = subprocess.Popen(
            serve, stdout=out, stderr=subprocess.STDOUT, env=clean_env | {"PYTHONUNBUFFERED": "1"}
        )
        try:
            wait_for_port(port)
            match = re.search(r"Password:\s+(\S+)", log.read_text(encoding="utf-8"))
            assert match is not None
            yield f"http://127.0.0.1:{port}", match.group(1)
        finally:
            process.terminate()
            process.wait(60)


def sign_in_to_demo(page: Page, account: str, password: str) -> None:
    page.goto("/")
    page.fill("#account", account)
    page.fill("#password", password)
    page.get_by_role("button", name="Sign in").click()
    page.wait_for_url("**/trusts/999/*")
