"""The plugin's function for the driver ``moodle-rest``, which reads and writes ratings in bulk."""

import json
import sqlite3
from collections.abc import Callable, Sequence
from typing import Any, Final

from sandbox.moodle import access
from sandbox.moodle.access import Caller
from sandbox.moodle.errors import MoodleError, invalid_parameter, no_permission
from sandbox.moodle.params import Node, ScalarParam, StructParam
from sandbox.moodle.plugin.competencies import list_proficient_grades
from sandbox.moodle.ratings import FUNCTIONS as RATINGS
from sandbox.moodle.ratings import GRADE, FunctionHandler, find_competency
from shared.common.json_types import Json


def _call_operation(db: sqlite3.Connection, caller: Caller, args: Json) -> str:
    handler = _OPERATIONS.get(args["operation"])
    if handler is None:
        raise invalid_parameter()
    return json.dumps({"rows": handler(db, caller, json.loads(args["input"]))})


def _check_accounts_exist(db: sqlite3.Connection, caller: Caller, payload: Json) -> list[bool]:
    if not caller.has_capability(access.ALL_DETAILS):
        raise no_permission("View all details")
    existing = {row["idnumber"] for row in db.execute('select idnumber from "user" where not deleted')}
    return [idnumber in existing for idnumber in payload["rows"]]


def _check_deleted(db: sqlite3.Connection, caller: Caller, payload: Json) -> list[bool]:
    if not caller.has_capability(access.ALL_DETAILS):
        raise no_permission("View all details")
    deleted = {row["id"] for row in db.execute('select id from "user" where deleted')}
    return [user in deleted for user in payload["rows"]]


def _read_ratings(db: sqlite3.Connection, caller: Caller, payload: Json) -> list[Json]:
    if not caller.has_capability(access.RATING_VIEW):
        raise no_permission("View a user competency")
    return [_read_rating(db, payload["framework"], item["user"], item["competency"]) for item in payload["rows"]]


def _read_rating(db: sqlite3.Connection, framework: int, user: str, competency: str) -> Json:
    users = db.execute('select id, suspended from "user" where idnumber = ? and not deleted', (user,)).fetchall()
    definition = find_competency(db, framework, competency)
    result: Json = {"user": 0, "suspended": False, "competency": 0, "grades": [], "notes": []}
    if users:
        result |= {"user": users[0]["id"] if len(users) == 1 else -1, "suspended": bool(users[0]["suspended"])}
    if definition is not None:
        grades = {"values": len(json.loads(definition["items"])), "proficient": list_proficient_grades(definition)}
        result |= {"competency": definition["id"], "grades": grades}
    notes = db.execute(
        "select note from evidence join rating on rating.id = evidence.rating where user = ? and competency = ? "
        "order by created desc, evidence.id desc",
        (result["user"], result["competency"]),
    )
    return result | {"notes": [row["note"] for row in notes]}


def _write_ratings(db: sqlite3.Connection, caller: Caller, payload: Json) -> list[bool]:
    if not caller.has_capability(access.GRADE):
        raise no_permission("Set competency rating")
    return [_write_rating(db, caller, item) for item in payload["rows"]]


def _write_rating(db: sqlite3.Connection, caller: Caller, item: Json) -> bool:
    args = {"userid": item["user"], "competencyid": item["competency"], "grade": item["grade"], "note": item["note"]}
    try:
        RATINGS[GRADE][1](db, caller, args)
    except MoodleError:
        return False
    return True


_OPERATIONS: Final[dict[str, Callable[[sqlite3.Connection, Caller, Json], Sequence[Any]]]] = {
    "accounts": _check_accounts_exist,
    "deleted": _check_deleted,
    "ratings": _read_ratings,
    "rate": _write_ratings,
}

_TEXT: Final = ScalarParam("raw", required=True)

FUNCTIONS: Final[dict[str, tuple[Node, FunctionHandler]]] = {
    access.PLUGIN: (StructParam({"operation": _TEXT, "input": _TEXT}), _call_operation)
}
"""The parameter schema and handler of its function."""
