"""Describes the site and its courses, searches accounts, and lists accounts and training in pages."""

import json
import sqlite3
import time
from collections.abc import Iterator, Sequence
from datetime import datetime
from typing import Final
from zoneinfo import ZoneInfo

from sandbox.moodle import access
from sandbox.moodle.plugin import comparison, health
from sandbox.moodle.plugin.context import EXCHANGE, Context
from sandbox.moodle.plugin.ledger import REMOVED, WITHDRAWN
from shared.common.json_types import Json

PROTOCOL: Final = 9
IS_UNMAPPABLE: Final = "(idnumber = '' or not tracks_completion)"
"""An SQL condition on a course."""

MAX_ACCOUNTS_PER_PAGE: Final = 1000
MIN_RECORDS_PER_PAGE: Final = 4000
"""A page of training ends with the batch of users that takes it past this size."""

_ACCOUNT_COLUMNS: Final = ("id", "key", "idnumber", "username", "firstname", "middlename", "lastname", "email", "auth")


def get_site(context: Context) -> Json:
    """Describe the site and what the bridge lacks there."""
    lacks = [name for name in (EXCHANGE, access.CREATE, access.UPDATE) if not context.caller.has_capability(name)]
    is_completion_off = context.db.execute("select 1 from meta where name = 'completion-off'").fetchone()
    return {
        "protocol": PROTOCOL,
        "timezone": context.calendar.zone,
        "maxvariables": context.max_variables,
        "lacks": [*lacks, "completion-off"] if is_completion_off else lacks,
        "fields": [
            {"shortname": field["shortname"], "datatype": field["datatype"], "hidden": not field["visible"]}
            for field in context.db.execute("select * from field order by place")
        ],
        "reminds": not context.db.execute("select 1 from meta where name = 'reminders-off'").fetchone(),
        "courses": [] if lacks else [course.idnumber for course in context.courses.values()],
        "problems": [] if lacks else [{"detail": ""} | problem for problem in health.list_problems(context)],
    }


def list_courses(context: Context, *, withunmappable: bool = False) -> list[Json]:
    """Return the courses that have an idnumber and track completion, and the others if asked."""
    mappable = {course.id: course for course in context.courses_by_idnumber.values() if course.tracks_completion}
    # Activities here have no names of their own, so only a copy counts as having the same.
    originals = dict(context.db.execute("select course, original from course_copy").fetchall())
    listed = []
    for row in context.db.execute(f"select *, {IS_UNMAPPABLE} as is_unmappable from course order by id"):  # noqa: S608
        course = mappable.get(row["id"])
        if course or (withunmappable and row["is_unmappable"]):
            names = {"idnumber": row["idnumber"], "name": row["shortname"], "protocol": PROTOCOL}
            period = f"{course.months} month" if course and course.months else ""
            link = {
                "id": row["id"],
                "created": row["created"],
                "visible": not row["is_hidden"],
                "mappable": bool(course),
                "activities": f"{originals.get(row['id'], row['id']):032x}",
            }
            listed.append(names | {"period": period} | link)
    return listed


def find_accounts(
    context: Context, keys: list[str], usernames: list[str], emails: list[str], lastnames: list[str]
) -> list[Json]:
    """Return the accounts that have any of the values. Only keys are compared in their letter case."""
    context.db.create_function("fold", 1, str.lower, deterministic=True)  # SQLite's own changes ASCII letters only
    folded = ([value.lower() for value in values] for values in (usernames, emails, lastnames))
    users = context.db.execute(
        "with keys as (select value from json_each(?) where value <> '') "
        "select * from plugin_user where not deleted and (idnumber in keys "
        "or id in (select userid from plugin_link where key in keys) "
        "or lower(username) in (select value from json_each(?)) or lower(email) in (select value from json_each(?)) "
        "or fold(lastname) in (select value from json_each(?))) order by id",
        [json.dumps(values) for values in (keys, *folded)],
    )
    return _describe_accounts(context, users.fetchall())


def find_deleted(context: Context, rows: list[Json]) -> list[Json]:
    """Return those of the users who are marked as deleted."""
    ids = {row["id"] for row in rows}
    return [{"id": user} for (user,) in context.db.execute('select id from "user" where deleted') if user in ids]


