"""Lists everything that the site teaches, and users' work in the part that no mapping can name."""

import hashlib
import json
import sqlite3
from typing import Final

from sandbox.totara.certifications.courses import to_course_id
from sandbox.totara.certifications.rules import METHODS
from sandbox.totara.engine import RefusedError
from sandbox.totara.plugin.comparison import Comparison
from shared.common.json_types import Json

WORK_SECONDS: Final = 400 * 86_400

_RENEWALS: Final = {number: name for name, number in METHODS.items()}
_CERTIFICATIONS: Final = "select * from certif where idnumber <> '' order by idnumber, id"
_UNMAPPABLE: Final = """
select 'certification' as kind, id, shortname, idnumber, is_hidden from certif where idnumber = ''
union all select kind, id, shortname, idnumber, is_hidden from learning
"""
_WORK: Final = """
select 'certification' as kind, c.id, d.completed from plugin_day d join certif c on c.id = d.certifid
where d.userid = :userid and c.idnumber = '' and d.state = 'present' and d.origin <> 'bridge' and d.completed >= :since
union all select l.kind, l.id, w.completed from learning_work w join learning l on l.id = w.learningid
where w.userid = :userid and iif(w.completed, w.completed, w.assigned) >= :since
order by completed
"""
_PASSES: Final = """
select certifid, max(time) as completed from course_work
where userid = :userid and completes and not is_archived group by certifid having completed >= :since and route <> 'rpl'
"""
_COMPLETIONS: Final = """
select done.*, c.idnumber, (done.certifid, done.completed) in (
    select certifid, completed from plugin_day where userid = :userid and origin = 'bridge') as is_brought
from (select certifid, completed from certif_completion where userid = :userid
    union select certifid, completed from certif_history where userid = :userid) done
join certif c on c.id = done.certifid where done.completed > 0
"""


def list_certifications(comparison: Comparison, _: Json) -> Json:
    """Return the certifications that have an ID number."""
    return {"items": [_describe_certification(row) for row in comparison.db.execute(_CERTIFICATIONS)]}


def list_all(comparison: Comparison, params: Json) -> Json:
    """Return those, and what cannot be mapped."""
    unmappable = [
        {
            "kind": row["kind"],
            "id": row["id"],
            "name": row["shortname"],
            "idnumber": row["idnumber"],
            "is_hidden": bool(row["is_hidden"]),
        }
        for row in comparison.db.execute(_UNMAPPABLE)
    ]
    certifications = [
        item | {"parts": [to_course_id(item["id"])]} for item in list_certifications(comparison, params)["items"]
    ]
    return {"records": json.dumps({"certifications": certifications, "unmappable": unmappable})}


def list_idnumbers(db: sqlite3.Connection) -> str:
    """Return the id, time of creation and ID number of each certification that has one, as JSON."""
    rows = db.execute("select id, created, idnumber from certif where idnumber <> '' order by id")
    return json.dumps([dict(row) for row in rows])


def require_unchanged(db: sqlite3.Connection, digest: str) -> None:
    """Refuse a call whose ID numbers may have been meant for other certifications."""
    if digest != hashlib.sha256(list_idnumbers(db).encode()).hexdigest():
        raise RefusedError("An ID number has changed since the site was last described.")


def list_work(comparison: Comparison, userid: int, open_certifications: list[int]) -> list[Json]:
    """Return a user's last recent pass in each entry, or else their open assignment to it."""
    passes = {("certification", certifid): 0 for certifid in open_certifications}
    for row in comparison.db.execute(_WORK, {"userid": userid, "since": comparison.now - WORK_SECONDS}):
        passes[row["kind"], row["id"]] = row["completed"]
    passes |= _list_part_passes(comparison, userid)
    return [
        {"kind": kind, "id": entry_id, "completed_on": comparison.calendar.to_day(time) or None}
        for (kind, entry_id), time in sorted(passes.items())
    ]


def count_unlinked_passes(comparison: Comparison, userid: int, work: list[Json]) -> int:
    """Return the number of a user's passes, if a recent one may be for ESR."""
    completions = comparison.db.execute(_COMPLETIONS, {"userid": userid}).fetchall()
    kinds = [item["kind"] for item in work if item["completed_on"] and item["kind"] != "certification"]
    is_recent = any(row["idnumber"] and row["completed"] >= comparison.now - WORK_SECONDS for row in completions)
    return len(completions) + len(kinds) if is_recent or "unassigned" in kinds else 0


def _list_part_passes(comparison: Comparison, userid: int) -> dict[tuple[str, int], int]:
    """Return the times of the passes in certifications' courses that no completion of the user's own accounts for."""
    db, to_day = comparison.db, comparison.calendar.to_day
    params = {"userid": userid, "since": comparison.now - WORK_SECONDS}
    passes = {}
    for certifid, time in db.execute(_PASSES, params).fetchall():
        own = [row for row in db.execute(_COMPLETIONS, params) if row["certifid"] == certifid]
        later = [row for row in own if to_day(row["completed"]) >= to_day(time)]
        if all(row["is_brought"] for row in later):
            passes[("superseded", to_course_id(certifid)) if later else ("unassigned", certifid)] = time
    return passes


def _describe_certification(row: sqlite3.Row) -> Json:
    return {
        "idnumber": row["idnumber"],
        "name": row["shortname"],
        "renewal": _RENEWALS[row["method"]],
        "active_period": row["active"],
        "minimum_active_period": row["minimum"],
        "window_period": row["window"],
        "id": row["id"],
        "created": row["created"],
        "is_hidden": bool(row["is_hidden"]),
    }
