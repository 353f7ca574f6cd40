"""Account lookups as in Moodle, where accounts that the caller may not see are simply absent."""

import re
import sqlite3
from collections.abc import Callable
from typing import Final

from sandbox.moodle import fields
from sandbox.moodle.access import ALL_DETAILS, DETAILS, FULL_NAMES, IDENTITY, Caller
from sandbox.moodle.errors import coding_error, invalid_parameter, key_already_set
from shared.common.json_types import Json

_REQUIRED_CAPABILITY: Final = {"username": ALL_DETAILS, "idnumber": ALL_DETAILS, "auth": ALL_DETAILS, "email": IDENTITY}
_NAMES: Final = ("firstname", "lastname")
_KEYS: Final = ("id", "idnumber", "username", "email", "firstname", "lastname", "auth")


def get_users_by_field(db: sqlite3.Connection, caller: Caller, field: str, values: list[str]) -> list[Json]:
    """Return the accounts whose field exactly matches one of the values, ordered by ID.

    Deleted accounts can only be found by ID. A caller without permission to view the field can only find their own
    account. Raises MoodleError.
    """
    if field not in ("id", "idnumber", "username", "email"):
        raise coding_error()
    if field == "username" and any(not re.fullmatch(r"[a-z0-9._@-]*", value) for value in values):
        raise invalid_parameter()
    if field == "id" and any(not re.fullmatch(r"-?[0-9]+", value) for value in values):
        raise invalid_parameter()
    search_values = {value for value in values if value}
    rows = db.execute('select * from "user" order by id').fetchall()
    return [
        format_user(db, caller, row)
        for row in rows
        if str(row[field]) in search_values
        and (field == "id" or not row["deleted"])
        and _can_search_by(caller, row, field)
    ]


def search_users(db: sqlite3.Connection, caller: Caller, criteria: list[Json]) -> Json:
    """Return the accounts that meet all criteria. Raises MoodleError.

    Names and e-mail addresses are LIKE patterns. An unknown key is ignored with a warning, so on its own it matches
    everyone.
    """
    keys = [criterion["key"] for criterion in criteria]
    if not keys:
        raise invalid_parameter()
    if len(set(keys)) < len(keys):
        raise key_already_set()
    warnings = [
        {"item": key, "warningcode": "invalidfieldparameter", "message": "The search key is not supported"}
        for key in keys
        if key not in _KEYS
    ]
    tests = [
        _build_matcher(criterion["key"], criterion["value"]) for criterion in criteria if criterion["key"] in _KEYS
    ]
    rows = db.execute('select * from "user" where not deleted order by id').fetchall()
    users = [
        format_user(db, caller, row)
        for row in rows
        if all(test(row) for test in tests) and all(_can_search_by(caller, row, key) for key in keys)
    ]
    return {"users": users, "warnings": warnings}


def _can_search_by(caller: Caller, row: sqlite3.Row, field: str) -> bool:
    if row["id"] == caller.id:
        return True
    needed = FULL_NAMES if field in _NAMES else _REQUIRED_CAPABILITY.get(field, DETAILS)
    return caller.has_capability(DETAILS) and caller.has_capability(needed)


def _build_matcher(key: str, value: str) -> Callable[[sqlite3.Row], bool]:
    if key in ("email", *_NAMES):
        pattern = compile_like(value)
        return lambda row: pattern.fullmatch(row[key]) is not None
    return lambda row: str(row[key]) == value


def compile_like(pattern: str) -> re.Pattern[str]:
    """Compile a case-insensitive SQL LIKE pattern with ``%``, ``_`` and backslash escapes."""
    wildcards = {"%": ".*", "_": "."}
    parts = re.findall(r"\\.|.", pattern, re.DOTALL)
    text = "".join(re.escape(part[1:]) if len(part) > 1 else wildcards.get(part, re.escape(part)) for part in parts)
    return re.compile(text, re.IGNORECASE | re.DOTALL)


def format_user(db: sqlite3.Connection, caller: Caller, row: sqlite3.Row) -> Json:
    """Return the fields of an account that the caller may see; all of them for the caller's own."""
    own = row["id"] == caller.id
    everything = own or caller.has_capability(ALL_DETAILS)
    visible: Json = {
        "id": row["id"],
        "fullname": f"{row['firstname']} {row['lastname']}",
        "firstaccess": 0,
        "lastaccess": 0,
        "suspended": bool(row["suspended"]),
        "timezone": row["timezone"],
        "profileimageurlsmall": "",
        "profileimageurl": "",
    }
    visible |= {name: row[name] for name in ("city", "country", "institution") if row[name]}
    if own or caller.has_capability(IDENTITY):
        visible["email"] = row["email"]
    if everything:
        visible |= {name: row[name] for name in ("username", "department", "auth", "lang", "mailformat")}
        visible |= {"confirmed": True, "theme": ""} | ({"idnumber": row["idnumber"]} if row["idnumber"] else {})
    if own or caller.has_capability(FULL_NAMES):
        visible |= {name: row[name] for name in _NAMES}
    custom = fields.list_values(db, row["id"], caller.zone, everything=everything)
    return visible | ({"customfields": custom} if custom else {})


def site_info(db: sqlite3.Connection, caller: Caller) -> Json:
    """Return the site's description, which lists the service's functions but no capabilities."""
    row = db.execute('select * from "user" where id = ?', (caller.id,)).fetchone()
    functions = [
        {"name": service["function"], "version": "2023100900"} for service in db.execute("select * from service")
    ]
    return {
        "sitename": "Invented Learning",
        "username": row["username"],
        "firstname": row["firstname"],
        "lastname": row["lastname"],
        "fullname": f"{row['firstname']} {row['lastname']}",
        "lang": row["lang"],
        "userid": row["id"],
        "siteurl": "https://moodle.example",
        "functions": functions,
        "release": "4.3 (Build: 20231009)",
        "version": "2023100900",
        "userprivateaccesskey": "invented-private-key",
        "userissiteadmin": bool(row["admin"]),
        "siteid": 1,
    }
