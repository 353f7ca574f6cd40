"""Statistics computed from indexes or per-file counts, so they stay fast however many items there are."""

# ruff: noqa: S608 - statements are made of constants

from collections.abc import Sequence
from datetime import date
from typing import Any, Final

from sqlalchemy import Integer, and_, case, cast, exists, func, literal, select, text, tuple_
from sqlalchemy.ext.asyncio import AsyncConnection
from sqlalchemy.sql import ColumnElement

from services.confirmations.schema import ANSWERS, FINDINGS, ITEMS, SENT_FILES
from shared.codes import ConfirmationCode as C
from shared.contracts.choices import MAX_ROWS
from shared.contracts.confirmation_codes.descriptions import describe_code
from shared.db.conditions import any_of, has_rows

MAX_PAGE_ROWS: Final = MAX_ROWS
"""Maximum rows in a page."""

REFUSAL_LOOKBACK_DAYS: Final = 400
"""Days after which a refusal no longer counts as unresolved."""

_LATER: Final = ITEMS.alias("later")


def was_resent() -> ColumnElement[bool]:
    """Whether an item was later resent under the same reference, in which case the later one is awaited."""
    return exists().where(
        _LATER.c.vpd == ITEMS.c.vpd,
        _LATER.c.reference == ITEMS.c.reference,
        _LATER.c.change == "resend",
        tuple_(_LATER.c.sent_at, _LATER.c.sent_file) > tuple_(ITEMS.c.sent_at, ITEMS.c.sent_file),
    )


