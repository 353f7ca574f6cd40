"""The basis of a user's completions. The site has no course sets: a completion rests on one course, or on none."""

import sqlite3
from collections.abc import Callable, Mapping, Sequence
from typing import Final

from sandbox.plugin_feed import create_token
from sandbox.site_calendar import SiteCalendar
from sandbox.totara import state
from sandbox.totara.certifications.state import COURSE_EVENT
from shared.common.json_types import Json

_PRIOR_LEARNING: Final = "prior-learning"
BASES: Final = {
    "activity": "attempt",
    "class": "attendance",
    "scorm": "attendance",  # with its class
    "manager": "sign-off",
    "upload": "upload",
    "rpl": _PRIOR_LEARNING,
    "activity-rpl": _PRIOR_LEARNING,
    "no-course": "unknown",
}

EditReader = Callable[[Json], Mapping[str, Sequence[str]]]


def is_prior_learning(db: sqlite3.Connection, key: Json, completed_at: int) -> bool:
    """Whether a user's course in a certification was completed by RPL at this time."""
    events = state.find(db, "cert_event", name=COURSE_EVENT, time=completed_at, **key)
    return any(BASES[event["text"]] == _PRIOR_LEARNING for event in events[-1:])


def update_bases(db: sqlite3.Connection, calendar: SiteCalendar, userid: int, read_edits: EditReader) -> None:
    """Store the basis of each of a user's feed rows. A row whose basis changes gets a new, higher id."""
    courses: dict[tuple[int, str], str] = {}
    for event in state.find(db, "cert_event", userid=userid, name=COURSE_EVENT):
        courses[event["certifid"], calendar.to_day(event["time"])] = BASES[event["text"]]
    if not courses:
        return
    for row in state.find(db, "plugin_status", userid=userid):
        if not row["completed"] or row["status"] == "removed" or row["origin"] == "bridge":
            continue
        certifid, day = row["certifid"], calendar.to_day(row["completed"])
        if courses.get((certifid, day)) == row["basis"]:
            continue
        earlier_days = read_edits({"userid": userid, "certifid": certifid}).get(day, ())
        basis = "sign-off" if earlier_days else ""
        if any(courses.get((certifid, earlier)) == _PRIOR_LEARNING for earlier in earlier_days):
            basis = _PRIOR_LEARNING
        basis = courses.get((certifid, day), basis)
        if basis and basis != row["basis"]:
            db.execute("delete from plugin_status where id = ?", (row["id"],))
            state.insert(db, "plugin_status", dict(row) | {"id": None, "basis": basis})
            create_token(db)
