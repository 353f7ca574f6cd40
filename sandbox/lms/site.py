"""A simulated learning management system for one trust.

All state is in one SQLite file. Each batch of operations is one transaction, so a killed process never leaves half a
batch applied. An account's idnumber is ``<vpd>-<person id>``.
"""

import json
import sqlite3
import threading
import time
from collections import deque
from collections.abc import Callable, Sequence
from datetime import date, datetime
from pathlib import Path
from typing import Final

from sandbox import database
from sandbox.catalogue import CATALOGUE, COMPETENCES
from sandbox.lms import learners
from sandbox.lms import operations as lms_operations
from sandbox.lms.operations import Operation
from sandbox.lms.validation import SandboxResult
from shared.common.json_types import Json

__all__ = ["CATALOGUE", "MAX_OPERATIONS", "SandboxLms"]

# Maximum number of operations in one batch.
MAX_OPERATIONS: Final = 200


_SEARCH_FIELDS: Final = ("username", "email", "firstname", "lastname")


class SandboxLms:
    """The LMS of the trust ``vpd``, with its state in the SQLite file ``state``.

    A new state starts with the certifications of ``CATALOGUE``. Raises ConfigurationError if the file was created for
    another trust or seed. ``clock`` returns seconds and is used only for the rate limit.
    """

    def __init__(self, state: Path, vpd: str, *, seed: int = 1, clock: Callable[[], float] = time.monotonic) -> None:
        self._state = state
        self._vpd = vpd
        self._seed = seed
        self._clock = clock
        self._unavailable = False
        self._limit: int | None = None
        self._admitted: deque[float] = deque()
        self._lock = threading.Lock()
        database.create_database(state, lms_operations.SCHEMA, {"vpd": vpd, "seed": str(seed)})
        offered = [
            (competence.certification, competence.title, competence.months)
            for competence in COMPETENCES
            if competence.certification
        ]
        with database.transaction(state) as db:
            db.executemany("insert or ignore into certification values (?, ?, ?)", offered)

    def add_certification(self, idnumber: str, name: str, active_months: int | None = None) -> None:
        """Add a certification, valid for some months or indefinitely. An existing one is unchanged."""
        with database.transaction(self._state) as db:
            db.execute("insert or ignore into certification values (?, ?, ?)", (idnumber, name, active_months))

    def apply(self, operations: Sequence[Operation]) -> list[SandboxResult]:
        """Apply a batch in order. A rejected operation does not stop the rest."""
        with database.transaction(self._state) as db:
            return [lms_operations.apply_operation(db, operation) for operation in operations]

    def account(self, idnumber: str) -> Json | None:
        """Return the account with this idnumber, or None if it does not exist."""
        rows = self._rows("select * from account where idnumber = ?", idnumber)
        return _account_to_json(rows[0]) if rows else None

    def accounts(self) -> list[Json]:
        """Return all accounts in idnumber order."""
        return [_account_to_json(row) for row in self._rows("select * from account order by idnumber")]

    def list_accounts(self, prefix: str, after: str, limit: int) -> list[Json]:
        """Return a page of the accounts whose idnumber starts with ``prefix``, in idnumber order."""
        query = "select * from account where substr(idnumber, 1, length(?1)) = ?1 and idnumber > ?2 order by 1 limit ?3"
        return [_account_to_json(row) for row in self._rows(query, prefix, after, str(limit))]

    def list_training(self, first: str, last: str) -> list[Json]:
        """Return the certifications, history and evidence of the accounts in a range of idnumbers."""
        sources = (("held", "certification"), ("history", "certification"), ("evidence", "reference"))
        query = " union ".join(
            f"select idnumber, '{'evidence' if table == 'evidence' else 'certification'}' as kind, "  # noqa: S608
            f"{reference} as reference, completed_on, expires_on from {table} where idnumber between ?1 and ?2"
            for table, reference in sources
        )
        return [dict(row) for row in self._rows(query, first, last)]

    def find(self, **criteria: str) -> list[Json]:
        """Return accounts that match any of username, e-mail, first name or last name, ignoring case."""
        filters = {name: value for name, value in criteria.items() if name in _SEARCH_FIELDS and value}
        if not filters:
            return []
        condition = " or ".join(f"lower({name}) = lower(?)" for name in filters)
        query = f"select * from account where {condition} order by idnumber"  # noqa: S608
        return [_account_to_json(row) for row in self._rows(query, *filters.values())]

    def jobs(self, account: str | None = None) -> list[Json]:
        """Return job assignments, optionally filtered by account."""
        condition = "where account = ?" if account is not None else ""
        query = f"select * from job {condition} order by idnumber"  # noqa: S608
        return [dict(row) for row in self._rows(query, *([] if account is None else [account]))]

    def hierarchy(self) -> list[Json]:
        """Return organisations and positions."""
        return [dict(row) for row in self._rows("select * from hierarchy order by kind, idnumber")]

    def certifications(self, idnumber: str | None = None) -> dict[str, list[Json]]:
        """Return certifications as ``{"current": [...], "history": [...]}``, optionally filtered by account."""
        return {
            "current": self._select_for_account("held", idnumber, "certification"),
            "history": self._select_for_account("history", idnumber, "certification, completed_on"),
        }

    def evidence(self, idnumber: str | None = None) -> list[Json]:
        """Return evidence items, optionally filtered by account."""
        return self._select_for_account("evidence", idnumber, "reference")

    def simulate_day(self, day: date, share: float = 0.02) -> int:
        """Have a share of the active accounts (0 to 1, at least one account) complete a certification on a day.

        Each chooses a certification that is expired, near expiry or missing. Idempotent: a
        second call for the same day returns the same count and adds nothing.
        """
        with database.transaction(self._state) as db:
            return learners.simulate_day(db, f"{self._seed}|{self._vpd}", day, share)

    def lose_certification(self, day: date) -> bool:
        """Delete one certification that came from ESR, without telling anyone. Only a day's first call does so.

        Returns whether one was deleted.
        """
        with database.transaction(self._state) as db:
            if not db.execute("insert or ignore into meta values (?, '')", (f"lost on {day}",)).rowcount:
                return False
            deleted = db.execute(
                "delete from held where (idnumber, certification) = (select idnumber, certification from held "
                "join account using (idnumber) where suspended = 0 "
                "and idnumber not in (select idnumber from completion) order by expires_on desc, 1, 2 limit 1)"
            )
            return deleted.rowcount > 0

    def export_completions(self, folder: Path, now: datetime) -> Path | None:
        """Write the learners' unexported completions as CSV; return None if there are none.

        The export is marked done only after the file has its final name. After a crash in between, the next call writes
        the same bytes under the same name.
        """
        with database.transaction(self._state) as db:
            export = learners.next_export(db, self._vpd, now)
        if export is None:
            return None
        path = learners.write_export(export, folder)
        with database.transaction(self._state) as db:
            learners.finish_export(db, export)
        return path

    def set_outage(self, on: bool) -> None:
        """Turn on or off an outage, during which every request gets 503."""
        self._unavailable = on

    def limit_per_minute(self, requests: int | None) -> None:
        """Respond with 429 to more than this many requests within 60 seconds; None removes the limit."""
        with self._lock:
            self._limit = requests
            self._admitted.clear()

    @property
    def is_unavailable(self) -> bool:
        """Whether an outage is being simulated."""
        return self._unavailable

    def admit_request(self) -> bool:
        """Count one request and return whether the rate limit allows it."""
        with self._lock:
            if self._limit is None:
                return True
            now = self._clock()
            while self._admitted and now - self._admitted[0] >= 60:
                self._admitted.popleft()
            if len(self._admitted) >= self._limit:
                return False
            self._admitted.append(now)
            return True

    def _select_for_account(self, table: str, idnumber: str | None, order: str) -> list[Json]:
        condition = "where idnumber = ?" if idnumber is not None else ""
        query = f"select * from {table} {condition} order by idnumber, {order}"  # noqa: S608
        return [dict(row) for row in self._rows(query, *([] if idnumber is None else [idnumber]))]

    def _rows(self, query: str, *values: str) -> list[sqlite3.Row]:
        with database.transaction(self._state) as db:
            return db.execute(query, values).fetchall()


def _account_to_json(row: sqlite3.Row) -> Json:
    return {**dict(row), "suspended": bool(row["suspended"]), "fields": json.loads(row["fields"])}