def _has_later_item() -> ColumnElement[bool]:
    """Build a condition that is true if a later item was sent for the same completion."""
    return exists().where(
        _LATER.c.vpd == ITEMS.c.vpd,
        _LATER.c.person_id == ITEMS.c.person_id,
        _LATER.c.key == ITEMS.c.key,
        tuple_(_LATER.c.sent_at, _LATER.c.sent_file) > tuple_(ITEMS.c.sent_at, ITEMS.c.sent_file),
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


async def summarise_refusals(connection: AsyncConnection, vpd: str) -> list[dict[str, Any]]:
    """Return refusals by ESR's code, with the meaning, the remedy, the count and the oldest date.

    ``unresolved`` counts those with nothing sent since for the same completion, within ``REFUSAL_LOOKBACK_DAYS`` of the
    newest completion file.
    """
    newest = select(func.max(SENT_FILES.c.sent_on)).where(SENT_FILES.c.vpd == vpd).scalar_subquery()
    unresolved = and_(ITEMS.c.sent_on > newest - REFUSAL_LOOKBACK_DAYS, ~_has_later_item())
    query = (
        select(
            ITEMS.c.code,
            func.count().label("number"),
            count_where(unresolved).label("standing"),
            func.min(ITEMS.c.sent_on).label("oldest"),
        )
        .where(ITEMS.c.vpd == vpd, ITEMS.c.state == "rejected")
        .group_by(ITEMS.c.code)
        .order_by(func.count().desc(), ITEMS.c.code)
    )
    return [
        {**describe_code(row.code), "number": row.number, "standing": row.standing, "oldest": row.oldest.isoformat()}
        for row in await connection.execute(query)
    ]


async def active_trusts(connection: AsyncConnection, vpds: Sequence[str]) -> set[str]:
    """Return the trusts that have open items or unresolved anomalies."""
    return set(await connection.scalars(_ACTIVE_TRUSTS, {"vpds": list(vpds)}))


_ACTIVE_TRUSTS: Final = text(
    "SELECT t.vpd FROM unnest(CAST(:vpds AS text[])) AS t(vpd) "
    "WHERE EXISTS (SELECT FROM confirmations.items i WHERE i.vpd = t.vpd AND i.state = 'open') "
    "OR EXISTS (SELECT FROM confirmations.findings f WHERE f.vpd = t.vpd AND f.stands)"
)


async def count_unmatched(connection: AsyncConnection, vpd: str) -> int:
    """Count the unresolved anomalies."""
    query = select(func.count()).select_from(FINDINGS).where(FINDINGS.c.vpd == vpd, FINDINGS.c.stands)
    return (await connection.scalar(query)) or 0


async def list_anomalies(
    connection: AsyncConnection, vpd: str, after: str = "", limit: int = MAX_PAGE_ROWS
) -> tuple[list[dict[str, Any]], str]:
    """Return a page of unresolved anomalies, and the next cursor (empty after the last page)."""
    elsewhere = exists().where(ITEMS.c.vpd == FINDINGS.c.vpd, ITEMS.c.reference == FINDINGS.c.reference)
    reason = case((and_(FINDINGS.c.reason == C.C102, elsewhere), literal(str(C.C103))), else_=FINDINGS.c.reason)
    sort_key = tuple_(FINDINGS.c.file, FINDINGS.c.line, FINDINGS.c.reason)
    on = and_(*(ANSWERS.c[name] == FINDINGS.c[name] for name in ("vpd", "file", "line")))
    query = (
        select(FINDINGS, reason.label("now"), ANSWERS.c.position)
        .select_from(FINDINGS.outerjoin(ANSWERS, on))
        .where(FINDINGS.c.vpd == vpd, FINDINGS.c.stands)
        .order_by(FINDINGS.c.file, FINDINGS.c.line, FINDINGS.c.reason)
    )
    if after:
        file, line, last = after.rsplit("~", 2)
        query = query.where(sort_key > tuple_(literal(file), literal(int(line)), literal(last)))
    rows = list(await connection.execute(query.limit(limit)))
    entries = [
        {
            **describe_code(row.now), "file": row.file, "line": row.line, "reference": row.reference,
            "sent_file": row.sent_file, "position": row.position or 0, "found_at": row.found_at.isoformat(),
        }
        for row in rows
    ]  # fmt: skip
    return entries, f"{rows[-1].file}~{rows[-1].line}~{rows[-1].reason}" if len(rows) == limit else ""


async def daily_totals(
    connection: AsyncConnection, vpd: str, *, since: date | None = None, until: date | None = None
) -> list[dict[str, Any]]:
    """Return each day's totals, newest first, with open references. Sent = confirmed + refused + open."""
    columns = {"vpd": vpd, "since": since, "until": until, "most": MAX_PAGE_ROWS}
    rows = list(await connection.execute(_DAILY_TOTALS, columns))
    return [
        {
            "day": row.sent_on.isoformat(), "files": row.files, "sent": row.sent, "confirmed": row.confirmed,
            "refused": row.refused, "open": row.sent - row.confirmed - row.refused, "overdue": row.overdue,
            "named": list(row.named or ()),
        }
        for row in rows
    ]  # fmt: skip


async def list_sent_files(
    connection: AsyncConnection, vpd: str, after: str = "", limit: int = MAX_PAGE_ROWS, *, only: str = ""
) -> tuple[list[dict[str, Any]], str]:
    """Return a page of completion files (or just ``only``), newest first, and the next cursor.

    The cursor is empty after the last page.
    """
    day, _, file = after.partition("~")
    columns = {
        "vpd": vpd,
        "day": date.fromisoformat(day) if day else date.max,
        "file": file,
        "only": only,
        "most": limit,
    }
    rows = list(await connection.execute(_FILES, columns))
    entries = [
        {
            "file": row.sent_file, "sent_at": row.sent_at.isoformat(), "day": row.sent_on.isoformat(),
            "sent": row.sent, "confirmed": row.confirmed, "refused": row.refused,
            "open": row.sent - row.confirmed - row.refused, "overdue": row.overdue, "named": list(row.named or ()),
            "answers": row.answers or [],
        }
        for row in rows
    ]  # fmt: skip
    return entries, f"{rows[-1].sent_on.isoformat()}~{rows[-1].sent_file}" if len(rows) == limit else ""


MAX_LISTED_REFERENCES: Final = 100
"""Open references listed for a file or a day. `list --state open` shows them all."""

_OPEN_OF: Final = (
    "(SELECT i.reference FROM confirmations.items i WHERE i.vpd = f.vpd AND i.state = 'open' AND {same} "
    f"ORDER BY i.sent_file, i.position LIMIT {MAX_LISTED_REFERENCES})"
)
_OVERDUE_OF: Final = (
    "(SELECT CAST(count(*) AS int) FROM confirmations.items i WHERE i.vpd = f.vpd AND i.state = 'open' AND {same} "
    "AND i.overdue_at IS NOT NULL)"
)
_SAME_FILE: Final = "i.sent_file = f.sent_file"
_SAME_DAY: Final = "i.sent_on = f.sent_on"

_DAILY_TOTALS: Final = text(
    f"SELECT f.*, ARRAY{_OPEN_OF.format(same=_SAME_DAY)} AS named, {_OVERDUE_OF.format(same=_SAME_DAY)} AS overdue "
    "FROM (SELECT vpd, sent_on, CAST(count(*) AS int) AS files, CAST(sum(sent) AS int) AS sent, "
    "CAST(sum(confirmed) AS int) AS confirmed, CAST(sum(refused) AS int) AS refused FROM confirmations.sent_files "
    "WHERE vpd = :vpd AND sent_on >= coalesce(CAST(:since AS date), '-infinity') "
    "AND sent_on <= coalesce(CAST(:until AS date), 'infinity') "
    "GROUP BY vpd, sent_on ORDER BY sent_on DESC LIMIT :most) f ORDER BY f.sent_on DESC"
)

_FILES: Final = text(
    f"SELECT f.*, ARRAY{_OPEN_OF.format(same=_SAME_FILE)} AS named, {_OVERDUE_OF.format(same=_SAME_FILE)} AS overdue, "
    "(SELECT jsonb_agg(jsonb_build_object('file', h.file, 'line', h.line, 'status', h.status, 'code', h.code) "
    "ORDER BY h.file_no, h.line) FROM confirmations.file_answers h "
    "WHERE (h.vpd, h.sent_file) = (f.vpd, f.sent_file)) AS answers "
    "FROM confirmations.sent_files f WHERE f.vpd = :vpd AND f.sent > 0 AND (:only = '' OR f.sent_file = :only) "
    "AND (f.sent_on < :day OR (f.sent_on = :day AND f.sent_file < :file)) "
    "ORDER BY f.sent_on DESC, f.sent_file DESC LIMIT :most"
)
