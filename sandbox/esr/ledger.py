"""Stores the simulated ESR's records and tracks which have been sent.

There is one row per key and date slice. Each row is either sent, pending for the next changes file, or held back until
the file after that.
"""

import json
import sqlite3
from collections.abc import Iterable, Mapping
from dataclasses import astuple, dataclass
from datetime import date, timedelta
from typing import Final

from sandbox import database
from sandbox.esr.format import END_OF_TIME, format_day, format_record

SENT: Final = 0
NEXT_FILE: Final = 1
FILE_AFTER_NEXT: Final = 2

SCHEMA: Final = """
create table if not exists meta (name text primary key, value text not null);
create table if not exists record (
    kind text not null, key text not null, start text not null, person text not null, body text not null,
    pending integer not null, primary key (kind, key, start)) without rowid;
create index if not exists record_of_person on record (person, kind);
create index if not exists record_pending on record (pending) where pending > 0;
create table if not exists deletion (kind text not null, key text not null, pending integer not null,
    primary key (kind, key)) without rowid;
create table if not exists person (person_id text primary key, state text not null) without rowid;
create table if not exists outgoing (name text primary key, kind text not null, day text not null,
    folder text not null, content blob, unique (kind, day, name));
create table if not exists answered (name text not null, digest text not null, present integer not null,
    primary key (name, digest)) without rowid;
create table if not exists reference (lms_reference text primary key, person_id text not null,
    element_id text not null, claim text not null, loaded integer not null) without rowid;
create table if not exists answer (confirmation text not null, position integer not null, lms_reference text not null,
    status text not null, code text not null, person_id text not null, element_id text not null,
    primary key (confirmation, position)) without rowid;
create table if not exists sent (name text primary key, body blob not null);
create table if not exists heard (name text not null, digest text not null, primary key (name, digest)) without rowid;
create table if not exists confirmed (confirmation text not null, file text not null, status text not null,
    records_read integer not null, records_success integer not null, records_warning integer not null,
    records_failed integer not null);
create table if not exists refused (file text not null, position integer not null, code text not null,
    primary key (file, position)) without rowid;
create table if not exists request (day text primary key, file text not null) without rowid;
create table if not exists complaint (file text not null, text text not null)
"""

# The key column of each record type and, if it is effective-dated, the column that starts its slice.
_KEYS: Final[Mapping[str, tuple[str, str | None]]] = {
    "ORA": ("organisation_id", None),
    "LCA": ("location_id", None),
    "POA": ("position_id", "effective_from"),
    "CDA": ("competence_id", None),
    "PRA": ("person_id", "effective_start"),
    "ASA": ("assignment_id", "effective_start"),
    "CMA": ("competency_element_id", None),
}
_DELETES: Final = {"ASA": "ASD", "CMA": "CMD"}
_FIRST_NUMBERS: Final = {
    "person": 9000001,
    "assignment": 8100001,
    "employee": 29900001,
    "applicant": 8800001,
    "vacancy": 2200001,
    "element": 12000001,
    "requirement": 11000001,
}

RecordValues = dict[str, str]


def key_column(kind: str) -> str:
    """Return the key column of a record type; empty if the type does not occur in feed files."""
    deleted = next((added for added, delete in _DELETES.items() if delete == kind), kind)
    return _KEYS[deleted][0] if deleted in _KEYS else ""


@dataclass(frozen=True, slots=True)
class LoadedReference:
    """A completion reference that has been loaded at some time.

    ``claim`` identifies the completion (person, competence, date achieved). ``loaded`` becomes false when it is
    withdrawn or corrected, and ``element_id`` is then no longer among the trust's records.
    """

    lms_reference: str
    person_id: str
    element_id: str
    claim: str
    loaded: bool


