"""The queries behind the issues of ``outbound``."""

from collections.abc import Sequence
from datetime import datetime
from typing import Final

from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.store.holds import suspension_store
from services.outbound.store.schema import (
    OPEN_RUN,
)
from services.outbound.store.to_lms import site_store
from shared.common.clock import LONDON
from shared.config import TrustConfig
from shared.contracts.attention.issues import GRACE_PERIOD, Issue, IssueKind, merge_issues
from shared.errors import LmsBusyError


async def find_site_issues(connection: AsyncConnection, trusts: Sequence[TrustConfig], _: datetime) -> list[Issue]:
    """Return the sites that are unavailable, and the problems that their plugins report."""
    sites = await site_store.load_states(connection, [trust.vpd for trust in trusts])
    issues = []
    for vpd, state in sites.items():
        # A busy LMS is only slow, until its changes are overdue.
        if state.circuit.code not in ("", LmsBusyError.code):
            issues.append(Issue(vpd, IssueKind.LMS_WAITS, 1, state.circuit.code, state.pending_since))
        issues += [Issue(vpd, IssueKind.LMS_UNHEALTHY, problem.count, problem.code) for problem in state.problems]
    return merge_issues(issues)


async def find_upcoming_holds(connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime) -> list[Issue]:
    """Return the coming days on which the suspensions would be over the limit."""
    issues = []
    for forecast in await suspension_store.find_busy_days(connection, trusts, now.astimezone(LONDON).date()):
        kind = IssueKind.UPCOMING_SUSPENSIONS if forecast.is_held else IssueKind.ANNOUNCED_LEAVERS
        day = forecast.counts
        issues.append(Issue(day.vpd, kind, day.unapproved, day.day.isoformat()))
    return issues


LMS_DIFFERS: Final = f"""
SELECT vpd, count(*) AS number
FROM outbound.differences d
WHERE vpd = ANY(CAST(:vpds AS text[])) AND state = 'found' AND NOT EXISTS (
    SELECT FROM outbound.reconciliations
    WHERE vpd = d.vpd AND {OPEN_RUN} AND NOT is_dry_run AND code = ''
        AND requested_at > CAST(:now AS timestamptz) - interval '{GRACE_PERIOD.total_seconds()} seconds'
) GROUP BY 1
"""
"""Differences that a healthy run is about to repair are not an issue."""

LMS_UNCHECKED: Final = f"""
SELECT t.vpd, r.code, 1 AS number
FROM unnest(CAST(:vpds AS text[])) AS t(vpd) CROSS JOIN LATERAL (
    SELECT state, code FROM outbound.reconciliations WHERE vpd = t.vpd AND NOT {OPEN_RUN} ORDER BY number DESC LIMIT 1
) r WHERE r.state = 'failed'
"""
