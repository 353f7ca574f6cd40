"""Declares a nightly step, an issue, a waiting decision and a route."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from services.people import store
from shared.config import TrustConfig
from shared.platform.features.declaration import Feature, IssueQuery, NightlyStep
from shared.platform.scheduler.schedule import Step
from shared.platform.scheduler.tasks import ScheduledTask, StepRun
from shared.platform.service.component import Context

from . import contract

if TYPE_CHECKING:
    from fastapi import APIRouter


def _schedule_count(_: TrustConfig) -> Step:
    return Step("headcount", "00:00")


def _build_count(context: Context) -> ScheduledTask:
    async def count(night: StepRun) -> dict[str, int]:
        async with context.reader.trust(night.vpd) as connection:
            return await store.count_by_state(connection, night.vpd)

    return ScheduledTask(count)


def _add_routes(router: APIRouter, context: Context) -> None:
    from .api import add_routes  # imports FastAPI, which a folder's run and status do not need

    add_routes(router, context.reader)


_LAST_COUNTS: Final = """
SELECT vpd, 1 AS number FROM (
    SELECT DISTINCT ON (vpd) vpd, result FROM people.nights
    WHERE step = 'headcount' AND state = 'done' ORDER BY vpd, day DESC
) latest"""

FEATURE: Final = Feature(
    steps=(NightlyStep(_schedule_count, _build_count),),
    issues=(
        IssueQuery(contract.NO_EMPLOYEES, f"{_LAST_COUNTS} WHERE result -> 'employee' IS NULL"),
        IssueQuery(contract.NO_APPLICANTS, f"{_LAST_COUNTS} WHERE result -> 'applicant' IS NULL"),
    ),
    add_routes=_add_routes,
)
