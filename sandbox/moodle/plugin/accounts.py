"""Creates, updates, suspends and e-mails accounts. Only changed values are checked, because old ones may be untidy."""

import json
import sqlite3
from typing import Final

from sandbox import passwords
from sandbox.moodle import mail, params
from sandbox.moodle.accounts import MAX_LENGTHS, is_email, is_email_taken, save_user
from sandbox.moodle.plugin.context import Context, build_outcome, refuse
from sandbox.moodle.plugin.links import check_key, retire_merged, store_link
from sandbox.plugin_messages import revoke, send_once
from sandbox.site_calendar import is_day
from shared.common.json_types import Json

_MANUAL_USER = "select lastaccess from user where id = ? and auth = 'manual' and not admin"
_COLUMNS: Final = ("username", "firstname", "middlename", "lastname", "email", "auth")
_MAX_AUTH_LENGTH: Final = 20


def save_accounts(context: Context, rows: list[Json], create: bool) -> list[Json]:
    """Update accounts, or create them. A suspended account stays suspended."""
    outcomes = []
    for row in rows:
        user = context.find_user(row["user"])
        if not isinstance(user, str):
            outcomes.append({"id": user["id"]} | _save_account(context, row, user))
        elif create and user == "unknown-account":
            outcomes.append({"id": 0} | _save_account(context, row, None))
        else:
            outcomes.append({"id": 0} | refuse(user))
    return outcomes


def set_suspended(context: Context, rows: list[Json], suspended: bool) -> list[Json]:
    """Suspend accounts, which ends their sessions, or reactivate them."""
    return [_set_suspended(context, row["user"], is_suspended=suspended) for row in rows]


def send_login_messages(context: Context, rows: list[Json]) -> list[Json]:
    """E-mail a first password or a new user name, or revoke a password."""
    outcomes = []
    for row in rows:
        user = context.find_user(row["user"])
        if isinstance(user, str):
            outcomes.append(refuse(user))
        elif row["kind"] == "revocation":
            outcomes.append(_revoke(context.db, user["id"]))
        elif row["kind"] == "invitation":
            outcomes.append(_invite(context.db, user["id"]))
        else:
            outcomes.append(_send(context.db, user["id"], mail.NEW_USERNAME))
    return outcomes


def _save_account(context: Context, row: Json, user: sqlite3.Row | None) -> Json:
    db, user_id = context.db, user["id"] if user else 0
    row["auth"] = row["auth"] or (user["auth"] if user else "manual")
    given = [name for name in _COLUMNS if name in row]
    changes = {name: row[name] for name in given if not user or row[name] != user[name].strip()}
    suspension = {"suspended": 1} if row["suspended"] and not (user and user["suspended"]) else {}
    fields, field_code = _find_field_changes(context, user_id, row.get("fields", []))
    if not (changes or suspension or fields or field_code):
        return build_outcome("saved")
    codes = [_check_protected(context, user) if user else check_key(row["user"])]
    if user and not codes[0] and changes.keys() & {"username", "email"}:
        retire_merged(db, user_id)
    codes += [_check_value(db, user_id, name, value) for name, value in changes.items()]
    if code := next(filter(None, codes), field_code):
        return refuse(code)
    user_id = save_user(db, user_id or None, changes | suspension | ({} if user else {"idnumber": row["user"]}))
    store_link(db, row["user"], user_id)
    db.executemany("insert or replace into field_value values (?, ?, ?)", [(user_id, *item) for item in fields.items()])
    if suspension:
        db.execute("delete from session where user = ?", (user_id,))
    if not user:
        _invite(db, user_id)
    return build_outcome("saved") | {"id": user_id}


def _set_suspended(context: Context, key: str, *, is_suspended: bool) -> Json:
    user = context.find_user(key)
    if isinstance(user, str):
        return refuse(user) | {"id": 0}
    if user["suspended"] != is_suspended:
        if code := _check_protected(context, user):
            return refuse(code) | {"id": user["id"]}
        save_user(context.db, user["id"], {"suspended": is_suspended})
        context.db.execute("delete from session where user = ?", (user["id"],))
    return build_outcome("saved") | {"id": user["id"]}


def _check_protected(context: Context, user: sqlite3.Row) -> str:
    return "protected-account" if user["admin"] or context.is_built_in(user) else ""


def _check_value(db: sqlite3.Connection, user_id: int, name: str, value: str) -> str:
    if len(value) > MAX_LENGTHS.get(name, _MAX_AUTH_LENGTH):
        return "value-too-long"
    match name:
        case "username":
            is_taken = db.execute('select 1 from "user" where username = ? and id <> ?', (value, user_id)).fetchone()
            is_valid = value and params.is_clean("username", value)
            return "username-invalid" if not is_valid else "username-taken" if is_taken else ""
        case "email":
            return (
                "email-invalid" if not is_email(value) else "email-taken" if is_email_taken(db, value, user_id) else ""
            )
        case "auth":
            return "" if params.is_clean("auth", value) else "auth-invalid"
        case _:
            is_blank = not value and name != "middlename"
            return "name-blank" if is_blank else "" if params.is_clean("notags", value) else "name-invalid"


def _find_field_changes(context: Context, user_id: int, values: list[Json]) -> tuple[dict[str, str], str]:
    """Return the profile data that differs, or else the code for why a value cannot be stored."""
    changes = {}
    for item in values:
        name, value = item["shortname"], item["value"]
        field = context.db.execute(
            "select * from field left join field_value on field = shortname and user = ? where shortname = ?",
            (user_id, name),
        ).fetchone()
        if not field:
            return {}, "field-unknown"
        if field["datatype"] == "datetime" and value and not is_day(value):
            return {}, "date-invalid"
        empty = "0" if field["datatype"] in ("datetime", "checkbox") else ""
        data = str(context.calendar.to_midnight(value)) if field["datatype"] == "datetime" else value or empty
        if data != (field["value"] or empty):
            if value and (code := _check_field_value(field, value)):
                return {}, code
            changes[name] = data
    return changes, ""


def _check_field_value(field: sqlite3.Row, value: str) -> str:
    match field["datatype"]:
        case "menu" if value not in json.loads(field["options"]):
            return "menu-value-unknown"
        case "checkbox" if value not in ("0", "1"):
            return "checkbox-invalid"
        case "datetime" if not (value[:4].isdecimal() and field["first_year"] <= int(value[:4]) <= field["last_year"]):
            return "field-not-kept"
        case _:
            return ""


def _invite(db: sqlite3.Connection, user_id: int) -> Json:
    """An invitation replaces the password, so only a manual account that was never used, or has none, gets one."""
    user = db.execute(_MANUAL_USER, (user_id,)).fetchone()
    is_due = user and (not user["lastaccess"] or passwords.is_removed(db, user_id))
    return _send(db, user_id, mail.NEW_ACCOUNT) if is_due else build_outcome("skipped")


def _revoke(db: sqlite3.Connection, user_id: int) -> Json:
    if not db.execute(_MANUAL_USER, (user_id,)).fetchone():
        return build_outcome("skipped")
    revoke(db, user_id)
    return build_outcome("sent")


def _send(db: sqlite3.Connection, user_id: int, subject: str) -> Json:
    kind = "invitation" if subject == mail.NEW_ACCOUNT else "username"
    result = send_once(db, user_id, kind, lambda: mail.send(db, user_id, subject))
    return refuse(result) if result == "not-sent" else build_outcome(result)
