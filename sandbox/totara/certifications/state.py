"""The sandbox Totara's certification storage: records, programme records, history, uploads and events."""

import sqlite3
import time
from dataclasses import dataclass
from datetime import timedelta
from typing import Any, Final
from zoneinfo import ZoneInfo

from sandbox.totara import state
from sandbox.totara.certifications.rules import RenewalTerms

SCHEMA: Final = """
create table if not exists certif (
    id integer primary key autoincrement, idnumber text not null, shortname text not null, method integer not null,
    active text not null, minimum text not null, window text not null, created integer not null default 0,
    is_hidden integer not null default 0);
-- Programmes and plain courses
create table if not exists learning (
    id integer primary key autoincrement, kind text not null, idnumber text not null, shortname text not null,
    is_hidden integer not null default 0);
create table if not exists learning_work (
    userid integer not null, learningid integer not null, assigned integer not null, completed integer not null,
    primary key (userid, learningid));
create table if not exists certif_assignment (
    id integer primary key autoincrement, userid integer not null, certifid integer not null,
    unique (userid, certifid));
create table if not exists certif_group (
    id integer primary key autoincrement, certifid integer not null, kind text not null, name text not null,
    due integer not null);
create table if not exists audience_member (audience text not null, userid integer not null);
-- The assignments that rest on a group alone
create table if not exists certif_by_group (
    id integer primary key autoincrement, userid integer not null, certifid integer not null,
    unique (userid, certifid));
-- When an individual assignment is due, and when its learner last opened one of its courses
create table if not exists certif_individual_due (assignmentid integer primary key, time integer not null);
create table if not exists certif_visit (assignmentid integer primary key, time integer not null);
create table if not exists certif_shared_course (certifid integer not null, otherid integer not null);
create table if not exists course_work (
    id integer primary key autoincrement, userid integer not null, certifid integer not null, time integer not null,
    route text not null, completes integer not null, is_archived integer not null default 0);
create index if not exists course_work_user on course_work (userid, certifid);
create table if not exists certif_exception (
    id integer primary key autoincrement, userid integer not null, certifid integer not null,
    is_dismissed integer not null default 0);
-- The completion log's entries for unassignments and dismissed exceptions
create table if not exists certif_end (userid integer not null, certifid integer not null, time integer not null);
create table if not exists certif_completion (
    id integer primary key autoincrement, userid integer not null, certifid integer not null, state text not null,
    completed integer not null default 0, opens integer not null default 0, expires integer not null default 0,
    baseline integer not null default 0, timemodified integer not null, unique (userid, certifid));
create table if not exists prog_completion (
    id integer primary key autoincrement, userid integer not null, certifid integer not null,
    completed integer not null default 0, due integer not null default 0, timemodified integer not null,
    unique (userid, certifid));
create table if not exists certif_history (
    id integer primary key autoincrement, userid integer not null, certifid integer not null,
    completed integer not null, expires integer not null, opens integer not null, baseline integer not null,
    state text not null, unassigned integer not null default 0, timemodified integer not null,
    unique (userid, certifid, completed, expires));
create table if not exists cert_import (
    id integer primary key autoincrement, timecreated integer not null, username text not null,
    certificationshortname text not null, certificationidnumber text not null, completiondate text not null,
    duedate text not null, importerrormsg text not null default '', importerror integer not null default 0,
    processed integer not null default 0, timeupdated integer not null default 0,
    evidenceid integer not null default 0);
create index if not exists cert_import_time on cert_import (timecreated);
create table if not exists cert_task (
    id integer primary key autoincrement, timecreated integer not null, runs_at integer not null,
    settings text not null, done integer not null default 0);
create table if not exists cert_evidence (
    id integer primary key autoincrement, userid integer not null, name text not null, imported integer not null,
    timecreated integer not null, shortname text not null, idnumber text not null, completiondate integer not null,
    duedate integer not null, importid integer not null);
create table if not exists cert_event (
    id integer primary key autoincrement, time integer not null, name text not null, userid integer not null,
    certifid integer not null, text text not null default '');
create index if not exists cert_event_user on cert_event (userid, certifid);
create index if not exists cert_evidence_user on cert_evidence (userid)
"""

_ASSIGNMENT_TABLES: Final = ("certif_assignment", "certif_by_group", "certif_exception", "certif_completion")

ASSIGNED: Final = "assigned"
CERTIFIED: Final = "certified"
WINDOW_OPEN: Final = "window open"
EXPIRED: Final = "expired"

