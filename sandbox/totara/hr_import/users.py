"""Imports ``user.csv``: creates, updates and suspends users. Invalid rows are skipped."""

import sqlite3
from typing import Any, Final

from sandbox.totara import bookings, state
from sandbox.totara.hr_import.checks import filter_valid_rows
from sandbox.totara.hr_import.file import ImportLog, Rows, noon_timestamp, parse_date, parse_timestamp
from sandbox.totara.state import TotaraSettings

COLUMNS: Final = ("username", "email", "firstname", "lastname", "middlename", "department", "auth")


def import_users(db: sqlite3.Connection, settings: TotaraSettings, journal: ImportLog, rows: Rows, now: int) -> None:
    """Import a users file, modifying only users that HR Import created."""
    rows = filter_valid_rows(db, settings, journal, rows)
    for row in rows:
        if row.get("deleted") == "1":
            _deactivate(db, settings, journal, row["idnumber"], now)
        else:
            _upsert(db, settings, journal, row, now)
    if settings.all_records:
        named = {row["idnumber"] for row in rows}
        for user in state.find(db, "user", deleted=0, totarasync=1):
            if user["idnumber"] not in named:
                _deactivate(db, settings, journal, user["idnumber"], now)


def _deactivate(db: sqlite3.Connection, settings: TotaraSettings, journal: ImportLog, idnumber: str, now: int) -> None:
    """Suspend or delete a user, ignoring ``timemodified``. Nothing is logged for an unknown or suspended one."""
    matches = state.find(db, "user", idnumber=idnumber, deleted=0, totarasync=1)
    if not matches or settings.delete_mode == "keep":
        return
    user = matches[0]
    if settings.delete_mode == "delete":
        deleted_values = {"username": f"deleted_{user['id']}", "email": "", "idnumber": "", "deleted": 1}
        state.update(db, "user", user["id"], deleted_values)
        journal.info("deleteuser", f"deleted user {idnumber}")
    elif not user["suspended"]:
        state.update(db, "user", user["id"], {"suspended": 1, "timemodified": now})
        bookings.cancel_future(db, user["id"], now)
        journal.info("suspenduser", f"suspended {idnumber}")


def _upsert(
    db: sqlite3.Connection, settings: TotaraSettings, journal: ImportLog, row: dict[str, str], now: int
) -> None:
    modified = parse_timestamp(row["timemodified"], settings) or 0
    matches = state.find(db, "user", idnumber=row["idnumber"], deleted=0)
    if not matches:
        if settings.allow_create:
            values = _values(settings, row, found=False) | {"idnumber": row["idnumber"], "totarasync": 1}
            userid = state.insert(db, "user", values | {"timemodified": modified or now})
            _store_fields(db, settings, journal, userid, row)
            journal.info("createuser", f"created user {row['idnumber']}")
        return
    user = matches[0]
    if not settings.allow_update or (modified and modified == user["timemodified"]):
        return
    state.update(db, "user", user["id"], _values(settings, row, found=True) | {"timemodified": modified or now})
    _store_fields(db, settings, journal, user["id"], row)
    journal.info("updateusers", f"updated user {row['idnumber']}")


def _values(settings: TotaraSettings, row: dict[str, str], *, found: bool) -> dict[str, Any]:
    values: dict[str, Any] = {
        name: row[name] for name in COLUMNS if name in row and (row[name] or (settings.empty_erases and found))
    }
    values["username"] = row["username"].lower()
    if settings.delete_mode == "suspend" and found:
        values["suspended"] = 0  # a row that is not deleted reactivates the account, without a log line
    elif settings.delete_mode == "keep" and row.get("suspended"):
        values["suspended"] = int(row["suspended"] != "0")
    return values


def _store_fields(
    db: sqlite3.Connection, settings: TotaraSettings, journal: ImportLog, userid: int, row: dict[str, str]
) -> None:
    for name, definition in state.get_field_definitions(db).items():
        value = row.get(f"customfield_{name}")
        if value is None or (not value and not settings.empty_erases):
            continue
        data: str | None = value or None
        if definition["datatype"] == "date" and value:
            parsed_date = parse_date(value, settings.date_format)
            if parsed_date is None:
                continue  # silently
            data = noon_timestamp(parsed_date)
        elif definition["datatype"] == "checkbox" and value:
            data = "0" if value == "0" else "1"
        elif definition["datatype"] == "menu" and value:
            data = _match_option(journal, definition, row["idnumber"], value)
            if data is None:
                continue
        state.put_field(db, userid, name, data)


def _match_option(journal: ImportLog, definition: sqlite3.Row, idnumber: str, value: str) -> str | None:
    for option in state.get_menu_options(definition):
        if option.lower() == value.lower():
            return option
    journal.warning(
        "checksanity",
        f"Option '{value}' does not exist for customfield_{definition['shortname']} field. "
        f"Please check user {idnumber}",
    )
    return None
