"""Stores a one-shot folder with its simulators, and opens it again with the code in this checkout."""

import json
import os
import shlex
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import datetime, timedelta
from pathlib import Path

from esrbridge.folder import CONFIG, STATE
from shared.common.clock import LONDON, FixedClock
from tests.acceptance.esr import ScriptedEsr
from tests.acceptance.sites import open_simulated_site
from tests.released.recordings import dump_simulator, load_simulator, read_recording
from tests.support.cli import run_cli
from tests.support.databases import execute_sql, tune_for_tests
from tests.support.embedded import keep_database_running
from tools.servers import postgres

LMS_URL, LMS_SECRET_FILE = "https://lms.trust.example", "secrets/totara-client"
"""What the stored ``bridge.yaml`` has instead of the simulator's port and the path of its secret."""

FILE_ENCODING = "iso-8859-1"
"""Maps each byte to one character, so that any file fits into JSON and can still be searched."""


def dump_folder(trusts) -> dict:
    """Return a story's files, simulators and time. The database has its own recording."""
    folder, site = trusts[0].folder, trusts[0].lms
    files = {
        name: {"content": path.read_bytes().decode(FILE_ENCODING), "modified_ns": path.stat().st_mtime_ns}
        for path in sorted(folder.rglob("*"))
        if path.is_file() and _is_stored(name := path.relative_to(folder).as_posix())
    }
    settings = files[CONFIG]["content"].replace(site.lms_settings["url"], LMS_URL)
    files[CONFIG]["content"] = settings.replace(site.lms_settings["graphql"]["client_secret_file"], LMS_SECRET_FILE)
    return {
        "now": trusts[0].clock.now().isoformat(),
        "files": files,
        "lms": dump_simulator(site.totara.path),
        "esr": {trust.vpd: dump_simulator(trust.esr._state) for trust in trusts},
    }


def _is_stored(name: str) -> bool:
    return not name.startswith((f"{STATE}/postgres/", f"{STATE}/bridge.log"))


@dataclass
class ReleasedFolder:
    path: Path
    clock: FixedClock
    lms_state: Path
    esr_by_vpd: dict[str, ScriptedEsr]
    names: dict[str, str]
    """The IDs of the story's people and other things, for commands to ask about."""

    def run(self, command: str) -> dict:
        """Run a command line in which ``FOLDER`` stands for the folder. Return its exit code and its JSON."""
        arguments = [self.path if word == "FOLDER" else word for word in shlex.split(command)]
        now = self.clock.now().astimezone(LONDON).strftime("%Y-%m-%dT%H:%M")
        result = run_cli(*arguments, code=None, env={"ESRBRIDGE_NOW": now})
        assert result.exit_code < 2, f"{command}: {result.output}"
        return {"exit": result.exit_code, "json": json.loads(result.stdout)}

    def run_night(self) -> dict:
        """Let each ESR confirm what it was sent and write a file without changes, and then run the bridge."""
        self.clock.set(now := self.clock.now() + timedelta(days=1))
        for vpd, esr in self.esr_by_vpd.items():
            from_esr = self.path / vpd / "from-esr"
            esr.confirm_completions(self.path / vpd / "to-esr", from_esr, now - timedelta(hours=8))
            esr.write_changes(from_esr, now.date(), with_faults=False)
        return self.run("once FOLDER --json")

    def read_status(self) -> dict:
        return self.run("status FOLDER --json")

    def read_lms(self) -> dict[str, list[dict]]:
        return dump_simulator(self.lms_state)

    def read_files_for_esr(self) -> dict[str, bytes]:
        return {path.name: path.read_bytes() for path in self.path.glob("*/to-esr/*")}


@contextmanager
def open_released_folder(release: str, place: Path) -> Iterator[ReleasedFolder]:
    """Yield a release's folder as that release left it: the first command migrates it."""
    recording, folder = json.loads(read_recording(release, "folder.json")), place / "bridge"
    clock = FixedClock(datetime.fromisoformat(recording["now"]).astimezone(LONDON))
    for name, file in recording["files"].items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(file["content"].encode(FILE_ENCODING))
        os.utime(folder / name, ns=(file["modified_ns"],) * 2)
    esr_by_vpd = {}
    for vpd, tables in recording["esr"].items():
        esr_by_vpd[vpd] = ScriptedEsr(place / f"esr-{vpd}.sqlite", vpd, clock)
        load_simulator(place / f"esr-{vpd}.sqlite", tables)
    # A cluster that is created inside a folder's state would be a copy of the tests' migrated template.
    with postgres(place / "postgres", prefer_wheel=True) as server:
        tune_for_tests(server.url)
        execute_sql(server.url, read_recording(release, "database.sql"))
    (place / "postgres").rename(folder / STATE / "postgres")
    with open_simulated_site(place, clock) as site, keep_database_running(folder):
        load_simulator(site.totara.path, recording["lms"])
        _connect_lms(folder, site)
        yield ReleasedFolder(folder, clock, site.totara.path, esr_by_vpd, recording["names"])


def _connect_lms(folder: Path, site) -> None:
    settings = (folder / CONFIG).read_text("utf-8")
    (folder / CONFIG).write_text(settings.replace(LMS_URL, site.lms_settings["url"]), encoding="utf-8")
    secret = folder / LMS_SECRET_FILE
    secret.parent.mkdir(exist_ok=True)
    secret.write_text(site.totara.settings.client_secret, encoding="utf-8")
    for path in secret.parent.iterdir():
        path.chmod(0o600)
