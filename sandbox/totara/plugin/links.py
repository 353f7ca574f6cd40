"""The plugin's links between users and the bridge's keys. A user's key is their link, or else their idnumber."""

import sqlite3
import time

from sandbox.plugin_feed import retract_days
from sandbox.totara import state
from sandbox.totara.plugin import import_offers
from sandbox.totara.plugin.comparison import Comparison
from sandbox.totara.plugin.tables import PRESENT, find_user, is_built_in
from sandbox.totara.plugin.writes import build_outcome
from shared.common.json_types import Json


def link_accounts(comparison: Comparison, params: Json) -> Json:
    """Store links. Whoever had a key is compared now, so that their ``gone`` rows precede the new user's rows."""
    db = comparison.db
    outcomes = [_link_account(db, row) for row in params["rows"]]
    keys = {row["user"] for row in params["rows"]}
    for row in db.execute("select distinct userid, user from plugin_status where status <> 'gone'").fetchall():
        if row["user"] in keys:
            comparison.compare_user(state.find(db, "plugin_user", id=row["userid"])[0])
    return {"outcomes": outcomes}


def unlink_accounts(comparison: Comparison, params: Json) -> Json:
    """Remove links, and retract the accounts' training if asked to."""
    return {"outcomes": [_unlink_account(comparison, row, retracts=params["retract"]) for row in params["rows"]]}


def set_idnumbers(comparison: Comparison, params: Json) -> Json:
    """Set users' own idnumbers and HR Import flags."""
    outcomes = [_set_idnumber(comparison, row) for row in params["rows"]]
    import_offers.accept_logged(comparison.db, comparison.now)
    return {"outcomes": outcomes}


def _set_idnumber(comparison: Comparison, row: Json) -> Json:
    db = comparison.db
    if code := _check_user(db, row["id"]):
        return build_outcome("refused", code)
    if len(row["idnumber"]) > state.USER_LIMITS["idnumber"]:
        return build_outcome("refused", "idnumber-invalid")
    holders = state.find(db, "user", idnumber=row["idnumber"], deleted=0) if row["idnumber"] else []
    if holders and all(str(user["id"]) != row["id"] for user in holders):
        return build_outcome("refused", "idnumber-taken")
    values = {"idnumber": row["idnumber"], "totarasync": int(row["hr_import"])}
    if not state.find(db, "user", id=int(row["id"]), **values):
        state.update(db, "user", int(row["id"]), values | {"timemodified": comparison.now})
    if row.get("offer"):
        import_offers.offer(db, int(row["id"]), row["idnumber"])
    return build_outcome("updated")


def _link_account(db: sqlite3.Connection, row: Json) -> Json:
    if code := _check_user(db, row["id"]) or ("" if row["user"] else "idnumber-invalid"):
        return build_outcome("refused", code)
    if any(link["key"] != row["user"] for link in state.find(db, "plugin_link", userid=row["id"])):
        return build_outcome("refused", "belongs-to-another")
    db.execute("insert or replace into plugin_link (userid, key) values (?, ?)", (row["id"], row["user"]))
    return build_outcome("linked")


def _unlink_account(comparison: Comparison, row: Json, *, retracts: bool) -> Json:
    db, key = comparison.db, row["user"]
    users = state.find(db, "plugin_user", id=row["id"])
    if not users:
        return build_outcome("absent")
    if retracts and key == users[0]["key"] == users[0]["idnumber"]:
        return build_outcome("refused", "idnumber-is-key")
    db.execute("delete from plugin_link where userid = ? and key = ?", (row["id"], key))
    comparison.compare_user(state.find(db, "plugin_user", id=row["id"])[0])
    if retracts:
        _retract_training(db, users[0]["id"], key)
    return build_outcome("unlinked")


def _retract_training(db: sqlite3.Connection, userid: int, key: str) -> None:
    """Report a user's days as removed for a key that they had, except those that its present user has too."""
    owner = find_user(db, key)
    owned = state.find(db, "plugin_day", userid=owner["id"], state=PRESENT) if owner else []
    kept_days = {(day["certifid"], day["day"]) for day in owned}
    days = [dict(day) for day in state.find(db, "plugin_day", userid=userid)]
    lost_days = [day for day in days if (day["certifid"], day["day"]) not in kept_days]
    retract_days(db, userid, key, lost_days, time.time_ns())


def _check_user(db: sqlite3.Connection, userid: str) -> str:
    users = state.find(db, "plugin_user", id=userid, deleted=0)
    if not users:
        return "unknown-account"
    return "protected-account" if is_built_in(users[0]) else ""
