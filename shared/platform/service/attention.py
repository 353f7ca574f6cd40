"""A service's issues that need attention, and the routes that list them. They never name a person."""

from collections.abc import Callable, Sequence
from datetime import datetime

from fastapi import APIRouter, HTTPException

from shared.config import TrustConfig
from shared.contracts.administration import common
from shared.contracts.attention.issues import Issue, IssueKind
from shared.contracts.attention.tasks import LIST_TASK_CAUSES, TaskCause
from shared.db.engine import TrustReader
from shared.platform.service.component import Component
from shared.platform.service.routing import Vpd, handle
from shared.platform.task_causes import find_causes


async def collect_service_issues(component: Component, trusts: Sequence[TrustConfig], now: datetime) -> list[Issue]:
    """Return a service's issues, including stopped work and late scheduled steps."""
    async with component.work.reading() as connection:
        issues = await component.attention(connection, trusts, now)
    served = {trust.vpd for trust in trusts}
    late = component.nights.late if component.nights else {}
    steps = (Issue(vpd, IssueKind.STEP_LATE, number, step) for (vpd, step), number in late.items() if vpd in served)
    return [issue for issue in (*issues, *steps) if issue.number]


def make_attention_router(
    component: Component, reader: TrustReader, trusts: Callable[[], Sequence[TrustConfig]]
) -> APIRouter:
    """Return the issue routes. ``trusts`` returns the trusts currently served."""
    router = APIRouter(tags=["attention"])

    def find_trust(vpd: str) -> TrustConfig:
        for trust in trusts():
            if trust.vpd == vpd:
                return trust
        raise HTTPException(404, "trust not found")

    async def collect_issues(selected: Sequence[TrustConfig]) -> list[common.Issue]:
        issues = await collect_service_issues(component, selected, component.work.clock.now())
        return [
            common.Issue(
                vpd=issue.vpd,
                what=issue.what,
                number=issue.number,
                code=issue.code,
                since=issue.since,
                latest=issue.latest,
                category=issue.category,
            )
            for issue in issues
        ]

    @handle(router, common.LIST_ALL_ISSUES)
    async def list_all_issues() -> list[common.Issue]:
        """List this service's issues in all trusts."""
        return await collect_issues(trusts())

    @handle(router, common.LIST_ISSUES)
    async def list_issues(vpd: Vpd) -> list[common.Issue]:
        """List this service's issues in one trust."""
        return [issue for issue in await collect_issues([find_trust(vpd)]) if issue.vpd == vpd]

    @handle(router, LIST_TASK_CAUSES)
    async def list_task_causes(vpd: Vpd) -> list[TaskCause]:
        """List the causes behind this service's issues, from which the console makes tasks."""
        trust = find_trust(vpd)
        async with reader.trust(vpd) as connection:
            return await find_causes(component.task_causes, connection, trust, component.work.clock.now())

    return router
