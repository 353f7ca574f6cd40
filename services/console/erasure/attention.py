"""Reports unfinished erasures, a rejected record of erasures, and a missing period for leavers."""

from collections.abc import Sequence
from datetime import datetime
from typing import Final

from sqlalchemy import select
from sqlalchemy.ext.asyncio import AsyncConnection

from shared.config import TrustConfig
from shared.contracts.attention.issues import GRACE_PERIOD, Issue, IssueKind
from shared.db.conditions import any_of
from shared.platform.erasure import history, register
from shared.settings.schema import ERASURES

CONDITION: Final = any_of(register.has_tasks(), history.HAS_ANY)
"""The SQL condition under which there can be an issue."""


async def find_unanswered(connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime) -> list[Issue]:
    """Return a task for each live trust that has not said how long leavers are kept."""
    unanswered = (trust for trust in trusts if not (trust.is_planning or trust.retention.has_leavers_answer))
    return [Issue(trust.vpd, IssueKind.RETENTION_UNSET, 1) for trust in unanswered]


async def find_issues(connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime) -> list[Issue]:
    """Return these trusts' issues. Reads the shared schema."""
    vpds = [trust.vpd for trust in trusts]
    # Only the day of a request is stored. The grace period covers one made just before midnight.
    overdue = await register.count_overdue(connection, vpds, (now - GRACE_PERIOD).date())
    rejected = await connection.scalars(select(ERASURES.c.vpd).where(ERASURES.c.digest == history.REJECTED_FILE))
    return [
        *(Issue(vpd, IssueKind.ERASURE_UNFINISHED, number) for vpd, number in overdue.items()),
        *(Issue(vpd, IssueKind.ERASURE_RECORD, 1, "rejected") for vpd in rejected if vpd in vpds),
    ]