def list_accounts(context: Context, prefix: str, cursor: str) -> Json:
    """Return a page of the accounts whose key starts with a prefix, which may be empty."""
    users = _select_users(context, prefix, [], cursor, MAX_ACCOUNTS_PER_PAGE)
    cursor, has_more = str(users[-1]["id"]) if users else "", len(users) == MAX_ACCOUNTS_PER_PAGE
    return {"items": _describe_accounts(context, users), "cursor": cursor, "more": has_more}


def list_training(context: Context, prefix: str, cursor: str, keys: list[str]) -> Json:
    """Compare a page of users and return their training."""
    deadline = time.monotonic() + comparison.SECONDS_PER_CALL
    items: list[Json] = []
    while True:
        users = _select_users(context, prefix, keys, cursor, comparison.USERS_PER_BATCH)
        items += _list_records(context, {user["id"]: user["key"] for user in users if user["key"]})
        cursor, has_more = str(users[-1]["id"]) if users else cursor, len(users) == comparison.USERS_PER_BATCH
        if not has_more or len(items) >= MIN_RECORDS_PER_PAGE or time.monotonic() >= deadline:
            return {"items": items, "cursor": cursor, "more": has_more}


def read_fields(db: sqlite3.Connection, user: int, zone: str) -> dict[str, str]:
    """Return a user's profile fields that have a value, with dates as ISO days. A birth date may be before 1970."""
    rows = db.execute(
        "select shortname, datatype, value from field_value join field on shortname = field "
        "where user = ? and value <> '' and (value <> '0' or datatype <> 'datetime') order by place",
        (user,),
    )
    return {
        name: datetime.fromtimestamp(int(value), ZoneInfo(zone)).date().isoformat() if kind == "datetime" else value
        for name, kind, value in rows
    }


def _select_users(context: Context, prefix: str, keys: list[str], cursor: str, limit: int) -> list[sqlite3.Row]:
    return context.db.execute(
        "select * from plugin_user where not deleted and id > :after and substr(key, 1, length(:prefix)) = :prefix "
        "and (:keys = '[]' or key in (select value from json_each(:keys))) order by id limit :limit",
        {"after": int(cursor) if cursor.isdecimal() else 0, "prefix": prefix, "keys": json.dumps(keys), "limit": limit},
    ).fetchall()


def _describe_accounts(context: Context, users: Sequence[sqlite3.Row]) -> list[Json]:
    db, count = context.db, "select count(*) from completion where user = ? and completed > 0"
    return [
        {name: user[name] for name in _ACCOUNT_COLUMNS}
        | {
            "suspended": bool(user["suspended"]),
            "lastlogin": context.calendar.to_day(user["lastaccess"]),
            "completions": db.execute(count, (user["id"],)).fetchone()[0],
            "fields": [
                {"shortname": name, "value": value}
                for name, value in read_fields(db, user["id"], context.calendar.zone).items()
            ],
        }
        for user in users
        if not context.is_built_in(user)
    ]


def _list_records(context: Context, keys: dict[int, str]) -> Iterator[Json]:
    to_day = context.calendar.to_day
    for user, ledgers in comparison.compare_users(context, keys).items():
        for ledger in ledgers.values():
            names = {"user": keys[user], "kind": "certification", "reference": ledger.course.idnumber}
            for day, record in ledger.records.items():
                if record.state != WITHDRAWN:
                    is_removed = record.state == REMOVED
                    dates: Json = {"completed": day, "expires": "" if is_removed else to_day(record.expires)}
                    dates["calculated"] = record.expires != record.esr_expires
                    yield names | dates | {"origin": record.origin, "removed": is_removed, "replaces": record.replaces}
        for item in context.db.execute("select * from plugin_evidence where user = ? order by rowid", (user,)):
            names = {"user": keys[user], "kind": "evidence", "reference": item["reference"]}
            dates = {"completed": to_day(item["completed"]), "expires": to_day(item["expires"]), "calculated": False}
            yield names | dates | {"origin": "bridge", "removed": False, "replaces": ""}
