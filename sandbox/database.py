"""SQLite storage for a simulator. Each change is one transaction, so a killed process leaves a consistent state."""

import sqlite3
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Final

from shared.errors import ConfigurationError

#: Seconds to wait for another process that is writing to the same file.
BUSY_SECONDS: Final = 30.0


@contextmanager
def transaction(state: Path) -> Iterator[sqlite3.Connection]:
    """Open the database for one transaction: commit on success, roll back on an exception."""
    with _open(state) as connection:
        connection.execute("begin immediate")
        try:
            yield connection
        except BaseException:
            connection.execute("rollback")
            raise
        connection.execute("commit")


@contextmanager
def _open(state: Path) -> Iterator[sqlite3.Connection]:
    connection = sqlite3.connect(state, timeout=BUSY_SECONDS, isolation_level=None, check_same_thread=False)
    with closing(connection):
        connection.row_factory = sqlite3.Row
        # survives a killed process; a sandbox need not survive power loss
        connection.execute("pragma synchronous = off")
        yield connection


def create_database(state: Path, schema: str, settings: dict[str, str]) -> None:
    """Create any missing tables and record the settings that the database was created with.

    Raises ConfigurationError if the file was created with other settings, such as another trust or seed.
    """
    state.parent.mkdir(parents=True, exist_ok=True)
    with transaction(state) as connection:
        for statement in filter(str.strip, schema.split(";")):
            connection.execute(statement)
        for name, value in settings.items():
            connection.execute("insert or ignore into meta (name, value) values (?, ?)", (name, value))
            (stored,) = connection.execute("select value from meta where name = ?", (name,)).fetchone()
            if stored != value:
                raise ConfigurationError(
                    f"This sandbox state file was created with {name} {stored}, not {value}. Use a different file."
                )


def next_number(connection: sqlite3.Connection, name: str, first: int = 1) -> int:
    """Increment a named counter and return its value, starting at ``first``."""
    row = connection.execute(
        "insert into meta (name, value) values (?, ?) "
        "on conflict (name) do update set value = cast(value as integer) + 1 returning value",
        (f"counter:{name}", str(first)),
    ).fetchone()
    return int(row["value"])
