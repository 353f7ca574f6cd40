"""The state of one sandbox Totara site: one SQLite file, shared by its API and its HR Import."""

import json
import sqlite3
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, Final, Literal

FieldType = Literal["text", "menu", "checkbox", "date"]

SCHEMA: Final = """
create table if not exists meta (name text primary key, value text not null);
create table if not exists user (
    id integer primary key autoincrement, idnumber text not null default '', username text not null,
    email text not null default '', firstname text not null default '', lastname text not null default '',
    middlename text not null default '', department text not null default '', auth text not null default 'manual',
    suspended integer not null default 0, deleted integer not null default 0, totarasync integer not null default 0,
    timemodified integer not null default 0, timezone text not null default '',
    lastaccess integer not null default 0);
create index if not exists user_idnumber on user (idnumber);
create index if not exists user_username on user (username);
create index if not exists user_email on user (email);
create table if not exists user_field (
    userid integer not null, shortname text not null, data text not null, primary key (userid, shortname));
create table if not exists field (
    shortname text primary key, datatype text not null, options text not null, forceunique integer not null);
create table if not exists job (
    id integer primary key autoincrement, idnumber text not null, userid integer not null,
    fullname text not null default '', startdate integer, enddate integer, organisation integer, position integer,
    managerjaid integer, totarasync integer not null default 0, synctimemodified integer not null default 0,
    unique (userid, idnumber));
create index if not exists job_manager on job (managerjaid);
create table if not exists framework (kind text not null, idnumber text not null, primary key (kind, idnumber));
create table if not exists item (
    id integer primary key autoincrement, kind text not null, idnumber text not null, fullname text not null,
    framework text not null, parent text not null default '', timemodified integer not null,
    unique (kind, idnumber));
create table if not exists booking (
    id integer primary key autoincrement, userid integer not null, seminar text not null, starts integer not null,
    cancelled integer not null default 0);
create table if not exists mail (id integer primary key autoincrement, address text not null, subject text not null);
create table if not exists log (
    id integer primary key autoincrement, time integer not null, element text not null, logtype text not null,
    action text not null, info text not null, runid integer not null);
"""

#: Columns of ``user`` that files and the API may set.
USER_COLUMNS: Final = (
    "idnumber", "username", "email", "firstname", "lastname", "middlename", "department", "auth", "suspended",
    "timezone",
)  # fmt: skip

#: Maximum length of each length-limited column.
USER_LIMITS: Final = {
    "idnumber": 255, "username": 100, "firstname": 100, "lastname": 100, "middlename": 255, "email": 100,
    "department": 255, "auth": 20,
}  # fmt: skip

#: Authentication plugins of the site, and whether each can change a password.
AUTHS: Final = {"manual": True, "approved": True, "connect": True, "oauth2": False, "shibboleth": False, "ldap": False}

PASSWORD_SUBJECT: Final = "New user account"  # noqa: S105 - the subject of an e-mail

CAPABILITIES: Final = frozenset({
    "local/esrbridge:exchange", "totara/evidence:manageanyevidenceonothers", "moodle/user:create", "moodle/user:update",
    "moodle/user:managelogin", "moodle/user:viewdetails", "moodle/user:viewalldetails", "moodle/user:viewhiddendetails",
    "moodle/site:viewfullnames", "totara/hierarchy:assignuserposition",
})  # fmt: skip
"""The capabilities that the simulated site checks."""

Row = Mapping[str, Any]


