"""Lists, creates and updates users with the rules, messages and quirks of Totara's API."""

import base64
import json
import sqlite3
from collections.abc import Callable
from datetime import UTC, date, datetime, time, timedelta
from typing import Final
from zoneinfo import ZoneInfo

from sandbox import passwords
from sandbox.totara import bookings, state
from sandbox.totara.engine import RefusedError
from sandbox.totara.state import AUTHS, USER_COLUMNS, USER_LIMITS, TotaraSettings
from shared.common.json_types import Json

USER_NOT_FOUND: Final = (
    "There was a problem finding a single user record match or you do not have sufficient capabilities."
)
SORT_COLUMNS: Final = ("id", "firstname", "lastname", "username", "timemodified")
UNIQUE: Final = (
    ("username", "Username already exists"),
    ("idnumber", "Idnumber already exists"),
    ("email", "Email address already exists"),
)


def list_users(db: sqlite3.Connection, settings: TotaraSettings, query: Json | None) -> Json:
    """Return a page of users. The next page skips any user who shares this page's last sort value."""
    pagination = (query or {}).get("pagination") or {}
    sort = (query or {}).get("sort") or [{"column": "id", "direction": "ASC"}]
    if len(sort) > 1:
        raise RefusedError("Sorting by more than one column is not currently supported.")
    column, descending = sort[0]["column"], sort[0].get("direction") == "DESC"
    if column not in SORT_COLUMNS:
        raise RefusedError("Coding error detected, it must be fixed by a programmer: invalid sort column")
    limit = pagination.get("limit") or 20
    visible = db.execute(
        f"select * from user where deleted = 0 and (? = 0 or username = 'apiservice') "  # noqa: S608 - checked above
        f"order by {column} {'desc' if descending else 'asc'}",
        (int("moodle/user:viewalldetails" not in settings.capabilities),),
    ).fetchall()
    remaining = visible
    if pagination.get("cursor"):
        last = json.loads(base64.b64decode(pagination["cursor"]))["columns"][column]
        remaining = [row for row in visible if (row[column] < last if descending else row[column] > last)]
    page = remaining[:limit]
    cursor = ""
    if len(remaining) > limit:
        cursor_state = {"limit": limit, "columns": {column: page[-1][column]}}
        cursor = base64.b64encode(json.dumps(cursor_state).encode()).decode()
    return {"items": [serialise_user(db, settings, row) for row in page], "total": len(visible), "next_cursor": cursor}


def serialise_user(db: sqlite3.Connection, settings: TotaraSettings, row: sqlite3.Row) -> Json:
    """Serialise a user for a response. A field that the service account may not see is null."""
    kinds = {name: item["datatype"] for name, item in state.get_field_definitions(db).items()}
    user: Json = {name: row[name] for name in ("idnumber", "username", "firstname", "lastname", "middlename")}
    user |= {"id": str(row["id"]), "fullname": f"{row['firstname']} {row['lastname']}"}
    user |= {"email": row["email"] if settings.emails_shown else None, "department": row["department"]}
    user |= {"suspended": bool(row["suspended"]), "timezone": row["timezone"]}
    user["custom_fields"] = [
        {"shortname": name, "data": data, "data_format": None, "data_type": kinds[name].upper()}
        for name, data in state.get_profile_fields(db, row["id"]).items()
    ]
    user["job_assignments"] = [dict(job) | {"id": str(job["id"])} for job in state.find(db, "job", userid=row["id"])]
    hidden = {
        "moodle/site:viewfullnames": ("firstname", "lastname"),
        "moodle/user:viewalldetails": ("idnumber", "username", "middlename"),
        "moodle/user:viewhiddendetails": ("suspended",) if settings.hides_suspension else (),
    }
    missing = hidden.keys() - settings.capabilities if row["username"] != "apiservice" else ()
    return user | {name: None for capability in missing for name in hidden[capability]}


def resolve_user(db: sqlite3.Connection, settings: TotaraSettings, reference: Json | None) -> sqlite3.Row:
    """Return the one user that a reference matches on all its fields. Every failure has the same message."""
    filters = {name: value for name, value in (reference or {}).items() if value not in (None, "")}
    matches = state.find(db, "user", deleted=0, **filters) if filters else []
    may_view = "moodle/user:viewdetails" in settings.capabilities
    if len(matches) != 1 or not (may_view or matches[0]["username"] == "apiservice"):
        raise RefusedError(USER_NOT_FOUND)
    return matches[0]


def create_user(db: sqlite3.Connection, settings: TotaraSettings, values: Json, now: int) -> sqlite3.Row:
    """Create a user. Raises RefusedError if the values are invalid."""
    if "moodle/user:create" not in settings.capabilities:
        raise RefusedError("You do not have capabilities to create a user.")
    if values.get("password") and values.get("generate_password"):
        raise RefusedError("You cannot set password and generate password at the same time.")
    if not values.get("password") and not values.get("generate_password"):
        raise RefusedError(
            "Coding error detected, it must be fixed by a programmer: Required parameter - password not being passed"
        )
    _validate(db, values, 0)
    columns = {name: values[name] for name in USER_COLUMNS if values.get(name) is not None}
    userid = state.insert(db, "user", columns | {"timemodified": now})
    _store_fields(db, settings, userid, values)
    if values.get("generate_password"):
        state.insert(db, "mail", {"address": values["email"], "subject": state.PASSWORD_SUBJECT})
        passwords.record_sent(db, userid)
    return state.find(db, "user", id=userid)[0]


