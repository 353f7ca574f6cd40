"""The scheduled task for certifications, in Totara's order: repair, open windows, expire."""

import sqlite3
from dataclasses import replace
from typing import Final

from sandbox.totara import state
from sandbox.totara.certifications import state as certs
from sandbox.totara.certifications.state import CertificationRecord

#: Skip users while they are suspended or deleted.
_ACTIVE: Final = (
    "select c.* from certif_completion c join user u on u.id = c.userid where u.suspended = 0 and u.deleted = 0 "
    "and c.state = ? and c.{} < ? order by c.id"
)


def run(db: sqlite3.Connection, now: int) -> None:
    """Run the hourly task at ``now``. A record past both its window and its expiry goes through both at once."""
    _repair(db, now)
    for row in db.execute(_ACTIVE.format("opens"), (certs.CERTIFIED, now)).fetchall():
        open_window(db, row["userid"], row["certifid"], now)
    for row in db.execute(_ACTIVE.format("expires"), (certs.WINDOW_OPEN, now)).fetchall():
        _expire(db, row["userid"], row["certifid"], now)


def _repair(db: sqlite3.Connection, now: int) -> None:
    """Create the missing records of assigned users."""
    missing = (
        "select a.userid, a.certifid from certif_assignment a left join certif_completion c "
        "on c.userid = a.userid and c.certifid = a.certifid where c.id is null"
    )
    for row in db.execute(missing).fetchall():
        due = certs.get_record(db, row["userid"], row["certifid"]).due
        certs.put_record(db, row["userid"], row["certifid"], CertificationRecord(due=due), now)


def open_window(db: sqlite3.Connection, userid: int, certifid: int, now: int, *, resets_course: bool = True) -> None:
    """Open the renewal window: copy the record to the history and mark the programme incomplete.

    The record's ``timemodified`` is not changed.
    """
    current = certs.get_record(db, userid, certifid)
    if not current.is_consistent:
        text = "Tried to set state to Window open, but failed"
        certs.record_event(db, now, "log", userid, certifid, text)
        return
    row = certs.history_row(userid, certifid, current, now)
    certs.delete_history(db, row)
    state.insert(db, "certif_history", row)
    key = (userid, certifid)
    if resets_course:
        db.execute("update course_work set is_archived = 1 where userid = ? and certifid = ?", key)
    db.execute("update certif_completion set state = ? where userid = ? and certifid = ?", (certs.WINDOW_OPEN, *key))
    certs.put_programme(db, userid, certifid, replace(current, state=certs.WINDOW_OPEN), now)


def _expire(db: sqlite3.Connection, userid: int, certifid: int, now: int) -> None:
    """Expire a record: its dates are cleared, and the programme's due date keeps the old expiry."""
    current = certs.get_record(db, userid, certifid)
    db.execute(
        "update certif_completion set state = ?, completed = 0, opens = 0, expires = 0, baseline = 0, "
        "timemodified = ? where userid = ? and certifid = ?",
        (certs.EXPIRED, now, userid, certifid),
    )
    certs.put_programme(db, userid, certifid, CertificationRecord(certs.EXPIRED, due=current.due), now)
    certs.record_event(db, now, "failure_to_recertify", userid, certifid)
