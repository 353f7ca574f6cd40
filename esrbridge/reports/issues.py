"""Collects a folder's issues from the tables of all services, as the console would."""

from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import Final

from sqlalchemy.ext.asyncio import AsyncConnection

from services.competency import attention as competency
from services.confirmations.ledger import attention as confirmations
from services.confirmations.stats import HAS_UNSETTLED
from services.console import attention as console
from services.console.comparison import store as comparison
from services.console.erasure import attention as erasures
from services.ingest import attention as ingest
from services.ingest import backlogs as ingest_backlogs
from services.outbound.store.reports import backlogs as outbound_backlogs
from services.outbound.store.reports import report_store
from services.people import attention as people
from shared.config import TrustConfig
from shared.contracts.attention.issues import Issue
from shared.db.conditions import ALWAYS
from shared.db.releases import SERVICES
from shared.platform.progress.model import WorkState, find_stopped_work
from shared.platform.progress.store import WorkReader

CHECKS: Final = {
    ingest.find_issues: ALWAYS,
    people.find_issues: ALWAYS,
    competency.find_issues: ALWAYS,
    report_store.find_issues: ALWAYS,
    confirmations.find_issues: HAS_UNSETTLED,
    console.list_issues: console.CONDITION,
    erasures.find_issues: erasures.CONDITION,
}
"""Each check, with the SQL condition under which it can find anything."""

WORK: Final = WorkReader(SERVICES, (*ingest_backlogs.BACKLOGS, *outbound_backlogs.BACKLOGS, *comparison.BACKLOGS))


async def list_issues(
    connection: AsyncConnection,
    trusts: Sequence[TrustConfig],
    now: datetime,
    holds: Mapping[str, bool],
    work: WorkState,
) -> list[Issue]:
    """Return the trusts' issues, acknowledged or not. ``holds`` answers the conditions in ``CHECKS``."""
    issues: list[Issue] = []
    for check, condition in CHECKS.items():
        if holds[condition]:
            issues += await check(connection, trusts, now)
    issues += find_stopped_work(work, issues, now)
    vpds = {trust.vpd for trust in trusts}
    return [issue for issue in issues if issue.number and issue.vpd in vpds]
