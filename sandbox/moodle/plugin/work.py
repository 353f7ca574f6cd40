"""Takes a user's work on a course's criteria out into an archive, and puts it back."""

import json
import sqlite3
from collections.abc import Sequence
from typing import Final

from sandbox.moodle.courses import FORUM, SIGN_OFF, load_criteria
from sandbox.moodle.plugin.criteria import ASSESSED
from sandbox.moodle.plugin.ledger import CURRENT, HISTORY, RESET, Ledger, Record
from shared.common.json_types import Json

WAITING, APPROVED, DONE, KEPT = "waiting", "approved", "done", "kept"

_ACTIVITY_TABLES: Final = ("attempt", "mark", "activity")


def reset_course(ledger: Ledger, record: Record) -> None:
    """Archive the work that earned a record. A quiz that was passed again lately stays, as completed then."""
    context, key = ledger.context, (ledger.user, ledger.course.id)
    recent = {
        criterion.name: result.time
        for criterion in ledger.criteria.members
        for result in sorted(criterion.results)
        if record.is_present
        and criterion.name != SIGN_OFF
        and result.basis in ASSESSED
        and ledger.is_recent_pass(record, result.time)
        and ledger.records.get(context.calendar.to_day(result.time), record).is_present
    }
    names = list(load_criteria(context.db, ledger.course.id))
    parts = [
        (table, name)
        for table in _ACTIVITY_TABLES
        for name in names
        if table == "activity" or name not in (*recent, FORUM)
    ]
    content = _read_rows(ledger, [*parts, ("criterion", ""), ("completion", "")])
    _replace_rows(ledger, content, {})
    context.db.executemany("insert into activity values (?, ?, ?, ?)", [(*key[::-1], *item) for item in recent.items()])
    context.db.execute("delete from plugin_reset where user = ? and course = ? and state <> 'done'", key)
    add_reset(ledger, record.completed, DONE, content)
    ledger.shown = 0
    for other in ledger.present.values():
        other.state = RESET if other.origin != "bridge" else HISTORY if other.state == CURRENT else other.state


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
    if by_hand:
        add_reset(ledger, reset["completed"], KEPT)
    return True


def _read_rows(ledger: Ledger, parts: Sequence[Sequence[str]]) -> Json:
    """Return the rows of each table and activity, under ``table:name``. An empty name means the whole course."""
    return {
        f"{table}:{name}": [dict(row) for row in _run_statement(ledger, "select *", table, name)]
        for table, name in parts
    }


def _replace_rows(ledger: Ledger, old: Json, new: Json) -> None:
    for part in old:
        _run_statement(ledger, "delete", *part.split(":"))
    for part, rows in new.items():
        for row in rows:
            values = ", ".join(f":{column}" for column in row)
            ledger.context.db.execute(f"insert into {part.split(':')[0]} values ({values})", row)  # noqa: S608


def _run_statement(ledger: Ledger, verb: str, table: str, name: str) -> sqlite3.Cursor:
    query = f"{verb} from {table} where user = :user and course = :course{' and name = :name' if name else ''}"
    return ledger.context.db.execute(query, {"user": ledger.user, "course": ledger.course.id, "name": name})
