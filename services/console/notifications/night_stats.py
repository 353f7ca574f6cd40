"""Reads the night's statistics for summaries from the services that store them."""

import asyncio
from collections.abc import Collection, Iterable
from datetime import datetime
from typing import Final

from services.console.issues.collection import fetch_outcomes, fetch_repairs
from services.console.night_figures import FILE_PERIOD, SENT_PERIOD, FileStats, count_recent_files, select_last_sent
from services.console.notifications.messages import NightStats
from shared.common.clock import LONDON
from shared.contracts.completions import confirmations
from shared.contracts.feeds import ingest
from shared.network.service_client import ServiceClient, ServiceError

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
            if "outbound" in unavailable:
                return vpd, NightStats(files, sent)
            outcomes = await fetch_outcomes(client, vpd)
            return vpd, NightStats(files, sent, outcomes=outcomes, repairs=await fetch_repairs(client, vpd))

    return dict(await asyncio.gather(*map(read_trust, vpds)))


async def _read_files(client: ServiceClient, vpd: str, now: datetime) -> FileStats | None:
    files: list[ingest.FileSummary] = []
    cursor = ""
    while True:
        try:
            page = await client.call(ingest.LIST_FILES.at(vpd), limit=PAGE_SIZE, after=cursor, requests=False)
        except ServiceError:
            return None
        files += page
        if len(page) < PAGE_SIZE or page[-1].received_at <= now - FILE_PERIOD:
            return count_recent_files(files, now)
        last = page[-1]
        cursor = f"{last.received_at.isoformat()}~{last.name}~{last.sha256}"


async def _read_sent(client: ServiceClient, vpd: str, now: datetime) -> list[confirmations.NightTotals] | None:
    since = now.astimezone(LONDON).date() - SENT_PERIOD
    try:
        return select_last_sent(await client.call(confirmations.LIST_NIGHTS.at(vpd), since=since))
    except ServiceError:
        return None
