"""Courses of the simulated Moodle and their completion, immediately or later by cron.

A course with only activities completes when the last one does. An activity done before enrolment, or a date criterion,
is recorded by one cron run and completes the course in the next. The completion time is then that of the latest
criterion, however long ago that was.
"""

import json
import sqlite3
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, Final

from sandbox import database
from sandbox.moodle import access, mail
from sandbox.moodle.access import Caller
from sandbox.moodle.errors import invalid_parameter, no_course_access, no_record, refused
from sandbox.moodle.params import Node, ScalarParam, StructParam
from shared.common.json_types import Json

FunctionHandler = Callable[[sqlite3.Connection, Caller, Json], Any]

SCHEMA: Final = """
create table if not exists course (
    id integer primary key autoincrement, idnumber text not null, shortname text not null, criteria text not null,
    aggregation integer not null, tracks_completion integer not null, has_manual_enrolment integer not null,
    created integer not null default 0, is_hidden integer not null default 0);
create table if not exists course_copy (course integer primary key, original integer not null);
create table if not exists enrolment (
    course integer not null, user integer not null, method text not null,
    created integer not null default 0, primary key (course, user, method));
create table if not exists unenrolment (
    course integer not null, user integer not null, time integer not null, primary key (user, course));
create index if not exists enrolment_user on enrolment (user);
create table if not exists visit (course integer not null, user integer not null, primary key (course, user));
create table if not exists activity (
    course integer not null, user integer not null, name text not null, done integer not null,
    primary key (course, user, name));
create table if not exists override (
    course integer not null, user integer not null, name text not null, done integer not null);
create table if not exists criterion (
    course integer not null, user integer not null, name text not null, done integer not null,
    primary key (course, user, name));
create table if not exists completion (
    id integer primary key autoincrement, course integer not null, user integer not null, completed integer,
    unique (user, course));
create index if not exists completion_course on completion (course);
create table if not exists attempt (
    id integer primary key autoincrement, course integer not null, user integer not null, name text not null,
    finished integer not null, is_pass integer not null);
create index if not exists attempt_user on attempt (user, course);
create table if not exists open_attempt (id integer primary key);
create table if not exists certificate (
    course integer not null, user integer not null, code text not null, issued integer not null,
    primary key (course, user));
create table if not exists mark (
    course integer not null, user integer not null, name text not null, grade real not null,
    primary key (course, user, name));
create table if not exists saving (
    course integer not null, user integer not null, name text not null, saved integer not null,
    primary key (course, user, name));
create table if not exists register (
    course integer not null, user integer not null, name text not null, day integer not null,
    has_attended integer not null, had_attended integer not null, primary key (course, user, name, day));
"""

# The first word of a criterion's name is its kind. There are also "scorm", "h5p", "lesson" and "practical".
WORKBOOK: Final = "workbook"
QUIZ: Final = "quiz"
CLASS: Final = "class"
SIGN_OFF: Final = "sign-off"
FORUM: Final = "forum"
"""Its posts raise no event here, as if they were imported, so the plugin cannot tell what the learner did."""
PAGE: Final = "page"
"""It is complete once viewed, whereas the learner ticks an "activity"."""

TICK: Final = "tick"
"""The learner ticks it, or a teacher does that for them."""

NEW_CODE: Final = "hex(randomblob(5))"
"""The SQL for a certificate's code."""

NO_USER: Final = 0
"""The user id of an enrolment method without participants."""


