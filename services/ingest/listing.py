"""Lists files: pages of arrivals, newest first, and the arrivals of one name."""

from datetime import datetime
from typing import Any, Final, get_args

from sqlalchemy import ColumnElement, TextClause, select, text, tuple_
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.schema import FILES, OF_FOLDERS
from services.ingest.store import describe
from shared.contracts.choices import DEFAULT_PAGE_SIZE, FileStatus

FINAL_STATUSES: Final[frozenset[FileStatus]] = frozenset({"complete", "quarantined", "refused", "discarded"})
"""Statuses of files that need no further processing."""

PENDING_STATUSES: Final[tuple[FileStatus, ...]] = tuple(
    name for name in get_args(FileStatus) if name not in FINAL_STATUSES
)

_SORT_KEY: Final = (FILES.c.received_at, FILES.c.name, FILES.c.sha256)


async def page(
    connection: AsyncConnection,
    vpd: str,
    after: str = "",
    limit: int = DEFAULT_PAGE_SIZE,
    *,
    before: str = "",
    status: FileStatus | None = None,
    unsettled: bool = False,
    requests: bool = True,
    folders: bool = True,
) -> list[dict[str, Any]]:
    """Return a page of files, newest first. ``after`` and ``before`` take a cursor from ``cursor_for``.

    ``unsettled`` selects only files that are waiting or in progress. Without ``requests``, the files that the bridge
    builds from LMS requests and responses are omitted; there may be thousands a day. Without ``folders``, only those
    are listed. Raises ValueError for an invalid cursor.
    """
    conditions: list[ColumnElement[bool] | TextClause] = [FILES.c.vpd == vpd]
    if after:
        conditions.append(tuple_(*_SORT_KEY) < tuple_(*_parse_cursor(after)))
    if status:
        conditions.append(FILES.c.status == status)
    if unsettled:
        conditions.append(FILES.c.status.in_(PENDING_STATUSES))
    if not requests:
        conditions.append(text(OF_FOLDERS))
    if not folders:
        conditions.append(text(f"NOT ({OF_FOLDERS})"))
    if before:
        conditions.append(tuple_(*_SORT_KEY) > tuple_(*_parse_cursor(before)))
    order = _SORT_KEY if before else [column.desc() for column in _SORT_KEY]
    rows = (await connection.execute(select(FILES).where(*conditions).order_by(*order).limit(limit))).all()
    return [describe(row) for row in (reversed(rows) if before else rows)]


async def list_arrivals(connection: AsyncConnection, vpd: str, name: str) -> list[dict[str, Any]]:
    """Return every file received under this name, in arrival order."""
    query = select(FILES).where(FILES.c.vpd == vpd, FILES.c.name == name)
    rows = await connection.execute(query.order_by(FILES.c.received_at, FILES.c.number, FILES.c.sha256))
    return [describe(row) for row in rows]


def cursor_for(file: dict[str, Any]) -> str:
    """Return the page cursor for a file."""
    return f"{file['received_at']}~{file['name']}~{file['sha256']}"


def _parse_cursor(after: str) -> tuple[datetime, str, str]:
    timestamp, _, rest = after.partition("~")
    name, _, sha256 = rest.rpartition("~")
    at = datetime.fromisoformat(timestamp)
    if at.tzinfo is None:
        raise ValueError("timestamp has no time zone")
    return at, name, sha256
