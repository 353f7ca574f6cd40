"""Queries for report readers: which rows have been seen, and how far each report has been read."""

from collections.abc import Mapping, Sequence
from typing import Any, Final

from sqlalchemy import select, text
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.schema import MOODLE_COMPLETIONS, MOODLE_READS
from shared.db.bulk import build_bulk_insert
from shared.lms.reader_port import ReportProgress, ReportRow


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


async def find_unseen(connection: AsyncConnection, vpd: str, rows: Sequence[ReportRow]) -> list[ReportRow]:
    """Return the rows whose displayed time matches no ingested completion, in order."""
    unseen = await connection.execute(_UNSEEN, {"vpd": vpd, **_columns(rows), "shown": [row.shown for row in rows]})
    return [ReportRow(row.user_idnumber, row.course_idnumber, row.shown) for row in unseen]


async def find_ingested(connection: AsyncConnection, vpd: str, seconds: Mapping[ReportRow, int]) -> set[ReportRow]:
    """Return the rows whose completion was already ingested under a different displayed time."""
    rows = list(seconds)
    params = {"vpd": vpd, **_columns(rows), "second": list(seconds.values())}
    stored = {
        (row.user_idnumber, row.course_idnumber, row.second) for row in await connection.execute(_INGESTED, params)
    }
    return {row for row, second in seconds.items() if (row.user, row.course, second) in stored}


async def record_ingested(connection: AsyncConnection, vpd: str, seconds: Mapping[ReportRow, int], file: str) -> None:
    """Record completions as ingested in a file, updating the displayed time of known ones."""
    rows = list(seconds)
    params = {"vpd": vpd, **_columns(rows), "second": list(seconds.values()), "shown": [row.shown for row in rows]}
    await connection.execute(_UPSERT_COMPLETIONS, params | {"file": file})


def _columns(rows: Sequence[ReportRow]) -> dict[str, Any]:
    return {"user_idnumber": [row.user for row in rows], "course_idnumber": [row.course for row in rows]}


_UNSEEN: Final = text(
    "SELECT r.user_idnumber, r.course_idnumber, r.shown FROM unnest(CAST(:user_idnumber AS text[]), "
    "CAST(:course_idnumber AS text[]), "
    "CAST(:shown AS text[])) AS r(user_idnumber, course_idnumber, shown) WHERE NOT EXISTS (SELECT FROM "
    "ingest.moodle_completions c WHERE (c.vpd, c.user_idnumber, c.course_idnumber, c.shown) = "
    "(:vpd, r.user_idnumber, r.course_idnumber, r.shown)) ORDER BY 1, 2, 3"
)

_INGESTED: Final = text(
    "SELECT c.user_idnumber, c.course_idnumber, c.second FROM unnest(CAST(:user_idnumber AS text[]), "
    "CAST(:course_idnumber AS text[]), "
    "CAST(:second AS bigint[])) AS r(user_idnumber, course_idnumber, second) JOIN ingest.moodle_completions c "
    "USING (user_idnumber, course_idnumber, second) WHERE c.vpd = :vpd"
)

_UPSERT_COMPLETIONS: Final = build_bulk_insert(
    MOODLE_COMPLETIONS,
    ("user_idnumber", "course_idnumber", "second", "shown"),
    scalars=("vpd", "file"),
    on_conflict="update",
    keep=("file",),
    sort=True,
)
