"""Reads and writes the files in ``tests/released``, and the databases that they hold."""

import gzip
import re
import sqlite3
import subprocess
from contextlib import closing
from pathlib import Path

from esrbridge.folder import STATE
from esrbridge.local.wheel import programs_for
from shared.db.releases import SERVICES

HERE = Path(__file__).parent

_ROLE = "DO $$ BEGIN CREATE ROLE {} NOSUPERUSER NOBYPASSRLS NOINHERIT; EXCEPTION WHEN duplicate_object THEN END $$;\n"


def list_releases(name: str) -> list[str]:
    """Return the releases that have a recording of this name, oldest first."""
    versions = (file.parent.name for file in HERE.glob(f"*/{name}.gz"))
    return sorted(versions, key=lambda version: [int(part) for part in version.split(".")])


def read_recording(release: str, name: str) -> str:
    return gzip.decompress((HERE / release / f"{name}.gz").read_bytes()).decode()


def write_recording(release: str, name: str, content: str) -> None:
    (HERE / release).mkdir(exist_ok=True)
    (HERE / release / f"{name}.gz").write_bytes(gzip.compress(content.encode(), mtime=0))


def dump_database(folder: Path, url: str) -> str:
    """Return a bridge's roles, tables and rows as SQL, without what only psql or the newest PostgreSQL understands."""
    command = [programs_for(folder / STATE / "postgres" / "pgdata") / "pg_dump", url]
    dump = subprocess.check_output([*command, "--inserts", "--rows-per-insert=500", "--no-owner"]).decode()
    roles = "".join(
        _ROLE.format(f"esrbridge_{service}{kind}") for service in SERVICES for kind in (" LOGIN", "_reader NOLOGIN")
    )
    return roles + re.sub(r"^(\\|--|SET transaction_timeout).*\n|^\n", "", dump, flags=re.MULTILINE)


def dump_simulator(path: Path) -> dict[str, list[dict]]:
    """Return a simulator's rows by table. Unlike its file, they still load after the simulator gains a column."""
    with closing(sqlite3.connect(path)) as database:
        database.row_factory = sqlite3.Row
        names = [row[0] for row in database.execute("select name from sqlite_master where type = 'table'")]
        skipped = ("outgoing", "sent")  # copies of ESR's files, with this machine's paths
        return {
            name: list(map(dict, database.execute(f'select * from "{name}"'))) for name in names if name not in skipped
        }


def load_simulator(path: Path, tables: dict[str, list[dict]]) -> None:
    with closing(sqlite3.connect(path)) as database, database:
        for table, rows in tables.items():
            database.execute(f'delete from "{table}"')
            for row in rows:
                columns, marks = ", ".join(f'"{column}"' for column in row), ", ".join("?" * len(row))
                database.execute(f'insert into "{table}" ({columns}) values ({marks})', list(row.values()))
