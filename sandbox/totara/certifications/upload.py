"""The completion upload task, which processes the stored rows as observed on a 17.3 site.

All rows of a file are planned first and written together: certification records, then programme records and history. If
the history would get a duplicate row, the write aborts midway and the retry continues from that state, losing other
users' completions that were to be archived. This Totara bug is reproduced on purpose.
"""

import sqlite3
from collections import defaultdict
from dataclasses import dataclass, field
from typing import Any, Final

from sandbox.totara import state
from sandbox.totara.certifications import state as certs
from sandbox.totara.certifications import upload_file as files
from sandbox.totara.certifications.rules import UnusableSettingsError, calculate_renewal
from sandbox.totara.certifications.state import CertificationRecord
from sandbox.totara.certifications.upload_file import UploadSettings

#: Delay before a failed task is retried.
RETRY_SECONDS: Final = 60

Key = tuple[int, int]


@dataclass(slots=True)
class ImportRow:
    """A stored upload row and the results of its lookups."""

    stored: sqlite3.Row
    userid: int = 0
    certifid: int = 0
    completed: int = 0
    due: int = 0
    errors: str = ""

    @property
    def key(self) -> Key:
        """Person and certification."""
        return (self.userid, self.certifid)

    @property
    def matched(self) -> bool:
        """Whether the row matches a known user and certification without errors."""
        return bool(self.certifid) and not self.errors


@dataclass(slots=True)
class WritePlan:
    """The changes that a task will write."""

    records: dict[Key, CertificationRecord] = field(default_factory=dict)
    history: list[dict[str, Any]] = field(default_factory=list)

    @property
    def has_duplicate_history(self) -> bool:
        """Whether the plan contains duplicate history rows."""
        keys = [(row["userid"], row["certifid"], row["completed"], row["expires"]) for row in self.history]
        return len(set(keys)) < len(keys)


def run(db: sqlite3.Connection, timecreated: int, settings: UploadSettings, zone: str, now: int) -> bool:
    """Process the rows stored at ``timecreated``. Return False if the task aborted and must be retried."""
    stored = db.execute(
        "select * from cert_import where timecreated = ? and processed = 0 order by id", (timecreated,)
    ).fetchall()
    rows = [ImportRow(stored_row, errors=stored_row["importerrormsg"]) for stored_row in stored]
    _check(db, rows, settings)
    certified = [row for row in rows if row.matched]
    for row in certified:
        certs.assign(db, *row.key, timecreated)
    try:
        plan = _plan(db, certified, settings, zone, timecreated)
    except UnusableSettingsError:
        _finish(db, rows, dict.fromkeys((row.stored["id"] for row in rows), "errorunknown;"), now)
        _alert(db, now, "failed to complete successfully")
        return True
    for (userid, certifid), record in plan.records.items():
        certs.put_certification(db, userid, certifid, record, timecreated)
    if plan.has_duplicate_history:
        certs.record_event(db, now, "log", text="Task left transaction open")
        return False
    _write(db, plan, timecreated)
    _create_evidence(db, rows, timecreated)
    _finish(db, rows, {row.stored["id"]: row.errors for row in rows}, now)
    _alert(db, now, "completed with errors" if any(row.errors for row in rows) else "successfully completed")
    return True


def _check(db: sqlite3.Connection, rows: list[ImportRow], settings: UploadSettings) -> None:
    conflicting = files.find_conflicting_idnumbers([dict(row.stored) for row in rows])
    seen: set[tuple[int, int, int]] = set()
    for row in rows:
        if row.errors:
            continue
        _check_person(db, row)
        _check_dates(row, settings)
        _check_certification(db, row, conflicting, settings)
        if row.matched:
            identity = (*row.key, row.completed)
            row.errors = "errorskippedduplicate;" if identity in seen else ""
            seen.add(identity)


def _check_person(db: sqlite3.Connection, row: ImportRow) -> None:
    username = row.stored["username"]
    matches = state.find(db, "user", username=username, deleted=0)
    if not username:
        row.errors += "blankusername;"
    elif not matches:
        row.errors += "usernamenotfound;"
    else:
        row.userid = matches[0]["id"]