class Courses:
    """Administrator, learner and cron actions on courses. Times are epoch seconds, from ``clock``."""

    def __init__(self, state: Path, clock: Callable[[], float]) -> None:
        self._state = state
        self._clock = clock

    def add(
        self,
        idnumber: str,
        activities: int = 1,
        *,
        after: int = 0,
        quizzes: int = 0,
        named: Sequence[str] = (),
        any_of: bool = False,
        shortname: str = "",
        tracks_completion: bool = True,
        has_manual_enrolment: bool = True,
    ) -> int:
        """Add a course whose completion requires its activities, its quizzes and, if set, the date ``after``."""
        criteria: Json = {f"activity {number}": 0 for number in range(1, activities + 1)}
        criteria |= {f"{QUIZ} {number}": 0 for number in range(1, quizzes + 1)}
        criteria |= dict.fromkeys(named, 0)
        criteria |= {"date": after} if after else {}
        with database.transaction(self._state) as db:
            cursor = db.execute(
                "insert into course values (null, ?, ?, ?, ?, ?, ?, ?, 0)",
                (
                    idnumber,
                    shortname or idnumber,
                    json.dumps(criteria),
                    2 if any_of else 1,
                    tracks_completion,
                    has_manual_enrolment,
                    int(self._clock()),
                ),
            )
            return int(cursor.lastrowid or 0)

    def copy(self, course: int) -> int:
        """Copy a course without its users or its idnumber."""
        with database.transaction(self._state) as db:
            cursor = db.execute(
                "insert into course select null, '', shortname || ' copy', criteria, aggregation, tracks_completion, "
                "has_manual_enrolment, ?, is_hidden from course where id = ?",
                (int(self._clock()), course),
            )
            db.execute(
                "insert into course_copy select ?1, coalesce(max(original), ?2) from course_copy where course = ?2",
                (cursor.lastrowid, course),
            )
            return int(cursor.lastrowid or 0)

    def edit(self, course: int, **values: object) -> None:
        """Change columns of a course."""
        with database.transaction(self._state) as db:
            for name, value in values.items():
                db.execute(f"update course set {name} = ? where id = ?", (value, course))  # noqa: S608

    def add_question(self, course: int, quiz: str) -> None:
        """Change a quiz. Its value among the criteria counts the questions added."""
        with database.transaction(self._state) as db:
            criteria = load_criteria(db, course)
            criteria[quiz] += 1
            db.execute("update course set criteria = ? where id = ?", (json.dumps(criteria), course))

    def enrol(self, course: int, user: int = NO_USER, method: str = "manual", *, welcomes: bool = False) -> None:
        """Enrol a user, with or without a welcome message. Without a user, only the enrolment method is added."""
        with database.transaction(self._state) as db:
            cursor = db.execute(
                "insert or ignore into enrolment values (?, ?, ?, ?)", (course, user, method, int(self._clock()))
            )
            if welcomes and cursor.rowcount:
                mail.send(db, user, mail.WELCOME)

    def visit(self, course: int, user: int) -> None:
        """Open the course's page as a user."""
        with database.transaction(self._state) as db:
            db.execute("insert or ignore into visit values (?, ?)", (course, user))

    def unenrol(self, course: int, user: int) -> None:
        """Remove all of a user's enrolments. Completions are kept but hidden."""
        with database.transaction(self._state) as db:
            db.execute("delete from enrolment where course = ? and user = ?", (course, user))
            db.execute("replace into unenrolment values (?, ?, ?)", (course, user, int(self._clock())))

    def complete_activity(self, course: int, user: int, activity: int = 1, *, at: int = 0) -> None:
        """Complete an activity now, or ``at`` a time. It counts immediately for an enrolled user."""
        with database.transaction(self._state) as db:
            _complete_activity(db, course, user, f"activity {activity}", at or int(self._clock()))

    def tick(self, course: int, user: int, *, is_override: bool = False) -> None:
        """Tick an activity now, after unticking it if necessary."""
        row = (course, user, TICK, int(self._clock()))
        with database.transaction(self._state) as db:
            db.execute("delete from activity where course = ? and user = ? and name = ?", row[:3])
            if is_override:
                db.execute("insert into override values (?, ?, ?, ?)", row)
            _complete_activity(db, *row)

    def attempt(self, course: int, user: int, name: str, *, at: int = 0, is_pass: bool = True) -> None:
        """Finish an attempt at an activity, which need not be a criterion. A quiz keeps the best mark."""
        at = at or int(self._clock())
        with database.transaction(self._state) as db:
            db.execute("insert into attempt values (null, ?, ?, ?, ?, ?)", (course, user, name, at, is_pass))
            if name.startswith(QUIZ):
                query = (
                    "insert into mark values (?, ?, ?, ?) on conflict do update set grade = max(grade, excluded.grade)"
                )
                db.execute(query, (course, user, name, 10 * is_pass))
            if is_pass and name in load_criteria(db, course):
                _complete_activity(db, course, user, name, at)

    def begin_attempt(self, course: int, user: int, name: str) -> None:
        """Start an attempt, or hand in a workbook. While it is open, its time is that of its start."""
        with database.transaction(self._state) as db:
            row = (course, user, name, int(self._clock()))
            cursor = db.execute("insert into attempt values (null, ?, ?, ?, ?, 0)", row)
            db.execute("insert into open_attempt values (?)", (cursor.lastrowid,))

    def finish_attempt(self, course: int, user: int, name: str) -> int:
        """Pass the last attempt and return its number, or 0 if it is not open. A workbook is edited in place."""
        with database.transaction(self._state) as db:
            query = "select * from attempt where course = ? and user = ? and name = ? order by id desc"
            attempts = db.execute(query, (course, user, name)).fetchall()
            if not attempts or not db.execute("delete from open_attempt where id = ?", (attempts[0]["id"],)).rowcount:
                return 0
            db.execute("delete from attempt where id = ?", (attempts[0]["id"],))
        if name == WORKBOOK:
            self.attempt(course, user, name, at=attempts[0]["finished"])
            return 1
        self.attempt(course, user, name)
        return len(attempts)

    def open_certificate(self, course: int, user: int) -> Json:
        """Return a user's certificate, which is issued now unless they have one."""
        with database.transaction(self._state) as db:
            row = (course, user, int(self._clock()))
            db.execute(f"insert or ignore into certificate values (?, ?, {NEW_CODE}, ?)", row)  # noqa: S608
            return dict(
                db.execute("select * from certificate where course = ? and user = ?", (course, user)).fetchone()
            )

    def mark_register(self, course: int, user: int, day: int, *, has_attended: bool) -> None:
        """Mark a session's register now. Face-to-face then completes its activity from attendance in any year."""
        with database.transaction(self._state) as db:
            db.execute(
                "insert into register values (?, ?, ?, ?, ?5, ?5) "
                "on conflict do update set has_attended = ?5, had_attended = max(had_attended, ?5)",
                (course, user, CLASS, day, has_attended),
            )
            if user in _list_passers(db, course, CLASS):
                _complete_activity(db, course, user, CLASS, int(self._clock()))

    def sign_off(self, course: int, user: int) -> None:
        """Mark a learner as complete, as a teacher. Cron completes the course."""
        with database.transaction(self._state) as db:
            row = (course, user, SIGN_OFF, int(self._clock()))
            db.execute("insert or ignore into criterion values (?, ?, ?, ?)", row)

    def unlock_activities(self, course: int) -> None:
        """Save each activity with its completion unlocked. Moodle completes it again from old work, dated now."""
        with database.transaction(self._state) as db:
            for name in sorted(load_criteria(db, course).keys() - {SIGN_OFF, "date"}):
                db.execute("delete from completion where course = ?", (course,))
                db.execute("delete from criterion where course = ? and name = ?", (course, name))
                db.execute("delete from activity where course = ? and name = ?", (course, name))
                for user in _list_passers(db, course, name):
                    _complete_activity(db, course, user, name, int(self._clock()))

    def recalculate(self, course: int, user: int) -> None:
        """Complete a user's activities from old work, dated now, as Moodle does when it saves their grades."""
        with database.transaction(self._state) as db:
            for name in load_criteria(db, course):
                if user in _list_passers(db, course, name):
                    _complete_activity(db, course, user, name, int(self._clock()))

    def enter_mark(self, course: int, user: int, name: str, grade: float) -> None:
        """Enter a mark in the gradebook by hand."""
        with database.transaction(self._state) as db:
            db.execute("insert or replace into mark values (?, ?, ?, ?)", (course, user, name, grade))

    def save_mark_again(self, course: int, user: int, name: str) -> None:
        """Save a teacher's mark with the value that it has, which changes only its time."""
        with database.transaction(self._state) as db:
            db.execute("insert or replace into saving values (?, ?, ?, ?)", (course, user, name, int(self._clock())))

    def set_completion_time(self, course: int, user: int, completed_at: int) -> None:
        """Enter or edit a completion's time, as ``local_recompletion`` does. The criteria keep their own times."""
        with database.transaction(self._state) as db:
            save_completion(db, course, user, completed_at)

    def delete_completion(self, course: int, user: int) -> None:
        """Delete a completion's row and nothing else, as only someone with access to the database can."""
        with database.transaction(self._state) as db:
            db.execute("delete from completion where course = ? and user = ?", (course, user))

    def unlock(self, course: int) -> None:
        """Unlock the completion settings, which deletes everybody's completion and met criteria without an event."""
        with database.transaction(self._state) as db:
            db.execute("delete from criterion where course = ?", (course,))
            db.execute("delete from completion where course = ?", (course,))

    def reset(self, course: int, user: int) -> None:
        """Delete a user's progress in a course, as before a retake."""
        with database.transaction(self._state) as db:
            delete_progress(db, course, user)

    def run_cron(self) -> None:
        """Complete courses whose criteria were recorded earlier, then record newly met criteria."""
        with database.transaction(self._state) as db:
            pairs = db.execute("select distinct course, user from enrolment where user <> ?", (NO_USER,)).fetchall()
            for pair in pairs:
                _complete_if_ready(db, pair["course"], pair["user"])
            for pair in pairs:
                _record_criteria(db, pair["course"], pair["user"], int(self._clock()))


