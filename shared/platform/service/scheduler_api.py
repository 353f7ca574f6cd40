"""The scheduler routes, shared by every service that has scheduled steps."""

from datetime import date
from typing import Annotated

from fastapi import APIRouter, HTTPException, Path

from shared.common.clock import Clock
from shared.contracts.administration import common
from shared.contracts.base import Reason
from shared.db.engine import TrustReader
from shared.platform.scheduler.runner import Scheduler
from shared.platform.service.routing import Vpd, handle

StepName = Annotated[str, Path(pattern=r"^[a-z]+(-[a-z]+)*$")]


def make_scheduler_router(scheduler: Scheduler, reader: TrustReader, clock: Clock) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["nights"])

    @handle(router, common.GET_NIGHT)
    async def get_night(vpd: Vpd, query: common.NightQuery) -> common.Night:
        """Show the due and run times of a day's steps, plus late steps from any day."""
        return await load_night(scheduler, reader, vpd, query.day or clock.today())

    @handle(router, common.RUN_STEP, refusal_code=False)
    async def run_step(vpd: Vpd, step: StepName, day: date, body: Reason) -> common.StepResult:
        """Run a step for a day, whether or not it has already run."""
        if step not in scheduler.steps(vpd):
            raise HTTPException(404, "this service has no such step for the trust")
        return await scheduler.run_manually(vpd, step, day, body.who, body.why)

    return router


async def load_night(scheduler: Scheduler, reader: TrustReader, vpd: str, day: date) -> common.Night:
    """Return one service's steps for a day."""
    async with reader.trust(vpd) as connection:
        return await scheduler.history.get_overview(connection, vpd, day)