COMPLETED_EVENT: Final = "program_completed"
COURSE_EVENT: Final = "course_completed"
"""The course log's entry for a certification's course, at the time of completion. Its text says how it was done."""
PURGE_EVENT: Final = "data_purged"
"""The record of a purge of a user's data in one certification."""
EDIT_EVENT: Final = "completion_edited"
"""The completion editor's log entry. Its text is the row's old and new time of completion; 0 means none."""


@dataclass(frozen=True, slots=True)
class CertificationRecord:
    """A user's combined certification and programme record. Unset dates are 0."""

    state: str = ASSIGNED
    completed: int = 0
    opens: int = 0
    expires: int = 0
    baseline: int = 0
    due: int = 0
    missing: bool = False

    @property
    def has_dates(self) -> bool:
        """Whether the user is certified, regardless of whether the renewal window is open."""
        return self.state in (CERTIFIED, WINDOW_OPEN)

    @property
    def is_consistent(self) -> bool:
        """Whether Totara considers the record consistent."""
        if self.missing:
            return False
        if not self.has_dates:
            return not (self.completed or self.opens or self.expires)
        return 0 < self.completed <= self.opens <= self.expires == self.due and self.baseline > 0


def find_named(db: sqlite3.Connection, table: str, name: str) -> list[sqlite3.Row]:
    """Return the entries with an ID number or, if there are none, those with that name and no ID number."""
    return state.find(db, table, idnumber=name) or state.find(db, table, idnumber="", shortname=name)


def find_certification(db: sqlite3.Connection, name: str) -> sqlite3.Row:
    """Return the oldest certification that ``find_named`` finds."""
    return find_named(db, "certif", name)[0]


def get_terms(db: sqlite3.Connection, certifid: int, zone: str) -> RenewalTerms:
    """Return a certification's renewal settings."""
    row = db.execute("select * from certif where id = ?", (certifid,)).fetchone()
    return RenewalTerms(row["method"], row["active"], row["minimum"], row["window"], ZoneInfo(zone))


def get_record(db: sqlite3.Connection, userid: int, certifid: int) -> CertificationRecord:
    """Return the stored record. It is ``missing`` if either of its two rows is absent."""
    certification_rows = state.find(db, "certif_completion", userid=userid, certifid=certifid)
    programme = state.find(db, "prog_completion", userid=userid, certifid=certifid)
    due = programme[0]["due"] if programme else 0
    if not certification_rows:
        return CertificationRecord(due=due, missing=True)
    row = certification_rows[0]
    return CertificationRecord(
        row["state"], row["completed"], row["opens"], row["expires"], row["baseline"], due, missing=not programme
    )


def put_record(db: sqlite3.Connection, userid: int, certifid: int, new: CertificationRecord, now: int) -> None:
    """Replace the certification and programme records, assigning new IDs."""
    put_certification(db, userid, certifid, new, now)
    put_programme(db, userid, certifid, new, now)


def put_certification(db: sqlite3.Connection, userid: int, certifid: int, new: CertificationRecord, now: int) -> None:
    """Replace only the certification record."""
    db.execute("delete from certif_completion where userid = ? and certifid = ?", (userid, certifid))
    values = {"state": new.state, "completed": new.completed, "opens": new.opens, "expires": new.expires}
    keys = {"userid": userid, "certifid": certifid, "timemodified": now}
    state.insert(db, "certif_completion", keys | values | {"baseline": new.baseline})


def put_programme(db: sqlite3.Connection, userid: int, certifid: int, new: CertificationRecord, now: int) -> None:
    """Replace only the programme record, which is complete while certified and before the window opens."""
    db.execute("delete from prog_completion where userid = ? and certifid = ?", (userid, certifid))
    keys = {"userid": userid, "certifid": certifid, "timemodified": now}
    completed = new.completed if new.state == CERTIFIED else 0
    state.insert(db, "prog_completion", keys | {"completed": completed, "due": new.due})


def history_row(userid: int, certifid: int, old: CertificationRecord, now: int) -> dict[str, Any]:
    """Return the history row of a record."""
    return {
        "userid": userid, "certifid": certifid, "completed": old.completed, "expires": old.expires, "opens": old.opens,
        "baseline": old.baseline, "state": old.state, "timemodified": now,
    }  # fmt: skip


def read_history_row(row: sqlite3.Row, record_state: str) -> CertificationRecord:
    """Return the record that a history row becomes when it is made current."""
    return CertificationRecord(
        record_state, row["completed"], row["opens"], row["expires"], row["baseline"], row["expires"]
    )


def delete_history(db: sqlite3.Connection, row: dict[str, Any]) -> None:
    """Delete the history row with the same dates, if any."""
    db.execute(
        "delete from certif_history where userid = ? and certifid = ? and completed = ? and expires = ?",
        (row["userid"], row["certifid"], row["completed"], row["expires"]),
    )


