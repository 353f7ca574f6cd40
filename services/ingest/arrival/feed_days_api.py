"""Routes that report the outcome of each day's ESR file."""

from collections import defaultdict
from collections.abc import Sequence
from datetime import date, datetime, timedelta
from itertools import product
from typing import Final

from fastapi import APIRouter
from sqlalchemy import select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.arrival.feed_days import FeedFile, assess_day
from services.ingest.domain import FEED_STREAM
from services.ingest.esr.feed import build_feed_calendar
from services.ingest.schema import FEEDS, FILES
from services.ingest.store import outcome_counts
from shared.accounting import Fate
from shared.common.clock import LONDON
from shared.config import TrustConfig
from shared.contracts.feeds import ingest as contract
from shared.db.conditions import one_of
from shared.esr.specification.layout import SEQUENCE_SPAN
from shared.platform.service.component import Context
from shared.platform.service.routing import Vpd, handle, require_trust

_IN_PROGRESS: Final = frozenset({"received", "checked", "ready", "splitting", "split"})


def make_feed_days_router(context: Context) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["ingest"])

    @handle(router, contract.LIST_ALL_FEED_DAYS)
    async def list_for_all_trusts(query: contract.FeedDayQuery) -> list[contract.FeedDay]:
        """List, for each trust and day, whether ESR's file was applied that night and the issues by kind."""
        async with context.work.reading() as connection:
            return await list_feed_days(connection, context.config.trusts, query.days, context.clock.now())

    @handle(router, contract.LIST_FEED_DAYS)
    async def list_for_trust(vpd: Vpd, query: contract.FeedDayQuery) -> list[contract.FeedDay]:
        """List, for each day, whether ESR's file was applied that night, and the issues by kind."""
        trust = require_trust(context.config, vpd)
        async with context.reader.trust(vpd) as connection:
            return await list_feed_days(connection, [trust], query.days, context.clock.now())

    return router


async def list_feed_days(
    connection: AsyncConnection, trusts: Sequence[TrustConfig], count: int, now: datetime
) -> list[contract.FeedDay]:
    """Return each trust's last ``count`` days, newest first."""
    vpds = [trust.vpd for trust in trusts]
    days = [now.astimezone(LONDON).date() - timedelta(days=days_ago) for days_ago in range(count)]
    columns = (FILES.c.vpd, FILES.c.number, FILES.c.status, FILES.c.received_at, FILES.c.completed_at, FILES.c.fates)
    recent = FILES.c.number >= _as_number(days[-1]) * SEQUENCE_SPAN
    files: dict[tuple[str, int], list[FeedFile]] = defaultdict(list)
    for row in await connection.execute(
        select(*columns).where(one_of(FILES.c.vpd, vpds), FILES.c.stream == FEED_STREAM, recent)
    ):
        file = FeedFile(
            row.received_at, row.completed_at, row.status in _IN_PROGRESS, outcome_counts(row)[Fate.DEAD_LETTERED]
        )
        files[row.vpd, row.number // SEQUENCE_SPAN].append(file)
    feeds = await connection.execute(select(FEEDS).where(one_of(FEEDS.c.vpd, vpds)))
    watched_since = {row.vpd: row.watched_since.replace(tzinfo=LONDON) for row in feeds}
    calendars = {trust.vpd: build_feed_calendar(trust) for trust in trusts}
    results = []
    for trust, day in product(trusts, days):
        outcome = assess_day(
            day, files[trust.vpd, _as_number(day)], calendars[trust.vpd], watched_since.get(trust.vpd, now), now
        )
        issues = {kind.value: number for kind, number in outcome.issues.items()}
        results.append(contract.FeedDay(vpd=trust.vpd, day=day, applied=outcome.applied, issues=issues))
    return results


def _as_number(day: date) -> int:
    return int(day.strftime("%Y%m%d"))
