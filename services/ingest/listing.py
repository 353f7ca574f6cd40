"""Files as operators see them: pages of arrivals, the arrivals of one name, and the outcome of a line."""

from datetime import datetime
from typing import Final, get_args

from sqlalchemy import ColumnElement, Date, Text, TextClause, cast, func, select, text, tuple_
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.actions import available_actions
from services.ingest.domain import FEED_STREAMS
from services.ingest.schema import ANSWERS, FILES, OF_FOLDERS
from services.ingest.store import describe
from services.ingest.to_esr import store
from shared.accounting import Fate
from shared.common.clock import LONDON
from shared.contracts.choices import FileStatus
from shared.contracts.feeds.ingest import FileConfirmation, FileDetail, FileQuery, FileSummary, LineOutcome
from shared.contracts.training.recalls import ArrivalQuery
from shared.db.ledger import OutcomeLedger

FINAL_STATUSES: Final[frozenset[FileStatus]] = frozenset({"complete", "quarantined", "refused", "discarded"})
"""Statuses of files that need no further processing."""

PENDING_STATUSES: Final[tuple[FileStatus, ...]] = tuple(
    name for name in get_args(FileStatus) if name not in FINAL_STATUSES
)

_SORT_KEY: Final = (FILES.c.received_at, FILES.c.name, FILES.c.sha256)


async def list_numbers(connection: AsyncConnection, vpd: str, wanted: ArrivalQuery) -> dict[str, list[int]]:
    """Return the numbers under which the records of some applied files are stored, by their source."""
    day = cast(func.timezone(LONDON.key, FILES.c.received_at), Date)
    query = select(FILES.c.number).where(FILES.c.vpd == vpd, FILES.c.status.in_(("splitting", "split", "complete")))
    if wanted.name:
        query = query.where(FILES.c.name == wanted.name)
    if wanted.since:
        query = query.where(day >= wanted.since)
    if wanted.until:
        query = query.where(day <= wanted.until)
    from_esr = await connection.scalars(query.where(FILES.c.stream.in_(FEED_STREAMS)))
    from_lms = await connection.scalars(query.where(FILES.c.stream == "lms"))
    return {"esr": list(from_esr), "lms": list(from_lms)}


async def page(connection: AsyncConnection, vpd: str, query: FileQuery) -> list[FileSummary]:
    """Return a page of files, newest first. Raises ValueError for an invalid cursor.

    Without ``requests``, the files that the bridge builds from LMS requests and responses are omitted; there may be
    thousands a day. Without ``folders``, only those are listed.
    """
    conditions: list[ColumnElement[bool] | TextClause] = [FILES.c.vpd == vpd]
    if query.after:
        conditions.append(tuple_(*_SORT_KEY) < tuple_(*_parse_cursor(query.after)))
    if query.status:
        conditions.append(FILES.c.status == query.status)
    if query.unsettled:
        conditions.append(FILES.c.status.in_(PENDING_STATUSES))
    if not query.requests:
        conditions.append(text(OF_FOLDERS))
    if not query.folders:
        conditions.append(text(f"NOT ({OF_FOLDERS})"))
    if query.before:
        conditions.append(tuple_(*_SORT_KEY) > tuple_(*_parse_cursor(query.before)))
    order = _SORT_KEY if query.before else [column.desc() for column in _SORT_KEY]
    rows = (await connection.execute(select(FILES).where(*conditions).order_by(*order).limit(query.limit))).all()
    return [FileSummary(**describe(row)) for row in (reversed(rows) if query.before else rows)]


async def list_arrivals(connection: AsyncConnection, vpd: str, name: str) -> list[FileDetail]:
    """Return every file received under this name, in arrival order, with its confirmations and available actions."""
    answers = await connection.execute(
        select(ANSWERS.c.name, ANSWERS.c.status, cast(ANSWERS.c.delivered_at, Text))
        .where(ANSWERS.c.vpd == vpd, ANSWERS.c.file == name)
        .order_by(ANSWERS.c.number)
    )
    confirmations = [
        FileConfirmation(name=row.name, status=row.status, delivered_at=row.delivered_at or "") for row in answers
    ]
    query = select(FILES).where(FILES.c.vpd == vpd, FILES.c.name == name)
    rows = await connection.execute(query.order_by(FILES.c.received_at, FILES.c.number, FILES.c.sha256))
    return [
        FileDetail(
            **describe(row), confirmations=confirmations, offers=available_actions(row.status, row.code, row.origin)
        )
        for row in rows
    ]


async def get_line_outcome(
    connection: AsyncConnection, ledger: OutcomeLedger, vpd: str, name: str, line: int
) -> LineOutcome | None:
    """Return a line's outcome, or None if it has none. ``code`` is why it was dead-lettered, if known."""
    block = await ledger.get_block(connection, (vpd, name), line)
    fate = block.get(line).fate if block else None
    if not fate:
        return None
    outcome = LineOutcome(file=name, line=line, fate=fate.group, rule=fate.name.lower(), reason=fate.reason)
    if fate is Fate.DEAD_LETTERED and (code := await store.load_error_code(connection, vpd, name, line)):
        outcome.code = code
    return outcome


def _parse_cursor(after: str) -> tuple[datetime, str, str]:
    timestamp, _, rest = after.partition("~")
    name, _, sha256 = rest.rpartition("~")
    at = datetime.fromisoformat(timestamp)
    if at.tzinfo is None:
        raise ValueError("timestamp has no time zone")
    return at, name, sha256
