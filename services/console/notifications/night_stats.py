"""Reads the night's statistics for summaries from the services that store them."""

import asyncio
from collections.abc import Collection, Iterable
from datetime import datetime, timedelta
from typing import Final

from services.console.issues.collection import fetch_outcomes
from services.console.notifications.messages import FileStats, NightStats, SentStats
from shared.common.clock import LONDON
from shared.contracts.completions import confirmations
from shared.contracts.feeds import ingest
from shared.network.service_client import ServiceClient, ServiceError

PERIOD: Final = timedelta(days=1)
PAGE_SIZE: Final = 200
MAX_PARALLEL_TRUSTS: Final = 8


async def read_night_stats(
    client: ServiceClient, vpds: Iterable[str], unavailable: Collection[str], now: datetime
) -> dict[str, NightStats]:
    """Fetch each trust's statistics, omitting those from services that do not respond."""
    semaphore = asyncio.Semaphore(MAX_PARALLEL_TRUSTS)

    async def read_trust(vpd: str) -> tuple[str, NightStats]:
        async with semaphore:
            files = None if "ingest" in unavailable else await _read_files(client, vpd, now)
            sent = None if "confirmations" in unavailable else await _read_sent(client, vpd, now)
            outcomes = [] if "outbound" in unavailable else await fetch_outcomes(client, vpd)
        return vpd, NightStats(files, sent, outcomes=[f"{outcome.text}." for outcome in outcomes])

    return dict(await asyncio.gather(*map(read_trust, vpds)))


async def _read_files(client: ServiceClient, vpd: str, now: datetime) -> FileStats | None:
    files: list[ingest.FileSummary] = []
    cursor = ""
    while True:
        try:
            page = await client.call(ingest.LIST_FILES.at(vpd), limit=PAGE_SIZE, after=cursor, requests=False)
        except ServiceError:
            return None
        recent = [file for file in page if file.received_at > now - PERIOD]
        files += recent
        if len(recent) < PAGE_SIZE:
            break
        last = recent[-1]
        cursor = f"{last.received_at.isoformat()}~{last.name}~{last.sha256}"
    return FileStats(
        files=len(files),
        complete=sum(file.status == "complete" for file in files),
        records=sum(file.records for file in files if file.accounted),
        applied=sum(file.accounted.get("applied", 0) for file in files),
        failed=sum(file.accounted.get("dead_lettered", 0) for file in files),
    )


async def _read_sent(client: ServiceClient, vpd: str, now: datetime) -> SentStats | None:
    yesterday = now.astimezone(LONDON).date() - PERIOD
    try:
        days = await client.call(confirmations.LIST_NIGHTS.at(vpd), since=yesterday)
    except ServiceError:
        return None
    return SentStats(
        sum(day.sent for day in days), sum(day.confirmed for day in days), sum(day.refused for day in days)
    )
