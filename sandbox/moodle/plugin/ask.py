"""The plugin's function for the driver ``moodle-rest``, which checks accounts in bulk."""

import json
import sqlite3
from collections.abc import Callable, Sequence
from typing import Any, Final

from sandbox.moodle import access
from sandbox.moodle.access import Caller
from sandbox.moodle.errors import invalid_parameter, no_permission
from sandbox.moodle.params import Node, ScalarParam, StructParam
from sandbox.moodle.ratings import FunctionHandler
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


_OPERATIONS: Final[dict[str, Callable[[sqlite3.Connection, Caller, Json], Sequence[Any]]]] = {
    "accounts": _check_accounts_exist,
    "deleted": _check_deleted,
}

_TEXT: Final = ScalarParam("raw", required=True)

FUNCTIONS: Final[dict[str, tuple[Node, FunctionHandler]]] = {
    access.PLUGIN: (StructParam({"operation": _TEXT, "input": _TEXT}), _call_operation)
}
"""The parameter schema and handler of its function."""
