"""Lists each user's enrolments in the courses that the bridge can map, and their recent work in the others."""

import sqlite3
from functools import partial
from typing import Final

from sandbox import plugin_requirements
from sandbox.moodle.plugin import listing
from sandbox.moodle.plugin.context import Context, Course
from shared.common.json_types import Json

_ENROLMENTS: Final = """
select e.user, e.course, min(e.created) as created, c.completed,
    min(e.created) filter (where e.method <> 'manual' or made.user is null or made.created < e.created) as required,
    (select max(expires) from plugin_record r
        where (r.user, r.course) = (e.user, e.course) and r.state not in ('removed', 'withdrawn')) as expires
from enrolment e left join plugin_enrolment made using (user, course) left join completion c using (user, course)
where e.user = ? group by e.course order by e.course
"""
_TAKEN: Final = """
select min(max(work.time, made.created)) from plugin_enrolment made join (
    select completed as time, max(completed, noticed / 1000000 - 1) as known from plugin_record
        where (user, course) = (:user, :course) and origin = 'lms' and state not in ('removed', 'withdrawn')
    union all select done, done from activity where (user, course) = (:user, :course)
    union all select finished, finished from attempt where (user, course) = (:user, :course)
) work on work.known >= made.created
where (made.user, made.course) = (:user, :course)
    and exists (select 1 from enrolment where course = :course and method = 'self')
"""
"""When a user whom the bridge enrolled began a course that they could otherwise have joined themselves."""
_ENDS: Final = "select course, time from unenrolment where user = ? and time >= ?"

_WORK_SECONDS: Final = 400 * 86_400
_OWN_ENROLMENTS: Final = """
from enrolment e join course c on c.id = e.course left join plugin_enrolment made using (user, course)
where e.user = :user and (e.method <> 'manual' or made.user is null or made.created < e.created)
"""
"""A user's enrolments, except the bridge's."""
_UNMAPPABLE_WORK: Final = f"""
select course, completed from completion done join course c on c.id = done.course
where user = :user and completed >= :since and {listing.IS_UNMAPPABLE} and not exists (
    select 1 from plugin_record r where (r.user, r.course, r.completed) = (:user, c.id, done.completed))
union select c.id, null {_OWN_ENROLMENTS} and e.created >= :since and {listing.IS_UNMAPPABLE} and not exists (
    select 1 from completion done where (done.user, done.course) = (:user, c.id) and done.completed > 0)
order by 1
"""  # noqa: S608
_PASSES: Final = f"""
select course, completed, {listing.IS_UNMAPPABLE} as is_unmappable
from completion done join course c on c.id = done.course where user = ? and completed > 0
"""  # noqa: S608


def list_requirements(context: Context, cursor: str, since: str) -> Json:
    """Return a page of users."""
    return plugin_requirements.list_page(context.db, cursor, partial(_describe_user, context, since))


def _describe_user(context: Context, since: str, user: int) -> Json:
    courses = {course.id: course for course in context.courses_by_idnumber.values() if course.tracks_completion}
    rows = [row for row in context.db.execute(_ENROLMENTS, (user,)) if row["course"] in courses]
    ends = context.db.execute(_ENDS, (user, int(since))).fetchall() if since else []
    assignments = [_describe_enrolment(context, courses[row["course"]], row) for row in rows]
    described = {
        "assignments": assignments,
        "ended_on": {course: context.calendar.to_day(time) for course, time in ends},
    }
    is_enrolled = context.db.execute(f"select 1 {_OWN_ENROLMENTS} and not is_hidden", {"user": user}).fetchone()
    has_taken = any(not (item["is_bridge_made"] or courses[item["id"]].is_hidden) for item in assignments)
    sees_training = bool(is_enrolled or has_taken)
    hidden = [] if sees_training else context.db.execute(f"select shortname {_OWN_ENROLMENTS}", {"user": user})
    return described | {
        "unmappable": _list_work(context, user),
        "sees_training": sees_training,
        "blocked": [{"reason": "hidden", "title": title} for (title,) in hidden],
        "unlinked_passes": _count_unlinked_passes(context, user),
    }


def _count_unlinked_passes(context: Context, user: int) -> int:
    if plugin_requirements.has_person(context.db, user):
        return 0
    rows = context.db.execute(_PASSES, (user,)).fetchall()
    recent = [row for row in rows if row["completed"] >= context.caller.now - _WORK_SECONDS]
    if all(row["is_unmappable"] for row in recent):
        return 0
    return sum(row in recent or not row["is_unmappable"] for row in rows)


def _list_work(context: Context, user: int) -> list[Json]:
    rows = context.db.execute(_UNMAPPABLE_WORK, {"user": user, "since": context.caller.now - _WORK_SECONDS})
    return [
        {"kind": "course", "id": course, "completed_on": context.calendar.to_day(completed) if completed else None}
        for course, completed in rows
    ]


def _describe_enrolment(context: Context, course: Course, row: sqlite3.Row) -> Json:
    (taken,) = context.db.execute(_TAKEN, {"user": row["user"], "course": row["course"]}).fetchone()
    starts = [time for time in (row["required"], taken) if time is not None]
    times = {
        "assigned_on": min(starts, default=row["created"]),
        "completed_on": row["completed"],
        "expires_on": row["expires"],
    }
    incomplete = "expired" if row["expires"] else "assigned"
    return {
        "id": course.id,
        "certification": course.idnumber,
        "title": course.name,
        "status": "certified" if row["completed"] else incomplete,
        "is_bridge_made": not starts,
        **{name: context.calendar.to_day(time or 0) or None for name, time in times.items()},
    }
