"""The plugin's links between users and the bridge's keys, and users' own idnumbers."""

import sqlite3
from collections.abc import Sequence
from typing import Final

from sandbox.moodle.accounts import MAX_LENGTHS, save_user
from sandbox.moodle.plugin.context import Context, build_outcome, refuse
from sandbox.moodle.plugin.resets import approve_planned, undo_for_users
from sandbox.moodle.plugin.statuses import retract_training, update_statuses
from shared.common.json_types import Json

_MAX_KEY_LENGTH: Final = 100


def link_accounts(context: Context, rows: list[Json]) -> list[Json]:
    """Store links. Whoever had a key is compared now, so that their ``gone`` rows precede the new user's rows."""
    db, outcomes, earlier_holders = context.db, [], set()
    for row in rows:
        link = db.execute("select key from plugin_link where userid = ?", (row["id"],)).fetchone()
        code = _check_user(context, row["id"]) or check_key(row["user"])
        code = code or ("belongs-to-another" if link and link["key"] != row["user"] else "")
        if not code and not link:
            holders = db.execute("select userid from plugin_link where key = ?", (row["user"],))
            earlier_holders |= {holder["userid"] for holder in holders}
            store_link(db, row["user"], row["id"])
        outcomes.append(refuse(code) if code else build_outcome("linked"))
    _update_statuses_of(context, sorted(earlier_holders))
    return outcomes


def unlink_accounts(context: Context, rows: list[Json], retract: bool) -> list[Json]:
    """Remove links, and retract the accounts' training if asked to."""
    return [_unlink_account(context, row["user"], row["id"], retracts=retract) for row in rows]


def list_managed(context: Context, prefix: str) -> list[str]:
    """Return a trust's keys whose training the bridge manages."""
    query = "select key from plugin_link join plugin_managed on link = id where instr(key, ?) = 1"
    return [key for (key,) in context.db.execute(query, (prefix,))]


def set_managed(context: Context, rows: list[Json], managed: bool, planned: bool) -> list[Json]:
    """Start or stop the resets in accounts."""
    keys = [row["user"] for row in rows]
    users = [user for user in map(context.find_user, keys) if not isinstance(user, str)]
    links = "select id from plugin_link where key = ?"
    if managed:
        for user in users:
            link_by_idnumber(context, [user], user["key"])
        context.db.executemany(f"insert or ignore into plugin_managed {links}", zip(keys))
        approve_planned(context, [user["id"] for user in users if planned])
    else:
        context.db.executemany(f"delete from plugin_managed where link in ({links})", zip(keys))  # noqa: S608
    return [build_outcome("updated") for _ in rows]


def set_idnumbers(context: Context, rows: list[Json]) -> list[Json]:
    """Set users' own idnumbers. Moodle itself does not keep them unique."""
    return [_set_idnumber(context, row["id"], row["idnumber"], row.get("successor")) for row in rows]


def link_by_idnumber(context: Context, users: Sequence[sqlite3.Row], prefix: str) -> None:
    """Link the users who are known by their idnumber alone, unless several have the same."""
    for user in users:
        is_known = prefix and user["key"].startswith(prefix) and not user["deleted"] and not check_key(user["key"])
        if is_known and not context.is_built_in(user) and not isinstance(context.find_user(user["key"]), str):
            store_link(context.db, user["key"], user["id"])


def store_link(db: sqlite3.Connection, key: str, user: int) -> None:
    """Link a key to a user, unless they have a link. It replaces the key's earlier one."""
    db.execute(
        "insert or replace into plugin_link (userid, key) select :user, :key "
        "where not exists (select 1 from plugin_link where userid = :user)",
        {"user": user, "key": key},
    )


def retire_merged(db: sqlite3.Connection, user: int) -> None:
    """Take the identifiers from suspended accounts that were merged into a user, and still have the key as idnumber."""
    closed = db.execute(
        'select u.id from plugin_link l join "user" u on u.idnumber = l.key and u.suspended and not u.deleted '
        "where l.userid = ? and u.id not in (select userid from plugin_link)",
        (user,),
    )
    for (closed_id,) in closed.fetchall():
        name = f"unlinked-{closed_id}"
        save_user(db, closed_id, {"idnumber": name, "username": name, "email": f"{name}@no-mail.invalid"})


def check_key(key: str) -> str:
    """Return the code for why a key cannot be stored, or an empty string."""
    return "" if 0 < len(key) <= _MAX_KEY_LENGTH else "idnumber-invalid"


def _unlink_account(context: Context, key: str, user_id: int, *, retracts: bool) -> Json:
    if not (user := context.get_user(user_id)):
        return build_outcome("absent")
    if retracts and key == user["key"] == user["idnumber"]:
        return refuse("idnumber-is-key")
    if retracts and key == user["key"]:
        undo_for_users(context, [user_id])
    context.db.execute("delete from plugin_link where userid = ? and key = ?", (user_id, key))
    _update_statuses_of(context, [user_id])
    if retracts:
        retract_training(context, user_id, key)
    return build_outcome("unlinked")


def _set_idnumber(context: Context, user_id: int, idnumber: str, successor: int | None) -> Json:
    if code := _check_user(context, user_id):
        return refuse(code)
    if successor is not None:
        if code := _check_user(context, successor):
            return refuse(code)
        _copy_enrolments(context, user_id, successor)
    query = 'select id from "user" where idnumber = ? and not deleted'
    if not context.db.execute(f"{query} and id = ?", (idnumber, user_id)).fetchone():
        if len(idnumber) > MAX_LENGTHS["idnumber"]:
            return refuse("idnumber-invalid")
        retire_merged(context.db, user_id)
        if idnumber and context.db.execute(query, (idnumber,)).fetchone():
            return refuse("idnumber-taken")
        save_user(context.db, user_id, {"idnumber": idnumber})
    return build_outcome("updated")


def _copy_enrolments(context: Context, source: int, target: int) -> None:
    """Copy a newer account's enrolments. A cohort is simulated only by the enrolments that it gives."""
    query = (
        "select course, method from enrolment where user = ? and user > ? "
        "and method in ('manual', 'cohort') and user not in (select userid from plugin_link)"
    )
    now = context.tick() // 1_000_000
    for course, method in context.db.execute(query, (source, target)).fetchall():
        context.db.execute("insert or ignore into enrolment values (?, ?, ?, ?)", (course, target, method, now))
        if method == "manual":
            context.db.execute("delete from plugin_enrolment where course = ? and user = ?", (course, target))


def _update_statuses_of(context: Context, user_ids: Sequence[int]) -> None:
    update_statuses(context, list(filter(None, map(context.get_user, user_ids))))


def _check_user(context: Context, user_id: int) -> str:
    user = context.get_user(user_id)
    return "unknown-account" if not user else "protected-account" if context.is_built_in(user) else ""
