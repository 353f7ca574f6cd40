"""The plugin's operations on job assignments that the bridge did not create."""

import json
import sqlite3
from typing import Final

from sandbox.totara import state
from sandbox.totara.plugin.comparison import Comparison
from sandbox.totara.plugin.tables import find_user
from sandbox.totara.plugin.writes import build_outcome
from shared.common.json_types import Json

MAX_IDNUMBER_LENGTH: Final = 100

_COUNT_TEAM: Final = (
    "select count(*) from job join user u on u.id = userid where managerjaid = ? and not (suspended or deleted)"
)
_REFERENCES: Final = {"organisation": "item", "position": "item", "managerjaid": "job"}
_TOTARA_COLUMNS: Final = {"organisation": "organisationid", "position": "positionid"}


def list_jobs(comparison: Comparison, params: Json) -> Json:
    """Return the job assignments of the users with the given keys."""
    users = filter(None, (find_user(comparison.db, key) for key in dict.fromkeys(params["idnumbers"])))
    jobs = [(user, job) for user in users for job in state.find(comparison.db, "job", userid=user["id"])]
    return {"items": [_describe_job(comparison, user, job) for user, job in jobs]}


def adopt_job(comparison: Comparison, row: Json) -> Json:
    """Give a job assignment another idnumber, and let HR Import update it or not."""
    jobs = state.find(comparison.db, "job", id=row["id"])
    if not jobs:
        return build_outcome("refused", "not-found")
    if not 0 < len(row["idnumber"]) <= MAX_IDNUMBER_LENGTH:
        return build_outcome("refused", "idnumber-invalid")
    return _update_job(comparison.db, jobs[0], {"idnumber": row["idnumber"], "totarasync": int(row["hr_import"])})


def restore_job(comparison: Comparison, row: Json) -> Json:
    """Write a snapshot back, creating the job assignment if it was deleted. References to deleted rows are cleared."""
    db, values = comparison.db, json.loads(row["snapshot"])
    for name, column in _TOTARA_COLUMNS.items():
        values.setdefault(name, values.pop(column, None))
    if not state.find(db, "user", id=values["userid"], deleted=0):
        return build_outcome("refused", "unknown-account")
    values |= {name: None for name, table in _REFERENCES.items() if not state.find(db, table, id=values[name])}
    jobs = state.find(db, "job", userid=values["userid"], id=row["id"])
    if jobs := jobs or state.find(db, "job", userid=values["userid"], idnumber=values["idnumber"]):
        return _update_job(db, jobs[0], values)
    state.insert(db, "job", values)
    return build_outcome("updated")


def _update_job(db: sqlite3.Connection, job: sqlite3.Row, values: Json) -> Json:
    namesakes = state.find(db, "job", userid=job["userid"], idnumber=values["idnumber"])
    if any(other["id"] != job["id"] for other in namesakes):
        return build_outcome("refused", "job-taken")
    state.update(db, "job", job["id"], values)
    return build_outcome("updated")


def _describe_job(comparison: Comparison, user: sqlite3.Row, job: sqlite3.Row) -> Json:
    db, calendar = comparison.db, comparison.calendar
    referenced = {name: state.find(db, table, id=job[name]) for name, table in _REFERENCES.items()}
    idnumbers = {name: rows[0]["idnumber"] if rows else "" for name, rows in referenced.items()}
    managers = [state.find(db, "plugin_user", id=row["userid"])[0] for row in referenced["managerjaid"]]
    team = db.execute(_COUNT_TEAM, (job["id"],)).fetchone()
    return {
        "team_size": team[0],
        "id": str(job["id"]),
        "user": user["key"],
        "idnumber": job["idnumber"],
        "name": job["fullname"],
        "start": calendar.to_day(job["startdate"] or 0),
        "end": calendar.to_day(job["enddate"] or 0),
        "organisation": idnumbers["organisation"],
        "position": idnumbers["position"],
        "manager": managers[0]["key"] if managers else "",
        "manager_job": idnumbers["managerjaid"],
        "snapshot": json.dumps(
            {_TOTARA_COLUMNS.get(name, name): value for name, value in dict(job).items() if name != "id"}
        ),
    }
