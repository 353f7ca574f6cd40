"""The console of a one-shot folder."""

import json
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import httpx2

from esrbridge.local.processes import free_ports
from tests.e2e import story
from tests.support.cli import run_cli
from tests.support.embedded import keep_database_running
from tests.support.trust_settings import format_settings
from tests.support.waiting import eventually_sync

REQUEST_TIMEOUT_SECONDS = 120
TRUST = story.trust("999", {"driver": "files"})


def write_settings(folder: Path, **changed: object) -> None:
    (folder / "new.yaml").write_text(format_settings({"trusts": [TRUST | changed]}), "utf-8")
    (folder / "new.yaml").replace(folder / "bridge.yaml")


@contextmanager
def run_console(folder: Path, *command: str) -> Iterator[tuple[httpx2.Client, Path]]:
    """Yield a browser and the file with the console's output."""
    write_settings(folder)
    with keep_database_running(folder):  # copies a migrated database, which the console's process would have to create
        pass
    [port] = free_ports(1)
    log = folder / "console.txt"
    clean_env = {name: value for name, value in os.environ.items() if not name.startswith("ESRBRIDGE_")}
    arguments = [sys.executable, "-m", *command, str(folder), "--port", str(port)]
    with log.open("w", encoding="utf-8") as out:
        console = subprocess.Popen(arguments, stdout=out, stderr=out, env=clean_env | {"LOGNAME": "sam"})
    try:
        with httpx2.Client(
            base_url=f"http://127.0.0.1:{port}", follow_redirects=True, timeout=REQUEST_TIMEOUT_SECONDS
        ) as browser:
            eventually_sync(lambda: browser.get("/").is_success, ignoring=httpx2.TransportError, explain=log.read_text)
            yield browser, log
    finally:
        console.terminate()
        console.wait(60)
    assert "Traceback" not in log.read_text("utf-8")
    assert not (folder / "state/postgres/pgdata/postmaster.pid").exists(), "PostgreSQL was left running"


def submit(browser: httpx2.Client, path: str, **fields: str) -> httpx2.Response:
    [csrf] = set(re.findall(r'name="csrf" value="([^"]+)"', browser.get(path).text))
    return browser.post(path, data={"csrf": csrf, **fields})


def read_links(log: Path) -> list[str]:
    return re.findall(r"http://\S+code=\S+", log.read_text("utf-8"))


def test_valid_settings_are_reloaded_live_and_invalid_ones_are_ignored(tmp_path: Path) -> None:
    with run_console(tmp_path, "esrbridge.console") as (browser, log):
        [password] = re.findall(r"Password:\s+(\S+)", log.read_text("utf-8"))
        page = submit(browser, "/sign-in", account="everything", password=password).text
        assert TRUST["name"] in page
        assert "fictional" not in page
        write_settings(tmp_path, name="Otherwise Called")
        eventually_sync(lambda: "Otherwise Called" in browser.get("/").text)
        write_settings(tmp_path, name="Never", lms={"driver": "nothing of ours"})
        eventually_sync(lambda: "The previous settings are still active" in log.read_text("utf-8"))
        assert "Otherwise Called" in browser.get("/").text
        eventually_sync(lambda: "settings are invalid or cannot be used" in browser.get("/").text)


def test_a_trusts_console_signs_in_once_works_by_itself_and_gives_way_to_commands(tmp_path: Path) -> None:
    with run_console(tmp_path, "esrbridge.cli", "console", "--now", story.NOW) as (browser, log):
        assert "Open the latest link" in browser.get("/trusts/999/files").text
        assert browser.get("/sign-in", params={"code": "guessed"}).status_code == 403
        assert browser.get("/", headers={"Host": "elsewhere.example"}).status_code == 400
        assert browser.get("/openapi.json").json()["paths"] == {}
        assert "has no API" in browser.get("/v1/needs").json()["detail"]

        [link] = read_links(log)
        assert TRUST["name"] in browser.get(link).text
        browser.cookies.clear()
        assert browser.get(link).status_code == 403
        assert "fictional" not in browser.get(read_links(log)[1]).raise_for_status().text

        story.put(tmp_path, "999", story.FULL, story.sample("999", story.FULL))
        eventually_sync(lambda: list((tmp_path / "999/to-lms").glob("*account*.csv")))

        report = json.loads(run_cli("once", tmp_path, "--now", story.NOW, "--json", code=None).stdout)
        assert [file["status"] for file in report["trusts"]["999"]["files"]] == ["complete"]
        assert "already open" in run_cli("console", tmp_path, code=2).stderr

        eventually_sync(lambda: browser.get("/").is_success)
        assert "All services have started" in submit(browser, "/trusts/999/retelling", why="a test").text
        eventually_sync(lambda: browser.get("/trusts/999/retelling").text.count(">nothing<") == 5)
        eventually_sync(lambda: ",sam," in browser.get("/trusts/999/audit/download").text)