def _check_dates(row: ImportRow, settings: UploadSettings) -> None:
    text = row.stored["completiondate"]
    day = files.parse_date(text, settings.date_format)
    if day:
        row.completed = files.midnight(day, settings.uploader_zone)
    else:
        row.errors += "invalidcompletiondate;" if text else "blankcompletiondate;"
    due = files.parse_date_with_rollover(row.stored["duedate"], settings.date_format)
    row.due = files.midnight(due, settings.task_zone) if due else 0


def _check_certification(
    db: sqlite3.Connection, row: ImportRow, conflicting: set[str], settings: UploadSettings
) -> None:
    shortname = row.stored["certificationshortname"].strip()
    idnumber = row.stored["certificationidnumber"].strip()
    if idnumber in conflicting:
        row.errors += "duplicateidnumber;"
        return
    filters = {name: text for name, text in (("shortname", shortname), ("idnumber", idnumber)) if text}
    if not filters:
        row.errors += "certificationblankrefs;"
    matches = state.find(db, "certif", **filters) if filters else []
    if matches:
        row.certifid = matches[0]["id"]
    elif not settings.create_evidence:
        row.errors += "nomatchingcertification;"


def _plan(db: sqlite3.Connection, rows: list[ImportRow], settings: UploadSettings, zone: str, now: int) -> WritePlan:
    """Plan the writes for each user and certification, sending all but the newest completion to history."""
    plan = WritePlan()
    grouped: dict[Key, list[ImportRow]] = defaultdict(list)
    for row in rows:
        grouped[row.key].append(row)
    for (userid, certifid), group in grouped.items():
        newest, *others = sorted(group, key=lambda row: row.completed, reverse=True)
        current = certs.get_record(db, userid, certifid)
        terms = certs.get_terms(db, certifid, zone)
        if _certifies(current, settings.action, newest.completed):
            if current.completed and (current.state == certs.CERTIFIED or not current.is_consistent):
                plan.history.append(certs.history_row(userid, certifid, current, now))
            expires, opens = calculate_renewal(
                terms, newest.completed, current.baseline if current.is_consistent else 0, newest.due
            )
            new = CertificationRecord(certs.CERTIFIED, newest.completed, opens, expires, expires, expires)
            plan.records[userid, certifid] = new
        else:
            others = group
        for row in others:
            expires, opens = calculate_renewal(terms, row.completed, 0, row.due)
            old = CertificationRecord(certs.CERTIFIED, row.completed, opens, expires, expires)
            plan.history.append(certs.history_row(userid, certifid, old, now))
    return plan


def _certifies(current: CertificationRecord, action: int, completed: int) -> bool:
    if action == 0:
        return False
    if not current.has_dates or not current.is_consistent:
        return True
    return action == 1 and completed > current.completed


def _write(db: sqlite3.Connection, plan: WritePlan, now: int) -> None:
    for row in plan.history:
        certs.delete_history(db, row)
    for row in plan.history:
        state.insert(db, "certif_history", row)
    for (userid, certifid), record in plan.records.items():
        certs.put_programme(db, userid, certifid, record, now)
        certs.record_event(db, now, "log", userid, certifid, "User certified during import")


def _create_evidence(db: sqlite3.Connection, rows: list[ImportRow], now: int) -> None:
    """Create an evidence item for each row with no certification, in reverse order.

    Repeated rows are not deduplicated.
    """
    for row in reversed(rows):
        if row.certifid or row.errors:
            continue
        shortname, idnumber = row.stored["certificationshortname"].strip(), row.stored["certificationidnumber"].strip()
        name = f"Completed certification : {shortname}" if shortname else f"Completed certification ID : {idnumber}"
        values = {"userid": row.userid, "name": name, "imported": 1, "timecreated": now, "shortname": shortname}
        values |= {"idnumber": idnumber, "completiondate": row.completed, "duedate": row.due}
        item = state.insert(db, "cert_evidence", values | {"importid": row.stored["id"]})
        state.update(db, "cert_import", row.stored["id"], {"evidenceid": item})


def _finish(db: sqlite3.Connection, rows: list[ImportRow], errors: dict[int, str], now: int) -> None:
    for row in rows:
        text = errors[row.stored["id"]]
        done = {"importerrormsg": text, "importerror": int(bool(text)), "timeupdated": 0 if text else now}
        state.update(db, "cert_import", row.stored["id"], done | {"processed": 1})


def _alert(db: sqlite3.Connection, now: int, how: str) -> None:
    certs.record_event(db, now, "alert", text=f"Certification completion import {how}")