def update_user(db: sqlite3.Connection, settings: TotaraSettings, target: Json, values: Json, now: int) -> sqlite3.Row:
    """Update a user, or raise RefusedError. Null values are left unchanged."""
    row = resolve_user(db, settings, target)
    if "moodle/user:update" not in settings.capabilities:
        raise RefusedError("You do not have capabilities to update a user.")
    if values.get("password") and not AUTHS.get(row["auth"]):
        raise RefusedError("The authentication method does not support password changes.")
    if values.get("suspended") is not None and "moodle/user:managelogin" not in settings.capabilities:
        raise RefusedError("You do not have capabilities to suspend a user.")
    if values.get("suspended") and row["username"] == "apiservice":
        raise RefusedError("A service account user is not allowed to suspend itself when making a request.")
    _validate(db, values, row["id"])
    columns: Json = {name: values[name] for name in USER_COLUMNS if values.get(name) is not None}
    state.update(db, "user", row["id"], columns | ({"timemodified": now} if values else {}))
    _store_fields(db, settings, row["id"], values)
    if values.get("password"):
        passwords.record_set(db, row["id"])
    if values.get("suspended"):
        bookings.cancel_future(db, row["id"], now)
    return state.find(db, "user", id=row["id"])[0]


def _validate(db: sqlite3.Connection, values: Json, userid: int) -> None:
    username = values.get("username")
    if username is not None and username != username.lower():
        raise RefusedError("The username must be in lower case")
    for name, limit in USER_LIMITS.items():
        value = values.get(name) or ""
        if len(value) > (200 if name == "lastname" else limit):
            raise RefusedError(f"Field {value} should be less than {limit} characters")
    for name, text in UNIQUE:  # includes partially deleted users
        value = values.get(name)
        if value and any(item["id"] != userid for item in state.find(db, "user", **{name: value})):
            raise RefusedError(f"{text}: {value}")
    auth = values.get("auth")
    if auth is not None and auth not in AUTHS:
        raise RefusedError(f"Auth plugin does not exist: {auth}")
    if auth is not None and not AUTHS[auth]:
        raise RefusedError("The authentication plugin dose not support password creation.")


def _store_fields(db: sqlite3.Connection, settings: TotaraSettings, userid: int, values: Json) -> None:
    field_definitions = state.get_field_definitions(db)
    for item in values.get("custom_fields") or []:
        name = item["shortname"]
        if name not in field_definitions:
            raise RefusedError("The custom field does not exist.")
        if item.get("delete"):
            if name not in state.get_profile_fields(db, userid):
                raise RefusedError("Can not delete the custom field value, as the value has not been set")
            state.put_field(db, userid, name, None)
            continue
        data = _FIELD_CONVERTERS[field_definitions[name]["datatype"]](
            settings, name, item.get("data") or "", field_definitions[name]
        )
        if field_definitions[name]["forceunique"] and state.is_field_value_taken(db, name, data, userid):
            raise RefusedError(f"Custom field errors: \n{name}: This value has already been used.\n")
        state.put_field(db, userid, name, data)


def _date(settings: TotaraSettings, name: str, data: str, _: sqlite3.Row) -> str:
    """Convert a date to a noon UTC timestamp.

    Totara adds one day before converting from the service account's time zone to UTC.
    """
    try:
        day = date.fromisoformat(data)
    except ValueError:
        raise RefusedError(f"{name}: You must pass valid date values that represent an actual date.") from None
    local = datetime.combine(day + timedelta(days=1), time(), ZoneInfo(settings.service_zone))
    return str(int(datetime.combine(local.astimezone(UTC).date(), time(12), UTC).timestamp()))


def _menu(_: TotaraSettings, name: str, data: str, row: sqlite3.Row) -> str:
    if data not in json.loads(row["options"]):
        raise RefusedError(f"{name}: You must pass a valid menu option.")
    return data


def _checkbox(_: TotaraSettings, name: str, data: str, __: sqlite3.Row) -> str:
    if data not in ("0", "1"):
        raise RefusedError(f"{name}: You must pass a valid checkbox value.")
    return data


def _text(_: TotaraSettings, __: str, data: str, ___: sqlite3.Row) -> str:
    return data


_FIELD_CONVERTERS: Final[dict[str, Callable[[TotaraSettings, str, str, sqlite3.Row], str]]] = {
    "date": _date,
    "menu": _menu,
    "checkbox": _checkbox,
    "text": _text,
}


def as_stored(day: str) -> str:
    """Convert an ISO date to a stored profile date (a noon UTC timestamp), with no time zone shift."""
    return str(int(datetime.combine(date.fromisoformat(day), time(12), UTC).timestamp()))


def as_day(data: str) -> str:
    """Convert a stored profile date to an ISO date."""
    return datetime.fromtimestamp(int(data), UTC).date().isoformat()
