"""The operations of the simulated LMS and their rules.

Certification dates follow the observed behaviour of Totara's completion import with "certify if more recent": a first
or newer date certifies, the same date changes nothing, and an older date goes to history only. A suspended account is
processed like any other. Not modelled: automatic expiry of certifications.
"""

import json
import re
import sqlite3
from typing import Annotated, Final, Literal

from pydantic import Field

from sandbox.lms import jobs
from sandbox.lms.jobs import PutHierarchy, PutJob, RemoveJob
from sandbox.lms.validation import (
    MAX_LENGTHS,
    BaseOperation,
    RejectedError,
    SandboxResult,
    Text,
    applied,
    require_account,
    require_day,
    require_values,
)

SCHEMA: Final = f"""{jobs.SCHEMA}
create table if not exists meta (name text primary key, value text not null);
create table if not exists account (idnumber text primary key, username text not null unique, firstname text not null,
    lastname text not null, email text not null, account_type text not null, suspended integer not null default 0,
    fields text not null, id integer not null unique) without rowid;
create unique index if not exists account_email on account (lower(email));
create table if not exists certification (idnumber text primary key, name text not null, active_months integer)
    without rowid;
create table if not exists held (idnumber text not null, certification text not null, completed_on text not null,
    expires_on text, primary key (idnumber, certification)) without rowid;
create table if not exists history (idnumber text not null, certification text not null, completed_on text not null,
    expires_on text, primary key (idnumber, certification, completed_on)) without rowid;
create table if not exists evidence (idnumber text not null, reference text not null, name text not null,
    completed_on text not null, expires_on text, primary key (idnumber, reference)) without rowid;
create table if not exists completion (number integer primary key, idnumber text not null, certification text not null,
    completed_at text not null, expires_on text, export integer);
create table if not exists export (sequence integer primary key, name text not null, done integer not null);
create table if not exists lived (day text primary key, completions integer not null);
"""

_ACCOUNT_COLUMNS: Final = ", ".join((*MAX_LENGTHS, "account_type", "fields"))
_USERNAME: Final = re.compile(r"[a-z0-9_.@-]+")


class _Account(BaseOperation):
    username: Text = ""
    firstname: Text = ""
    lastname: Text = ""
    email: Text = ""
    account_type: Literal["TEMP", "PERM"]
    fields: dict[str, str] = Field(default_factory=dict)


class EnsureAccount(_Account):
    """Create an account, or update it if the idnumber already exists."""

    operation: Literal["ensure_account"]


class UpdateAccount(_Account):
    """Update an existing account."""

    operation: Literal["update_account"]


class Suspend(BaseOperation):
    """Stop an account from signing in. Its learning is kept."""

    operation: Literal["suspend"]


class Reactivate(BaseOperation):
    """Reactivate a suspended account."""

    operation: Literal["reactivate"]


class RecordCompletion(BaseOperation):
    """Record a certification that was completed elsewhere on a day (``YYYY-MM-DD``)."""

    operation: Literal["record_completion"]
    certification: Text = ""
    completed_on: Text = ""
    expires_on: str | None = None


class AddEvidence(BaseOperation):
    """Record learning that has no certification; one item per (idnumber, reference)."""

    operation: Literal["add_evidence"]
    reference: Text = ""
    name: Text = ""
    completed_on: Text = ""
    expires_on: str | None = None


class WithdrawCompletion(BaseOperation):
    """Remove the completion of a day. The newest remaining one becomes current."""

    operation: Literal["withdraw_completion"]
    certification: Text = ""
    completed_on: Text = ""
    expires_on: str | None = None


class WithdrawEvidence(BaseOperation):
    """Remove one item of evidence."""

    operation: Literal["withdraw_evidence"]
    reference: Text = ""
    name: Text = ""
    completed_on: Text = ""
    expires_on: str | None = None


class Adopt(BaseOperation):
    """Assign a new idnumber to the account with the given ``id``."""

    operation: Literal["adopt"]
    account: int


Operation = Annotated[
    EnsureAccount
    | UpdateAccount
    | Suspend
    | Reactivate
    | Adopt
    | RecordCompletion
    | AddEvidence
    | WithdrawCompletion
    | WithdrawEvidence
    | PutJob
    | RemoveJob
    | PutHierarchy,
    Field(discriminator="operation"),
]