def save_completion(db: sqlite3.Connection, course: int, user: int, completed_at: int | None) -> int:
    """Set or clear a completion's time, and return the id of its row, which stays the same."""
    row = db.execute(
        "insert into completion (course, user, completed) values (?, ?, ?) "
        "on conflict do update set completed = excluded.completed returning id",
        (course, user, completed_at),
    ).fetchone()
    return int(row["id"])


def get_kind(name: str) -> str:
    """Return the kind of a criterion."""
    return name.partition(" ")[0]


def untick(db: sqlite3.Connection, course: int, user: int, name: str) -> None:
    """Make a user's activity incomplete."""
    key = (course, user, name)
    if db.execute("delete from activity where course = ? and user = ? and name = ?", key).rowcount:
        db.execute("delete from criterion where course = ? and user = ? and name = ?", key)


def _list_passers(db: sqlite3.Connection, course: int, name: str) -> list[int]:
    rows = db.execute(
        "select user from attempt where course = ?1 and name = ?2 and is_pass "
        "union select user from register where course = ?1 and name = ?2 and has_attended",
        (course, name),
    )
    return [user for (user,) in rows]


def delete_progress(db: sqlite3.Connection, course: int, user: int) -> None:
    """Delete a user's activities, met criteria and completion."""
    for table in ("activity", "criterion", "completion"):
        db.execute(f"delete from {table} where course = ? and user = ?", (course, user))  # noqa: S608


