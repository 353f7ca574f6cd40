"""Stores incoming confirmations and items idempotently, before they are matched.

They are committed separately so that any later matching sees them, whichever of the two arrives first.
"""

# ruff: noqa: S608 - statements are made of constants

from collections.abc import Iterable, Sequence
from datetime import datetime
from operator import itemgetter
from typing import Any, Final

from sqlalchemy import Table, func, select, text
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.confirmations import locks
from services.confirmations.domain import ItemKey, RecordFields, SummaryFields
from services.confirmations.schema import (
    ANSWER_FILES,
    ANSWERS,
    FILE_ANSWERS,
    FILES_READ,
    ITEMS,
    SENT_FILES,
    UNKNOWN_COUNT,
)
from shared import events, records
from shared.codes import MessageCode
from shared.common.clock import LONDON
from shared.db.bulk import build_unnest, execute_bulk
from shared.errors import RecordError
from shared.esr.abilities import Abilities
from shared.esr.faults import RecordCode
from shared.records import Record

ANSWER_STREAM: Final = "cmc"
"""The name of the confirmation file stream."""

Row = dict[str, Any]

_ROWS_PER_STATEMENT: Final = 1000
"""PostgreSQL accepts at most 32,767 parameters in a statement."""


def confirmation_row(record: Record, abilities: Abilities) -> tuple[Table, Row]:
    """Convert a confirmation record into a row. Raises RecordError if it is invalid."""
    version = record.version
    row: Row = {
        "vpd": record.message.vpd, "file": version.file, "line": version.line, "file_no": version.file_no,
    }  # fmt: skip
    if record.entity == "confirmation":
        return ANSWERS, row | _line_columns(records.read(record, RecordFields), abilities)
    if record.entity == "confirmation_file":
        return FILE_ANSWERS, row | _summary_columns(records.read(record, SummaryFields))
    raise RecordError(MessageCode.R903, f"the confirmations service does not handle {record.entity} records")


def _line_columns(fields: RecordFields, abilities: Abilities) -> Row:
    _require_status("load_status", fields.load_status, ("SUCCESS", "WARNING", "FAIL"))
    is_warning = fields.load_status == "WARNING"
    names_file = bool(fields.confirmed_file or fields.confirmed_number)
    needs_search = names_file or not (fields.echoed_reference and abilities.answers_have_summary)
    return {
        "reference": fields.echoed_reference,
        "lacks_reference": not fields.echoed_reference,
        "position": _parse_int(fields.record_position),
        "record_type": fields.confirmed_record_type,
        "status": "SUCCESS" if is_warning else fields.load_status,
        "kind": "WARNING" if is_warning else fields.message_type,
        "code": fields.message_code,
        "message_text": fields.message_text,
        "esr_record_id": fields.esr_record_id,
        "person_id": fields.person_id,
        "employee_number": fields.employee_number,
        "competence_id": fields.competence_id,
        "competence_name": fields.competence_name,
        "achieved_on": fields.date_from.partition("T")[0],
        "named_file": fields.confirmed_file,
        "named_number": _parse_file_number(fields) if names_file else 0,
        "search": "due" if needs_search else "",
        "told": needs_search,
    }


def _summary_columns(fields: SummaryFields) -> Row:
    _require_status("file_status", fields.file_status, ("SUCCESS", "PARTIAL", "FAIL", "DUPLICATE"))
    return {
        "sent_file": fields.confirmed_file,
        "named_number": _parse_file_number(fields),
        "status": fields.file_status,
        "code": fields.message_code,
        "message_text": fields.message_text,
        "success": _parse_int(fields.records_success, UNKNOWN_COUNT),
        "warned": _parse_int(fields.records_warning, UNKNOWN_COUNT),
        "failed": _parse_int(fields.records_failed, UNKNOWN_COUNT),
        "listed": _parse_int(fields.records_listed, UNKNOWN_COUNT),
    }


def _require_status(column: str, status: str, known: Sequence[str]) -> None:
    if status not in known:
        raise RecordError(RecordCode.R104, f"{column} is not one of {', '.join(known)}. Map ESR's word in the profile")


def _parse_file_number(fields: RecordFields | SummaryFields) -> int:
    """Return the number of the answered file, or 0 if its name is given."""
    if fields.confirmed_file:
        return 0
    if number := _parse_int(fields.confirmed_number):
        return number
    raise RecordError(MessageCode.R902, "neither confirmed_file nor confirmed_number identifies a completion file")


async def save_confirmations(connection: AsyncConnection, rows: Sequence[tuple[Table, Row]], now: datetime) -> None:
    """Store confirmations. What a stored line says never changes."""
    files = {(row["vpd"], row["file"], row["file_no"]) for _, row in rows}
    await insert_new(connection, ANSWER_FILES, [_file_row(*file, now) for file in files])
    for table in (ANSWERS, FILE_ANSWERS):
        of_table = sorted((row for kind, row in rows if kind is table), key=itemgetter("vpd", "file", "line"))
        if of_table:
            await connection.execute(insert(table).on_conflict_do_nothing(), of_table)


