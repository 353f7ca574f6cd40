"""Gives a renewed learner's certificate the renewal's date and a new code, and archives the old issue."""

import json

from sandbox.moodle.courses import NEW_CODE
from sandbox.moodle.plugin import work
from sandbox.moodle.plugin.criteria import UNKNOWN
from sandbox.moodle.plugin.ledger import Ledger, Record


def update_certificate(ledger: Ledger) -> None:
    """Bring a user's certificate in line with their ledger."""
    if len(ledger.present) < len(ledger.records):
        _undo_removed(ledger)
    record = ledger.current
    if record and _is_renewal(ledger, record) and ledger.context.is_managed(ledger.user):
        _reissue(ledger, record)


def _is_renewal(ledger: Ledger, record: Record) -> bool:
    return (
        record.origin != "bridge"
        and record.basis != UNKNOWN
        and record.completed >= ledger.context.installed
        and any(other.completed < record.completed for other in ledger.present.values())
    )


def _reissue(ledger: Ledger, record: Record) -> None:
    db, key = ledger.context.db, (ledger.course.id, ledger.user)
    issue = db.execute("select * from certificate where course = ? and user = ?", key).fetchone()
    if issue and issue["issued"] < ledger.context.add_period(record.completed):
        work.add_reset(ledger, record.completed, work.REISSUED, {"certificate:": [dict(issue)]})
        db.execute(f"replace into certificate values (?, ?, {NEW_CODE}, ?)", (*key, record.completed))  # noqa: S608


def _undo_removed(ledger: Ledger) -> None:
    db = ledger.context.db
    query = "select * from plugin_reset where course = ? and user = ? and state = ? order by id desc"
    for archive in db.execute(query, (ledger.course.id, ledger.user, work.REISSUED)).fetchall():
        if ledger.context.calendar.to_day(archive["completed"]) in ledger.present:
            continue
        (issue,) = json.loads(archive["content"])["certificate:"]
        cursor = db.execute(
            "update certificate set code = ?, issued = ? where course = ? and user = ? and issued = ?",
            (issue["code"], issue["issued"], ledger.course.id, ledger.user, archive["completed"]),
        )
        if cursor.rowcount:
            db.execute("delete from plugin_reset where id = ?", (archive["id"],))
