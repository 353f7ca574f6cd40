"""Competency functions of the simulated Moodle. Every rating adds an evidence record, even a repeated one."""

import json
import sqlite3
from collections.abc import Callable, Mapping, Sequence
from datetime import UTC, datetime
from typing import Any, Final

from sandbox.moodle import access
from sandbox.moodle.access import Caller
from sandbox.moodle.errors import invalid_parameter, invalid_persistent, no_permission, no_record
from sandbox.moodle.params import ListParam, Node, ScalarParam, StructParam
from shared.common.json_types import Json

FunctionHandler = Callable[[sqlite3.Connection, Caller, Json], Any]

GRADE: Final = "core_competency_grade_competency"

_COLUMNS: Final = {"id": "id", "idnumber": "idnumber", "shortname": "idnumber", "competencyframeworkid": "framework"}
_SELECT_WITH_SCALE: Final = (
    "select c.id, c.idnumber, c.framework, c.scale as own_scale, c.config as own_config, f.scale, f.config, s.items "
    "from competency c join framework f on f.id = c.framework join scale s on s.id = coalesce(c.scale, f.scale) "
)


def find_competency(db: sqlite3.Connection, framework: int, idnumber: str) -> sqlite3.Row | None:
    """Return a competency with its scale."""
    row: sqlite3.Row | None = db.execute(
        _SELECT_WITH_SCALE + "where c.framework = ? and c.idnumber = ?", (framework, idnumber)
    ).fetchone()
    return row


def _read_framework(db: sqlite3.Connection, caller: Caller, args: Json) -> Json:
    if not caller.has_capability(access.COMPETENCY_VIEW):
        raise no_permission("View competency frameworks")
    row = db.execute("select * from framework where id = ?", (args["id"],)).fetchone()
    if row is None:
        raise no_record("competency_framework")
    return {
        "id": row["id"],
        "shortname": row["idnumber"],
        "idnumber": row["idnumber"],
        "visible": True,
        "scaleid": row["scale"],
        "scaleconfiguration": row["config"],
    }


def _list_competencies(db: sqlite3.Connection, caller: Caller, args: Json) -> list[Json]:
    """List competencies, which any authenticated caller may do. Filters are exact."""
    del caller
    filters = args.get("filters", [])
    if not filters or any(item["column"] not in _COLUMNS for item in filters):
        raise invalid_parameter()
    rows = db.execute(_SELECT_WITH_SCALE + "order by c.id").fetchall()
    matches = [row for row in rows if all(str(row[_COLUMNS[item["column"]]]) == item["value"] for item in filters)]
    first, limit = args.get("skip", 0), args.get("limit", 0)
    return [_format_competency(row) for row in matches[first : first + limit if limit else None]]


def _format_competency(row: sqlite3.Row) -> Json:
    return {
        "id": row["id"],
        "shortname": row["idnumber"],
        "idnumber": row["idnumber"],
        "competencyframeworkid": row["framework"],
        "scaleid": row["own_scale"],
        "scaleconfiguration": row["own_config"],
    }


def _scale_values(db: sqlite3.Connection, caller: Caller, args: Json) -> list[Json]:
    del caller
    row = db.execute("select items from scale where id = ?", (args["scaleid"],)).fetchone()
    if row is None:
        raise no_record("scale")
    return [{"id": number, "name": name} for number, name in enumerate(json.loads(row["items"]), start=1)]


def _grade_competency(db: sqlite3.Connection, caller: Caller, args: Json) -> Json:
    """Rate a user. A repeated call adds more evidence, and deleted accounts can be rated too."""
    if not caller.has_capability(access.GRADE):
        raise no_permission("Set competency rating")
    row = _require_competency_and_user(db, args)
    values = json.loads(row["items"])
    if not 1 <= args["grade"] <= len(values):
        raise invalid_persistent("Invalid rating")
    rating = _get_or_create_rating(db, caller, args)
    db.execute("update rating set grade = ?, modified = ? where id = ?", (args["grade"], caller.now, rating["id"]))
    cursor = db.execute(
        "insert into evidence (rating, grade, note, created, actor) values (?, ?, ?, ?, ?)",
        (rating["id"], args["grade"], args.get("note", ""), caller.now, caller.id),
    )
    evidence = db.execute("select * from evidence where id = ?", (cursor.lastrowid,)).fetchone()
    return _format_evidence(evidence, values, caller) | {
        "usercompetencyid": rating["id"],
        "action": 3,
        "candelete": True,
    }


