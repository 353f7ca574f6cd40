"""The change feed. A read first compares all users, over as many calls as that takes, and then returns the changes."""

import re
import sqlite3
import time
from dataclasses import astuple, dataclass
from typing import Final

from sandbox import plugin_feed, plugin_mappings
from sandbox.moodle.plugin import comparison
from sandbox.moodle.plugin.context import Context
from sandbox.moodle.plugin.links import link_by_idnumber
from sandbox.moodle.plugin.statuses import update_statuses
from shared.common.json_types import Json

MAX_ROWS_PER_PAGE: Final = 4000

_ALL_COMPARED: Final = -1
_RELISTING: Final = -1
_CURSOR: Final = re.compile(r"([0-9a-z]{32})((?:\.-?[0-9]{1,18}){6})")


@dataclass(slots=True)
class _Cursor:
    after: int = 0
    issued: int = 0
    """When the feed was last read to the end."""
    skip_removals_before: int = 0
    compared_user: int = 0
    relisted_before: int = 0
    """When the comparison after the last restart ended."""
    bases_after: int = 0
    """The last row that was read with its basis."""


def get_changes(context: Context, prefix: str, cursor: str, *, withbasis: bool = False) -> Json:
    """Return the next changes after a cursor. An unknown cursor restarts the feed."""
    match = _CURSOR.fullmatch(cursor)
    position = _Cursor(*map(int, match[2].split(".")[1:])) if match else _Cursor()
    restarted = bool(cursor) and not (match and plugin_feed.is_known_token(context.db, match[1]))
    if restarted:
        position = _Cursor(issued=position.issued, skip_removals_before=position.issued, relisted_before=_RELISTING)
    _compare_users(context, prefix, position)
    items: list[Json] = []
    has_more = True
    if position.compared_user == _ALL_COMPARED:
        items, has_more = _read_page(context, prefix, position, with_basis=withbasis)
    cursor = ".".join(map(str, (plugin_feed.get_newest_token(context.db), *astuple(position))))
    digest = plugin_mappings.load_digest(context.db, prefix)
    return {"items": items, "cursor": cursor, "more": has_more, "restarted": restarted, "mappingsdigest": digest}


def _compare_users(context: Context, prefix: str, position: _Cursor) -> None:
    """Compare the next users who have the prefix or were reported with it."""
    deadline = time.monotonic() + comparison.SECONDS_PER_CALL
    while position.compared_user != _ALL_COMPARED:
        users = context.db.execute(
            "select * from plugin_user u where id > :after and (instr(key, :prefix) = 1 or exists "
            "(select 1 from plugin_status where userid = u.id and instr(user, :prefix) = 1)) order by id limit :limit",
            {"after": position.compared_user, "prefix": prefix, "limit": comparison.USERS_PER_BATCH},
        ).fetchall()
        link_by_idnumber(context, users, prefix)
        update_statuses(context, users)
        position.compared_user = _ALL_COMPARED if len(users) < comparison.USERS_PER_BATCH else users[-1]["id"]
        if time.monotonic() >= deadline:
            return


def _read_page(context: Context, prefix: str, position: _Cursor, *, with_basis: bool) -> tuple[list[Json], bool]:
    if position.relisted_before == _RELISTING:
        position.relisted_before = context.tick()
    first = position.bases_after if with_basis else position.after
    rows = context.db.execute(
        "select * from plugin_status where id > ? and (id > ? or basis <> '') "
        "and (status <> 'removed' or noticed >= ?) and instr(user, ?) = 1 order by id limit ?",
        (first, position.after, position.skip_removals_before, prefix, MAX_ROWS_PER_PAGE),
    ).fetchall()
    has_more = len(rows) == MAX_ROWS_PER_PAGE
    last = rows[-1]["id"] if rows else 0
    position.after = max(position.after, last)
    if with_basis:
        position.bases_after = last if has_more else position.after
    if not has_more:
        position.issued, position.compared_user = context.tick(), 0
    return [_describe_row(context, row, position.relisted_before) for row in rows], has_more


def _describe_row(context: Context, row: sqlite3.Row, relisted_before: int) -> Json:
    calendar = context.calendar
    relisted = relisted_before and context.db.execute(
        "select 1 from plugin_record where user = ? and course = ? and day = ? and noticed < ? "
        "and state not in ('removed', 'withdrawn')",
        (row["userid"], row["certifid"], calendar.to_day(row["completed"]), relisted_before),
    ).fetchone()  # fmt: skip
    return {name: row[name] for name in ("user", "status", "origin", "replaces", "basis")} | {
        "course": row["certification"],
        "completed": calendar.to_timestamp_text(row["completed"]),
        "expires": calendar.to_day(row["expires"]),
        "resets": calendar.to_day(row["opens"]),
        "relisted": bool(relisted),
        "uncounted": calendar.to_day(row["uncounted"]),
        "uncountedbasis": row["uncounted_basis"],
    }
