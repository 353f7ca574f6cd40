"""Lists each user's certification records, with how they came to be assigned."""

import sqlite3
from functools import cache, partial
from operator import itemgetter
from typing import Final

from sandbox import plugin_requirements
from sandbox.site_calendar import SiteCalendar
from sandbox.totara.certifications import assignments
from sandbox.totara.certifications import state as certs
from sandbox.totara.plugin import catalogue
from sandbox.totara.plugin.comparison import Comparison
from shared.common.json_types import Json

_RECORDS: Final = """
select r.*, c.idnumber, c.shortname, c.is_hidden, p.due, a.id is not null as is_assigned,
    (r.userid, r.certifid) in (select userid, certifid from certif_exception) as has_exception,
    (select max(time) from cert_event e
        where (e.userid, e.certifid, e.name) = (r.userid, r.certifid, 'program_assigned')) as assigned,
    a.id in (select assignmentid from plugin_assignment)
        and a.id not in (select assignmentid from certif_individual_due) as is_own,
    a.id is null or exists (select 1 from certif_exception x
        where (x.userid, x.certifid) = (r.userid, r.certifid) and x.is_dismissed) as is_dismissed
from certif_completion r left join prog_completion p using (userid, certifid)
left join certif_assignment a using (userid, certifid) join certif c on c.id = r.certifid
where r.userid = ? order by c.id
"""
_ENDS: Final = "select certifid, min(time) from certif_end where userid = ? and time >= ? group by certifid"
_SHOWN_LEARNING: Final = (
    "select 1 from learning_work join learning on id = learningid where userid = ? and not is_hidden"
)
_HIDDEN_LEARNING: Final = (
    "select shortname from learning_work join learning on id = learningid where userid = ? and is_hidden"
)


def list_page(comparison: Comparison, params: Json) -> Json:
    """Return a page of users."""
    db, calendar = comparison.db, comparison.calendar
    find_members = cache(partial(assignments.find_due_dates, db))

    def describe(userid: int) -> Json:
        records, required, blocked = [], [], []
        for row in db.execute(_RECORDS, (userid,)).fetchall():
            is_own = bool(row["is_own"]) and userid not in find_members(row["certifid"])
            records.append(_describe_record(calendar, row) | {"is_bridge_made": is_own})
            if not (is_own or row["is_dismissed"] or row["has_exception"]):
                required.append(row)
            if row["is_assigned"] and (row["has_exception"] or not is_own):
                blocked.append(_describe_block(row))
        ends = db.execute(_ENDS, (userid, int(params["since"]))).fetchall() if params.get("since") else []
        account: Json = {
            "assignments": records,
            "ended_on": {certifid: calendar.to_day(time) for certifid, time in ends},
        }
        account |= _describe_learning(comparison, userid, required)
        blocked += [{"reason": "hidden", "title": title} for (title,) in db.execute(_HIDDEN_LEARNING, (userid,))]
        blocked = [item for item in blocked if item["reason"] == "exception" or not account["sees_training"]]
        has_person = plugin_requirements.has_person(db, userid)
        passes = 0 if has_person else catalogue.count_unlinked_passes(comparison, userid, account["unmappable"])
        return account | {"blocked": sorted(blocked, key=itemgetter("reason", "title")), "unlinked_passes": passes}

    return plugin_requirements.list_page(db, params.get("cursor") or "", describe)


def _describe_block(row: sqlite3.Row) -> Json:
    """Say why an assignment would not be shown, supposing that it is not."""
    reason = "exception" if row["has_exception"] else "hidden"
    names = {"title": row["shortname"], "certification": row["idnumber"]}
    return {"reason": "dismissed" if row["is_dismissed"] else reason} | names


def _describe_learning(comparison: Comparison, userid: int, required: list[sqlite3.Row]) -> Json:
    """``required`` are the records that the trust has assigned, and no exception hides."""
    since = comparison.now - catalogue.WORK_SECONDS
    recent = [row for row in required if not row["idnumber"] and (row["assigned"] or 0) >= since]
    open_certifications = [row["certifid"] for row in recent if row["state"] != certs.CERTIFIED]
    sees_certification = any(not row["is_hidden"] for row in required)
    return {
        "unmappable": catalogue.list_work(comparison, userid, open_certifications),
        "sees_training": sees_certification or bool(comparison.db.execute(_SHOWN_LEARNING, (userid,)).fetchone()),
    }


def _describe_record(calendar: SiteCalendar, row: sqlite3.Row) -> Json:
    times = {
        "assigned_on": row["assigned"],
        "due_on": row["due"],
        "completed_on": row["completed"],
        "expires_on": row["due"] if row["state"] == certs.EXPIRED else row["expires"],
    }
    return {
        "id": row["certifid"],
        "certification": row["idnumber"],
        "title": row["shortname"],
        "status": certs.CERTIFIED if row["state"] == certs.WINDOW_OPEN else row["state"],
        "is_dismissed": bool(row["is_dismissed"]),
        **{name: calendar.to_day(time or 0) or None for name, time in times.items()},
    }
