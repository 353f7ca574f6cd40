"""Keeps the rating of a course's competency proficient for as long as the user's transferred training is valid.

The driver ``moodle-rest`` writes ratings too, with a note in JSON. A person's later rating is never taken away.
"""

import json
import sqlite3
from datetime import date
from typing import Final

from sandbox.moodle.plugin.context import Context
from sandbox.moodle.plugin.ledger import Ledger, Record
from sandbox.moodle.ratings import find_competency
from shared.common.json_types import Json

_URL: Final = "/local/esrbridge/index.php"
_WITHDRAWN_NOTE: Final = "The training was withdrawn."


def update_rating(ledger: Ledger) -> None:
    """Rate the user as their ledger says, if the bridge has ever written to it or rated them."""
    context, leading = ledger.context, ledger.leading
    has_copies = any(record.origin == "bridge" for record in ledger.records.values())
    if not (competency := _get_competency(ledger, creates=has_copies)):
        return
    last = next(iter(_load_ratings(context, ledger.user, competency)), None)
    is_ours = last is not None and bool(last["url"] == _URL or _parse_note(last))
    may_change = last is not None and is_ours and not _is_valid_note(context, last)
    note = _describe(ledger, leading) if leading else _WITHDRAWN_NOTE
    if leading and not ledger.has_expired(leading):
        is_new = not last or (last["note"] != note if is_ours else last["created"] < leading.noticed / 1e6 - 1)
        if is_new and (has_copies or may_change):
            _rate(context, ledger.user, competency, note, is_proficient=True)
    elif last and may_change and last["current_grade"] in list_proficient_grades(competency):
        _rate(context, ledger.user, competency, note, is_proficient=False)


def lapse_notes(context: Context) -> None:
    """Let the ratings of the driver ``moodle-rest`` lapse when their notes have expired."""
    rows = context.db.execute(
        "select r.user, r.grade, c.idnumber, e.note from rating r join competency c on c.id = r.competency "
        "join evidence e on e.id = (select max(id) from evidence where rating = r.id) "
        "join user u on u.id = r.user and not u.deleted where c.framework = ? and e.note like '{%'",
        (context.framework,),
    )
    for row in rows.fetchall():
        note, competency = _parse_note(row), find_competency(context.db, context.framework, row["idnumber"])
        # One competency holds all evidence, so the expiry of the last item says nothing about it.
        has_expired = note and not note.get("reference") and not _is_valid_note(context, row)
        if competency and has_expired and row["grade"] in list_proficient_grades(competency):
            _rate(context, row["user"], competency, f"Expired on {_display(note['expires'])}.", is_proficient=False)


def delete_notes(ledger: Ledger, day: str) -> None:
    """Delete the ratings that the driver ``moodle-rest`` gave for a day, so that it would give them again."""
    if not (competency := _get_competency(ledger, creates=False)):
        return
    ratings = _load_ratings(ledger.context, ledger.user, competency)
    wrong = [(rating["id"],) for rating in ratings if _parse_note(rating).get("completed") == day]
    ledger.context.db.executemany("delete from evidence where id = ?", wrong)
    if wrong and wrong[0] == (ratings[0]["id"],):
        _rate(ledger.context, ledger.user, competency, _WITHDRAWN_NOTE, is_proficient=False)
        update_rating(ledger)


def list_proficient_grades(competency: sqlite3.Row) -> list[int]:
    """Return the proficient grades of a competency from ``find_competency``."""
    config = json.loads(competency["own_config"] or competency["config"])
    return [grade["id"] for grade in config[1:] if grade["proficient"]]


def _get_competency(ledger: Ledger, *, creates: bool) -> sqlite3.Row | None:
    db, key = ledger.context.db, (ledger.context.framework, ledger.course.idnumber)
    competency = find_competency(db, *key) or _find_earlier(ledger)
    if not competency and creates and ledger.context.framework:
        db.execute("insert into competency (framework, idnumber) values (?, ?)", key)
        competency = find_competency(db, *key)
    if competency:
        db.execute(
            "insert into plugin_competency values (?1, ?2) "
            "on conflict do update set idnumber = ?2 where idnumber <> ?2",
            (ledger.course.id, competency["idnumber"]),
        )
    return competency


def _find_earlier(ledger: Ledger) -> sqlite3.Row | None:
    """Return the competency from before the course's idnumber was edited, unless another course has that number."""
    context = ledger.context
    row = context.db.execute("select idnumber from plugin_competency where course = ?", (ledger.course.id,)).fetchone()
    if not row or row["idnumber"] in context.courses_by_idnumber:
        return None
    return find_competency(context.db, context.framework, row["idnumber"])


def _load_ratings(context: Context, user: int, competency: sqlite3.Row) -> list[sqlite3.Row]:
    return context.db.execute(
        "select e.*, r.grade as current_grade from evidence e join rating r on r.id = e.rating "
        "where user = ? and competency = ? order by e.id desc",
        (user, competency["id"]),
    ).fetchall()


def _rate(context: Context, user: int, competency: sqlite3.Row, note: str, *, is_proficient: bool) -> None:
    proficient, grades = list_proficient_grades(competency), range(1, len(json.loads(competency["items"])) + 1)
    grade = max(proficient) if is_proficient else min(set(grades) - set(proficient), default=0)
    (rating,) = context.db.execute(
        "insert into rating (user, competency, grade, modified) values (?, ?, ?, ?) "
        "on conflict do update set grade = excluded.grade, modified = excluded.modified returning id",
        (user, competency["id"], grade, context.caller.now),
    ).fetchone()
    context.db.execute(
        "insert into evidence (rating, grade, note, created, actor, url) values (?, ?, ?, ?, 0, ?)",
        (rating, grade, note, context.caller.now, _URL),
    )


def _describe(ledger: Ledger, record: Record) -> str:
    to_day = ledger.context.calendar.to_day
    origin = ", and transferred from ESR" if record.origin == "bridge" else ""
    text = f"Completed on {_display(to_day(record.completed))}{origin}."
    expiry = "Expired on" if ledger.has_expired(record) else "Valid until"
    return f"{text} {expiry} {_display(to_day(record.expires))}." if record.expires else text


def _display(day: str) -> str:
    return f"{date.fromisoformat(day):%d %B %Y}".removeprefix("0")


def _is_valid_note(context: Context, rating: sqlite3.Row) -> bool:
    note, today = _parse_note(rating), context.calendar.to_day(context.caller.now)
    return bool(note) and (note.get("expires") or today) >= today


def _parse_note(rating: sqlite3.Row) -> Json:
    """Return the note of a rating that the driver ``moodle-rest`` gave; empty for any other."""
    try:
        note = json.loads(rating["note"])
    except ValueError:
        return {}
    return note if isinstance(note, dict) and note.get("source") == "ESR" else {}
