"""The checks that skip rows of ``user.csv``, each with its log message."""

import re
import sqlite3
from collections import Counter, defaultdict
from collections.abc import Callable
from typing import Final

from sandbox.totara import state
from sandbox.totara.hr_import.file import ImportLog, Rows
from sandbox.totara.state import AUTHS, USER_LIMITS, TotaraSettings

Row = dict[str, str]
Check = Callable[["_FileContext", Row], str]

EXCEEDED: Final = "data_exceeded_length"

_USERNAME: Final = re.compile(r"^[-._@a-z0-9]+$")
_EMAIL: Final = re.compile(r"^[^@\s]+@[^@\s.]+(\.[^@\s.]+)+$")


class _FileContext:
    """The data that one file's checks need."""

    def __init__(self, db: sqlite3.Connection, settings: TotaraSettings, rows: Rows) -> None:
        self.db = db
        self.settings = settings
        self.fields = state.get_field_definitions(db)
        self.existing = {row["idnumber"]: row for row in state.find(db, "user", deleted=0) if row["idnumber"]}
        self._holders: defaultdict[tuple[str, str], set[str]] = defaultdict(set)
        for user in state.find(db, "user", deleted=0):
            for column in ("username", "email"):
                self._holders[column, user[column].lower()].add(user["idnumber"])
        self.value_counts = {
            column: Counter(row.get(column, "").lower() if column != "idnumber" else row["idnumber"] for row in rows)
            for column in ("idnumber", "username", "email", *(f"customfield_{name}" for name in self.fields))
        }

    def is_used_by_other(self, column: str, value: str, idnumber: str) -> bool:
        return bool(self._holders[column, value.lower()] - {idnumber})


def filter_valid_rows(db: sqlite3.Connection, settings: TotaraSettings, journal: ImportLog, rows: Rows) -> Rows:
    """Return the rows that may be applied. For suspensions, only the idnumber is checked."""
    rows = [row for row in rows if not (row.get("deleted") == "1" and settings.delete_mode == "keep")]
    live = [row for row in rows if row.get("deleted") != "1"]
    for row in live:
        _truncate(journal, row)
    file = _FileContext(db, settings, live)
    file.value_counts["idnumber"] = Counter(row["idnumber"] for row in rows)
    valid = []
    for row in rows:
        checks = _ALWAYS if row.get("deleted") == "1" else _ALWAYS + _LIVE
        errors = [error for check in checks if (error := check(file, row))]
        for error in errors:
            journal.error("checksanity", error)
        if errors or (row["username"] == EXCEEDED and row["idnumber"] in file.existing):
            continue
        if row["username"] != row["username"].lower():
            journal.warning(
                "checksanity",
                f"User {row['idnumber']} has a username, '{row['username']}', containing mixed case characters. "
                "It will be imported with the username converted to lower case.",
            )
        valid.append(row)
    return valid


def _truncate(journal: ImportLog, row: Row) -> None:
    """Truncate overlong values. The log says "skipped", but the row is imported under a placeholder username."""
    for name, limit in USER_LIMITS.items():
        value = row.get(name, "")
        if len(value) > limit:
            row[name] = f"{value[:75]} ..."
            journal.error(
                "checksanity",
                f'value "{row[name]}" is too long for "{name}" field. '
                f"It cannot be longer than {limit} characters. Skipped user {row['idnumber'][:60]}",
            )
            row["username"] = EXCEEDED


def _check_idnumber(file: _FileContext, row: Row) -> str:
    if not row["idnumber"]:
        return "Idnumber cannot be empty. Skipped user "
    if file.value_counts["idnumber"][row["idnumber"]] > 1:
        return f"Duplicate users with idnumber {row['idnumber']}. Skipped user {row['idnumber']}"
    return ""


def _check_ownership(file: _FileContext, row: Row) -> str:
    user = file.existing.get(row["idnumber"])
    if user is not None and not user["totarasync"]:
        return f"Skipped user {row['idnumber']} as their HR Import setting is disabled."
    return ""


def _check_required(file: _FileContext, row: Row) -> str:
    new = row["idnumber"] not in file.existing
    blanks = (
        ("username", "Username cannot be empty", True),
        ("firstname", "First name cannot be empty", True),
        ("lastname", "Last name cannot be empty", True),
        ("auth", "Auth cannot be empty", "auth" in row),
        ("email", "Empty email address", new),
    )
    for column, text, applies in blanks:
        if applies and not row.get(column):
            return f"{text}. Skipped user {row['idnumber']}"
    return ""


def _check_username(file: _FileContext, row: Row) -> str:
    name, idnumber = row["username"], row["idnumber"]
    if name and file.value_counts["username"][name.lower()] > 1:
        return f"Duplicate users with username {name.lower()}. Skipped user {idnumber}"
    if name and file.is_used_by_other("username", name, idnumber):
        return f"Username {name} is already registered. Skipped user {idnumber}"
    if name and not _USERNAME.match(name.lower()):
        return f"User {idnumber} has a username, '{name}', containing invalid characters. It will not be imported."
    return ""


def _check_email(file: _FileContext, row: Row) -> str:
    email, idnumber = row["email"], row["idnumber"]
    if email and not _EMAIL.match(email):
        return f"Invalid email address. Skipped user {idnumber}"
    if not email or file.settings.duplicate_emails:
        return ""
    if file.value_counts["email"][email.lower()] > 1:
        return f"Duplicate users with email {email}. Skipped user {idnumber}"
    if file.is_used_by_other("email", email, idnumber):
        return f"Email {email} is already registered. Skipped user {idnumber}"
    return ""


def _check_auth(_: _FileContext, row: Row) -> str:
    auth = row.get("auth")
    return f"invalid authentication plugin {auth} for user {row['idnumber']}" if auth and auth not in AUTHS else ""


def _check_unique_fields(file: _FileContext, row: Row) -> str:
    for name, definition in file.fields.items():
        value = row.get(f"customfield_{name}", "")
        if not definition["forceunique"] or not value:
            continue
        existing = file.existing.get(row["idnumber"])
        start = f"The value '{value}' for customfield_{name}"
        if file.value_counts[f"customfield_{name}"][value.lower()] > 1:
            return f"{start} is duplicated in the uploaded data and must be unique. Skipped user {row['idnumber']}"
        if state.is_field_value_taken(file.db, name, value, existing["id"] if existing else 0):
            return f"{start} is a duplicate of existing data and must be unique. Skipped user {row['idnumber']}"
    return ""


_ALWAYS: Final[tuple[Check, ...]] = (_check_idnumber, _check_ownership)
_LIVE: Final[tuple[Check, ...]] = (_check_required, _check_username, _check_email, _check_auth, _check_unique_fields)
