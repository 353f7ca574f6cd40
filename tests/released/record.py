"""Keep a release for the tests of later ones: ``python -m tests.released.record VERSION``."""

import gzip
import json
import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from esrbridge.local import postgres
from esrbridge.local.wheel import programs_for
from shared.db.releases import SERVICES
from tests.released.recorder import FOLDER

HERE = Path(__file__).parent
TESTS = ("tests/e2e/test_loop_embedded.py", "tests/e2e/test_file_lifecycle.py", "tests/service", "tests/integration/db")

_ROLE = "DO $$ BEGIN CREATE ROLE {} NOSUPERUSER NOBYPASSRLS NOINHERIT; EXCEPTION WHEN duplicate_object THEN END $$;\n"


def database(folder: Path) -> str:
    """Return the tables and rows after the demo's three nights, as SQL that any PostgreSQL of today reads."""
    subprocess.run([Path(sys.executable).parent / "esrbridge", "demo", folder, "--people", "15"], check=True)
    data = folder / "state" / "postgres"
    with postgres(data, prefer_wheel=True) as server:
        program = programs_for(data / "pgdata") / "pg_dump"
        options = ["--inserts", "--rows-per-insert=500", "--no-owner"]
        dump = subprocess.run([program, server.url, *options], capture_output=True, text=True, check=True).stdout
    return as_fixture(dump)


def as_fixture(dump: str) -> str:
    """Make the roles that the rights speak of, and leave out what only psql or the newest PostgreSQL understands."""
    roles = "".join(
        _ROLE.format(f"esrbridge_{service}{kind}") for service in SERVICES for kind in (" LOGIN", "_reader NOLOGIN")
    )
    return roles + re.sub(r"^(\\|--|SET transaction_timeout).*\n|^\n", "", dump, flags=re.MULTILINE)


def statements(folder: Path) -> str:
    """Return what the services say to their database in the tests, each statement on a line with its service."""
    folder.mkdir()
    command = [sys.executable, "-m", "pytest", "-p", "tests.released.recorder", "-n", "2", "--dist", "loadfile", *TESTS]
    subprocess.run(command, check=True, env=os.environ | {FOLDER: str(folder)})
    return told(line for file in folder.iterdir() for line in file.read_text().splitlines())


def told(lines) -> str:
    """Sort them, and leave out settings, which are no statements about tables."""
    return "".join(
        f"{line}\n"
        for line in sorted(set(lines))
        if re.match(r"\s*(SELECT|INSERT|UPDATE|DELETE|WITH)\b", json.loads(line)[1])
    )


def keep(version: str, name: str, content: str) -> None:
    (HERE / version).mkdir(exist_ok=True)
    (HERE / version / name).write_bytes(gzip.compress(content.encode(), mtime=0))


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as place:
        keep(sys.argv[1], "database.sql.gz", database(Path(place) / "demo"))
        keep(sys.argv[1], "statements.jsonl.gz", statements(Path(place) / "statements"))