class Ledger:
    """Provides access to the trust's records within a transaction."""

    def __init__(self, connection: sqlite3.Connection) -> None:
        self._db = connection

    def next_number(self, name: str) -> int:
        """Return the next value of a counter such as person, assignment, employee, element or feed."""
        return database.next_number(self._db, name, _FIRST_NUMBERS.get(name, 1))

    def get_setting(self, name: str) -> str | None:
        """Return a stored setting, or None."""
        row = self._db.execute("select value from meta where name = ?", (name,)).fetchone()
        return str(row["value"]) if row else None

    def set_setting(self, name: str, value: str) -> None:
        """Store a setting."""
        self._db.execute("insert or replace into meta (name, value) values (?, ?)", (name, value))

    def put(self, kind: str, values: Mapping[str, str], pending: int = NEXT_FILE) -> None:
        """Insert or replace a record, or one effective-dated slice of it."""
        key, start = _KEYS[kind]
        body = {name: value for name, value in values.items() if value}
        self._db.execute(
            "insert or replace into record (kind, key, start, person, body, pending) values (?, ?, ?, ?, ?, ?)",
            (
                kind,
                body[key],
                body[start] if start else "",
                body.get("person_id", ""),
                json.dumps(body, ensure_ascii=False),
                pending,
            ),
        )

    def new_slice(self, kind: str, old: Mapping[str, str], start: date, changes: Mapping[str, str]) -> None:
        """End a slice the day before ``start`` and start another with the changed columns.

        A slice that started on the same day is replaced, so two slices of a record never have the same start.
        """
        ended = {"effective_end": format_day(start - timedelta(days=1)), "last_update": changes["last_update"]}
        self.put(kind, {**old, **ended})
        self.put(kind, {**old, "effective_end": END_OF_TIME, **changes, "effective_start": format_day(start)})

    def remove(self, kind: str, key: str) -> None:
        """Delete all slices of a record and queue a delete record for the next changes file."""
        self._db.execute("delete from record where kind = ? and key = ?", (kind, key))
        self._db.execute("insert or replace into deletion values (?, ?, ?)", (_DELETES[kind], key, NEXT_FILE))

    def get_latest(self, kind: str, key: str) -> RecordValues | None:
        """Return the record's slice with the latest start date."""
        row = self._db.execute(
            "select body from record where kind = ? and key = ? order by start desc limit 1", (kind, key)
        ).fetchone()
        return json.loads(row["body"]) if row else None

    def list_for_person(self, kind: str, person_id: str) -> list[RecordValues]:
        """Return all slices of a person's records of one type, ordered by key and date."""
        # Without statistics, SQLite prefers the primary key, and reads every record of the type.
        query = "select body from record indexed by record_of_person where person = ? and kind = ? order by key, start"
        rows = self._db.execute(query, (person_id, kind))
        return [json.loads(row["body"]) for row in rows]

    def list_records(self, kind: str) -> list[RecordValues]:
        """Return every record of one type."""
        rows = self._db.execute("select body from record where kind = ? order by key, start", (kind,))
        return [json.loads(row["body"]) for row in rows]

    def list_keys(self, kind: str, *, sent: bool) -> list[str]:
        """Return the keys of one record type; with ``sent``, only those already sent in a file."""
        condition = " and pending = 0" if sent else ""
        rows = self._db.execute(f"select key from record where kind = ?{condition} order by key", (kind,))  # noqa: S608
        return [row["key"] for row in rows]

    def deletable_achievements(self) -> list[str]:
        """Return the element IDs of competences that were entered directly in ESR and have been sent."""
        rows = self._db.execute(
            "select key from record where kind = 'CMA' and person <> '' and pending = 0 "
            "and key not in (select element_id from reference) order by key"
        )
        return [row["key"] for row in rows]

    def set_person_state(self, person_id: str, state: str) -> None:
        """Set a person's state: interviewed, applicant, employee, withdrawn or left."""
        self._db.execute("insert or replace into person values (?, ?)", (person_id, state))

    def list_people(self, state: str) -> list[str]:
        """Return the IDs of people in the given state."""
        rows = self._db.execute("select person_id from person where state = ? order by person_id", (state,))
        return [row["person_id"] for row in rows]

    def format_lines(self, kinds: Iterable[str], *, changed_only: bool) -> list[str]:
        """Format a file's records in the order of ``kinds``, with each type followed by its deletions."""
        condition = f" and pending = {NEXT_FILE}" if changed_only else ""
        lines: list[str] = []
        for kind in kinds:
            query = f"select body from record where kind = ?{condition} order by key, start"  # noqa: S608
            lines += [format_record(kind, json.loads(row["body"])) for row in self._db.execute(query, (kind,))]
            if changed_only and (delete := _DELETES.get(kind)):
                lines += self._format_deletions(delete)
        return lines

    def mark_sent(self, *, everything: bool) -> None:
        """Mark the pending records as sent; with ``everything``, also those held back."""
        limit = FILE_AFTER_NEXT if everything else NEXT_FILE
        for table in ("record", "deletion"):
            self._db.execute(f"update {table} set pending = {SENT} where pending between 1 and ?", (limit,))  # noqa: S608

    def release_held(self) -> None:
        """Queue the held-back records for the next file."""
        self._db.execute(f"update record set pending = {NEXT_FILE} where pending = {FILE_AFTER_NEXT}")  # noqa: S608

    def get_reference(self, lms_reference: str) -> LoadedReference | None:
        """Return a loaded completion reference, or None if it was never loaded."""
        row = self._db.execute("select * from reference where lms_reference = ?", (lms_reference,)).fetchone()
        return LoadedReference(*row) if row else None

    def save_reference(self, reference: LoadedReference) -> None:
        """Store that a completion reference was loaded or withdrawn."""
        self._db.execute("insert or replace into reference values (?, ?, ?, ?, ?)", astuple(reference))

    def _format_deletions(self, kind: str) -> list[str]:
        rows = self._db.execute(
            "select key from deletion where kind = ? and pending = ? order by key", (kind, NEXT_FILE)
        )
        return [f"{kind}~{row['key']}" for row in rows]
