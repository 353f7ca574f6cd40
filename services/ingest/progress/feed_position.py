"""Finds how far ESR's feed has been applied."""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import date, datetime
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.domain import FEED_STREAM, FeedKind
from shared.common.clock import LONDON
from shared.esr.specification.layout import SEQUENCE_SPAN

_FILE_DAY: Final = f"to_date(CAST(NULLIF(number, 0) / {SEQUENCE_SPAN} AS text), 'YYYYMMDD')"
EXTRACTED_AT: Final = f"COALESCE(current_run, {_FILE_DAY})"
"""SQL for ``StreamFile.extracted_at``. Only files of the feed and of posts have a date in their number."""


@dataclass(frozen=True, slots=True)
class FeedPosition:
    """``up_to`` is behind ``newest_on`` if people and training have separate files, and only one has arrived."""

    up_to: datetime
    first_on: date
    newest_on: date


async def load_position(connection: AsyncConnection, vpd: str, kinds: Mapping[str, FeedKind]) -> FeedPosition | None:
    """Return the feed's position, or None before its first file."""
    rows = (await connection.execute(_APPLIED, {"vpd": vpd})).all()
    ends: list[datetime] = []
    for subject in ("person", "competency_element"):
        times = [row.newest for row in rows if kinds.get(row.kind, FeedKind()).carries(subject)]
        if times:
            ends.append(max(times))
    if not ends:
        return None
    return FeedPosition(
        up_to=min(ends).replace(tzinfo=LONDON),
        first_on=min(row.first_on for row in rows),
        newest_on=max(row.newest for row in rows).date(),
    )


_APPLIED: Final = text(f"""
SELECT kind, min({_FILE_DAY}) AS first_on, max({EXTRACTED_AT}) AS newest FROM ingest.files
WHERE vpd = :vpd AND stream = '{FEED_STREAM}' AND status = 'complete' GROUP BY kind
""")  # noqa: S608 - made of constants