def record_event(
    db: sqlite3.Connection, now: int, name: str, userid: int = 0, certifid: int = 0, text: str = ""
) -> None:
    """Record an event or a completion log line."""
    values = {"time": now, "name": name, "userid": userid, "certifid": certifid, "text": text}
    state.insert(db, "cert_event", values)


def assign(db: sqlite3.Connection, userid: int, certifid: int, now: int, due: int = 0) -> bool:
    """Assign a user, restoring their record from the history if they had one. False if already assigned."""
    if state.find(db, "certif_assignment", userid=userid, certifid=certifid):
        return False
    state.insert(db, "certif_assignment", {"userid": userid, "certifid": certifid})
    if has_duplicate_course(db, userid, certifid):
        state.insert(db, "certif_exception", {"userid": userid, "certifid": certifid})
    new = find_unassigned_record(db, userid, certifid) or CertificationRecord(due=due)
    is_first = not state.find(db, "prog_completion", userid=userid, certifid=certifid)
    if is_first and new.has_dates and (new.expires <= now or _has_newer_course(db, userid, certifid, new)):
        new = CertificationRecord(due=due)  # only the plugin writes such a row, and its observer unmarks it
    elif new.state != WINDOW_OPEN:  # an open window has its copy in the history
        delete_history(db, history_row(userid, certifid, new, now))
    db.execute("update certif_history set unassigned = 0 where userid = ? and certifid = ?", (userid, certifid))
    put_record(db, userid, certifid, new, now)
    record_event(db, now, "program_assigned", userid, certifid)
    return True


def find_course_completion(db: sqlite3.Connection, userid: int, certifid: int) -> int:
    """Return when a user completed the certification's course, or 0 if it is not complete now."""
    rows = state.find(db, "course_work", userid=userid, certifid=certifid, completes=1, is_archived=0)
    return max((int(row["time"]) for row in rows), default=0)


def _has_newer_course(db: sqlite3.Connection, userid: int, certifid: int, brought: CertificationRecord) -> bool:
    completed_at = find_course_completion(db, userid, certifid)
    if completed_at < brought.completed + timedelta(days=1).total_seconds():
        return False
    return not state.find(db, "course_work", userid=userid, certifid=certifid, time=completed_at, route="no-show")


def find_unassigned_record(db: sqlite3.Connection, userid: int, certifid: int) -> CertificationRecord | None:
    """Return the record that an assignment would restore from the history."""
    rows = state.find(db, "certif_history", userid=userid, certifid=certifid)
    marked = [row for row in rows if row["unassigned"]]
    if not marked:
        return None
    if marked[-1]["state"] == EXPIRED:
        return CertificationRecord(EXPIRED, due=max(row["expires"] for row in rows))
    return read_history_row(marked[-1], marked[-1]["state"])


def has_duplicate_course(db: sqlite3.Connection, userid: int, certifid: int) -> bool:
    """Whether a user is assigned to another certification that has one of this one's courses."""
    query = (
        "select 1 from certif_shared_course s join certif_assignment a on a.certifid = s.otherid "
        "where a.userid = ? and s.certifid = ?"
    )
    return bool(db.execute(query, (userid, certifid)).fetchone())


def unassign(db: sqlite3.Connection, userid: int, certifid: int, now: int) -> None:
    """Unassign a user. Their record moves to the history, marked ``unassigned``, unless they were only assigned."""
    state.insert(db, "certif_end", {"userid": userid, "certifid": certifid, "time": now})
    old = get_record(db, userid, certifid)
    if old.state != ASSIGNED:
        row = history_row(userid, certifid, old, now)
        delete_history(db, row)
        state.insert(db, "certif_history", row | {"unassigned": 1})
    elif not old.missing:
        db.execute("delete from prog_completion where userid = ? and certifid = ?", (userid, certifid))
    for table in _ASSIGNMENT_TABLES:
        db.execute(f"delete from {table} where userid = ? and certifid = ?", (userid, certifid))  # noqa: S608


def purge(db: sqlite3.Connection, userid: int, certifid: int, now: int) -> None:
    """Delete a user's assignment, records, history and log in a certification."""
    for table in (*_ASSIGNMENT_TABLES, "prog_completion", "certif_history", "cert_event"):
        db.execute(f"delete from {table} where userid = ? and certifid = ?", (userid, certifid))  # noqa: S608
    # The site's clock may be a test's fixed one, which could not order the purge and the plugin's reads.
    record_event(db, now, PURGE_EVENT, userid, certifid, str(time.time_ns()))
