"""Operator views of items, refusals, anomalies and totals. They use indexes or per-file counts, to stay fast."""

from collections.abc import Mapping, Sequence
from datetime import date
from typing import Any, Final

from sqlalchemy import ColumnElement, Row, and_, case, exists, func, literal, select, text, tuple_
from sqlalchemy.ext.asyncio import AsyncConnection

from services.confirmations.schema import ANSWERS, FILE_ANSWERS, FINDINGS, ITEMS
from services.confirmations.stats import IS_LATER, LATER, was_resent
from services.confirmations.texts import ITEM_TEXTS, group_unknown_texts, show_text
from shared.codes import ConfirmationCode as C
from shared.contracts.choices import MAX_ROWS
from shared.contracts.completions import confirmations as contract
from shared.contracts.completions.confirmation_codes.descriptions import describe_code
from shared.db.conditions import one_of


def describe_item(row: Row[Any], *, reveal: bool) -> contract.Item:
    """Describe an item: what was sent, its state, and the confirmation line that determined it."""
    columns = row._asdict()
    return contract.Item(
        **columns,
        sent=contract.SentRecord(**columns),
        overdue=row.state == "open" and row.overdue_at is not None,
        answer=contract.FileLine(file=row.answer_file, line=row.answer_line) if row.answer_file else None,
        text=show_text(row.texts, reveal=reveal),
    )


async def list_items(
    connection: AsyncConnection,
    vpd: str,
    filters: Mapping[str, Sequence[str]],
    after: str = "",
    limit: int = MAX_ROWS,
    *,
    overdue: bool = False,
    reveal: bool = False,
) -> list[contract.Item]:
    """Return a page of items by file and position.

    ``filters`` may hold state, sent_file, reference, person_id, key, code and change. ``overdue`` selects only items
    that ESR should have confirmed and that have not been resent.
    """
    query = select(ITEMS, ITEM_TEXTS).where(
        ITEMS.c.vpd == vpd, *(ITEMS.c[name].in_(values) for name, values in filters.items())
    )
    if overdue:
        query = query.where(ITEMS.c.state == "open", ITEMS.c.overdue_at.is_not(None), ~was_resent())
    if after:
        file, _, position = after.rpartition("~")
        query = query.where(tuple_(ITEMS.c.sent_file, ITEMS.c.position) > tuple_(literal(file), literal(int(position))))
    rows = list(await connection.execute(query.order_by(ITEMS.c.sent_file, ITEMS.c.position).limit(limit)))
    return [describe_item(row, reveal=reveal) for row in rows]


async def summarise_refusals(
    connection: AsyncConnection, vpd: str, standing: Mapping[str, Sequence[str]], *, reveal: bool = False
) -> list[contract.RefusalGroup]:
    """Return refusals by ESR's code, with the meaning, the remedy, the count and the oldest date.

    ``standing`` has, by code, the references that still wait for someone.
    """
    rejected = and_(ITEMS.c.vpd == vpd, ITEMS.c.state == "rejected")
    references = [reference for group in standing.values() for reference in group]
    unresolved = and_(one_of(ITEMS.c.reference, references), ~_has_later_item())
    query = (
        select(
            ITEMS.c.code,
            func.count().label("number"),
            func.min(ITEMS.c.sent_on).label("oldest"),
        )
        .where(rejected)
        .group_by(ITEMS.c.code)
        .order_by(func.count().desc(), ITEMS.c.code)
    )
    texts = await group_unknown_texts(connection, rejected & unresolved, reveal=reveal)
    return [
        contract.RefusalGroup(
            **describe_code(row.code),
            number=row.number,
            standing=len(standing.get(row.code, ())),
            oldest=row.oldest,
            texts=texts.get(row.code, []),
        )
        for row in await connection.execute(query)
    ]


def _has_later_item() -> ColumnElement[bool]:
    """Build a condition that is true if a later item was sent for the same completion."""
    return exists().where(
        LATER.c.vpd == ITEMS.c.vpd,
        LATER.c.person_id == ITEMS.c.person_id,
        LATER.c.key == ITEMS.c.key,
        IS_LATER,
    )


async def list_anomalies(
    connection: AsyncConnection, vpd: str, after: str = "", limit: int = MAX_ROWS, *, reveal: bool = False
) -> contract.AnomalyPage:
    """Return a page of unresolved anomalies."""
    elsewhere = exists().where(ITEMS.c.vpd == FINDINGS.c.vpd, ITEMS.c.reference == FINDINGS.c.reference)
    reason = case((and_(FINDINGS.c.reason == C.C102, elsewhere), literal(str(C.C103))), else_=FINDINGS.c.reason)
    sort_key = tuple_(FINDINGS.c.file, FINDINGS.c.line, FINDINGS.c.reason)
    on_line, on_summary = (
        and_(*(table.c[name] == FINDINGS.c[name] for name in ("vpd", "file", "line")))
        for table in (ANSWERS, FILE_ANSWERS)
    )
    said = ANSWERS.c["position", "person_id", "employee_number", "competence_id", "competence_name", "message_text"]
    query = (
        select(FINDINGS, reason.label("now"), *said, FILE_ANSWERS.c.message_text.label("summary_text"))
        .select_from(FINDINGS.outerjoin(ANSWERS, on_line).outerjoin(FILE_ANSWERS, on_summary))
        .where(FINDINGS.c.vpd == vpd, FINDINGS.c.stands)
        .order_by(FINDINGS.c.file, FINDINGS.c.line, FINDINGS.c.reason)
    )
    if after:
        file, line, last = after.rsplit("~", 2)
        query = query.where(sort_key > tuple_(literal(file), literal(int(line)), literal(last)))
    rows = list(await connection.execute(query.limit(limit)))
    entries = [
        contract.Anomaly(
            **describe_code(row.now),
            file=row.file,
            line=row.line,
            reference=row.reference,
            sent_file=row.sent_file,
            position=row.position or 0,
            found_at=row.found_at,
            person_id=row.person_id or "",
            about=_describe_content(row),
            text=show_text([row.message_text, row.summary_text], reveal=reveal),
        )
        for row in rows
    ]
    cursor = f"{rows[-1].file}~{rows[-1].line}~{rows[-1].reason}" if len(rows) == limit else ""
    return contract.AnomalyPage(unmatched=entries, next=cursor)