def apply_operation(db: sqlite3.Connection, operation: Operation) -> SandboxResult:
    """Apply an operation within the caller's transaction. A rejected operation has no effect."""
    try:
        return _dispatch(db, operation)
    except RejectedError as rejected:
        return rejected.result


def _dispatch(db: sqlite3.Connection, operation: Operation) -> SandboxResult:
    match operation:
        case EnsureAccount() | UpdateAccount() | Suspend() | Reactivate() | Adopt():
            return _apply_account(db, operation)
        case PutJob() | RemoveJob() | PutHierarchy():
            return jobs.apply_job_operation(db, operation)
        case _:
            return _apply_learning(db, operation)


def _apply_learning(
    db: sqlite3.Connection, operation: RecordCompletion | AddEvidence | WithdrawCompletion | WithdrawEvidence
) -> SandboxResult:
    match operation:
        case RecordCompletion():
            return _record_completion(db, operation)
        case AddEvidence():
            return _add_evidence(db, operation)
        case WithdrawCompletion():
            return _withdraw_completion(db, operation)
        case WithdrawEvidence():
            return _withdraw_evidence(db, operation)


def _apply_account(
    db: sqlite3.Connection, operation: EnsureAccount | UpdateAccount | Suspend | Reactivate | Adopt
) -> SandboxResult:
    match operation:
        case EnsureAccount():
            return _put_account(db, operation)
        case UpdateAccount():
            require_account(db, operation)
            return _put_account(db, operation)
        case Suspend() | Reactivate():
            return _set_suspended(db, operation, suspended=isinstance(operation, Suspend))
        case Adopt():
            return _adopt(db, operation)


def _put_account(db: sqlite3.Connection, operation: _Account) -> SandboxResult:
    """Create or update an account. Omitted profile fields and the suspension state are unchanged."""
    require_values(operation, *MAX_LENGTHS)
    if not _USERNAME.fullmatch(operation.username):
        raise RejectedError("username-invalid", "username must be lower case, without spaces or special characters")
    _require_unique(db, operation)
    existing = db.execute("select * from account where idnumber = ?", (operation.idnumber,)).fetchone()
    fields = {**(json.loads(existing["fields"]) if existing else {}), **operation.fields}
    columns = (
        *(getattr(operation, name) for name in MAX_LENGTHS),
        operation.account_type,
        json.dumps(fields, sort_keys=True),
    )
    if existing is None:
        number = "(select coalesce(max(id), 0) + 1 from account)"
        db.execute(f"insert into account ({_ACCOUNT_COLUMNS}, id) values (?, ?, ?, ?, ?, ?, ?, {number})", columns)  # noqa: S608
        return applied("created")
    if columns == tuple(existing[name] for name in _ACCOUNT_COLUMNS.split(", ")):
        return applied("unchanged")
    assignments = ", ".join(f"{name} = ?" for name in _ACCOUNT_COLUMNS.split(", "))
    db.execute(f"update account set {assignments} where idnumber = ?", (*columns, operation.idnumber))  # noqa: S608
    return applied("updated")


def _require_unique(db: sqlite3.Connection, operation: _Account) -> None:
    """Raise RejectedError if another account has the same username or (ignoring case) e-mail address."""
    others = "select 1 from account where idnumber <> ? and "
    if db.execute(f"{others} username = ?", (operation.idnumber, operation.username)).fetchone():
        raise RejectedError("username-taken", "Another account has this username")
    if db.execute(f"{others} lower(email) = lower(?)", (operation.idnumber, operation.email)).fetchone():
        raise RejectedError("email-taken", "Another account has this e-mail address")


def _set_suspended(db: sqlite3.Connection, operation: BaseOperation, *, suspended: bool) -> SandboxResult:
    account = require_account(db, operation)
    if bool(account["suspended"]) == suspended:
        return applied("unchanged")
    db.execute("update account set suspended = ? where idnumber = ?", (suspended, operation.idnumber))
    return applied("suspended" if suspended else "reactivated")


