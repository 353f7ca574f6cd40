"""Finds what is wrong with the site although the bridge's calls succeed."""

from collections.abc import Iterator
from typing import Final

from sandbox.moodle.courses import load_criteria
from sandbox.moodle.plugin.context import Context
from shared.common.json_types import Json

TASK_FAULTS: Final = ("cron-stopped", "task-disabled", "task-failing")
"""Nothing runs the simulator's cron by itself, so it counts as healthy unless the table ``meta`` names one of these."""

LOST_IDNUMBERS: Final = (
    "from plugin_period_idnumber where course in (select id from course where idnumber = '') "
    "and idnumber not in (select idnumber from course)"
)


def list_problems(context: Context) -> Iterator[Json]:
    """Yield the problems of the site and of its courses."""
    db = context.db
    counts = {name: 1 for (name,) in db.execute("select name from meta") if name in TASK_FAULTS}
    (counts["resets-waiting"],) = db.execute("select count(*) from plugin_reset where state = 'waiting'").fetchone()
    yield from ({"code": code, "course": "", "used": True, "count": count} for code, count in counts.items() if count)
    for (idnumber,) in db.execute(f"select idnumber {LOST_IDNUMBERS}").fetchall():
        yield {"code": "idnumber-missing", "course": idnumber, "used": True, "count": 1}
    for course in context.courses.values():
        query = "select 1 from plugin_record where course = ? and state = 'current' and origin = 'bridge'"
        is_used = bool(course.months or db.execute(query, (course.id,)).fetchone())
        faults = {
            "completion-off": not course.tracks_completion,
            "criteria-missing": not load_criteria(db, course.id),
            "criteria-recur": bool(course.months) and list(load_criteria(db, course.id)) == ["date"],
            "enrolment-off": not course.has_manual_enrolment,
            "period-missing": course.months is None,
            "idnumber-shared": context.courses_by_idnumber[course.idnumber] != course,
        }
        for code in filter(faults.get, faults):
            yield {"code": code, "course": course.idnumber, "used": is_used, "count": 1}
