"""The read interface of ``confirmations``: tables, counts and items."""

from typing import Any, Final

from sqlalchemy import Row, literal, select, tuple_
from sqlalchemy.ext.asyncio import AsyncConnection

from services.confirmations.schema import ITEMS, METADATA, SCHEMA
from services.confirmations.stats import (
    MAX_PAGE_ROWS,
    count_by_state,
    count_refused,
    count_unmatched,
    summarise_open,
    was_resent,
)

__all__: Final = (
    "ITEMS",
    "MAX_PAGE_ROWS",
    "METADATA",
    "SCHEMA",
    "attention_counts",
    "count_by_state",
    "count_refused",
    "count_unmatched",
    "list_items",
    "page_items",
    "summarise_open",
)


def item_json(row: Row[Any]) -> dict[str, Any]:
    """Return an item as JSON: what was sent, its state, and the confirmation line that determined it."""
    return {
        "sent": {
            "reference": row.reference, "person_id": row.person_id, "key": row.key,
            "competence_id": row.competence_id, "achieved_on": row.achieved_on, "expires_on": row.expires_on,
            "change": row.change, "replaces": row.replaces, "sent_file": row.sent_file, "position": row.position,
            "sent_at": row.sent_at.isoformat(),
        },
        "state": row.state, "overdue": row.state == "open" and row.overdue_at is not None,
        "overdue_at": row.overdue_at.isoformat() if row.overdue_at else None,
        "code": row.code, "warning": row.warning, "esr_record_id": row.esr_record_id, "revision": row.revision,
        "settled_at": row.settled_at.isoformat() if row.settled_at else None,
        "answer": {"file": row.answer_file, "line": row.answer_line} if row.answer_file else None,
    }  # fmt: skip


async def attention_counts(connection: AsyncConnection, vpd: str) -> dict[str, int]:
    """Return the numbers of open, overdue and unmatched confirmations, for reports."""
    awaited = await summarise_open(connection, vpd)
    unmatched = await count_unmatched(connection, vpd)
    return {"open": awaited["open"], "overdue": awaited["overdue"], "unmatched": unmatched}


async def list_items(connection: AsyncConnection, vpd: str, state: str | None = None) -> list[dict[str, Any]]:
    """Return the first page of a trust's items, ordered by file and position."""
    results, _ = await page_items(connection, vpd, {"state": state} if state else {})
    return results


async def page_items(
    connection: AsyncConnection,
    vpd: str,
    filters: dict[str, str],
    after: str = "",
    limit: int = MAX_PAGE_ROWS,
    *,
    overdue: bool = False,
) -> tuple[list[dict[str, Any]], str]:
    """Return a page of items by file and position, and the next cursor (empty after the last page).

    ``filters`` may hold state, sent_file, reference, person_id, key, code and change. ``overdue`` selects only items
    that ESR should have confirmed and that have not been resent.
    """
    query = select(ITEMS).where(ITEMS.c.vpd == vpd, *(ITEMS.c[name] == value for name, value in filters.items()))
    if overdue:
        query = query.where(ITEMS.c.state == "open", ITEMS.c.overdue_at.is_not(None), ~was_resent())
    if after:
        file, _, position = after.rpartition("~")
        query = query.where(tuple_(ITEMS.c.sent_file, ITEMS.c.position) > tuple_(literal(file), literal(int(position))))
    rows = list(await connection.execute(query.order_by(ITEMS.c.sent_file, ITEMS.c.position).limit(limit)))
    cursor = f"{rows[-1].sent_file}~{rows[-1].position}" if len(rows) == limit else ""
    return [item_json(row) for row in rows], cursor
