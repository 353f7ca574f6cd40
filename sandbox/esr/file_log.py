"""Records the files that the simulated ESR has sent and confirmed, so that a crash loses or repeats none."""

import sqlite3
from collections.abc import Iterable
from dataclasses import astuple, dataclass
from datetime import date
from pathlib import Path

from sandbox.esr.format import FileName, write_atomically


@dataclass(frozen=True, slots=True)
class StoredResult:
    """The result of one record in one confirmation file."""

    confirmation: str
    position: int
    lms_reference: str
    status: str
    code: str
    person_id: str
    element_id: str


class FileLog:
    """The trust's log of outgoing and confirmed files, within one open transaction."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._db = connection

    def queue_file(self, name: FileName, folder: Path, content: bytes) -> Path:
        """Queue a file to be written after this transaction commits, so that a crash cannot lose it."""
        self._db.execute(
            "insert into outgoing values (?, ?, ?, ?, ?)",
            (str(name), name.kind, name.day.isoformat(), str(folder), content),
        )
        return folder / str(name)

    def is_outgoing(self, name: str) -> bool:
        """Return whether this ESR created a file of this name."""
        return self._db.execute("select 1 from outgoing where name = ?", (name,)).fetchone() is not None

    def find_file(self, kind: str, day: date) -> Path | None:
        """Return the file of this kind created for a day, or None."""
        row = self._db.execute(
            "select folder, name from outgoing where kind = ? and day = ?", (kind, day.isoformat())
        ).fetchone()
        return Path(row["folder"], row["name"]) if row else None

    def deliver(self) -> None:
        """Write the queued files. After a crash this writes them again with the same bytes."""
        rows = self._db.execute("select folder, name, content from outgoing where content is not null order by rowid")
        for folder, name, content in rows.fetchall():
            write_atomically(Path(folder, name), content)
            self._db.execute("update outgoing set content = null where name = ?", (name,))

    def sync_inbox(self, names: Iterable[str]) -> None:
        """Record which confirmed files have left the inbox. A name that reappears later is a duplicate."""
        present = set(names)
        known = {row["name"] for row in self._db.execute("select distinct name from answered where present = 1")}
        self._db.executemany("update answered set present = 0 where name = ?", [(name,) for name in known - present])

    def is_confirmed(self, name: str, digest: str) -> bool:
        """Return whether exactly this file was confirmed and has been in the inbox ever since."""
        row = self._db.execute(
            "select 1 from answered where name = ? and digest = ? and present = 1", (name, digest)
        ).fetchone()
        return row is not None

    def is_name_known(self, name: str) -> bool:
        """Return whether a file of this name was confirmed before, whatever its content."""
        return self._db.execute("select 1 from answered where name = ?", (name,)).fetchone() is not None

    def mark_confirmed(self, name: str, digest: str) -> None:
        """Record that a file has been confirmed."""
        self._db.execute("insert or replace into answered values (?, ?, 1)", (name, digest))

    def save_result(self, result: StoredResult) -> None:
        """Store the result of one record."""
        self._db.execute("insert into answer values (?, ?, ?, ?, ?, ?, ?)", astuple(result))

    def list_results(self, lms_reference: str) -> list[StoredResult]:
        """Return all results for a reference, oldest first."""
        rows = self._db.execute(
            "select * from answer where lms_reference = ? order by confirmation, position", (lms_reference,)
        )
        return [StoredResult(*row) for row in rows]