def _file_row(vpd: str, file: str, file_no: int, now: datetime) -> Row:
    last_sent = select(func.coalesce(func.max(SENT_FILES.c.file_number), 0)).where(SENT_FILES.c.vpd == vpd)
    return {
        "vpd": vpd, "file": file, "file_no": file_no, "prefix": 1, "received_at": now,
        "last_sent_number": last_sent.scalar_subquery(),
    }  # fmt: skip


async def mark_files_complete(
    connection: AsyncConnection, completed: Sequence[events.FileCompleted], now: datetime
) -> None:
    """Record that every line of these confirmation files has been handled."""
    if files := sorted({(event.vpd, event.cause.file, event.cause.file_no) for event in completed}):
        statement = insert(ANSWER_FILES).values([_file_row(*file, now) | {"complete": True} for file in files])
        await connection.execute(
            statement.on_conflict_do_update(index_elements=["vpd", "file"], set_={"complete": True})
        )


async def save_files_read(connection: AsyncConnection, reports: Iterable[events.FilesRead]) -> None:
    """Store when ingest last had no unread files for each trust."""
    for report in sorted(reports, key=lambda report: report.vpd):
        row = insert(FILES_READ).values(vpd=report.vpd, at=datetime.fromisoformat(report.at))
        latest = func.greatest(FILES_READ.c.at, row.excluded.at)
        await connection.execute(row.on_conflict_do_update(index_elements=["vpd"], set_={"at": latest}))


async def save_items(connection: AsyncConnection, sent: Iterable[tuple[events.CompletionSent, datetime]]) -> None:
    """Store and count items. Each event comes with its publish time, used if it has no ``sent_at``."""
    rows: dict[ItemKey, Row] = {}
    for event, published_at in sent:
        rows.setdefault((event.vpd, event.sent_file, event.position), _item_row(event, published_at))
    if not rows:
        return
    await locks.lock_sent_files(connection, {key[:2] for key in rows})
    names = (*locks.FILE_KEY, "sent_at", "sent_on", "file_number")
    statement = insert(ITEMS).on_conflict_do_nothing().returning(*ITEMS.c[names])
    added = await connection.execute(statement, [rows[key] for key in sorted(rows)])
    await execute_bulk(connection, _ADD_SENT_COUNTS, names, added.all())


async def insert_new(connection: AsyncConnection, table: Table, rows: Sequence[Row]) -> None:
    """Insert rows in primary key order, skipping any that already exist."""
    names = [column.name for column in table.primary_key]
    ordered = sorted({tuple(row[name] for name in names): row for row in rows}.items())
    for start in range(0, len(ordered), _ROWS_PER_STATEMENT):
        page = [row for _, row in ordered[start : start + _ROWS_PER_STATEMENT]]
        await connection.execute(insert(table).values(page).on_conflict_do_nothing())


def _item_row(event: events.CompletionSent, published_at: datetime) -> Row:
    timestamp = datetime.fromisoformat(event.sent_at) if event.sent_at else published_at
    sent_at = timestamp.replace(tzinfo=LONDON) if timestamp.tzinfo is None else timestamp
    return {
        "vpd": event.vpd, "sent_file": event.sent_file, "position": event.position, "reference": event.reference,
        "person_id": event.person_id, "key": event.key, "competence_id": event.competence_id,
        "achieved_on": event.achieved_on, "expires_on": event.expires_on,
        "change": "resend" if event.resend and event.change == "new" else event.change, "replaces": event.replaces,
        "sent_at": sent_at, "sent_on": sent_at.astimezone(LONDON).date(), "state": "open",
        "file_number": event.file_number, "employee_number": event.employee_number,
        "competence_name": event.competence_name,
    }  # fmt: skip


def _parse_int(value: str, default: int = 0) -> int:
    """Parse a numeric field, returning ``default`` if it is not a number."""
    return int(value) if value.isascii() and value.isdigit() and len(value) <= 9 else default


_ADD_SENT_COUNTS: Final = text(f"""
UPDATE confirmations.sent_files f SET sent = f.sent + added.items, sent_at = least(f.sent_at, added.sent_at),
    sent_on = least(f.sent_on, added.sent_on), file_number = greatest(f.file_number, added.file_number)
FROM (SELECT vpd, sent_file, count(*) AS items, min(sent_at) AS sent_at, min(sent_on) AS sent_on,
        max(file_number) AS file_number
    FROM {build_unnest(*locks.FILE_KEY, sent_at="timestamptz", sent_on="date", file_number="int")} GROUP BY 1, 2) added
WHERE (f.vpd, f.sent_file) = (added.vpd, added.sent_file)
""")
