"""Lists and removes the individual assignments that the bridge made."""

import json
import sqlite3
from typing import Final

from sandbox.totara import state
from sandbox.totara.certifications import assignments
from sandbox.totara.certifications import state as certs
from sandbox.totara.plugin import tables
from sandbox.totara.plugin.comparison import Comparison
from sandbox.totara.plugin.writes import build_outcome
from shared.common.json_types import Json

ROWS_PER_PAGE: Final = 5_000
IN_USE_SECONDS: Final = 60 * 86_400

_SELECT: Final = """
select a.*, made.noticed, u.key, u.suspended, c.idnumber as certification, coalesce(v.time, 0) as visited
from plugin_assignment made
join certif_assignment a on a.id = made.assignmentid join plugin_user u on u.id = a.userid and u.deleted = 0
join certif c on c.id = a.certifid and c.idnumber <> '' left join certif_visit v on v.assignmentid = a.id
where a.id not in (select assignmentid from certif_individual_due)
    and not exists (select 1 from certif_by_group g where (g.userid, g.certifid) = (a.userid, a.certifid))
"""


def list_page(comparison: Comparison, params: Json) -> Json:
    """Return a page of the assignments of users whose key has a prefix."""
    db = comparison.db
    values = (int(params.get("cursor") or 0), params.get("prefix") or "", ROWS_PER_PAGE)
    page = db.execute(f"{_SELECT} and a.id > ? and instr(u.key, ?) = 1 order by a.id limit ?", values).fetchall()
    certifids = {made["certifid"] for made in page}
    members = {certifid: assignments.find_due_dates(db, certifid) for certifid in certifids}
    records = []
    for made in page:
        effect = _name_effect(db, made, is_member=made["userid"] in members[made["certifid"]])
        is_inferred = made["noticed"] == tables.INFERRED
        is_in_use = _is_in_use(comparison, made, effect)
        records.append((made["key"], made["certification"], str(made["id"]), effect, is_inferred, is_in_use))
    cursor = str(page[-1]["id"]) if page else ""
    return {"records": json.dumps(records), "cursor": cursor, "more": len(page) == ROWS_PER_PAGE}


def remove(comparison: Comparison, row: Json) -> Json:
    """Remove an assignment if it is still as it was listed."""
    db = comparison.db
    user = tables.find_user(db, row["user"])
    if user is None:
        return build_outcome("refused", "unknown-account")
    made = db.execute(f"{_SELECT} and a.id = ? and a.userid = ?", (row["id"], user["id"])).fetchone()
    if made is None:
        return build_outcome("absent")
    effect = _name_effect(db, made, is_member=user["id"] in assignments.find_due_dates(db, made["certifid"]))
    is_as_listed = (made["certification"], effect) == (row["certification"], row["effect"])
    if not is_as_listed or _is_in_use(comparison, made, effect):
        return build_outcome("refused", "assignment-changed")
    comparison.compare_user(user)
    tables.remove_own_assignment(db, made, comparison.now)
    return build_outcome("withdrawn")


def _name_effect(db: sqlite3.Connection, made: sqlite3.Row, *, is_member: bool) -> str:
    if not is_member:
        return "ends"
    if state.find(db, "certif_exception", userid=made["userid"], certifid=made["certifid"]):
        return "blocked"
    return "stays"


def _is_in_use(comparison: Comparison, made: sqlite3.Row, effect: str) -> bool:
    if made["suspended"] or effect == "stays" or made["visited"] <= comparison.now - IN_USE_SECONDS:
        return False
    return certs.get_record(comparison.db, made["userid"], made["certifid"]).state != certs.CERTIFIED
