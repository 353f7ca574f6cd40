"""Holds the stored records and the new reading in a temporary file, so that memory does not grow with the trust."""

import sqlite3
import uuid
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from enum import IntEnum
from itertools import groupby
from operator import itemgetter
from pathlib import Path
from typing import Any, Final

import msgspec

from services.ingest.esr.corrections import CorrectionLine
from services.ingest.rereading.model import RecordPair, RecordState
from shared.common.atomic_files import create_private_file
from shared.errors import StorageUnavailableError
from shared.facts import Fact, Version

_DATA: Final = msgspec.json.Decoder(dict[str, Any])
_LINES: Final = msgspec.json.Decoder(list[CorrectionLine])


class Side(IntEnum):
    """Where a row of the workspace comes from. A deletion sorts before the facts that it may hide."""

    STORED_DELETION = 0
    STORED = 1
    READ_DELETION = 2
    READ = 3


class Workspace:
    """One trust's records. It is used by one thread at a time."""

    def __init__(self, connection: sqlite3.Connection, vpd: str) -> None:
        self._connection = connection
        self._vpd = vpd
        connection.executescript(_SCHEMA)

    def add(self, records: Iterable[tuple[Side, Fact]]) -> None:
        """Add records. Each replaces the one that was added before it for the same side and slice."""
        encode = msgspec.json.encode
        rows = (
            (fact.entity, fact.key, side, fact.slice, *msgspec.structs.astuple(fact.version), encode(fact.data))
            for side, fact in records
        )
        self._connection.executemany(_ADD_RECORD, rows)

    def add_failed_lines(self, lines: Iterable[Version]) -> None:
        """Note lines that the profile cannot read."""
        rows = (line.order for line in lines)
        self._connection.executemany("INSERT OR IGNORE INTO failed_lines VALUES (?, ?)", rows)

    def has_failed(self, line: Version) -> bool:
        """Return whether the profile cannot read a line."""
        query = "SELECT 1 FROM failed_lines WHERE file_no = ? AND line = ?"
        return self._connection.execute(query, line.order).fetchone() is not None

    def add_dead_letters(self, file_no: int, lines: Iterable[int]) -> None:
        """Note the lines of a file that failed when it was applied, and still wait."""
        rows = ((file_no, line) for line in lines)
        self._connection.executemany("INSERT INTO dead_letters (file_no, line) VALUES (?, ?)", rows)

    def identify_dead_letters(self, facts: Iterable[Fact]) -> None:
        """Note which record a dead letter is about, if it is the line of one of these facts."""
        rows = ((fact.version.file, fact.entity, fact.key, *fact.version.order) for fact in facts)
        statement = "UPDATE dead_letters SET file = ?, entity = ?, key = ? WHERE file_no = ? AND line = ?"
        self._connection.executemany(statement, rows)

    def list_dead_letters(self, entity: str, key: str) -> list[tuple[str, int]]:
        """Return the file and line of each dead letter about a record."""
        query = "SELECT file, line FROM dead_letters WHERE entity = ? AND key = ? ORDER BY file_no, line"
        return self._connection.execute(query, (entity, key)).fetchall()

    def add_listed_training(self, elements: Iterable[Fact]) -> None:
        """Note the achievements of a full file."""
        self._connection.executemany(_ADD_LISTED, map(_identify_training, elements))

    def outranks_full_file(self, element: Fact) -> bool:
        """Return whether a full file has this person's competence, with nothing newer than this achievement.

        The achievement is also compared with its day and month exchanged, in case it is a misreading of the newest.
        """
        person_id, competence, day = _identify_training(element)
        exchanged = f"{day[:4]}-{day[8:]}-{day[5:7]}"
        query = "SELECT 1 FROM listed_training WHERE person_id = ? AND competence = ? AND (day <= ? OR day = ?)"
        return self._connection.execute(query, (person_id, competence, day, exchanged)).fetchone() is not None

    def find_misread_id(self, line: Version) -> str:
        """Return the ID of the person who is stored from a line, if nobody has that ID in the new reading."""
        row = self._connection.execute(_MISREAD_ID, line.order).fetchone()
        return str(row[0]) if row else ""

    def list_reassigned_ids(self) -> list[Version]:
        """Return a line for each person who is stored under an ID that is someone else's in the new reading."""
        return [Version(*row) for row in self._connection.execute(_REASSIGNED_IDS)]

    def add_correction(self, person_id: str, key: str, lines: Sequence[CorrectionLine]) -> None:
        """Keep the lines that correct a record until ``take_corrections``."""
        row = (person_id, key, msgspec.json.encode(lines))
        self._connection.execute("INSERT INTO corrections VALUES (?, ?, ?)", row)

    def take_corrections(self) -> Iterator[list[CorrectionLine]]:
        """Yield and remove those lines, person by person.

        ESR's IDs scatter a person's records, and a service derives the person again for each batch that has one.
        """
        for (lines,) in self._connection.execute("SELECT lines FROM corrections ORDER BY person_id, key"):
            yield _LINES.decode(lines)
        self._connection.execute("DELETE FROM corrections")

    def count_rows(self) -> int:
        """Return the number of facts and deletions on both sides."""
        return int(self._connection.execute("SELECT count(*) FROM records").fetchone()[0])

    def read_pairs(self, entity: str) -> Iterator[RecordPair]:
        """Yield both sides of each record of an entity."""
        for key, rows in groupby(self._connection.execute(_SELECT, (entity,)), key=itemgetter(0)):
            pair = RecordPair(entity, key, RecordState(), RecordState())
            for _, side, date_slice, file, file_no, line, data in rows:
                fact = Fact(self._vpd, entity, key, date_slice, "", Version(file, file_no, line), _DATA.decode(data))
                state = pair.stored if side <= Side.STORED else pair.read
                if side in (Side.STORED_DELETION, Side.READ_DELETION):
                    state.deletion = fact
                elif state.deletion is None or state.deletion.version.order < fact.version.order:
                    state.facts.append(fact)
            yield pair


