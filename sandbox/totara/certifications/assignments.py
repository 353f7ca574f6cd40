"""Assignment of certifications by audience, organisation and position, which a scheduled task keeps up to date."""

import sqlite3
from collections.abc import Mapping
from typing import Final, Literal

from sandbox.totara import state
from sandbox.totara.administration import BUILT_IN_USERS
from sandbox.totara.certifications import state as certs

GroupKind = Literal["staff", "audience", "organisation", "position", "post-holders"]
"""``staff`` is a dynamic audience of all open accounts, except the members of the audience that the group names.

``post-holders`` is a dynamic audience of those with a job in any of some positions, named in a comma-separated list.
"""

UNASSIGNED_EVENT: Final = "program_unassigned"

_MEMBERS: Final = "select userid from audience_member where audience = :name"

# Totara looks at neither a job's dates nor a suspension when it assigns by organisation or position.
_CONDITIONS: Final[Mapping[str, str]] = {
    "staff": f"suspended = 0 and id > {len(BUILT_IN_USERS)} and id not in ({_MEMBERS})",
    "audience": f"id in ({_MEMBERS})",
    "organisation": "id in (select userid from job join item on item.id = organisation where item.idnumber = :name)",
    "position": "id in (select userid from job join item on item.id = position where item.idnumber = :name)",
    "post-holders": (
        "id in (select userid from job where position in "
        "(select id from item where instr(',' || :name || ',', ',' || idnumber || ',')))"
    ),
}


def update_assignments(db: sqlite3.Connection, now: int) -> None:
    """Assign those who have joined a group, and unassign those who have left their last one."""
    for certification in state.find(db, "certif"):
        certifid = certification["id"]
        due_dates = find_due_dates(db, certifid)
        for userid, due in due_dates.items():
            if certs.assign(db, userid, certifid, now, due):
                state.insert(db, "certif_by_group", {"userid": userid, "certifid": certifid})
        for row in state.find(db, "certif_by_group", certifid=certifid):
            if row["userid"] not in due_dates:
                certs.unassign(db, row["userid"], certifid, now)
                certs.record_event(db, now, UNASSIGNED_EVENT, row["userid"], certifid)


def find_due_dates(db: sqlite3.Connection, certifid: int) -> dict[int, int]:
    """Return the latest due date, or 0, of each user in any of a certification's groups."""
    due_dates: dict[int, int] = {}
    for group in state.find(db, "certif_group", certifid=certifid):
        query = f"select id from user where deleted = 0 and {_CONDITIONS[group['kind']]}"  # noqa: S608
        for (userid,) in db.execute(query, {"name": group["name"]}):
            due_dates[userid] = max(group["due"], due_dates.get(userid, 0))
    return due_dates


def add_individual(db: sqlite3.Connection, userid: int, certifid: int, now: int, due: int = 0) -> None:
    """Assign a user by name, which outlasts their membership of any group."""
    certs.assign(db, userid, certifid, now, due)
    db.execute("delete from certif_by_group where userid = ? and certifid = ?", (userid, certifid))


def remove_individual(db: sqlite3.Connection, userid: int, certifid: int, now: int) -> None:
    """Remove a user's individual assignment. A member of one of the certification's groups stays assigned."""
    if userid in find_due_dates(db, certifid):
        certs.assign(db, userid, certifid, now)
        db.execute("insert or ignore into certif_by_group (userid, certifid) values (?, ?)", (userid, certifid))
    else:
        certs.unassign(db, userid, certifid, now)
