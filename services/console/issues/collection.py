"""Collects the issues of all services into one list, for pages and notifications."""

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Final

from sqlalchemy import func, select
from sqlalchemy.ext.asyncio import AsyncConnection

from services.console.issues.acknowledgements import Acknowledgement, load_all, split_acknowledged
from services.console.peers import SERVICES
from services.console.schema import ISSUES
from shared.config import TrustConfig
from shared.contracts.administration import common
from shared.contracts.attention.issue_kinds import list_kinds
from shared.contracts.attention.issues import Issue, IssueKind, end_grace_periods, merge_issues
from shared.contracts.attention.outcomes import GET_OUTCOMES, OutcomeFigures
from shared.contracts.lms.reconciliation import GET_RECONCILIATION
from shared.network.service_client import ServiceClient, ServiceError

_CAUSE: Final = (ISSUES.c.vpd, ISSUES.c.what, ISSUES.c.code)
_SINCE: Final = select(*_CAUSE, func.min(ISSUES.c.found_at).label("since")).group_by(*_CAUSE)
"""When each issue that was present at the last check was first seen."""


@dataclass(frozen=True, slots=True)
class AttentionReport:
    """The issues that need attention now."""

    issues: Sequence[Issue] = ()
    unread: Sequence[str] = ()
    """Services that did not respond, so their issues are unknown."""
    acknowledged: Sequence[Acknowledgement] = ()
    """Acknowledgements of issues that are excluded from ``issues``."""

    def acknowledged_in(self, vpd: str) -> list[Acknowledgement]:
        """Return the acknowledgements of one trust."""
        return [item for item in self.acknowledged if item.vpd == vpd]

    def of(self, vpd: str) -> list[Issue]:
        """Return one trust's issues, the most urgent first."""
        return sorted((issue for issue in self.issues if issue.vpd == vpd), key=rank_issue)


def rank_issue(issue: Issue) -> tuple[int, ...]:
    """Return an issue's sort key, which puts incidents first, and then the tasks that are due at once."""
    can_wait = not (issue.is_incident or issue.what.declaration.is_due_at_once)
    return (not issue.is_incident, can_wait, list_kinds().index(issue.what))


def list_lasting(issues: Sequence[Issue], now: datetime) -> list[Issue]:
    """Return the issues that pages and summaries count: each cause once, unless it may yet resolve itself."""
    return merge_issues(issue for issue in issues if not issue.is_transient(now))


def select_incidents(issues: Sequence[Issue]) -> list[Issue]:
    """Return the issues that colour a trust's pages."""
    return [issue for issue in issues if issue.is_incident]


async def collect_issues(
    client: ServiceClient,
    own_issues: Sequence[Issue],
    connection: AsyncConnection,
    trusts: Sequence[TrustConfig],
    *,
    in_folder: bool = False,
) -> AttentionReport:
    """Collect these trusts' issues from every service, and add the console's ``own_issues``."""
    vpd = trusts[0].vpd if len(trusts) == 1 else ""
    by_service = await fetch_service_issues(client, vpd) if trusts else {}
    served = {trust.vpd for trust in trusts}
    issues = [issue for reported in by_service.values() for issue in reported or () if issue.vpd in served]
    issues += [issue for issue in own_issues if issue.number]
    current = end_grace_periods(issues) if in_folder else issues
    current = await date_issues(connection, current)
    open_, acknowledged = split_acknowledged(current, await load_all(connection))
    return AttentionReport(
        open_, [service for service, reported in by_service.items() if reported is None], acknowledged
    )


async def date_issues(connection: AsyncConnection, issues: Sequence[Issue]) -> list[Issue]:
    """Give the issues whose service does not know their age the time at which the console first saw them."""
    if all(issue.since for issue in issues):
        return list(issues)
    first_seen = {(row.vpd, row.what, row.code): row.since for row in await connection.execute(_SINCE)}
    return [replace(issue, since=issue.since or first_seen.get(issue.cause)) for issue in issues]


async def fetch_service_issues(client: ServiceClient, vpd: str = "") -> dict[str, list[Issue] | None]:
    """Return each service's issues for one trust or all; None for a service that does not respond."""
    results = await asyncio.gather(*(_fetch_issues(client, service, vpd) for service in SERVICES))
    return dict(zip(SERVICES, results, strict=True))


async def _fetch_issues(client: ServiceClient, service: str, vpd: str) -> list[Issue] | None:
    operation = common.LIST_ISSUES.at(vpd) if vpd else common.LIST_ALL_ISSUES
    try:
        return [
            Issue(issue.vpd, IssueKind(issue.what), issue.number, issue.code, issue.since, issue.latest)
            for issue in await client.call(operation.on(service))
        ]
    except ServiceError:
        return None


async def fetch_outcomes(client: ServiceClient, vpd: str) -> list[OutcomeFigures]:
    """Return a trust's four outcomes, or none if ``outbound`` does not respond."""
    try:
        return await client.call(GET_OUTCOMES.at(vpd))
    except ServiceError:
        return []


async def fetch_repairs(client: ServiceClient, vpd: str) -> str:
    """Return what the last check of the LMS repaired, or nothing if ``outbound`` does not respond."""
    try:
        status = await client.call(GET_RECONCILIATION.at(vpd))
    except ServiceError:
        return ""
    return status.latest.repairs_text if status.latest else ""
