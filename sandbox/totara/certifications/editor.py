"""The sandbox Totara's completion editor, with which an administrator adds, re-dates and removes completions."""

import sqlite3
from dataclasses import replace
from datetime import date, datetime
from zoneinfo import ZoneInfo

from sandbox import database
from sandbox.totara import state
from sandbox.totara.certifications import cron
from sandbox.totara.certifications import state as certs
from sandbox.totara.certifications.lifecycle import TotaraCertifications
from sandbox.totara.certifications.rules import calculate_renewal
from sandbox.totara.certifications.state import CertificationRecord


class TotaraCompletionEditor(TotaraCertifications):
    """A site whose completions can be edited. The editor changes one row at a time, and never moves rows itself."""

    def add_completion(self, username: str, certification: str, at: int, *, history: bool = False) -> None:
        """Overwrite the current record with a completion, or add one to the history."""
        with database.transaction(self._path) as db:
            key = self._key(db, username, certification)
            record = self._build_record(db, key[1], at)
            if history:
                state.insert(db, "certif_history", certs.history_row(*key, record, self._now()))
            else:
                certs.assign(db, *key, self._now())
                self._save_current(db, key, record)

    def set_course_route(self, username: str, certification: str, route: str) -> None:
        """Record or correct how the course behind the current completion was completed, such as by ``rpl``."""
        with database.transaction(self._path) as db:
            key = self._key(db, username, certification)
            certs.record_event(db, certs.get_record(db, *key).completed, certs.COURSE_EVENT, *key, route)

    def open_window(self, username: str, certification: str) -> None:
        """Open a certified user's renewal window early, which copies the record to the history."""
        with database.transaction(self._path) as db:
            key = self._key(db, username, certification)
            if certs.get_record(db, *key).state == certs.CERTIFIED:
                cron.open_window(db, *key, self._now())

    def redate_completion(
        self, username: str, certification: str, day: date, at: int, *, current: bool = True, history: bool = True
    ) -> None:
        """Give the rows of a day another time of completion, with the expiry that follows from it.

        Totara rejects a second history row with the same dates, so the administrator deletes that one first.
        """
        with database.transaction(self._path) as db:
            key = self._key(db, username, certification)
            new = self._build_record(db, key[1], at)
            old = certs.get_record(db, *key)
            if current and self._is_on(old.completed, day):
                self._save_current(db, key, replace(new, state=old.state))
            for row in self._find_history(db, key, day) if history else ():
                edited = certs.history_row(*key, replace(new, state=row["state"]), self._now())
                certs.delete_history(db, edited)
                db.execute("delete from certif_history where id = ?", (row["id"],))
                state.insert(db, "certif_history", edited | {"id": row["id"], "unassigned": row["unassigned"]})
                self._log_edit(db, key, row["completed"], at)

    def edit_expiry(self, username: str, certification: str, expires: int) -> None:
        """Give the current record another expiry and baseline. Its window keeps its length."""
        with database.transaction(self._path) as db:
            key = self._key(db, username, certification)
            old = certs.get_record(db, *key)
            opens = expires - (old.baseline - old.opens)
            self._save_current(db, key, replace(old, opens=opens, expires=expires, baseline=expires, due=expires))

    def remove_completion(
        self, username: str, certification: str, day: date, *, current: bool = True, history: bool = True
    ) -> None:
        """Delete the rows of a day. The newest unexpired completion in the history becomes current, if there is one."""
        with database.transaction(self._path) as db:
            key = self._key(db, username, certification)
            for row in self._find_history(db, key, day) if history else ():
                db.execute("delete from certif_history where id = ?", (row["id"],))
            if not (current and self._is_on(certs.get_record(db, *key).completed, day)):
                return
            rows = state.find(db, "certif_history", userid=key[0], certifid=key[1])
            valid = [row for row in rows if row["expires"] > self._now() and not self._is_on(row["completed"], day)]
            if previous := max(valid, key=lambda row: row["completed"], default=None):
                db.execute("delete from certif_history where id = ?", (previous["id"],))
                certs.put_record(db, *key, certs.read_history_row(previous, certs.CERTIFIED), self._now())
            else:
                self._save_current(db, key, CertificationRecord())

    def remove_evidence(self, username: str, idnumber: str) -> None:
        """Delete an imported item from a user's evidence bank."""
        with database.transaction(self._path) as db:
            user = state.find(db, "user", username=username, deleted=0)[0]
            db.execute("delete from cert_evidence where userid = ? and idnumber = ?", (user["id"], idnumber))

    def _build_record(self, db: sqlite3.Connection, certifid: int, at: int) -> CertificationRecord:
        expires, opens = calculate_renewal(certs.get_terms(db, certifid, self.settings.zone), at, 0, 0)
        return CertificationRecord(certs.CERTIFIED, at, opens, expires, expires, expires)

    def _save_current(self, db: sqlite3.Connection, key: tuple[int, int], record: CertificationRecord) -> None:
        self._log_edit(db, key, certs.get_record(db, *key).completed, record.completed)
        certs.put_record(db, *key, record, self._now())

    def _log_edit(self, db: sqlite3.Connection, key: tuple[int, int], old: int, new: int) -> None:
        certs.record_event(db, self._now(), certs.EDIT_EVENT, *key, f"{old} {new}")

    def _find_history(self, db: sqlite3.Connection, key: tuple[int, int], day: date) -> list[sqlite3.Row]:
        rows = state.find(db, "certif_history", userid=key[0], certifid=key[1])
        return [row for row in rows if self._is_on(row["completed"], day)]

    def _is_on(self, timestamp: int, day: date) -> bool:
        return bool(timestamp) and datetime.fromtimestamp(timestamp, ZoneInfo(self.settings.zone)).date() == day
