"""Queries for report readers: which rows have been seen, and how far each report has been read."""

from collections.abc import Sequence
from typing import Final

from sqlalchemy import select, text
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.schema import MOODLE_COMPLETIONS, MOODLE_READS
from shared.db.bulk import build_bulk_insert, execute_bulk
from shared.lms.reader_port import KnownCompletion, ReportProgress, ReportRow


async def load_progress(connection: AsyncConnection, vpd: str, report: int) -> ReportProgress | None:
    """Load the read progress of a report, or return None if it has never been read."""
    query = select(MOODLE_READS).where(MOODLE_READS.c.vpd == vpd, MOODLE_READS.c.report == report)
    row = (await connection.execute(query)).first()
    return ReportProgress(row.high, row.full_at) if row else None


async def save_progress(connection: AsyncConnection, vpd: str, report: int, progress: ReportProgress) -> None:
    """Save the read progress of a report."""
    row = insert(MOODLE_READS).values(vpd=vpd, report=report, high=progress.high, full_at=progress.full_at)
    values = {"high": row.excluded.high, "full_at": row.excluded.full_at}
    await connection.execute(row.on_conflict_do_update(index_elements=["vpd", "report"], set_=values))


async def load_known(connection: AsyncConnection, vpd: str, rows: Sequence[ReportRow]) -> list[KnownCompletion]:
    """Return the ingested completions of these rows' people and courses."""
    params = {"vpd": vpd, "user_idnumber": [row.user for row in rows], "course_idnumber": [row.course for row in rows]}
    return [
        KnownCompletion(
            ReportRow(row.user_idnumber, row.course_idnumber, row.shown),
            row.second,
            row.criterion,
            row.read_at,
            row.is_replaced,
        )
        for row in await connection.execute(_KNOWN, params)
    ]


async def record_ingested(connection: AsyncConnection, vpd: str, known: Sequence[KnownCompletion], file: str) -> None:
    """Record completions as ingested in a file. Known ones are updated and keep their file."""
    latest = {(item.row.user, item.row.course, item.second): item for item in known}.values()
    rows = [
        (item.row.user, item.row.course, item.second, item.row.shown, item.criterion, item.read_at, item.is_replaced)
        for item in latest
    ]
    await execute_bulk(connection, _UPSERT_COMPLETIONS, _COLUMNS, rows, vpd=vpd, file=file)


_KNOWN: Final = text(
    "SELECT c.* FROM (SELECT DISTINCT * FROM unnest(CAST(:user_idnumber AS text[]), CAST(:course_idnumber AS text[])) "
    "AS t(user_idnumber, course_idnumber)) r JOIN ingest.moodle_completions c USING (user_idnumber, course_idnumber) "
    "WHERE c.vpd = :vpd"
)

_COLUMNS: Final = ("user_idnumber", "course_idnumber", "second", "shown", "criterion", "read_at", "is_replaced")

_UPSERT_COMPLETIONS: Final = build_bulk_insert(
    MOODLE_COMPLETIONS,
    _COLUMNS,
    scalars=("vpd", "file"),
    on_conflict="update",
    keep=("file",),
    sort=True,
)
