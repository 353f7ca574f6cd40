"""Decides which resets may be done: only in managed accounts, and unusually many only once they are approved."""

from collections.abc import Iterable
from dataclasses import replace
from typing import Final

from sandbox.moodle.plugin import work
from sandbox.moodle.plugin.comparison import apply_ledger, list_ledgers, observe_user
from sandbox.moodle.plugin.context import Context
from sandbox.moodle.plugin.ledger import Ledger
from shared.common.json_types import Json

MIN_LIMIT: Final = 10
LIMIT_SHARE: Final = 0.02

DueResets = dict[tuple[int, int, int], Ledger]
"""By user, course and time of completion."""


def list_due(context: Context, ledgers: Iterable[Ledger]) -> DueResets:
    """Return the resets that ledgers call for, except where a manager has put the work back."""
    due = {(item.user, item.course.id, record.completed): item for item in ledgers if (record := item.get_due())}
    kept = _select(context, work.KEPT)
    return {key: ledger for key, ledger in due.items() if key not in kept}


def list_upcoming(context: Context, users: Iterable[int]) -> DueResets:
    """Return the resets that the next nightly task would find due."""
    tomorrow = replace(context, caller=replace(context.caller, now=context.add_period(context.caller.now, days=1)))
    return list_due(context, (ledger for user in users for ledger in observe_user(tomorrow, user).values()))


def run_resets(context: Context, ledgers: Iterable[Ledger]) -> None:
    """Queue the night's resets, and do those that may be done."""
    due = list_due(context, (ledger for ledger in ledgers if context.is_managed(ledger.user)))
    queued = _select(context, work.WAITING) | _select(context, work.APPROVED)
    context.db.executemany("delete from plugin_reset where id = ?", [(queued[key],) for key in queued.keys() - due])
    (completions,) = context.db.execute(
        "select count(*) from plugin_record r join plugin_link l on l.userid = r.user "
        "join plugin_managed on link = l.id where state = 'current'"
    ).fetchone()
    new = due.keys() - queued.keys()
    first_times = new - _select(context, work.DONE).keys()
    for key in new:
        is_over_limit = key in first_times and len(first_times) > max(MIN_LIMIT, int(completions * LIMIT_SHARE))
        work.add_reset(due[key], key[2], work.WAITING if is_over_limit else work.APPROVED)
    for key in _select(context, work.APPROVED):
        if record := due[key].get_due():
            work.reset_course(due[key], record)
            apply_ledger(due[key])


def approve_planned(context: Context, users: list[int]) -> None:
    """Approve the resets that are due for users, because the bridge's plan listed them."""
    context.db.executemany("delete from plugin_reset where state in ('waiting', 'approved') and user = ?", zip(users))
    for (_, _, completed), ledger in list_upcoming(context, users).items():
        work.add_reset(ledger, completed, work.APPROVED)


def preview_resets(context: Context, rows: list[Json]) -> list[Json]:
    """Return the completions that would be reset if the accounts were managed."""
    keys = {user["id"]: row["user"] for row in rows if not isinstance(user := context.find_user(row["user"]), str)}
    return [
        {"user": keys[user], "course": ledger.course.idnumber, "completed": context.calendar.to_day(completed)}
        for (user, _, completed), ledger in list_upcoming(context, keys).items()
    ]


def list_waiting_resets(context: Context, prefix: str, cursor: str) -> Json:
    """Return the resets that wait for approval in a trust's accounts."""
    items = [row for row in _describe_waiting(context).values() if row["user"].startswith(prefix)]
    return {"items": items, "cursor": cursor, "more": False}


def approve_resets(context: Context, rows: list[Json]) -> Json:
    """Approve the named resets that still wait."""
    ids = [reset for reset, row in _describe_waiting(context).items() if row in rows]
    context.db.executemany("update plugin_reset set state = 'approved' where id = ?", zip(ids))
    return {"count": len(ids)}


def undo_resets(context: Context, prefix: str, cursor: str) -> Json:
    """Put back the work of a trust's users, where that is possible."""
    query = (
        "select id from plugin_user where not deleted and instr(key, ?) = 1 and id in (select user from plugin_reset)"
    )
    count = undo_for_users(context, [user for (user,) in context.db.execute(query, (prefix,))])
    return {"items": [{"count": count}], "cursor": cursor, "more": False}


def undo_for_users(context: Context, users: list[int]) -> int:
    """Put back what can be of users' work, and return the number of courses."""
    count = sum(map(work.undo_latest_reset, list_ledgers(context, users)))
    list_ledgers(context, users if count else [])
    return count


def _describe_waiting(context: Context) -> dict[int, Json]:
    to_day = context.calendar.to_day
    return {
        reset: {"user": account["key"], "course": context.courses[course].idnumber, "completed": to_day(completed)}
        for (user, course, completed), reset in _select(context, work.WAITING).items()
        if (account := context.get_user(user)) and account["key"] and course in context.courses
    }


def _select(context: Context, state: str) -> dict[tuple[int, int, int], int]:
    rows = context.db.execute("select user, course, completed, id from plugin_reset where state = ?", (state,))
    return {(user, course, completed): reset for user, course, completed, reset in rows}
