"""Custom course participant reports of the simulated Moodle, with the limits of the real ones.

Rows have no epoch time and no id: times are text, to the minute, in the caller's time zone. A user with two enrolments
appears twice, and an unenrolled user not at all. Rows of the same second have no stable order. Setting a filter that
the report does not have returns ``true`` and filters nothing.
"""

import json
import random
import sqlite3
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, Final

from sandbox import database
from sandbox.moodle import access
from sandbox.moodle.access import Caller
from sandbox.moodle.errors import invalid_parameter, no_record, report_refused
from sandbox.moodle.params import Node, ScalarParam, StructParam
from sandbox.moodle.ratings import format_user_date
from shared.common.json_types import Json

FunctionHandler = Callable[[sqlite3.Connection, Caller, Json], Any]

TIME: Final = "completion:timecompleted"
COLUMNS: Final = ("user:idnumber", "course:idnumber", TIME)
RANGE: Final = 3

SCHEMA: Final = """
create table if not exists report (
    id integer primary key autoincrement, name text not null, columns text not null, filters text not null,
    audience integer not null);
create table if not exists report_filter (
    report integer not null, user integer not null, said text not null, primary key (report, user));
"""

_ROWS: Final = """
select u.idnumber as "user:idnumber", u.firstname || ' ' || u.lastname as "user:fullname",
    c.idnumber as "course:idnumber", c.shortname as "course:shortname", e.method as "enrolment:method",
    p.completed as "completion:timecompleted", p.completed is not null as "completion:completed"
from enrolment e join course c on c.id = e.course
left join "user" u on u.id = e.user left join completion p on p.course = e.course and p.user = e.user
where e.user = 0 or not u.deleted
"""


class Reports:
    """Administrator actions on reports."""

    def __init__(self, state: Path) -> None:
        self._state = state

    def add(
        self,
        name: str = "Course completions",
        columns: Sequence[str] = COLUMNS,
        *,
        filters: Sequence[str] = (TIME,),
        audience: bool = True,
    ) -> int:
        """Add a report, which the service account can view if ``audience`` is true."""
        with database.transaction(self._state) as db:
            cursor = db.execute(
                "insert into report (name, columns, filters, audience) values (?, ?, ?, ?)",
                (name, json.dumps(list(columns)), json.dumps(list(filters)), audience),
            )
            return int(cursor.lastrowid or 0)

    def set_filters(self, report: int, filters: Sequence[str]) -> None:
        """Replace a report's filters."""
        with database.transaction(self._state) as db:
            db.execute("update report set filters = ? where id = ?", (json.dumps(list(filters)), report))


def _require_report(db: sqlite3.Connection, caller: Caller, report: int) -> sqlite3.Row:
    row: sqlite3.Row | None = db.execute("select * from report where id = ?", (report,)).fetchone()
    if row is None:
        raise no_record("reportbuilder_report")
    if not caller.has_capability(access.REPORT_VIEW) or not (row["audience"] or caller.admin):
        raise report_refused()
    return row


def _list_reports(db: sqlite3.Connection, caller: Caller, args: Json) -> Json:
    del args
    rows = (
        db.execute("select * from report order by id").fetchall() if caller.has_capability(access.REPORT_VIEW) else []
    )
    visible = [{"id": row["id"], "name": row["name"]} for row in rows if row["audience"] or caller.admin]
    return {"reports": visible, "warnings": []}


def _retrieve_report(db: sqlite3.Connection, caller: Caller, args: Json) -> Json:
    report = _require_report(db, caller, args["reportid"])
    rows = [row for row in db.execute(_ROWS).fetchall() if _matches_filter(db, caller, report, row)]
    random.Random(database.next_number(db, "report")).shuffle(rows)  # noqa: S311 - ties have no defined order
    rows.sort(key=lambda row: row[TIME] or 0)
    page, size = max(args.get("page", 0), 0), args.get("perpage", 10)
    shown = rows[page * size : (page + 1) * size] if size > 0 else rows if page == 0 else []
    columns = json.loads(report["columns"])
    return {
        "details": {"id": report["id"], "name": report["name"], "source": "core_course\\reportbuilder\\participants"},
        "data": {
            "headers": [name.partition(":")[2].title() for name in columns],
            "rows": [{"columns": [_format_cell(row, name, caller) for name in columns]} for row in shown],
            "totalrowcount": len(rows),
        },
        "warnings": [],
    }


def _format_cell(row: sqlite3.Row, name: str, caller: Caller) -> str:
    value = row[name]
    if name == TIME:
        return format_user_date(value, caller) if value else ""
    if name == "completion:completed":
        return "Yes" if value else "No"
    return value or ""


def _matches_filter(db: sqlite3.Connection, caller: Caller, report: sqlite3.Row, row: sqlite3.Row) -> bool:
    """Whether a row matches this caller's filter. Bounds are inclusive, 0 is open, and unknown filters are ignored."""
    stored = db.execute(
        "select said from report_filter where report = ? and user = ?", (report["id"], caller.id)
    ).fetchone()
    values = json.loads(stored["said"]) if stored else {}
    if TIME not in json.loads(report["filters"]) or values.get(f"{TIME}_operator") != RANGE:
        return True
    first, last, completed_at = values.get(f"{TIME}_from", 0), values.get(f"{TIME}_to", 0), row[TIME]
    if not first and not last:
        return True
    return completed_at is not None and (not first or completed_at >= first) and (not last or completed_at <= last)


def _set_filters(db: sqlite3.Connection, caller: Caller, args: Json) -> bool:
    _require_report(db, caller, args["reportid"])
    try:
        values = json.loads(args["values"])
    except ValueError:
        raise invalid_parameter() from None
    if not isinstance(values, dict):
        raise invalid_parameter()
    db.execute("insert or replace into report_filter values (?, ?, ?)", (args["reportid"], caller.id, args["values"]))
    return True


def _reset_filters(db: sqlite3.Connection, caller: Caller, args: Json) -> bool:
    _require_report(db, caller, args["reportid"])
    db.execute("delete from report_filter where report = ? and user = ?", (args["reportid"], caller.id))
    return True


_REQUIRED_INT: Final = ScalarParam("int", required=True)

FUNCTIONS: Final[dict[str, tuple[Node, FunctionHandler]]] = {
    "core_reportbuilder_list_reports": (
        StructParam({"page": ScalarParam("int"), "perpage": ScalarParam("int")}),
        _list_reports,
    ),
    "core_reportbuilder_retrieve_report": (
        StructParam({"reportid": _REQUIRED_INT, "page": ScalarParam("int"), "perpage": ScalarParam("int")}),
        _retrieve_report,
    ),
    "core_reportbuilder_set_filters": (
        StructParam(
            {"reportid": _REQUIRED_INT, "parameters": ScalarParam("raw"), "values": ScalarParam("raw", required=True)}
        ),
        _set_filters,
    ),
    "core_reportbuilder_filters_reset": (
        StructParam({"reportid": _REQUIRED_INT, "parameters": ScalarParam("raw")}),
        _reset_filters,
    ),
}
"""The parameter schema and handler of each function."""
