"""Reports trusts that take requirements from an LMS whose assignments are unknown or out of date."""

from collections.abc import Sequence
from datetime import datetime, timedelta
from typing import Final

from services.competency.reporting.lms_assignments.store import list_unread
from shared.config import TrustConfig
from shared.config.requirements import requirements_from_json
from shared.contracts.attention.issues import Issue, IssueKind
from shared.db.engine import Connection

MAX_READ_AGE: Final = timedelta(days=2)
"""Allows for one missed night."""


async def find_unread(connection: Connection, trusts: Sequence[TrustConfig], now: datetime) -> list[Issue]:
    """Return an issue for each such trust."""
    configured = {trust.vpd: trust.compliance for trust in trusts}
    planning = {trust.vpd for trust in trusts if trust.is_planning}
    issues = []
    for row in await list_unread(connection, list(configured), now - MAX_READ_AGE):
        if row.read_at is None and row.vpd in planning:
            continue  # its accounts have yet to be linked
        active = configured[row.vpd] if row.content is None else requirements_from_json(row.content)
        if active.uses_lms:
            since = row.read_at + MAX_READ_AGE if row.read_at else None
            issues.append(Issue(row.vpd, IssueKind.ASSIGNMENTS_UNREAD, 1, since=since, latest=since))
    return issues
