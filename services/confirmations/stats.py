"""Statistics computed from indexes or per-file counts, so they stay fast however many items there are."""

from collections.abc import Sequence
from typing import Any, Final

from sqlalchemy import Integer, and_, cast, exists, func, select, text, tuple_
from sqlalchemy.ext.asyncio import AsyncConnection
from sqlalchemy.sql import ColumnElement

from services.confirmations.schema import FINDINGS, ITEMS, SENT_FILES
from shared.db.conditions import any_of, has_rows

LATER: Final = ITEMS.alias("later")
FILE_ORDER: Final = ("sent_at", "file_number", "sent_file")
"""The order in which items' files were sent. The name decides among files that have no number."""
IS_LATER: Final = tuple_(*LATER.c[FILE_ORDER]) > tuple_(*ITEMS.c[FILE_ORDER])


def was_resent() -> ColumnElement[bool]:
    """Whether an item was later resent under the same reference, in which case the later one is awaited."""
    return exists().where(
        LATER.c.vpd == ITEMS.c.vpd,
        LATER.c.reference == ITEMS.c.reference,
        LATER.c.change == "resend",
        IS_LATER,
    )


def count_where(condition: ColumnElement[bool]) -> ColumnElement[int]:
    """Return a column that counts the rows meeting a condition."""
    return cast(func.count().filter(condition), Integer)


async def count_by_state(connection: AsyncConnection, vpd: str) -> dict[str, int]:
    """Count a trust's open, confirmed and rejected items, omitting states with a count of zero."""
    sums = [func.coalesce(func.sum(SENT_FILES.c[name]), 0) for name in ("sent", "confirmed", "refused")]
    row = (await connection.execute(select(*sums).where(SENT_FILES.c.vpd == vpd))).one()
    sent, confirmed, refused = (int(value) for value in row)
    counts = {"open": sent - confirmed - refused, "confirmed": confirmed, "rejected": refused}
    return {state: number for state, number in counts.items() if number}


HAS_REFUSED: Final = has_rows(ITEMS.fullname, "state = 'rejected'")
HAS_UNSETTLED: Final = any_of(has_rows(ITEMS.fullname, "state = 'open'"), has_rows(FINDINGS.fullname, "stands"))
"""SQL condition: there are open items or unresolved anomalies."""


async def count_refused(connection: AsyncConnection, vpd: str) -> dict[str, int]:
    """Count a trust's rejected items by ESR error code."""
    query = select(ITEMS.c.code, func.count()).where(ITEMS.c.vpd == vpd, ITEMS.c.state == "rejected")
    return {row[0]: row[1] for row in await connection.execute(query.group_by(ITEMS.c.code))}


async def summarise_open(connection: AsyncConnection, vpd: str) -> dict[str, Any]:
    """Return the open and overdue counts and the oldest send time, excluding items that were resent."""
    condition = and_(ITEMS.c.vpd == vpd, ITEMS.c.state == "open", ~was_resent())
    query = select(func.count(), count_where(ITEMS.c.overdue_at.is_not(None)), func.min(ITEMS.c.sent_at)).where(
        condition
    )
    number, overdue, oldest = (await connection.execute(query)).one()
    return {"open": number, "overdue": overdue, "oldest": oldest}


async def active_trusts(connection: AsyncConnection, vpds: Sequence[str]) -> set[str]:
    """Return the trusts that have open items or unresolved anomalies."""
    return set(await connection.scalars(_ACTIVE_TRUSTS, {"vpds": list(vpds)}))


_ACTIVE_TRUSTS: Final = text(
    "SELECT t.vpd FROM unnest(CAST(:vpds AS text[])) AS t(vpd) "
    "WHERE EXISTS (SELECT FROM confirmations.items i WHERE i.vpd = t.vpd AND i.state = 'open') "
    "OR EXISTS (SELECT FROM confirmations.findings f WHERE f.vpd = t.vpd AND f.stands)"
)


async def count_overdue_resends(connection: AsyncConnection, vpd: str) -> int:
    """Count the overdue records whose resend is unanswered too, but not yet overdue itself."""
    is_resend = (LATER.c.vpd == ITEMS.c.vpd) & (LATER.c.reference == ITEMS.c.reference) & IS_LATER
    is_awaited = exists().where(is_resend, LATER.c.state == "open", LATER.c.overdue_at.is_(None))
    is_answered = exists().where(is_resend, LATER.c.state != "open")
    query = select(func.count(ITEMS.c.reference.distinct())).where(
        ITEMS.c.vpd == vpd, ITEMS.c.state == "open", ITEMS.c.overdue_at.is_not(None), is_awaited, ~is_answered
    )
    return (await connection.scalar(query)) or 0


async def count_unmatched(connection: AsyncConnection, vpd: str) -> int:
    """Count the unresolved anomalies."""
    query = select(func.count()).select_from(FINDINGS).where(FINDINGS.c.vpd == vpd, FINDINGS.c.stands)
    return (await connection.scalar(query)) or 0


async def attention_counts(connection: AsyncConnection, vpd: str) -> dict[str, int]:
    """Return the numbers of open, overdue and unmatched confirmations, for reports."""
    awaited = await summarise_open(connection, vpd)
    unmatched = await count_unmatched(connection, vpd)
    return {"open": awaited["open"], "overdue": awaited["overdue"], "unmatched": unmatched}
