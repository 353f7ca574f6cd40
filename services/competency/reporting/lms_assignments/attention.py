"""Reports trusts that take requirements from an LMS whose assignments are unknown or out of date."""

from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Final

from sqlalchemy import text
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.config import TrustConfig
from shared.config.requirements import requirements_from_json
from shared.contracts.attention.issues import Issue, IssueKind

MAX_READ_AGE: Final = timedelta(days=2)
"""Allows for one missed night."""


async def find_unread(connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime) -> list[Issue]:
    """Return an issue for each such trust."""
    configured = {trust.vpd: trust.compliance for trust in trusts}
    issues = []
    for row in await connection.execute(_UNREAD, {"vpd": list(configured), "oldest": now - MAX_READ_AGE}):
        active = configured[row.vpd] if row.content is None else requirements_from_json(row.content, stored=True)
        if active.uses_lms:
            since = row.read_at + MAX_READ_AGE if row.read_at else None
            issues.append(Issue(row.vpd, IssueKind.ASSIGNMENTS_UNREAD, 1, since=since, latest=since))
    return issues


_UNREAD: Final = text("""
SELECT t.vpd, v.content, newest.read_at FROM unnest(CAST(:vpd AS text[])) AS t(vpd)
LEFT JOIN LATERAL (SELECT r.read_at FROM competency.lms_assignment_reads r
    WHERE r.vpd = t.vpd AND r.has_arrived ORDER BY r.number DESC LIMIT 1) newest ON true
LEFT JOIN competency.requirement_state s ON s.vpd = t.vpd
LEFT JOIN competency.requirement_versions v ON (v.vpd, v.version) = (s.vpd, s.version)
WHERE newest.read_at IS NULL OR newest.read_at < :oldest
""")