def delete_course(db: sqlite3.Connection, course: int) -> None:
    """Delete a course with its enrolments and all of the work in it."""
    work = ("visit", "activity", "criterion", "completion", "attempt", "certificate", "mark", "saving", "register")
    for table in ("enrolment", "override", *work):
        db.execute(f"delete from {table} where course = ?", (course,))  # noqa: S608
    db.execute("delete from course where id = ?", (course,))


def _complete_activity(db: sqlite3.Connection, course: int, user: int, name: str, at: int) -> None:
    db.execute("insert or ignore into activity values (?, ?, ?, ?)", (course, user, name, at))
    if is_enrolled(db, course, user):
        query = "insert or ignore into criterion select * from activity where course = ? and user = ? and name = ?"
        db.execute(query, (course, user, name))
        _complete_if_ready(db, course, user)


def _is_complete(db: sqlite3.Connection, course: int, user: int) -> bool:
    query = "select 1 from completion where course = ? and user = ? and completed"
    return db.execute(query, (course, user)).fetchone() is not None


def is_enrolled(db: sqlite3.Connection, course: int, user: int) -> bool:
    """Whether a user is enrolled by any method."""
    row = db.execute("select 1 from enrolment where course = ? and user = ?", (course, user)).fetchone()
    return row is not None


