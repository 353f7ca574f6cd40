"""Reads the night's figures for summaries from the services that hold them."""

import asyncio
from collections.abc import Collection, Iterable
from datetime import datetime, timedelta
from typing import Any, Final

from services.console.notices.words import FileFigures, NightFigures, SentFigures
from services.console.web.reads import ReadError, Reads
from shared.clock import LONDON

PERIOD: Final = timedelta(days=1)
PAGE_SIZE: Final = 200
MAX_PARALLEL_TRUSTS: Final = 8


async def read_night_figures(
    reads: Reads, vpds: Iterable[str], unavailable: Collection[str], now: datetime
) -> dict[str, NightFigures]:
    """Return the figures by trust. Those of a service that does not respond are left out."""
    limit = asyncio.Semaphore(MAX_PARALLEL_TRUSTS)

    async def read_trust(vpd: str) -> tuple[str, NightFigures]:
        async with limit:
            files = None if "ingest" in unavailable else await _read_files(reads, vpd, now)
            sent = None if "confirmations" in unavailable else await _read_sent(reads, vpd, now)
        return vpd, NightFigures(files, sent)

    return dict(await asyncio.gather(*map(read_trust, vpds)))


async def _read_files(reads: Reads, vpd: str, now: datetime) -> FileFigures | None:
    files: list[dict[str, Any]] = []
    cursor = ""
    while True:
        page = await _get(reads, "ingest", vpd, "files", limit=PAGE_SIZE, after=cursor, requests="false")
        if page is None:
            return None
        recent = [file for file in page if datetime.fromisoformat(file["received_at"]) > now - PERIOD]
        files += recent
        if len(recent) < PAGE_SIZE:
            break
        cursor = "~".join(recent[-1][key] for key in ("received_at", "name", "sha256"))
    return FileFigures(
        files=len(files),
        complete=sum(file["status"] == "complete" for file in files),
        records=sum(file["records"] for file in files if file["accounted"]),
        applied=sum(file["accounted"].get("applied", 0) for file in files),
        failed=sum(file["accounted"].get("dead_lettered", 0) for file in files),
    )


async def _read_sent(reads: Reads, vpd: str, now: datetime) -> SentFigures | None:
    yesterday = now.astimezone(LONDON).date() - PERIOD
    days = await _get(reads, "confirmations", vpd, "completions", "nights", since=yesterday.isoformat())
    if days is None:
        return None
    return SentFigures(*(sum(day[key] for day in days) for key in ("sent", "confirmed", "refused")))


async def _get(reads: Reads, service: str, vpd: str, *path: str, **params: str | int) -> list[dict[str, Any]] | None:
    try:
        rows: list[dict[str, Any]] | None = await reads.get(service, vpd, *path, **params)
    except ReadError:
        return None
    return rows
