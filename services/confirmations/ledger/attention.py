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

_ZERO_COUNTS: Final = {"overdue": 0, "unmatched": 0}
_LATEST: Final = select(func.max(FINDINGS.c.found_at)).where(FINDINGS.c.stands)


async def find_issues(connection: AsyncConnection, trusts: Sequence[TrustConfig], _: datetime) -> list[Issue]:
    """Return the numbers of overdue and unmatched confirmations as issues."""
    issues = []
    active_vpds = await stats.active_trusts(connection, [trust.vpd for trust in trusts])
    for trust in trusts:
        counts = await stats.attention_counts(connection, trust.vpd) if trust.vpd in active_vpds else _ZERO_COUNTS
        overdue = counts["overdue"]
        if trust.vpd in active_vpds:  # only an answer ends the incident
            overdue += await stats.count_overdue_resends(connection, trust.vpd)
        issues.append(Issue(trust.vpd, IssueKind.ANSWERS_OVERDUE, overdue))
        latest = await connection.scalar(_LATEST.where(FINDINGS.c.vpd == trust.vpd)) if counts["unmatched"] else None
        issues.append(Issue(trust.vpd, IssueKind.ANSWERS_ODD, counts["unmatched"], latest=latest))
    return issues
