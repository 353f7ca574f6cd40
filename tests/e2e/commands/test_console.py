"""``python -m esrbridge.console``: the console for a local one-shot folder."""

import os
import re
import subprocess
import sys
from pathlib import Path

import httpx2
import yaml

from esrbridge.local.processes import free_ports
from tests.e2e import story
from tests.support.waiting import eventually_sync

REQUEST_TIMEOUT_SECONDS = 120


def test_valid_settings_are_reloaded_live_and_invalid_ones_are_ignored(tmp_path: Path) -> None:
    trust = story.trust("999", {"driver": "files"})

    def write_settings(**changed: object) -> None:
        (tmp_path / "bridge.yaml").write_text(yaml.safe_dump({"trusts": [trust | changed]}), "utf-8")

    write_settings()
    [port] = free_ports(1)
    log = tmp_path / "console.txt"
    clean_env = {name: value for name, value in os.environ.items() if not name.startswith("ESRBRIDGE_")}
    command = [sys.executable, "-m", "esrbridge.console", str(tmp_path), "--port", str(port)]
    with log.open("w", encoding="utf-8") as out:
        console = subprocess.Popen(command, stdout=out, stderr=out, env=clean_env | {"PYTHONUNBUFFERED": "1"})
    try:
        with httpx2.Client(
            base_url=f"http://127.0.0.1:{port}", follow_redirects=True, timeout=REQUEST_TIMEOUT_SECONDS
        ) as browser:
            page = eventually_sync(lambda: browser.get("/"), ignoring=httpx2.TransportError).text
            [csrf] = set(re.findall(r'name="csrf" value="([^"]+)"', page))
            [password] = re.findall(r"Password:\s+(\S+)", log.read_text("utf-8"))
            form = {"account": "everything", "password": password, "csrf": csrf}
            browser.post("/sign-in", data=form, headers={"Origin": str(browser.base_url).rstrip("/")})
            assert trust["name"] in browser.get("/").text
            write_settings(name="Otherwise Called")
            eventually_sync(lambda: "Otherwise Called" in browser.get("/").text, ignoring=httpx2.TransportError)
            write_settings(name="Never", lms={"driver": "nothing of ours"})
            eventually_sync(lambda: "The previous settings are still active" in log.read_text("utf-8"))
            assert "Otherwise Called" in browser.get("/").text
    finally:
        console.terminate()
        console.wait(60)
    assert not (tmp_path / "state/postgres/pgdata/postmaster.pid").exists(), "PostgreSQL was left running"
