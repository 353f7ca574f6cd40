"""Keeps later files of a backlog waiting until ``competency`` has recorded ESR's data for a month's end.

ESR overwrites many records in place, so after an outage the month could otherwise not be counted as it stood.
"""

from collections.abc import Mapping
from datetime import date, datetime, timedelta
from typing import Final

from sqlalchemy import select, text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.domain import FEED_STREAM, FeedKind, StreamFile
from services.ingest.progress.feed_position import EXTRACTED_AT, load_position
from services.ingest.schema import PROGRESS
from shared import events

MAX_PAUSE: Final = timedelta(minutes=15)
"""Accounts matter more than a report, so the files go on after this whatever has happened."""


async def save_cut_off(connection: AsyncConnection, event: events.CutOffSet) -> None:
    """Store a trust's latest cut-off."""
    await connection.execute(_SAVE, {"vpd": event.vpd, "day": date.fromisoformat(event.day)})


async def is_paused(
    connection: AsyncConnection, vpd: str, file: StreamFile, kinds: Mapping[str, FeedKind], now: datetime
) -> bool:
    """Return whether a file of the feed or of posts has to wait. One from the same night as the last does not."""
    cut_off = await connection.scalar(select(PROGRESS.c.cut_off).where(PROGRESS.c.vpd == vpd))
    if cut_off is None or file.extracted_at.date() <= cut_off:
        return False
    position = await load_position(connection, vpd, kinds)
    if position is None or position.up_to.date() <= cut_off or file.extracted_at.date() <= position.newest_on:
        return False
    reached_at: datetime = (await connection.execute(_REACHED_AT, {"vpd": vpd, "day": cut_off})).scalar_one()
    return now.date() > cut_off and now < reached_at + MAX_PAUSE


_SAVE: Final = text("""
INSERT INTO ingest.progress AS stored (vpd, cut_off) VALUES (:vpd, :day)
ON CONFLICT (vpd) DO UPDATE SET cut_off = GREATEST(stored.cut_off, excluded.cut_off)
""")

_REACHED_AT: Final = text(f"""
SELECT min(COALESCE(completed_at, received_at)) FILTER (WHERE CAST({EXTRACTED_AT} AS date) > :day) FROM ingest.files
WHERE vpd = :vpd AND stream = '{FEED_STREAM}' AND status = 'complete'
""")  # noqa: S608 - made of constants
