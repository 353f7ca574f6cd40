"""Reports erasures that a service has not finished."""

from collections.abc import Sequence
from datetime import datetime

from sqlalchemy.ext.asyncio import AsyncConnection

from shared.config import TrustConfig
from shared.contracts.issues import GRACE_PERIOD, Issue, IssueKind
from shared.platform.erasure import register


async def find_issues(connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime) -> list[Issue]:
    """Return an issue for each trust with erasures left from an earlier day. Reads the shared schema."""
    # Only the day of a request is stored. The grace period covers one made just before midnight.
    overdue = await register.count_overdue(connection, [trust.vpd for trust in trusts], (now - GRACE_PERIOD).date())
    return [Issue(vpd, IssueKind.ERASURE_UNFINISHED, number) for vpd, number in overdue.items()]
