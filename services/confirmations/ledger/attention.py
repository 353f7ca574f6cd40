"""Reports ESR confirmations that need attention."""

from collections.abc import Sequence
from datetime import datetime
from typing import Final

from sqlalchemy import func, select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.confirmations import stats
from services.confirmations.schema import FINDINGS
from shared.config import TrustConfig
from shared.contracts.attention.issues import Issue, IssueKind

_LATEST: Final = select(func.max(FINDINGS.c.found_at)).where(FINDINGS.c.stands)


async def find_issues(connection: AsyncConnection, trusts: Sequence[TrustConfig], _: datetime) -> list[Issue]:
    """Return the numbers of overdue and unmatched confirmations as issues."""
    issues = []
    for vpd in sorted(await stats.active_trusts(connection, [trust.vpd for trust in trusts])):
        counts = await stats.attention_counts(connection, vpd)
        resent = await stats.count_overdue_resends(connection, vpd)  # only an answer ends the incident
        issues.append(Issue(vpd, IssueKind.ANSWERS_OVERDUE, counts["overdue"] + resent))
        latest = await connection.scalar(_LATEST.where(FINDINGS.c.vpd == vpd)) if counts["unmatched"] else None
        issues.append(Issue(vpd, IssueKind.ANSWERS_ODD, counts["unmatched"], latest=latest))
    return issues
