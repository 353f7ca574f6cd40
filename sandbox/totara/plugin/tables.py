"""The plugin's tables. They are in the site's database, so a restored backup takes them back too."""

import sqlite3
from datetime import date, datetime, time
from functools import lru_cache
from typing import Final
from zoneinfo import ZoneInfo

from sandbox.totara.administration import BUILT_IN_USERS

SCHEMA: Final = """
create table if not exists plugin_day (
    id integer primary key autoincrement, userid integer not null, certifid integer not null, day text not null,
    state text not null default 'present', origin text not null default '', replaces text not null default '',
    completed integer not null default 0, expires integer not null default 0, is_current integer not null default 0,
    historyid integer not null default 0, window_open integer not null default 0,
    prior_state text not null default '', prior_due integer not null default 0, noticed integer not null default 0,
    unique (userid, certifid, day));
create table if not exists plugin_status (
    id integer primary key autoincrement, userid integer not null, certifid integer not null, user text not null,
    certification text not null, status text not null, completed integer not null, expires integer not null,
    opens integer not null, origin text not null, replaces text not null, noticed integer not null);
create index if not exists plugin_status_user on plugin_status (userid);
create table if not exists plugin_evidence (
    id integer primary key autoincrement, userid integer not null, reference text not null, day text not null,
    unique (userid, reference));
create table if not exists plugin_link (
    id integer primary key autoincrement, userid integer not null, key text not null unique);
create index if not exists plugin_link_user on plugin_link (userid);
create table if not exists plugin_assignment (
    id integer primary key autoincrement, userid integer not null, assignmentid integer not null unique,
    noticed integer not null);
create view if not exists plugin_user as select u.*, coalesce(
    (select key from plugin_link where userid = u.id and not u.deleted),
    (select '' from plugin_link l join user o on o.id = l.userid and not o.deleted where l.key = u.idnumber),
    u.idnumber) as key from user u;
create table if not exists plugin_token (id integer primary key autoincrement, token text not null unique)
"""

PRESENT: Final = "present"
REMOVED: Final = "removed"
"""A person deleted or re-dated the completion."""
WITHDRAWN: Final = "withdrawn"
"""The bridge withdrew the completion."""

SELECT_COMPLETIONS: Final = (
    "select id, userid, certifid, state, completed, expires, opens, 1 as is_current from certif_completion where {0} "
    "union all select id, userid, certifid, state, completed, expires, opens, 0 from certif_history where {0}"
)


class SiteCalendar:
    """Converts between epoch seconds and days in the site's time zone. 0 and the empty string mean "not set"."""

    def __init__(self, zone: str) -> None:
        self.zone = zone

    def to_day(self, seconds: int) -> str:
        """Return the ISO day of a timestamp."""
        return self.to_timestamp_text(seconds)[: len("YYYY-MM-DD")]

    def to_timestamp_text(self, seconds: int) -> str:
        """Return an ISO timestamp with its offset."""
        return _format_timestamp(seconds, self.zone) if seconds > 0 else ""

    def to_midnight(self, day: str) -> int:
        """Return the first second of an ISO day, or 0 if it is not a valid date."""
        try:
            return int(datetime.combine(date.fromisoformat(day), time(), ZoneInfo(self.zone)).timestamp())
        except ValueError:
            return 0


@lru_cache(maxsize=20_000)
def _format_timestamp(seconds: int, zone: str) -> str:
    return datetime.fromtimestamp(seconds, ZoneInfo(zone)).isoformat()


def record_existing_days(db: sqlite3.Connection, calendar: SiteCalendar) -> None:
    """Record the site's completions with an unknown origin, as installing or upgrading the plugin does."""
    for row in db.execute(SELECT_COMPLETIONS.format("completed > 0")).fetchall():
        db.execute(
            "insert into plugin_day (userid, certifid, day, completed, expires, is_current, historyid) "
            "values (?, ?, ?, ?, ?, ?, ?) on conflict do update set historyid = excluded.historyid",
            (
                row["userid"], row["certifid"], calendar.to_day(row["completed"]), row["completed"], row["expires"],
                row["is_current"], 0 if row["is_current"] else row["id"],
            ),
        )  # fmt: skip


def find_user(db: sqlite3.Connection, key: str) -> sqlite3.Row | None:
    """Return the user with a key. A key that two users share matches neither."""
    users = db.execute(
        "select * from plugin_user where deleted = 0 and key = :key and key <> '' and id in "
        "(select userid from plugin_link where key = :key union select id from user where idnumber = :key)",
        {"key": key},
    ).fetchall()
    return users[0] if len(users) == 1 else None


def is_built_in(user: sqlite3.Row) -> bool:
    """Whether a user is the guest, the first administrator or the service account."""
    return int(user["id"]) <= len(BUILT_IN_USERS)
