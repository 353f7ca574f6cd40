"""Record a release for the tests of later ones: ``python -m tests.released.record VERSION``."""

import argparse
import json
import os
import tempfile
from pathlib import Path
from unittest.mock import patch

from tests.acceptance.trust import open_trust
from tests.released.folder import dump_folder, open_released_folder
from tests.released.interface import ROOT, describe_interface
from tests.released.recordings import HERE, dump_database, write_recording
from tests.released.story import list_read_commands, run_story
from tests.support.databases import tune_for_tests
from tests.support.embedded import keep_database_running

PARTS = ("interface", "folder", "outputs")

as_operator = patch.dict(os.environ, LOGNAME="operator")
"""The audit trail names whoever runs a command. The tests keep the real name, with which they log in to SFTP."""


def record_interface(release: str) -> None:
    # One entry a line, so that two releases can be compared with zdiff.
    lines = (f"{json.dumps(path)}: {json.dumps(entry)}" for path, entry in describe_interface().items())
    write_recording(release, "interface.json", "{\n" + ",\n".join(lines) + "\n}\n")
    (HERE / release / "breaks.txt").touch()


@as_operator
def record_folder(release: str, place: Path) -> None:
    """Run the story, and store the folder that it leaves."""
    with open_trust(place, simulated=True) as trust, keep_database_running(trust.folder) as server:
        tune_for_tests(server.url)
        trusts = [trust, *map(trust.add_trust, ("902", "903", "904", "905"))]
        names = run_story(*trusts)
        database = dump_database(trust.folder, server.url)
        folder = json.dumps(dump_folder(trusts) | {"names": names})
    _write_portable(release, "database.sql", database, place)
    _write_portable(release, "folder.json", folder, place)


@as_operator
def record_outputs(release: str, place: Path) -> None:
    """Store what commands print on the stored folder, opened just as the tests open it."""
    with open_released_folder(release, place) as folder:
        outputs = {"status": folder.read_status(), "night": folder.run_night()}
        outputs["reads"] = {command: folder.run(command) for command in list_read_commands(folder.names)}
    _write_portable(release, "outputs.json", json.dumps(outputs).replace(str(folder.path), "FOLDER"), place)


def _write_portable(release: str, name: str, content: str, place: Path) -> None:
    for path in (place, ROOT):
        assert str(path) not in content, f"{name} names the path {path}"
    write_recording(release, name, content)


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.released.record")
    parser.add_argument("version")
    parser.add_argument("--only", nargs="+", choices=PARTS, default=PARTS, help="record only these parts")
    arguments = parser.parse_args()
    recorders = {
        "interface": lambda release, _: record_interface(release),
        "folder": record_folder,
        "outputs": record_outputs,
    }
    for part in filter(arguments.only.__contains__, PARTS):
        with tempfile.TemporaryDirectory() as place:
            Path(place).chmod(0o755)  # under root, PostgreSQL runs as another user
            recorders[part](arguments.version, Path(place))


if __name__ == "__main__":
    main()
