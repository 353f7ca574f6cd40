"""The links, feed rows and cursor tokens that the plugins of both LMSs keep in the same way.

A user's key is their link, or else their idnumber. In Moodle, a certification is a course.
"""

import sqlite3
import uuid
from collections.abc import Iterable, Iterator, Mapping
from typing import Final

from shared.common.json_types import Json

SCHEMA: Final = """
create table if not exists plugin_status (
    id integer primary key autoincrement, userid integer not null, certifid integer not null, user text not null,
    certification text not null, status text not null, completed integer not null, expires integer not null,
    opens integer not null, origin text not null, replaces text not null, noticed integer not null,
    basis text not null default '', uncounted integer not null default 0, uncounted_basis text not null default '');
create index if not exists plugin_status_user on plugin_status (userid);
create table if not exists plugin_link (
    id integer primary key autoincrement, userid integer not null, key text not null unique);
create index if not exists plugin_link_user on plugin_link (userid);
create view if not exists plugin_user as select u.*, coalesce(
    (select key from plugin_link where userid = u.id and not u.deleted),
    (select '' from plugin_link l join user o on o.id = l.userid and not o.deleted where l.key = u.idnumber),
    u.idnumber) as key from user u;
create table if not exists plugin_token (id integer primary key autoincrement, token text not null unique)
"""

GONE_SECONDS: Final = 30 * 86_400
NO_DATES: Final = {"completed": 0, "expires": 0, "opens": 0, "origin": "", "replaces": "", "basis": ""}
NOTHING_UNCOUNTED: Final = {"uncounted": 0, "uncounted_basis": ""}

_INSERT_STATUS: Final = (
    "insert into plugin_status values (null, :userid, :certifid, :user, :certification, :status, :completed, :expires, "
    ":opens, :origin, :replaces, :noticed, :basis, :uncounted, :uncounted_basis)"
)


def find_users(db: sqlite3.Connection, key: str) -> list[sqlite3.Row]:
    """Return the users with a key. Several can have the same idnumber."""
    return db.execute(
        "select * from plugin_user where deleted = 0 and key = :key and key <> '' and id in "
        "(select userid from plugin_link where key = :key union select id from user where idnumber = :key)",
        {"key": key},
    ).fetchall()


def update_feed(
    db: sqlite3.Connection, user: sqlite3.Row, rows: list[sqlite3.Row], statuses: list[Json], deleted_seconds: float
) -> bool:
    """Replace a user's feed ``rows`` with ``statuses``, and return whether any changed. Those get new, higher ids.

    ``deleted_seconds`` is the time since the user was deleted, or 0.
    """
    reported = {
        _identify_status(row): row
        for row in _follow_idnumbers(db, rows, statuses)
        # Removals under an earlier key stay until the user has that key again.
        if user["deleted"] or row["status"] != "removed" or row["user"] == user["key"]
    }
    desired = {_identify_status(status): status for status in statuses}
    changes_before = db.total_changes
    for old in reported.values():
        if old["status"] == "gone" and deleted_seconds > GONE_SECONDS:
            continue
        if old["status"] != "removed" and (old["status"] != "history" or old["user"] != user["key"]):
            gone = {name: old[name] for name in old if name != "id"} | NO_DATES | NOTHING_UNCOUNTED
            gone["status"] = "gone"
            desired.setdefault(_identify_status(gone), gone)
    for identity, old in reported.items():
        if identity in desired and desired[identity].items() <= old.items():
            del desired[identity]
        else:
            db.execute("delete from plugin_status where id = ?", (old["id"],))
    db.executemany(_INSERT_STATUS, [{"basis": ""} | NOTHING_UNCOUNTED | status for status in desired.values()])
    return db.total_changes != changes_before


def _follow_idnumbers(db: sqlite3.Connection, rows: list[sqlite3.Row], statuses: list[Json]) -> Iterator[Json]:
    """Give removals the present ID numbers in place, so that they are not reported again."""
    idnumbers = {status["certifid"]: status["certification"] for status in statuses}
    for row in map(dict, rows):
        idnumber = idnumbers.get(row["certifid"], row["certification"])
        if row["status"] == "removed" and idnumber != row["certification"]:
            db.execute("update plugin_status set certification = ? where id = ?", (idnumber, row["id"]))
            row["certification"] = idnumber
        yield row


def retract_days(db: sqlite3.Connection, userid: int, key: str, days: Iterable[Json], noticed: int) -> None:
    """Report days as removed for a key that a user had. Each has a certifid, completed, origin and replaces.

    What the bridge wrote is left out, because it may be the person's own training from their previous account.
    """
    query = "select * from plugin_status where userid = ? and user = ?"
    rows = [dict(row) for row in db.execute(query, (userid, key))]
    reported = set(map(_identify_status, rows))
    for day in (day for day in days if day["origin"] != "bridge"):
        for gone in rows:
            removal = gone | day | {"status": "removed", "expires": 0, "opens": 0, "noticed": noticed}
            is_gone = (gone["status"], gone["certifid"]) == ("gone", day["certifid"])
            if is_gone and _identify_status(removal) not in reported:
                db.execute(_INSERT_STATUS, removal)
    create_token(db)


def create_token(db: sqlite3.Connection) -> None:
    """Start a new token. A cursor names the newest one, so a backup from before a change does not recognise it."""
    db.execute("insert into plugin_token (token) values (?)", (uuid.uuid4().hex,))


def is_known_token(db: sqlite3.Connection, token: str) -> bool:
    """Whether this database has issued a token."""
    return db.execute("select 1 from plugin_token where token = ?", (token,)).fetchone() is not None


def get_newest_token(db: sqlite3.Connection) -> str:
    """Return the token for a new cursor."""
    return str(db.execute("select token from plugin_token order by id desc limit 1").fetchone()[0])


def _identify_status(row: Mapping[str, object]) -> tuple[object, ...]:
    dated = (row["status"], row["completed"]) if row["status"] in ("history", "removed") else ()
    return (row["certifid"], row["user"], row["certification"], *dated)
