"""Job assignments, organisations and positions of the simulated LMS.

As in Totara, an organisation, a position, a manager and the manager's job must exist before a job can refer to them,
and a parent before its child organisation. Nobody can be their own manager. Job idnumbers are unique on the site.
"""

import sqlite3
from typing import Final, Literal

from sandbox.lms.validation import (
    BaseOperation,
    RejectedError,
    SandboxResult,
    Text,
    applied,
    require_account,
    require_values,
)

SCHEMA: Final = """
create table if not exists job (idnumber text primary key, account text not null, full_name text not null,
    start text not null, ends text not null, organisation text not null, position text not null,
    manager text not null, manager_job text not null) without rowid;
create table if not exists hierarchy (kind text not null, idnumber text not null, full_name text not null,
    parent text not null, primary key (kind, idnumber)) without rowid;
"""


class PutJob(BaseOperation):
    """Create or update a job assignment.

    ``idnumber`` identifies the account and ``job`` identifies the assignment.
    """

    operation: Literal["put_job"]
    job: Text = ""
    full_name: Text = ""
    start: Text = ""
    end: Text = ""
    organisation: Text = ""
    position: Text = ""
    manager: Text = ""
    manager_job: Text = ""
    unknown: tuple[Literal["full_name", "start", "organisation", "position", "manager", "manager_job"], ...] = ()
    """The values that an existing job keeps."""


class RemoveJob(BaseOperation):
    """Remove a job assignment. Succeeds if it does not exist."""

    operation: Literal["remove_job"]
    job: Text = ""


class PutHierarchy(BaseOperation):
    """Create or update the organisation or position identified by ``idnumber``."""

    operation: Literal["put_hierarchy"]
    kind: Literal["organisation", "position"]
    full_name: Text = ""
    parent: Text = ""


def apply_job_operation(db: sqlite3.Connection, operation: PutJob | RemoveJob | PutHierarchy) -> SandboxResult:
    """Apply one operation. Raises RejectedError."""
    match operation:
        case PutJob():
            return _put_job(db, operation)
        case RemoveJob():
            require_values(operation, "job")
            deleted = db.execute(
                "delete from job where idnumber = ? and account = ?", (operation.job, operation.idnumber)
            )
            return applied("removed" if deleted.rowcount else "unchanged")
        case PutHierarchy():
            return _put_hierarchy(db, operation)


def _put_job(db: sqlite3.Connection, operation: PutJob) -> SandboxResult:
    require_account(db, operation)
    require_values(operation, "job", "full_name")
    _require_item(db, "organisation", operation.organisation)
    _require_item(db, "position", operation.position)
    _require_manager(db, operation)
    if operation.start and operation.end and operation.start > operation.end:
        raise RejectedError("start-after-end", "A job cannot end before it starts")
    existing = db.execute("select * from job where idnumber = ?", (operation.job,)).fetchone()
    if existing is not None and existing["account"] != operation.idnumber:
        raise RejectedError("job-of-another", "A job with this idnumber belongs to another account")
    if existing is not None:
        operation = operation.model_copy(update={name: existing[name] for name in operation.unknown})
    row = (
        operation.job,
        operation.idnumber,
        operation.full_name,
        operation.start,
        operation.end,
        operation.organisation,
        operation.position,
        operation.manager,
        operation.manager_job,
    )
    if existing is not None and tuple(existing) == row:
        return applied("unchanged")
    db.execute("insert or replace into job values (?, ?, ?, ?, ?, ?, ?, ?, ?)", row)
    return applied("created" if existing is None else "updated")


def _require_manager(db: sqlite3.Connection, operation: PutJob) -> None:
    if not operation.manager and not operation.manager_job:
        return
    if operation.manager == operation.idnumber:
        raise RejectedError("own-manager", "A person cannot be their own manager")
    query = "select 1 from job where idnumber = ? and account = ?"
    if not db.execute(query, (operation.manager_job, operation.manager)).fetchone():
        raise RejectedError("unknown-manager", "The manager's job does not exist")


def _require_item(db: sqlite3.Connection, kind: str, idnumber: str) -> None:
    query = "select 1 from hierarchy where kind = ? and idnumber = ?"
    if idnumber and not db.execute(query, (kind, idnumber)).fetchone():
        raise RejectedError(f"unknown-{kind}", f"There is no {kind} with this idnumber")


def _put_hierarchy(db: sqlite3.Connection, operation: PutHierarchy) -> SandboxResult:
    require_values(operation, "idnumber", "full_name")
    _require_item(db, operation.kind, operation.parent)
    row = (operation.kind, operation.idnumber, operation.full_name, operation.parent)
    existing = db.execute(
        "select * from hierarchy where kind = ? and idnumber = ?", (operation.kind, operation.idnumber)
    ).fetchone()
    if existing is not None and tuple(existing) == row:
        return applied("unchanged")
    db.execute("insert or replace into hierarchy values (?, ?, ?, ?)", row)
    return applied("created" if existing is None else "updated")