def _describe_content(line: Row[Any]) -> str:
    parts = {
        "person": line.person_id,
        "employee number": line.employee_number,
        "competence": line.competence_id or line.competence_name,
    }
    return ", ".join(f"{label} {value}" for label, value in parts.items() if value)


async def daily_totals(
    connection: AsyncConnection, vpd: str, *, since: date | None = None, until: date | None = None
) -> list[contract.NightTotals]:
    """Return each day's totals, newest first, with open references. Sent = confirmed + refused + open."""
    columns = {"vpd": vpd, "since": since, "until": until, "most": MAX_ROWS}
    return [contract.NightTotals(**row._asdict()) for row in await connection.execute(_DAILY_TOTALS, columns)]


async def list_sent_files(
    connection: AsyncConnection,
    vpd: str,
    after: str = "",
    limit: int = MAX_ROWS,
    *,
    only: str = "",
    reveal: bool = False,
) -> contract.SentFilePage:
    """Return a page of completion files (or just ``only``), newest first."""
    day, _, file = after.partition("~")
    columns = {
        "vpd": vpd,
        "day": date.fromisoformat(day) if day else date.max,
        "file": file,
        "only": only,
        "most": limit,
    }
    rows = list(await connection.execute(_FILES, columns))
    entries = [contract.SentFile(**row._asdict()) for row in rows]
    for entry in entries:
        for answer in entry.answers:
            answer.text = show_text([answer.text], reveal=reveal)
    cursor = f"{rows[-1].sent_on.isoformat()}~{rows[-1].sent_file}" if len(rows) == limit else ""
    return contract.SentFilePage(files=entries, next=cursor)


MAX_LISTED_REFERENCES: Final = 100
"""Open references listed for a file or a day. `list --state open` shows them all."""


def _select_totals(column: str) -> str:
    """Return the SQL of a ``SentTotals`` for the row ``f``, whose items have the same value in a column."""
    open_items = f"confirmations.items i WHERE (i.vpd, i.{column}) = (f.vpd, f.{column}) AND i.state = 'open'"
    return f"""f.*, f.sent_on AS day, f.sent - f.confirmed - f.refused AS open,
    ARRAY(SELECT i.reference FROM {open_items} ORDER BY i.sent_file, i.position LIMIT {MAX_LISTED_REFERENCES}) AS named,
    (SELECT count(*) FROM {open_items} AND i.overdue_at IS NOT NULL) AS overdue"""


_DAILY_TOTALS: Final = text(
    f"SELECT {_select_totals('sent_on')} "
    "FROM (SELECT vpd, sent_on, CAST(count(*) AS int) AS files, CAST(sum(sent) AS int) AS sent, "
    "CAST(sum(confirmed) AS int) AS confirmed, CAST(sum(refused) AS int) AS refused FROM confirmations.sent_files "
    "WHERE vpd = :vpd AND sent_on >= coalesce(CAST(:since AS date), '-infinity') "
    "AND sent_on <= coalesce(CAST(:until AS date), 'infinity') "
    "GROUP BY vpd, sent_on ORDER BY sent_on DESC LIMIT :most) f ORDER BY f.sent_on DESC"
)

_FILES: Final = text(
    f"SELECT {_select_totals('sent_file')}, f.sent_file AS file, "
    "ARRAY(SELECT jsonb_build_object('file', h.file, 'line', h.line, 'status', h.status, 'code', h.code, "
    "'text', h.message_text) FROM confirmations.file_answers h "
    "WHERE (h.vpd, h.sent_file) = (f.vpd, f.sent_file) ORDER BY h.file_no, h.line) AS answers "
    "FROM confirmations.sent_files f WHERE f.vpd = :vpd AND f.sent > 0 AND (:only = '' OR f.sent_file = :only) "
    "AND (f.sent_on, f.file_number, f.sent_file) < (:day, coalesce((SELECT p.file_number "
    "FROM confirmations.sent_files p WHERE (p.vpd, p.sent_file) = (:vpd, :file)), 0), :file) "
    "ORDER BY f.sent_on DESC, f.file_number DESC, f.sent_file DESC LIMIT :most"
)
