"""Takes a user's work on a course's criteria out into an archive, and puts it back."""

import json
import sqlite3
from collections.abc import Sequence
from typing import Final

from sandbox.moodle import mail
from sandbox.moodle.courses import FORUM, SIGN_OFF, WORKBOOK, load_criteria
from sandbox.moodle.plugin.criteria import ASSESSED
from sandbox.moodle.plugin.due_courses import can_be_due
from sandbox.moodle.plugin.ledger import CURRENT, HISTORY, RESET, Ledger, Record
from shared.common.json_types import Json

WAITING, APPROVED, DONE, KEPT = "waiting", "approved", "done", "kept"
REISSUED: Final = "reissued"
"""It is no reset, but holds a certificate that its record's has replaced."""

MESSAGE_ENABLED: Final = "reset-message"


def reset_course(ledger: Ledger, record: Record) -> None:
    """Archive the work that earned a record, and its completion."""
    content = _take_work(ledger, record, [("criterion", ""), ("completion", "")])
    query = "delete from plugin_reset where user = ? and course = ? and state in (?, ?, ?)"
    ledger.context.db.execute(query, (ledger.user, ledger.course.id, WAITING, APPROVED, KEPT))
    add_reset(ledger, record.completed, DONE, content)
    _notify_learner(ledger, record)
    ledger.shown = 0
    for other in ledger.present.values():
        if other.origin != "bridge":
            other.state = RESET
            other.cleared = other.cleared or ledger.context.caller.now
        elif other.state == CURRENT:
            other.state = HISTORY


def start_renewal(ledger: Ledger, record: Record) -> None:
    """Archive the work that earned a record at the learner's request. The course stays as complete as it was."""
    add_reset(ledger, 0, DONE, _take_work(ledger, record, [("criterion", "")]))
    record.cleared = record.cleared or ledger.context.caller.now
    ledger.save()


def _take_work(ledger: Ledger, record: Record, parts: list[Sequence[str]]) -> Json:
    """Take out some parts and the work on the criteria, and return the rows. Recent passes and open attempts stay."""
    db = ledger.context.db
    recent = {
        criterion.name: result.time
        for criterion in ledger.criteria.members
        for result in sorted(criterion.results)
        if criterion.name != SIGN_OFF and result.basis in ASSESSED and _is_recent(ledger, record, result.time)
    }
    for name in load_criteria(db, ledger.course.id):
        parts.append(("activity", name))
        if name != FORUM:
            parts += _list_old_parts(ledger, record, name, recent.get(name, 0))
    content = _read_rows(ledger, parts)
    _replace_rows(ledger, content, {})
    rows = [(ledger.course.id, ledger.user, name, time) for name, time in recent.items()]
    db.executemany("insert into activity values (?, ?, ?, ?)", rows)
    return content


def add_reset(ledger: Ledger, completed: int, state: str, content: Json | None = None) -> None:
    """Add a reset. ``completed`` is 0 for work that completed nothing."""
    row = (ledger.user, ledger.course.id, completed, state, ledger.context.caller.now, json.dumps(content or {}))
    ledger.context.db.execute(
        "insert into plugin_reset select null, ?, ?, ?, ?, ?, ?, criteria from course where id = ?2", row
    )


def undo_latest_reset(ledger: Ledger, *, by_hand: bool = False) -> bool:
    """Put work back unless the course is complete or has changed. Newer work is archived in its place."""
    db, to_day, own = ledger.context.db, ledger.context.calendar.to_day, ledger.own
    query = "select * from plugin_reset where user = ? and course = ? and state = 'done' order by id desc"
    reset = db.execute(query, (ledger.user, ledger.course.id)).fetchone()
    if not reset or ledger.shown or json.loads(reset["criteria"]) != load_criteria(db, ledger.course.id):
        return False
    content = json.loads(reset["content"])
    newer = _read_rows(ledger, [part.split(":") for part in content])
    has_progress = any(
        row.get("done", reset["created"] + 1) > reset["created"]
        for part, rows in newer.items()
        for row in rows
        if part != "completion:"
    )
    is_its_record = own and reset["completed"] and to_day(reset["completed"]) in (to_day(own.completed), own.replaces)
    if not (by_hand or is_its_record):
        return False
    if has_progress:
        add_reset(ledger, 0, DONE, newer)
    _replace_rows(ledger, newer, content)
    db.execute("delete from plugin_reset where id = ?", (reset["id"],))
    if own:
        own.cleared = 0
        ledger.save()
    if by_hand:
        add_reset(ledger, reset["completed"], KEPT)
    return True


def _is_recent(ledger: Ledger, record: Record, time: int) -> bool:
    of_that_day = ledger.records.get(ledger.context.calendar.to_day(time), record)
    return record.is_present and of_that_day.is_present and ledger.is_recent_pass(record, time)


def _list_old_parts(ledger: Ledger, record: Record, name: str, passed: int) -> list[Sequence[str]]:
    """Return what a reset takes of an activity's attempts and mark. ``passed`` is the time of a recent pass, or 0."""
    rows = _run_statement(ledger, "select finished, id in open_attempt", "attempt", name)
    times = [time for time, is_open in rows if is_open or time == passed or name == WORKBOOK]
    kept = [time for time in times if _is_recent(ledger, record, time)]
    attempts = ("attempt", name, str(min(kept))) if kept else ("attempt", name)
    return [attempts] if passed else [attempts, ("mark", name)]


def _notify_learner(ledger: Ledger, record: Record) -> None:
    db, key = ledger.context.db, (ledger.user, ledger.course.id, record.completed)
    is_enabled = db.execute("select 1 from meta where name = ?", (MESSAGE_ENABLED,)).fetchone()
    if not (is_enabled and record.is_present and can_be_due(ledger)):
        return
    was_sent = db.execute("select 1 where (?, ?, ?) in plugin_notified", key).fetchone()
    if not was_sent and mail.send(db, ledger.user, mail.COURSE_RESET.format(course=ledger.course.name)):
        db.execute("insert into plugin_notified values (?, ?, ?)", key)


def _read_rows(ledger: Ledger, parts: Sequence[Sequence[str]]) -> Json:
    """Return the rows of each table and activity, under ``table:name``. An empty name means the whole course.

    ``attempt:name:time`` has only the attempts before that time.
    """
    return {":".join(part): [dict(row) for row in _run_statement(ledger, "select *", *part)] for part in parts}


def _replace_rows(ledger: Ledger, old: Json, new: Json) -> None:
    for part in old:
        _run_statement(ledger, "delete", *part.split(":"))
    for part, rows in new.items():
        for row in rows:
            values = ", ".join(f":{column}" for column in row)
            ledger.context.db.execute(f"insert into {part.split(':')[0]} values ({values})", row)  # noqa: S608


def _run_statement(ledger: Ledger, verb: str, table: str, name: str, before: str = "") -> sqlite3.Cursor:
    query = f"{verb} from {table} where user = :user and course = :course{' and name = :name' if name else ''}"
    if before:
        query += f" and finished < {int(before)}"
    return ledger.context.db.execute(query, {"user": ledger.user, "course": ledger.course.id, "name": name})
