"""Stores incoming confirmations and items idempotently, before they are matched.

They are committed separately so that any later matching sees them, whichever of the two arrives first.
"""

from collections.abc import Iterable, Sequence
from datetime import datetime
from typing import Any, Final

from sqlalchemy import Row as AnyRow
from sqlalchemy import Table, func, text
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.confirmations import locks
from services.confirmations.domain import CfdFields, CfhFields, ItemKey
from services.confirmations.schema import ANSWERS, CMC_FILES, FILE_ANSWERS, FILES_READ, ITEMS
from shared import events, records
from shared.codes import MessageCode
from shared.common.clock import LONDON
from shared.errors import RecordError
from shared.records import Record

CMC_STREAM: Final = "cmc"
"""The name of the confirmation file stream."""

Row = dict[str, Any]

_ROWS_PER_STATEMENT: Final = 1000
"""PostgreSQL accepts at most 32,767 parameters in a statement."""


def confirmation_row(record: Record) -> tuple[Table, Row]:
    """Convert a confirmation record into a row. Raises RecordError if it is invalid."""
    version = record.version
    row: Row = {
        "vpd": record.message.vpd, "file": version.file, "line": version.line, "file_no": version.file_no,
    }  # fmt: skip
    if record.entity == "confirmation":
        fields = records.read(record, CfdFields)
        return ANSWERS, row | {
            "reference": fields.echoed_reference,
            "position": _parse_int(fields.record_position),
            "record_type": fields.confirmed_record_type,
            "status": fields.load_status,
            "kind": fields.message_type,
            "code": fields.message_code,
            "esr_record_id": fields.esr_record_id,
            "person_id": fields.person_id,
        }
    if record.entity == "confirmation_file":
        header = records.read(record, CfhFields)
        return FILE_ANSWERS, row | {
            "sent_file": header.confirmed_file,
            "status": header.file_status,
            "code": header.message_code,
            "success": _parse_int(header.records_success),
            "warned": _parse_int(header.records_warning),
            "failed": _parse_int(header.records_failed),
        }
    raise RecordError(MessageCode.R903, f"the confirmations service does not handle {record.entity} records")


async def save_confirmations(connection: AsyncConnection, rows: Sequence[tuple[Table, Row]]) -> None:
    """Store confirmations. A stored line never changes."""
    files = [{name: row[name] for name in ("vpd", "file", "file_no")} | {"prefix": 1} for _, row in rows]
    await insert_new(connection, CMC_FILES, files)
    for table in (ANSWERS, FILE_ANSWERS):
        await insert_new(connection, table, [row for kind, row in rows if kind is table])


async def mark_files_complete(connection: AsyncConnection, completed: Sequence[events.FileCompleted]) -> None:
    """Record that every line of these confirmation files has been handled."""
    rows = {
        (event.vpd, event.cause.file): {
            "vpd": event.vpd, "file": event.cause.file, "file_no": event.cause.file_no, "prefix": 1, "complete": True
        }
        for event in completed
    }  # fmt: skip
    if rows:
        statement = insert(CMC_FILES).values([rows[key] for key in sorted(rows)])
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
    counts: dict[tuple[str, str], Row] = {}
    for row in await _insert_items(connection, [rows[key] for key in sorted(rows)]):
        totals = counts.setdefault((row.vpd, row.sent_file), {"sent": 0, "at": row.sent_at, "on": row.sent_on})
        totals["sent"] += 1
        totals["at"], totals["on"] = min(totals["at"], row.sent_at), min(totals["on"], row.sent_on)
    if counts:
        await connection.execute(
            _ADD_SENT_COUNTS,
            {
                "vpd": [vpd for vpd, _ in counts],
                "file": [file for _, file in counts],
                **{name: [entry[name] for entry in counts.values()] for name in ("sent", "at", "on")},
            },
        )


async def _insert_items(connection: AsyncConnection, rows: Sequence[Row]) -> list[AnyRow[Any]]:
    """Insert items and return the new ones."""
    added: list[AnyRow[Any]] = []
    for start in range(0, len(rows), _ROWS_PER_STATEMENT):
        statement = insert(ITEMS).values(rows[start : start + _ROWS_PER_STATEMENT]).on_conflict_do_nothing()
        added += await connection.execute(
            statement.returning(ITEMS.c.vpd, ITEMS.c.sent_file, ITEMS.c.sent_at, ITEMS.c.sent_on)
        )
    return added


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
    }  # fmt: skip


def _parse_int(value: str) -> int:
    """Parse a numeric field, returning 0 if it is not a number."""
    return int(value) if value.isascii() and value.isdigit() and len(value) <= 9 else 0


_ADD_SENT_COUNTS: Final = text(
    "UPDATE confirmations.sent_files f SET sent = f.sent + t.sent, sent_at = least(f.sent_at, t.at), "
    'sent_on = least(f.sent_on, t."on") FROM unnest(CAST(:vpd AS text[]), CAST(:file AS text[]), '
    "CAST(:sent AS int[]), CAST(:at AS timestamptz[]), CAST(:on AS date[])) "
    'AS t(vpd, file, sent, at, "on") WHERE (f.vpd, f.sent_file) = (t.vpd, t.file)'
)
