"""Simulates ESR Bridge's Moodle plugin, which reads and writes ratings in bulk, if the service enables it."""

import json
import sqlite3
from collections.abc import Callable, Sequence
from typing import Any, Final

from sandbox.moodle import access
from sandbox.moodle.access import Caller
from sandbox.moodle.errors import MoodleError, invalid_parameter, no_permission
from sandbox.moodle.params import Node, Struct, Value
from sandbox.moodle.ratings import FUNCTIONS as RATINGS
from sandbox.moodle.ratings import GRADE, Work, scaled
from shared.json_types import Json


def _ask(db: sqlite3.Connection, caller: Caller, asked: Json) -> str:
    work = _OPERATIONS.get(asked["operation"])
    if work is None:
        raise invalid_parameter()
    return json.dumps({"rows": work(db, caller, json.loads(asked["input"]))})


def _are_there(db: sqlite3.Connection, caller: Caller, given: Json) -> list[bool]:
    if not caller.may(access.ALL_DETAILS):
        raise no_permission("View all details")
    there = {row["idnumber"] for row in db.execute('select idnumber from "user" where not deleted')}
    return [one in there for one in given["rows"]]


def _read(db: sqlite3.Connection, caller: Caller, given: Json) -> list[Json]:
    if not caller.may(access.RATING_VIEW):
        raise no_permission("View a user competency")
    return [_row(db, given["framework"], one["user"], one["competency"]) for one in given["rows"]]


def _row(db: sqlite3.Connection, framework: int, user: str, competency: str) -> Json:
    users = db.execute('select id, suspended from "user" where idnumber = ? and not deleted', (user,)).fetchall()
    found = scaled(db, framework, competency)
    answer: Json = {"user": 0, "suspended": False, "competency": 0, "grades": [], "notes": []}
    if users:
        answer |= {"user": users[0]["id"] if len(users) == 1 else -1, "suspended": bool(users[0]["suspended"])}
    if found is not None:
        config = json.loads(found["own_config"] or found["config"])[1:]
        grades = {
            "values": len(json.loads(found["items"])),
            "proficient": [one["id"] for one in config if one["proficient"]],
        }
        answer |= {"competency": found["id"], "grades": grades}
    notes = db.execute(
        "select note from evidence join rating on rating.id = evidence.rating where user = ? and competency = ? "
        "order by created desc, evidence.id desc",
        (answer["user"], answer["competency"]),
    )
    return answer | {"notes": [one["note"] for one in notes]}


def _rate(db: sqlite3.Connection, caller: Caller, given: Json) -> list[bool]:
    if not caller.may(access.GRADE):
        raise no_permission("Set competency rating")
    return [_rated(db, caller, one) for one in given["rows"]]


def _rated(db: sqlite3.Connection, caller: Caller, one: Json) -> bool:
    said = {"userid": one["user"], "competencyid": one["competency"], "grade": one["grade"], "note": one["note"]}
    try:
        RATINGS[GRADE][1](db, caller, said)
    except MoodleError:
        return False
    return True


_OPERATIONS: Final[dict[str, Callable[[sqlite3.Connection, Caller, Json], Sequence[Any]]]] = {
    "accounts": _are_there,
    "ratings": _read,
    "rate": _rate,
}

_TEXT: Final = Value("raw", required=True)

FUNCTIONS: Final[dict[str, tuple[Node, Work]]] = {access.PLUGIN: (Struct({"operation": _TEXT, "input": _TEXT}), _ask)}
"""The parameter schema and handler of its function."""