@contextmanager
def open_workspace(folder: Path, vpd: str) -> Iterator[Workspace]:
    """Create a workspace in a trust's archive, whose clean-up removes it after a crash."""
    path = folder / f".{uuid.uuid4().hex}.part"
    create_private_file(path).close()
    connection = sqlite3.connect(path, check_same_thread=False)
    try:
        yield Workspace(connection, vpd)
    except sqlite3.OperationalError as error:
        raise StorageUnavailableError(f"could not write a temporary file in {folder}: {error}") from error
    finally:
        connection.close()
        path.unlink(missing_ok=True)


def _identify_training(element: Fact) -> tuple[str, str, str]:
    data = element.data
    competence = data.get("competence_id") or data.get("competency_name", "")
    return data.get("person_id", ""), competence, data.get("date_from", "")


_SCHEMA: Final = f"""
PRAGMA journal_mode = OFF;
PRAGMA synchronous = OFF;
PRAGMA page_size = 16384;
PRAGMA cache_size = -16000;
CREATE TABLE records (entity, key, side, slice, file, file_no, line, data, PRIMARY KEY (entity, key, side, slice));
CREATE INDEX stored_people ON records (file_no, line) WHERE entity = 'person' AND side = {Side.STORED};
CREATE TABLE corrections (person_id, key, lines, PRIMARY KEY (person_id, key)) WITHOUT ROWID;
CREATE TABLE failed_lines (file_no, line, PRIMARY KEY (file_no, line)) WITHOUT ROWID;
CREATE TABLE dead_letters (file_no, line, file, entity, key, PRIMARY KEY (file_no, line)) WITHOUT ROWID;
CREATE INDEX dead_letters_by_record ON dead_letters (entity, key);
CREATE TABLE listed_training (person_id, competence, day, PRIMARY KEY (person_id, competence)) WITHOUT ROWID;
"""
"""``records`` has row IDs, so that its large rows are appended and only the small index is written at random."""

_ADD_RECORD: Final = (
    "INSERT INTO records VALUES (?, ?, ?, ?, ?, ?, ?, ?) ON CONFLICT (entity, key, side, slice) "
    "DO UPDATE SET file = excluded.file, file_no = excluded.file_no, line = excluded.line, data = excluded.data"
)
_ADD_LISTED: Final = (
    "INSERT INTO listed_training VALUES (?, ?, ?) "
    "ON CONFLICT (person_id, competence) DO UPDATE SET day = max(day, excluded.day)"
)
_MISREAD_ID: Final = f"""
SELECT key FROM records r INDEXED BY stored_people
WHERE entity = 'person' AND side = {Side.STORED} AND file_no = ? AND line = ?
    AND NOT EXISTS (SELECT 1 FROM records WHERE entity = 'person' AND key = r.key AND side = {Side.READ})
"""  # noqa: S608 - made of constants
_REASSIGNED_IDS: Final = f"""
SELECT s.file, max(s.file_no), s.line FROM records r CROSS JOIN records s INDEXED BY stored_people
WHERE r.entity = 'person' AND r.side = {Side.READ} AND s.entity = 'person' AND s.side = {Side.STORED}
    AND (s.file_no, s.line) = (r.file_no, r.line) AND s.key <> r.key
    AND EXISTS (SELECT 1 FROM records WHERE entity = 'person' AND key = s.key AND side = {Side.READ})
GROUP BY s.key
"""  # noqa: S608 - made of constants
_SELECT: Final = (
    "SELECT key, side, slice, file, file_no, line, data FROM records WHERE entity = ? ORDER BY key, side, slice"
)