def _adopt(db: sqlite3.Connection, operation: Adopt) -> SandboxResult:
    require_values(operation, "idnumber")
    row = db.execute("select idnumber from account where id = ?", (operation.account,)).fetchone()
    if row is None:
        raise RejectedError("unknown-account", "There is no account with this ID")
    old_idnumber = row["idnumber"]
    if operation.idnumber == old_idnumber:
        return applied("unchanged")
    if db.execute("select 1 from account where idnumber = ?", (operation.idnumber,)).fetchone():
        raise RejectedError("idnumber-taken", "Another account has this idnumber")
    for table in ("account", "held", "history", "evidence", "completion"):
        db.execute(f"update {table} set idnumber = ? where idnumber = ?", (operation.idnumber, old_idnumber))  # noqa: S608
    db.execute("update job set account = ? where account = ?", (operation.idnumber, old_idnumber))
    db.execute("update job set manager = ? where manager = ?", (operation.idnumber, old_idnumber))
    return applied("adopted")


def _record_completion(db: sqlite3.Connection, operation: RecordCompletion) -> SandboxResult:
    require_account(db, operation)
    require_values(operation, "certification", "completed_on")
    if not db.execute("select 1 from certification where idnumber = ?", (operation.certification,)).fetchone():
        raise RejectedError("unknown-certification", "There is no certification with this idnumber")
    completed = require_day("completed_on", operation.completed_on)
    expires = require_day("expires_on", operation.expires_on) if operation.expires_on is not None else None
    current = db.execute(
        "select completed_on from held where idnumber = ? and certification = ?",
        (operation.idnumber, operation.certification),
    ).fetchone()
    if current is None or completed > current["completed_on"]:
        certify(db, operation.idnumber, operation.certification, completed, expires)
        return applied("certified")
    if completed == current["completed_on"]:
        return applied("unchanged")
    db.execute(
        "insert or replace into history values (?, ?, ?, ?)",
        (operation.idnumber, operation.certification, completed, expires),
    )
    return applied("history")


def certify(
    db: sqlite3.Connection, idnumber: str, certification: str, completed_on: str, expires_on: str | None
) -> None:
    """Record a completion as current, moving the previous one to the history."""
    key = (idnumber, certification)
    db.execute(
        "insert or replace into history select idnumber, certification, completed_on, expires_on from held "
        "where idnumber = ? and certification = ?",
        key,
    )
    db.execute("insert or replace into held values (?, ?, ?, ?)", (*key, completed_on, expires_on))


def _add_evidence(db: sqlite3.Connection, operation: AddEvidence) -> SandboxResult:
    require_account(db, operation)
    require_values(operation, "reference", "completed_on")
    if not operation.name.strip():
        raise RejectedError("value-missing", "name must not be blank")
    completed = require_day("completed_on", operation.completed_on)
    expires = require_day("expires_on", operation.expires_on) if operation.expires_on is not None else None
    row = (operation.idnumber, operation.reference, operation.name, completed, expires)
    existing = db.execute(
        "select * from evidence where idnumber = ? and reference = ?", (operation.idnumber, operation.reference)
    ).fetchone()
    if existing is not None and tuple(existing) == row:
        return applied("unchanged")
    db.execute("insert or replace into evidence values (?, ?, ?, ?, ?)", row)
    return applied("recorded" if existing is None else "updated")


def _withdraw_completion(db: sqlite3.Connection, operation: WithdrawCompletion) -> SandboxResult:
    require_account(db, operation)
    key = (operation.idnumber, operation.certification)
    condition = "where idnumber = ? and certification = ?"
    deleted = sum(
        db.execute(f"delete from {table} {condition} and completed_on = ?", (*key, operation.completed_on)).rowcount  # noqa: S608
        for table in ("held", "history")
    )
    if not db.execute(f"select 1 from held {condition}", key).fetchone():  # noqa: S608
        db.execute(f"insert into held select * from history {condition} order by completed_on desc limit 1", key)  # noqa: S608
        db.execute(
            f"delete from history {condition} and completed_on = (select completed_on from held {condition})",  # noqa: S608
            (*key, *key),
        )
    return applied("withdrawn" if deleted else "unchanged")


def _withdraw_evidence(db: sqlite3.Connection, operation: WithdrawEvidence) -> SandboxResult:
    require_account(db, operation)
    deleted = db.execute(
        "delete from evidence where idnumber = ? and reference = ?", (operation.idnumber, operation.reference)
    ).rowcount
    return applied("withdrawn" if deleted else "unchanged")
