"""The plugin's change feed."""

import sqlite3
import time
from typing import Final, NamedTuple

from sandbox import plugin_mappings
from sandbox.plugin_feed import get_newest_token, is_known_token
from sandbox.totara import state
from sandbox.totara.plugin.comparison import Comparison
from sandbox.totara.plugin.renewals import unmark_expired
from sandbox.totara.plugin.tables import PRESENT
from sandbox.totara.plugin.writes import UserWriter
from shared.common.json_types import Json

MAX_ROWS_PER_PAGE: Final = 2000


class Cursor(NamedTuple):
    """A position in the feed."""

    after: int = 0
    removals_after: int = 0
    issued: int = 0
    """When removals were last read to the end."""
    skip_removals_before: int = 0
    is_paging: int = 0
    """Whether this read's comparison is done."""
    relisted_before: int = 0
    """When the comparison after the last restart ended."""
    bases_after: int = 0
    """The last row that was read with its basis."""


def read_page(comparison: Comparison, params: Json) -> Json:
    """Return the next changes after a cursor. An unknown cursor restarts the feed."""
    db, calendar = comparison.db, comparison.calendar
    token, *numbers = (params.get("cursor") or "").split(".")
    is_valid = len(numbers) == len(Cursor._fields) and all(map(str.isdigit, numbers))
    cursor = Cursor(*map(int, numbers)) if is_valid else Cursor()
    is_known = is_valid and is_known_token(db, token)
    if not is_known:
        cursor = Cursor(issued=cursor.issued, skip_removals_before=cursor.issued)
    if not cursor.is_paging:
        for user in state.find(db, "plugin_user"):
            comparison.compare_user(user)
        if params.get("renew") is not None:
            _renew(comparison, params.get("prefix") or "", params["renew"])
    if token and not is_known:
        cursor = cursor._replace(relisted_before=time.time_ns())
    limit = min(params.get("limit") or MAX_ROWS_PER_PAGE, MAX_ROWS_PER_PAGE)
    bases_after = cursor.bases_after if params.get("with_basis") else cursor.after
    selection = {"prefix": params.get("prefix") or "", "limit": limit}
    rows = db.execute(
        "select * from plugin_status "
        "where id > min(:after, :removals_after, :bases_after) and instr(user, :prefix) = 1 and "
        "iif(status = 'removed', id > :removals_after and noticed >= :skip_removals_before, "
        "id > :after or basis <> '' and id > :bases_after) order by id limit :limit",
        cursor._asdict() | selection | {"bases_after": bases_after},
    ).fetchall()
    has_more, last = len(rows) == limit, rows[-1]["id"] if rows else 0
    cursor = cursor._replace(after=max(cursor.after, last), is_paging=int(has_more))
    if params.get("with_basis"):
        cursor = cursor._replace(bases_after=max(bases_after, last))
    issued = cursor.issued if has_more else time.time_ns()
    cursor = cursor._replace(removals_after=max(cursor.removals_after, last), issued=issued)
    return {
        "items": [
            {name: row[name] for name in ("user", "certification", "status", "origin", "replaces")}
            | {
                "sequence": str(row["id"]),
                "completed_at": calendar.to_timestamp_text(row["completed"]),
                "expires_on": calendar.to_day(row["expires"]),
                "window_opens_on": calendar.to_day(row["opens"]),
                "basis": row["basis"],
                "relisted": _is_relisted(comparison, row, cursor.relisted_before),
            }
            for row in rows
        ],
        "cursor": ".".join(map(str, (get_newest_token(db), *cursor))),
        "more": has_more,
        "restarted": bool(token) and not is_known,
        "mappings_digest": plugin_mappings.load_digest(db, params.get("prefix") or ""),
    }


def _renew(comparison: Comparison, prefix: str, idnumbers: list[str]) -> None:
    unmark_expired(comparison, prefix)
    mapped = {row["id"] for row in state.find(comparison.db, "certif") if row["idnumber"] in idnumbers}
    query = (
        "select distinct u.*, certifid from plugin_user u join course_work w on w.userid = u.id where instr(key, ?) = 1"
    )
    sent = [
        mapping for mapping in plugin_mappings.list_mappings(comparison.db, prefix) if mapping["direction"] != "to-lms"
    ]
    for user in comparison.db.execute(query, (prefix,)).fetchall():
        certifid = user["certifid"]
        if certifid in mapped:
            UserWriter(comparison, user).renew(certifid, [mapping for mapping in sent if mapping["id"] == certifid])


def _is_relisted(comparison: Comparison, row: sqlite3.Row, before: int) -> bool:
    key = {"userid": row["userid"], "certifid": row["certifid"], "day": comparison.calendar.to_day(row["completed"])}
    days = state.find(comparison.db, "plugin_day", state=PRESENT, **key) if before else []
    return any(day["noticed"] < before for day in days)