def load_criteria(db: sqlite3.Connection, course: int) -> Json:
    """Return a course's criteria by name."""
    criteria: Json = json.loads(
        db.execute("select criteria from course where id = ?", (course,)).fetchone()["criteria"]
    )
    return criteria


def _record_criteria(db: sqlite3.Connection, course: int, user: int, now: int) -> None:
    db.execute("insert or ignore into criterion select * from activity where course = ? and user = ?", (course, user))
    after = load_criteria(db, course).get("date", 0)
    if after and after <= now:
        db.execute("insert or ignore into criterion values (?, ?, 'date', ?)", (course, user, after))


def _complete_if_ready(db: sqlite3.Connection, course: int, user: int) -> None:
    done = db.execute("select name, done from criterion where course = ? and user = ?", (course, user)).fetchall()
    row = db.execute("select criteria, aggregation from course where id = ?", (course,)).fetchone()
    required = set(json.loads(row["criteria"]))
    enough = {criterion["name"] for criterion in done} >= required if row["aggregation"] == 1 else bool(done)
    if enough and done and not _is_complete(db, course, user):
        save_completion(db, course, user, max(criterion["done"] for criterion in done))
        mail.send(db, user, mail.COURSE_COMPLETED)


def _get_completion_status(db: sqlite3.Connection, caller: Caller, args: Json) -> Json:
    """Return each criterion's time. The response has no completion time for the course itself."""
    course, user = args["courseid"], args["userid"]
    row = db.execute("select * from course where id = ?", (course,)).fetchone()
    if row is None:
        raise no_record("course")
    learner = db.execute('select deleted from "user" where id = ?', (user,)).fetchone()
    if learner is None or learner["deleted"]:
        raise refused("userdeleted" if learner else "invaliduser")
    if not caller.has_capability(access.COURSE_VIEW):
        raise no_course_access()
    if not caller.has_capability(access.COMPLETION_VIEW):
        raise refused("cannotviewreport")
    if not is_enrolled(db, course, user):
        raise refused("usernotenroled")
    rows = db.execute("select name, done from criterion where course = ? and user = ?", (course, user)).fetchall()
    done = {criterion["name"]: criterion["done"] for criterion in rows}
    return {
        "completionstatus": {
            "completed": _is_complete(db, course, user),
            "aggregation": row["aggregation"],
            "completions": [_format_criterion(name, done.get(name)) for name in json.loads(row["criteria"])],
        },
        "warnings": [],
    }


def _format_criterion(name: str, done: int | None) -> Json:
    return {
        "type": 2 if name == "date" else 4,
        "title": "Date" if name == "date" else "Activity completion",
        "status": "No" if done is None else "Yes",
        "complete": done is not None,
        "timecompleted": done,
        "details": {"type": "", "criteria": name, "requirement": "", "status": ""},
    }


def _get_courses_by_field(db: sqlite3.Connection, caller: Caller, args: Json) -> Json:
    del caller
    if args.get("field") not in ("id", "idnumber", "shortname"):
        raise invalid_parameter()
    rows = db.execute("select * from course order by id").fetchall()
    matches = [row for row in rows if str(row[args["field"]]) == args.get("value", "")]
    courses = [{name: row[name] for name in ("id", "idnumber", "shortname")} for row in matches]
    return {"courses": courses, "warnings": []}


_REQUIRED_INT: Final = ScalarParam("int", required=True)

FUNCTIONS: Final[dict[str, tuple[Node, FunctionHandler]]] = {
    "core_completion_get_course_completion_status": (
        StructParam({"courseid": _REQUIRED_INT, "userid": _REQUIRED_INT}),
        _get_completion_status,
    ),
    "core_course_get_courses_by_field": (
        StructParam({"field": ScalarParam("alpha"), "value": ScalarParam("raw")}),
        _get_courses_by_field,
    ),
}
"""The parameter schema and handler of each function."""
