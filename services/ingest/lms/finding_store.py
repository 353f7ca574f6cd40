"""Stores the finding that stops a feed from being read, so that ``status`` and the console can show it."""

from collections.abc import Sequence
from typing import Final

from sqlalchemy import delete, select
from sqlalchemy.dialects.postgresql import insert
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.schema import FEED_FINDINGS
from shared.config import TrustConfig
from shared.db.conditions import has_rows
from shared.lms.finding import Finding
from shared.lms.product import FeedContent
from shared.lms.registry import list_feeds


async def save_finding(connection: AsyncConnection, vpd: str, feed: str, finding: Finding | None) -> None:
    """Replace a feed's finding. None clears it."""
    if finding is None:
        await connection.execute(delete(FEED_FINDINGS).where(FEED_FINDINGS.c.vpd == vpd, FEED_FINDINGS.c.feed == feed))
        return
    values = {"code": finding.code, "sentence": finding.sentence}
    row = insert(FEED_FINDINGS).values(vpd=vpd, feed=feed, **values)
    await connection.execute(row.on_conflict_do_update(index_elements=["vpd", "feed"], set_=values))


HAS_FINDINGS: Final = has_rows(FEED_FINDINGS.fullname)


async def list_findings(connection: AsyncConnection, trusts: Sequence[TrustConfig]) -> list[tuple[str, Finding]]:
    """Return each finding with its trust. A feed that has been turned off cannot clear its own, so it is left out."""
    settings = {trust.vpd: trust.lms for trust in trusts}
    feeds = {feed.name: feed for feed in list_feeds() if FeedContent.COMPLETIONS in feed.reads}
    if not any(feed.is_enabled(lms, lms.routing) for feed in feeds.values() for lms in settings.values()):
        return []
    query = select(FEED_FINDINGS).where(FEED_FINDINGS.c.vpd.in_(settings), FEED_FINDINGS.c.feed.in_(feeds))
    return [
        (row.vpd, Finding(row.code, row.sentence))
        for row in await connection.execute(query.order_by(FEED_FINDINGS.c.vpd, FEED_FINDINGS.c.feed))
        if feeds[row.feed].is_enabled(settings[row.vpd], settings[row.vpd].routing)
    ]
