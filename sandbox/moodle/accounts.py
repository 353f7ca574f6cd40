"""Creates and updates accounts as Moodle does: creation is all or nothing, updates are per account."""

import json
import re
import sqlite3
from collections.abc import Mapping
from typing import Final

from sandbox import passwords
from sandbox.moodle import access, fields, mail
from sandbox.moodle.access import Caller
from sandbox.moodle.errors import (
    MoodleError,
    invalid_parameter,
    invalid_response,
    no_permission,
    password_policy,
    write_failed,
)
from shared.common.json_types import Json

MAX_LENGTHS: Final[Mapping[str, int]] = {
    "username": 100,
    "firstname": 100,
    "lastname": 100,
    "email": 100,
    "middlename": 255,
    "alternatename": 255,
    "idnumber": 255,
    "institution": 255,
    "department": 255,
    "address": 255,
    "city": 120,
    "phone1": 20,
    "phone2": 20,
}

_COLUMNS: Final = (*MAX_LENGTHS, "auth", "timezone", "lang", "description", "mailformat", "country")
_INTERNAL_AUTH: Final = frozenset({"manual", "nologin"})
_LABEL = r"[A-Za-z0-9-]+"
_EMAIL = re.compile(
    rf"[A-Za-z0-9!#$%&'*+/=?^_`{{|}}~-]+(?:\.[A-Za-z0-9!#$%&'*+/=?^_`{{|}}~-]+)*@{_LABEL}(?:\.{_LABEL})+"
)
_PASSWORD_POLICY = re.compile(r"(?=.*[0-9])(?=.*[a-z])(?=.*[A-Z])(?=.*[^A-Za-z0-9]).{8,}", re.DOTALL)


def create_users(db: sqlite3.Connection, caller: Caller, users: list[Json], *, raced: bool) -> list[Json]:
    """Create accounts; an error in one rolls back all. Idnumbers may repeat. Raises MoodleError.

    ``raced`` skips the checks for a duplicate username and e-mail address, as when a concurrent call wins.
    """
    if not caller.has_capability(access.CREATE):
        raise no_permission("Create users")
    return [_create_user(db, caller, user_data, raced=raced) for user_data in users]


def _create_user(db: sqlite3.Connection, caller: Caller, user_data: Json, *, raced: bool) -> Json:
    _require_valid(user_data)
    if not raced:
        _require_unique(db, user_data)
    values = {name: user_data[name] for name in _COLUMNS if name in user_data} | {
        "country": _normalise_country(user_data.get("country"))
    }
    user = save_user(db, None, values)
    forced = {"type": "auth_forcepasswordchange", "value": "1"}
    _save_fields_and_preferences(
        db,
        caller,
        user,
        user_data | {"preferences": [*user_data.get("preferences", []), forced]}
        if _emails_password(user_data)
        else user_data,
    )
    if _emails_password(user_data):
        mail.send(db, user, mail.NEW_ACCOUNT)
        passwords.record_sent(db, user)
    return {"id": user, "username": user_data["username"]}


def _emails_password(user_data: Json) -> bool:
    return bool(user_data.get("createpassword"))


def _require_unique(db: sqlite3.Connection, user_data: Json) -> None:
    if db.execute('select 1 from "user" where username = ?', (user_data["username"],)).fetchone():
        raise invalid_parameter()
    if is_email_taken(db, user_data["email"], 0):
        raise invalid_parameter()


def _require_valid(user_data: Json) -> None:
    if not user_data["username"] or not user_data["firstname"].strip() or not user_data["lastname"].strip():
        raise invalid_parameter()
    password = user_data.get("password", "")
    if user_data.get("auth", "manual") in _INTERNAL_AUTH and not _emails_password(user_data):
        if not password:
            raise invalid_parameter()
        if not _PASSWORD_POLICY.fullmatch(password):
            raise password_policy()
    if not is_email(user_data["email"]):
        raise invalid_parameter()


def is_email(text: str) -> bool:
    """Whether Moodle accepts the text as an e-mail address, ignoring its total length."""
    return _EMAIL.fullmatch(text) is not None and len(text.partition("@")[0]) <= 64