@dataclass(slots=True)
class TotaraSettings:
    """The site's settings and injectable faults. A test or demo changes them while the site runs."""

    client_id: str = "esr-bridge"
    client_secret: str = "invented-secret"  # noqa: S105 - a dummy secret
    api_enabled: bool = True
    client_disabled: bool = False
    service_suspended: bool = False
    service_zone: str = "Europe/Paris"
    """The service account's time zone. A zone ahead of UTC prevents profile dates from shifting by a day."""
    capabilities: frozenset[str] = CAPABILITIES
    """Those of the service account."""
    hides_suspension: bool = False
    """Whether ``suspended`` is one of the site's hidden user fields."""
    cron_stopped: bool = False
    """Cron counts as running otherwise, however far the clock moves between a test's calls to it."""
    disabled_tasks: frozenset[str] = frozenset()
    """The class names of scheduled tasks."""
    error_level: Literal["none", "normal", "developer"] = "normal"
    emails_shown: bool = False
    points_per_minute: int = 250_000
    points_per_request: int = 6_000
    shortened_output: frozenset[str] = frozenset()
    """User fields that this version of the site does not support. They are omitted from responses."""
    plugin: bool = True
    """Whether the ESR Bridge plugin is installed."""
    plugin_protocol: int = 9
    """The protocol that the plugin reports. It changes nothing else."""
    out: bool = False
    gateway_responses: tuple[tuple[int, dict[str, str]], ...] = ()
    """Queued (status, headers) responses that a simulated gateway returns for the next API requests."""
    max_request_bytes: int | None = None
    """API requests larger than this get a 413 response."""
    lose_replies: int = 0
    """The number of upcoming write calls that succeed but lose their response."""
    write_errors: int = 0
    """The number of upcoming creations that lose a database race. In half of them the user is created anyway."""
    zone: str = "Europe/London"
    date_format: str = "d/m/Y"
    delimiter: str = ","
    encoding: str = "UTF-8"
    delete_mode: Literal["suspend", "keep", "delete"] = "suspend"
    all_records: bool = False
    allow_create: bool = True
    allow_update: bool = True
    empty_erases: bool = False
    duplicate_emails: bool = False
    update_job_idnumbers: bool = False
    version: int = 17
    import_columns: dict[str, tuple[str, ...]] = field(default_factory=dict)
    """The optional columns enabled for each element. Elements with no entry accept all of a file's columns."""


def insert(db: sqlite3.Connection, table: str, values: Row) -> int:
    """Insert a row and return its ID."""
    names = ", ".join(values)
    placeholders = ", ".join("?" * len(values))
    cursor = db.execute(f"insert into {table} ({names}) values ({placeholders})", tuple(values.values()))  # noqa: S608
    return int(cursor.lastrowid or 0)


def update(db: sqlite3.Connection, table: str, key: int, values: Row) -> None:
    """Update columns of a row. Does nothing if ``values`` is empty."""
    if values:
        names = ", ".join(f"{name} = ?" for name in values)
        db.execute(f"update {table} set {names} where id = ?", (*values.values(), key))  # noqa: S608


def find(db: sqlite3.Connection, table: str, **filters: str | int) -> list[sqlite3.Row]:
    """Return the rows that exactly match the filters, ordered by ID."""
    condition = " and ".join(f"{name} = ?" for name in filters) or "1"
    return db.execute(f"select * from {table} where {condition} order by id", tuple(filters.values())).fetchall()  # noqa: S608


def get_profile_fields(db: sqlite3.Connection, userid: int) -> dict[str, str]:
    """Return a user's raw profile field values, in which dates are Unix timestamps."""
    rows = db.execute("select shortname, data from user_field where userid = ? order by shortname", (userid,))
    return {row["shortname"]: row["data"] for row in rows}


def put_field(db: sqlite3.Connection, userid: int, shortname: str, data: str | None) -> None:
    """Store a raw profile field value, or delete it if ``data`` is None."""
    db.execute("delete from user_field where userid = ? and shortname = ?", (userid, shortname))
    if data is not None:
        db.execute("insert into user_field values (?, ?, ?)", (userid, shortname, data))


def define_field(
    db: sqlite3.Connection, shortname: str, kind: FieldType, options: Iterable[str] = (), *, unique: bool = False
) -> None:
    """Add or redefine a profile field."""
    db.execute(
        "insert or replace into field values (?, ?, ?, ?)", (shortname, kind, json.dumps(list(options)), int(unique))
    )


def get_field_definitions(db: sqlite3.Connection) -> dict[str, sqlite3.Row]:
    """Return the site's profile fields by short name."""
    return {row["shortname"]: row for row in db.execute("select * from field")}


def is_field_value_taken(db: sqlite3.Connection, shortname: str, data: str, userid: int) -> bool:
    """Return whether another user has this value in the profile field."""
    return bool(
        db.execute(
            "select 1 from user_field where shortname = ? and data = ? and userid != ?", (shortname, data, userid)
        ).fetchone()
    )


def get_menu_options(definition: sqlite3.Row) -> list[str]:
    """Return a menu field's options."""
    options: list[str] = json.loads(definition["options"])
    return options
