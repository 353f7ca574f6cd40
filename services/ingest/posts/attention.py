"""Reports a source of posts that has gone stale, and rows of the last staff list that could not be read."""

from collections.abc import Sequence
from datetime import datetime, timedelta

from sqlalchemy import func, select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.ingest.domain import FEED_STREAM, POSTS_STREAM, STAFF_LIST_KIND
from services.ingest.schema import FILES
from services.ingest.store import outcome_counts
from shared.accounting import Fate
from shared.config import TrustConfig
from shared.contracts.attention.issues import Issue, IssueKind


async def find_post_issues(connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime) -> list[Issue]:
    """Return the issues of the trusts that have a source of posts."""
    issues = []
    for trust in trusts:
        if trust.posts.source:
            issues += await _find_trust_issues(connection, trust, now)
    return issues


async def _find_trust_issues(connection: AsyncConnection, trust: TrustConfig, now: datetime) -> list[Issue]:
    """Return one trust's issues. Its first file is awaited from the feed's first."""
    is_applied = (FILES.c.vpd == trust.vpd) & (FILES.c.status == "complete")
    query = select(FILES).where(is_applied, FILES.c.stream == POSTS_STREAM).order_by(FILES.c.number.desc())
    newest = (await connection.execute(query.limit(1))).first()
    first_feed = select(func.min(FILES.c.received_at)).where(is_applied, FILES.c.stream == FEED_STREAM)
    since = newest.received_at if newest else await connection.scalar(first_feed)
    issues = []
    if since and now - since > timedelta(days=trust.posts.stale_after_days):
        issues.append(Issue(trust.vpd, IssueKind.POSTS_STALE, 1, "", since, since))
    if newest and newest.kind == STAFF_LIST_KIND and (count := outcome_counts(newest)[Fate.IGNORED_NOT_USED]):
        issues.append(Issue(trust.vpd, IssueKind.POSTS_UNMATCHED, count, "unreadable-row"))
    return issues
