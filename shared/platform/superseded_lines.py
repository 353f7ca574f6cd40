"""Gives a failed line the outcome "superseded" once a later file has brought the same record."""

from collections.abc import Awaitable, Callable
from datetime import date
from typing import Final

from fastapi import APIRouter
from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.accounting import Fate
from shared.contracts.base import Counts
from shared.contracts.feeds.failed_lines import CLOSE_SUPERSEDED, FailedLine, FailedLines
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.platform.service.routing import Vpd, handle

LineCheck = Callable[[AsyncConnection, str, FailedLine, date], Awaitable[bool]]
"""Returns whether a trust's failed line is superseded on a day."""


def add_superseded_route(router: APIRouter, work: UnitOfWorkFactory, is_superseded: LineCheck) -> None:
    """Add the route to a service that owns lines."""

    @handle(router, CLOSE_SUPERSEDED)
    async def close_superseded(vpd: Vpd, request: FailedLines) -> Counts:
        """Publish the outcome of those failed lines that newer data has replaced. Nothing is applied."""
        superseded = 0
        async with work.unit() as uow:
            for line in request.lines:
                if await is_superseded(uow.connection, vpd, line, work.clock.today()):
                    uow.set_outcome(vpd, line.file, line.line, Fate.SUPERSEDED)
                    superseded += 1
        return {"superseded": superseded}


async def has_newer_fact(schema: str, connection: AsyncConnection, vpd: str, line: FailedLine, today: date) -> bool:
    """Return whether a later file has deleted the record, or brought its date slice or one that has taken over."""
    start = parse_day(line.day)
    first = start.isoformat() if start else ""
    last = max(start, today) if start else date.max
    parameters = {**line.model_dump(), "vpd": vpd, "first": first, "last": last.isoformat()}
    return bool(await connection.scalar(text(_HAS_NEWER.format(schema=schema)), parameters))


def parse_day(value: str) -> date | None:
    """Return the day of an ISO date or time, or None if it is malformed."""
    try:
        return date.fromisoformat(value[:10])
    except ValueError:
        return None


_HAS_NEWER: Final = """
SELECT EXISTS (SELECT FROM {schema}.facts WHERE (vpd, entity, key) = (:vpd, :entity, :key) AND file_no > :file_no
        AND (slice = '' OR slice BETWEEN :first AND :last))
    OR EXISTS (SELECT FROM {schema}.deletions WHERE (vpd, entity, key) = (:vpd, :entity, :key) AND file_no > :file_no)
"""