def _require_competency_and_user(db: sqlite3.Connection, args: Json) -> sqlite3.Row:
    row: sqlite3.Row | None = db.execute(_SELECT_WITH_SCALE + "where c.id = ?", (args["competencyid"],)).fetchone()
    if row is None:
        raise invalid_persistent(f"{args['competencyid']} competency can not be found")
    if db.execute('select 1 from "user" where id = ?', (args["userid"],)).fetchone() is None:
        raise invalid_persistent("Invalid user ID")
    return row


def _get_or_create_rating(db: sqlite3.Connection, caller: Caller, args: Json) -> sqlite3.Row:
    """Return a user's rating row for a competency. Even a read creates it."""
    pair = (args["userid"], args["competencyid"])
    db.execute("insert or ignore into rating (user, competency, modified) values (?, ?, ?)", (*pair, caller.now))
    row: sqlite3.Row = db.execute("select * from rating where user = ? and competency = ?", pair).fetchone()
    return row


def _format_evidence(row: sqlite3.Row, values: Sequence[str], caller: Caller) -> Json:
    return {
        "id": row["id"],
        "grade": row["grade"],
        "gradename": values[row["grade"] - 1],
        "note": row["note"],
        "timecreated": row["created"],
        "userdate": format_user_date(row["created"], caller),
        "actionuserid": row["actor"],
    }


def format_user_date(second: int, caller: Caller) -> str:
    """Format a time as Moodle does: to the minute, in the caller's time zone."""
    local = datetime.fromtimestamp(second, UTC).astimezone(caller.zone)
    return f"{local:%A}, {local.day} {local:%B %Y}, {local.hour % 12 or 12}:{local:%M %p}"


def _get_summary(db: sqlite3.Connection, caller: Caller, args: Json) -> Json:
    if not caller.has_capability(access.RATING_VIEW):
        raise no_permission("View a user competency")
    row = _require_competency_and_user(db, args)
    rating = _get_or_create_rating(db, caller, args)
    values = json.loads(row["items"])
    proficient = [item["id"] for item in json.loads(row["own_config"] or row["config"])[1:] if item["proficient"]]
    user = db.execute('select * from "user" where id = ?', (args["userid"],)).fetchone()
    evidence = db.execute(
        "select * from evidence where rating = ? order by created desc, id desc", (rating["id"],)
    ).fetchall()
    grade = rating["grade"]
    return {
        "showrelatedcompetencies": True,
        "cangrade": caller.has_capability(access.GRADE),
        "competency": {"competency": _format_competency(row)},
        "user": {"id": user["id"], "idnumber": user["idnumber"], "email": user["email"]},
        "usercompetency": {
            "id": rating["id"],
            "grade": grade,
            "proficiency": None if grade is None else grade in proficient,
            "timemodified": rating["modified"],
        },
        "evidence": [_format_evidence(item, values, caller) for item in evidence],
        "commentarea": {},
    }


def _delete_evidence(db: sqlite3.Connection, caller: Caller, args: Json) -> bool:
    """Delete an evidence record without changing the rating."""
    if not caller.has_capability(access.GRADE):
        raise no_permission("Delete evidence")
    if not db.execute("delete from evidence where id = ?", (args["id"],)).rowcount:
        raise no_record("competency_evidence")
    return True


_REQUIRED_INT: Final = ScalarParam("int", required=True)
_PAIR: Final[Mapping[str, Node]] = {"userid": _REQUIRED_INT, "competencyid": _REQUIRED_INT}
_FILTERS: Final = ListParam(
    StructParam({"column": ScalarParam("name", required=True), "value": ScalarParam("raw", required=True)})
)

FUNCTIONS: Final[dict[str, tuple[Node, FunctionHandler]]] = {
    "core_competency_read_competency_framework": (StructParam({"id": _REQUIRED_INT}), _read_framework),
    "core_competency_list_competencies": (
        StructParam(
            {
                "filters": _FILTERS,
                "sort": ScalarParam("name"),
                "order": ScalarParam("alpha"),
                "skip": ScalarParam("int"),
                "limit": ScalarParam("int"),
            }
        ),
        _list_competencies,
    ),
    "core_competency_get_scale_values": (StructParam({"scaleid": _REQUIRED_INT}), _scale_values),
    GRADE: (StructParam({**_PAIR, "grade": _REQUIRED_INT, "note": ScalarParam("notags")}), _grade_competency),
    "tool_lp_data_for_user_competency_summary": (StructParam(_PAIR), _get_summary),
    "core_competency_delete_evidence": (StructParam({"id": _REQUIRED_INT}), _delete_evidence),
}
"""The parameter schema and handler of each function."""
