"""The plugin's tables. They are in the site's database, so a restored backup takes them back too."""

import sqlite3
from typing import Final

from sandbox import plugin_feed, plugin_mappings, plugin_messages
from sandbox.site_calendar import SiteCalendar
from sandbox.totara.administration import BUILT_IN_USERS
from sandbox.totara.certifications import assignments
from sandbox.totara.certifications import state as certs

_OWN_TABLES: Final = """
create table if not exists plugin_day (
    id integer primary key autoincrement, userid integer not null, certifid integer not null, day text not null,
    state text not null default 'present', origin text not null default '', replaces text not null default '',
    completed integer not null default 0, expires integer not null default 0, is_current integer not null default 0,
    historyid integer not null default 0, window_open integer not null default 0,
    prior_state text not null default '', prior_due integer not null default 0, noticed integer not null default 0,
    unique (userid, certifid, day));
create table if not exists plugin_offer (id integer primary key, idnumber text not null);
create table if not exists plugin_user_feed (id integer primary key, removes_unlisted integer not null);
create table if not exists plugin_evidence (
    id integer primary key autoincrement, userid integer not null, reference text not null, day text not null,
    unique (userid, reference));
create table if not exists plugin_reason (id integer primary key, user text not null, reason text not null);
create table if not exists plugin_assignment (
    id integer primary key autoincrement, userid integer not null, assignmentid integer not null unique,
    noticed integer not null);
"""
SCHEMA: Final = _OWN_TABLES + plugin_messages.SCHEMA + plugin_mappings.SCHEMA + plugin_feed.SCHEMA

INFERRED: Final = 0
"""The ``noticed`` of an assignment that only Totara's logs show to be the bridge's."""

PRESENT: Final = "present"
REMOVED: Final = "removed"
"""A person deleted or re-dated the completion."""
WITHDRAWN: Final = "withdrawn"
"""The bridge withdrew the completion."""

SELECT_COMPLETIONS: Final = (
    "select id, userid, certifid, state, completed, expires, baseline, opens, 1 as is_current from certif_completion "
    "where {0} union all "
    "select id, userid, certifid, state, completed, expires, baseline, opens, 0 from certif_history where {0}"
)


def calculate_expiry(row: sqlite3.Row) -> int:
    """Return a row's expiry without any extension."""
    return int(min(row["expires"], row["baseline"] or row["expires"]))


def record_existing_days(db: sqlite3.Connection, calendar: SiteCalendar) -> None:
    """Record the site's completions with an unknown origin, as installing the plugin does."""
    for row in db.execute(SELECT_COMPLETIONS.format("completed > 0")).fetchall():
        expires = calculate_expiry(row)
        db.execute(
            "insert into plugin_day (userid, certifid, day, completed, expires, is_current, historyid) "
            "values (?, ?, ?, ?, ?, ?, ?) on conflict do update set historyid = excluded.historyid",
            (
                row["userid"], row["certifid"], calendar.to_day(row["completed"]), row["completed"], expires,
                row["is_current"], 0 if row["is_current"] else row["id"],
            ),
        )  # fmt: skip


def find_user(db: sqlite3.Connection, key: str) -> sqlite3.Row | None:
    """Return the user with a key. A key that two users share matches neither."""
    users = plugin_feed.find_users(db, key)
    return users[0] if len(users) == 1 else None


def is_built_in(user: sqlite3.Row) -> bool:
    """Whether a user is the guest, the first administrator or the service account."""
    return int(user["id"]) <= len(BUILT_IN_USERS)


def remove_own_assignment(db: sqlite3.Connection, assignment: sqlite3.Row, now: int) -> None:
    """Remove an assignment that the bridge made, and the exceptions that it caused on the trust's own."""
    userid = assignment["userid"]
    assignments.remove_individual(db, userid, assignment["certifid"], now)
    db.execute("delete from plugin_assignment where assignmentid = ?", (assignment["id"],))
    exceptions = db.execute(
        "select e.*, a.id in (select assignmentid from plugin_assignment) as is_own from certif_exception e "
        "join certif_assignment a using (userid, certifid) join certif_shared_course s using (certifid) "
        "where e.userid = ? and s.otherid = ?",
        (userid, assignment["certifid"]),
    ).fetchall()
    for exception in exceptions:
        is_required = not exception["is_own"] or userid in assignments.find_due_dates(db, exception["certifid"])
        if is_required and not certs.has_duplicate_course(db, userid, exception["certifid"]):
            db.execute("delete from certif_exception where id = ?", (exception["id"],))
