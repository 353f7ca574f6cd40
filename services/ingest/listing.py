"""Lists files: pages of arrivals, newest first, and the arrivals of one name."""

from datetime import datetime
from typing import Any, Final, get_args

from sqlalchemy import ColumnElement, TextClause, select, text, tuple_
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.schema import FILES, OF_FOLDERS
from services.ingest.store import describe
from shared.choices import PAGE, FileStatus

SETTLED: Final[frozenset[FileStatus]] = frozenset({"complete", "quarantined", "refused", "discarded"})
"""Statuses of files that need no further processing."""

UNSETTLED: Final[tuple[FileStatus, ...]] = tuple(one for one in get_args(FileStatus) if one not in SETTLED)

_PLACE: Final = (FILES.c.received_at, FILES.c.name, FILES.c.sha256)


async def page(
    connection: AsyncConnection,
    vpd: str,
    after: str = "",
    limit: int = PAGE,
    *,
    before: str = "",
    status: FileStatus | None = None,
    unsettled: bool = False,
    requests: bool = True,
) -> list[dict[str, Any]]:
    """Return a page of files, newest first. ``after`` and ``before`` take a cursor from ``cursor_for``.

    ``unsettled`` selects only files that are waiting or in progress. Without ``requests``, the files that the bridge
    builds from LMS requests and responses are omitted; there may be thousands a day. Raises ValueError for an invalid
    cursor.
    """
    asked: list[ColumnElement[bool] | TextClause] = [FILES.c.vpd == vpd]
    if after:
        asked.append(tuple_(*_PLACE) < tuple_(*_place(after)))
    if status:
        asked.append(FILES.c.status == status)
    if unsettled:
        asked.append(FILES.c.status.in_(UNSETTLED))
    if not requests:
        asked.append(text(OF_FOLDERS))
    if before:
        asked.append(tuple_(*_PLACE) > tuple_(*_place(before)))
    order = _PLACE if before else [column.desc() for column in _PLACE]
    rows = (await connection.execute(select(FILES).where(*asked).order_by(*order).limit(limit))).all()
    return [describe(row) for row in (reversed(rows) if before else rows)]


async def of_name(connection: AsyncConnection, vpd: str, name: str) -> list[dict[str, Any]]:
    """Return every arrival of a name, in order of arrival."""
    query = select(FILES).where(FILES.c.vpd == vpd, FILES.c.name == name)
    rows = await connection.execute(query.order_by(FILES.c.received_at, FILES.c.number, FILES.c.sha256))
    return [describe(row) for row in rows]


def place_of(file: dict[str, Any]) -> str:
    """Return the page cursor for a file."""
    return f"{file['received_at']}~{file['name']}~{file['sha256']}"


def _place(after: str) -> tuple[datetime, str, str]:
    moment, _, rest = after.partition("~")
    name, _, sha256 = rest.rpartition("~")
    at = datetime.fromisoformat(moment)
    if at.tzinfo is None:
        raise ValueError("a moment without its zone")
    return at, name, sha256