def is_email_taken(db: sqlite3.Connection, email: str, user: int) -> bool:
    """Return whether another account uses this e-mail address, ignoring case."""
    row = db.execute(
        'select 1 from "user" where lower(email) = lower(?) and id <> ? and not deleted', (email, user)
    ).fetchone()
    return row is not None


def _normalise_country(code: str | None) -> str:
    return code if code and re.fullmatch(r"[A-Z]{2}", code) and code != "XX" else "0" if code else ""


def save_user(db: sqlite3.Connection, user: int | None, values: Json) -> int:
    """Insert or update an account, and return its id. Raises MoodleError."""
    if any(len(values[name]) > max_length for name, max_length in MAX_LENGTHS.items() if name in values):
        raise write_failed()
    try:
        if user is None:
            names = ", ".join(values)
            placeholders = ", ".join("?" * len(values))
            cursor = db.execute(f'insert into "user" ({names}) values ({placeholders})', tuple(values.values()))  # noqa: S608
            return int(cursor.lastrowid or 0)
        assigned = "".join(f"{name} = ?, " for name in values)
        db.execute(f'update "user" set {assigned} changes = changes + 1 where id = ?', (*values.values(), user))  # noqa: S608
    except sqlite3.IntegrityError as error:
        raise write_failed() from error
    return user


def _save_fields_and_preferences(db: sqlite3.Connection, caller: Caller, user: int, user_data: Json) -> None:
    fields.save_values(db, user, user_data.get("customfields", []), caller.zone)
    if "preferences" in user_data:
        preferences = {preference["type"]: preference["value"] for preference in user_data["preferences"]}
        db.execute('update "user" set preferences = ? where id = ?', (json.dumps(preferences), user))


def update_users(db: sqlite3.Connection, caller: Caller, users: list[Json]) -> Json | MoodleError:
    """Update each account separately. Raises MoodleError before any change if the capability is missing.

    A password that breaks the policy invalidates the whole response, but the other updates are kept. The error is then
    returned instead of raised.
    """
    if not caller.has_capability(access.UPDATE):
        raise no_permission("Update user profiles")
    warnings: list[Json] = []
    response_invalid = False
    for user_data in users:
        try:
            code = _update_user(db, caller, user_data)
        except MoodleError as error:
            code = error.errorcode
        if code:
            warnings.append(
                {"item": "user", "itemid": user_data["id"], "warningcode": code, "message": f"error/{code}"}
            )
        response_invalid = response_invalid or "<" in code
    return invalid_response() if response_invalid else {"warnings": warnings}


def _update_user(db: sqlite3.Connection, caller: Caller, user_data: Json) -> str:
    """Update one account, or return a warning code. All checks run before anything is written."""
    row = db.execute('select * from "user" where id = ?', (user_data["id"],)).fetchone()
    warning_code = _check_protected(caller, row) or _check_email(db, row, user_data.get("email"))
    if warning_code:
        return warning_code
    if "password" in user_data and not _PASSWORD_POLICY.fullmatch(user_data["password"]):
        raise password_policy()
    names = (*_COLUMNS, "suspended")
    user = save_user(db, row["id"], {name: user_data[name] for name in names if name in user_data})
    _save_fields_and_preferences(db, caller, user, user_data)
    if "password" in user_data and row["auth"] in ("manual", "email"):  # Moodle silently ignores a directory user's
        passwords.record_set(db, user)
    if user_data.get("suspended"):
        db.execute("delete from session where user = ?", (user,))
    return ""


def _check_protected(caller: Caller, row: sqlite3.Row | None) -> str:
    if row is None:
        return "invaliduserid"
    if row["deleted"]:
        return "usernotupdateddeleted"
    if row["admin"] and not caller.admin:
        return "usernotupdatedadmin"
    return "usernotupdatedguest" if row["username"] == "guest" else ""


def _check_email(db: sqlite3.Connection, row: sqlite3.Row, email: str | None) -> str:
    if email is None or email == row["email"]:
        return ""
    if not is_email(email):
        return "useremailinvalid"
    return "useremailduplicate" if is_email_taken(db, email, row["id"]) else ""
