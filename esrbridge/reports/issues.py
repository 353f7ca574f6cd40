"""Collects a folder's issues from the tables of all services, as the console would."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from typing import TYPE_CHECKING, Final

from services.competency import attention as competency
from services.confirmations.ledger import attention as confirmations
from services.console import attention as console
from services.console.erasure import attention as erasures
from services.console.issues import acknowledgements, history
from services.console.issues.acknowledgements import Acknowledgement
from services.ingest import attention as ingest
from services.outbound import attention as outbound
from services.people import attention as people
from shared.config import TrustConfig
from shared.contracts.issues import Issue
from shared.db.engine import TrustReader
from shared.platform.service.component import IssueReader

if TYPE_CHECKING:
    from esrbridge.embedded import Bridge

_CHECKS: Final[Mapping[str, IssueReader]] = {
    "ingest": ingest.find_issues,
    "people": people.find_issues,
    "competency": competency.find_issues,
    "outbound": outbound.find_issues,
    "confirmations": confirmations.find_issues,
    "console": console.list_issues,
}


async def read_issues(
    readers: Mapping[str, TrustReader], trust: TrustConfig, now: datetime
) -> tuple[list[Issue], list[Acknowledgement]]:
    """Return a trust's unacknowledged issues and the acknowledgements that cover the rest."""
    issues = await _list_issues(readers, trust, now)
    async with readers["console"].trust(trust.vpd) as connection:
        return acknowledgements.split_acknowledged(issues, await acknowledgements.load_all(connection))


async def record_issues(bridge: Bridge) -> None:
    """Reconcile acknowledgements and record the night's issues at the end of a run.

    A running console does this every minute.
    """
    now = bridge.clock.now()
    issues = [issue for trust in bridge.config.trusts for issue in await _list_issues(bridge.readers, trust, now)]
    async with bridge.components["console"].work.engine.begin() as connection:
        covered = await acknowledgements.reconcile_acknowledgements(connection, issues, complete=True)
        await history.record_night_issues(connection, [issue for issue in issues if issue.cause not in covered], now)


async def _list_issues(readers: Mapping[str, TrustReader], trust: TrustConfig, now: datetime) -> list[Issue]:
    issues: list[Issue] = []
    for service, check in _CHECKS.items():
        async with readers[service].trust(trust.vpd) as connection:
            issues += await check(connection, [trust], now)
    async with readers["console"].shared_schema() as connection:
        issues += await erasures.find_issues(connection, [trust], now)
    return [issue for issue in issues if issue.number and issue.vpd == trust.vpd]
