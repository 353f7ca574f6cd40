"""The four outcomes. A reconciliation judges them, because it has just read the LMS and holds its lease."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from typing import TYPE_CHECKING, Final

from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.store import schema
from services.outbound.store.outcomes import reports
from services.outbound.store.personal_data import declare_by_person
from shared.common.json_types import Json
from shared.common.metrics.snapshot import OUTCOME_PEOPLE, OUTCOME_VERIFIED, GaugeReading
from shared.config import TrustConfig
from shared.contracts.attention.issues import IssueKind
from shared.platform.features.declaration import Feature, IssueQuery, StatusPart, StatusRequest
from shared.platform.service.component import Context, Parts
from shared.platform.subject_access import KEPT_WHILE_CURRENT

if TYPE_CHECKING:
    from fastapi import APIRouter

    from shared.contracts.attention.tasks import TaskCause


async def read_metrics(connection: AsyncConnection, trusts: Sequence[TrustConfig], now: datetime) -> GaugeReading:
    """Return the figures as gauges. An outcome that is not verified has no numbers, so that 0 misses is a pass."""
    people: dict[tuple[str, ...], float] = {}
    verified: dict[tuple[str, ...], float] = {}
    by_trust = await reports.load_figures(connection, trusts, now)
    for vpd, outcomes in by_trust.items():
        for figures in outcomes:
            verified[vpd, figures.outcome] = int(figures.verified)
            if figures.verified:
                for state in ("held", "missed", "unverified"):
                    people[vpd, figures.outcome, state] = getattr(figures, state)
    return {OUTCOME_PEOPLE: people, OUTCOME_VERIFIED: verified}


def _build_parts(_: Context) -> Parts:
    return Parts(metrics=(read_metrics,))


async def _describe_outcomes(request: StatusRequest) -> Json:
    by_trust = await reports.load_figures(request.connection, [request.trust], request.now)
    return {"outcomes": [figures.model_dump(mode="json") for figures in by_trust[request.vpd]]}


async def _find_misses(connection: AsyncConnection, trust: TrustConfig, now: datetime) -> list[TaskCause]:
    from services.outbound.store.reports.miss_causes import find_misses

    if trust.is_planning:  # any that are stored are from before it went back to plan mode
        return []
    return await find_misses(connection, trust, now)


def _add_routes(router: APIRouter, context: Context) -> None:
    from services.outbound.api.answers import make_answer_router
    from services.outbound.api.outcomes import make_outcome_router
    from services.outbound.api.warehouse import make_source_router

    router.routes += make_outcome_router(context).routes
    router.routes += make_answer_router(context).routes
    router.routes += make_source_router(context).routes


FEATURE: Final = Feature(
    build_parts=_build_parts,
    issues=(
        IssueQuery(IssueKind.OUTCOME_FAILING, reports.FAILING, reports.select_trusts),
        IssueQuery(IssueKind.OUTCOME_MISSED, reports.UNEXPLAINED, reports.select_trusts),
        IssueQuery(IssueKind.LMS_UNHEALTHY, reports.HIDDEN_BY_EXCEPTIONS, reports.select_trusts),
        IssueQuery(IssueKind.RENEWAL_UNCOUNTED, reports.UNCOUNTED, reports.select_trusts),
    ),
    task_causes=(_find_misses,),
    status=(StatusPart(_describe_outcomes),),
    add_routes=_add_routes,
    personal_data=(
        declare_by_person(
            schema.OUTCOME_MISSES,
            "what the nightly check found wrong with the person's account or training",
            KEPT_WHILE_CURRENT,
        ),
    ),
)
