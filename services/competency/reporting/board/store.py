"""Queries for imported figures. Each import is a new row with all months, so none is lost."""

from collections.abc import Sequence
from datetime import datetime
from typing import Final

from sqlalchemy import func, insert, select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency.schema import FIGURE_IMPORTS
from shared.contracts.reporting.board import FigureImport, ImportedMonth, ImportRequest

MAX_LISTED: Final = 20


async def list_imports(connection: AsyncConnection, vpd: str, limit: int = MAX_LISTED) -> list[FigureImport]:
    """Return a trust's imports, newest first. Only the newest is in use."""
    query = select(FIGURE_IMPORTS).where(FIGURE_IMPORTS.c.vpd == vpd).order_by(FIGURE_IMPORTS.c.number.desc())
    return [
        FigureImport(number=row.number, at=row.at, who=row.who, why=row.why, months=row.months)
        for row in await connection.execute(query.limit(limit))
    ]


async def load_months(connection: AsyncConnection, vpd: str) -> list[ImportedMonth]:
    """Return the imported months that are in use, oldest first."""
    return [month for newest in await list_imports(connection, vpd, 1) for month in newest.months]


async def load_last_number(connection: AsyncConnection, vpd: str) -> int:
    """Return the number of the newest import, or 0."""
    query = select(func.max(FIGURE_IMPORTS.c.number)).where(FIGURE_IMPORTS.c.vpd == vpd)
    return await connection.scalar(query) or 0


async def save_import(
    connection: AsyncConnection,
    vpd: str,
    number: int,
    months: Sequence[ImportedMonth],
    request: ImportRequest,
    at: datetime,
) -> None:
    """Store the months that are in use from now on."""
    content = [month.to_json() for month in months]
    values = {"vpd": vpd, "number": number, "at": at, "who": request.who, "why": request.why, "months": content}
    await connection.execute(insert(FIGURE_IMPORTS).values(values))
