"""Carries out a requested plan. It runs between sync passes, under the LMS lease."""

from collections.abc import Awaitable, Callable

import structlog

from services.outbound.lms.drivers import LmsDrivers
from services.outbound.plan import plan_store
from services.outbound.plan.plan_store import StoredPlan
from shared.common.transient_errors import get_error_code
from shared.config import TrustConfig
from shared.db.unit_of_work import UnitOfWorkFactory

log = structlog.get_logger(__name__)


class Planner:
    """Makes one trust's plans on request."""

    def __init__(
        self,
        work: UnitOfWorkFactory,
        trust: TrustConfig,
        site: LmsDrivers,
        refresh_matches: Callable[[], Awaitable[object]],
    ) -> None:
        self._work = work
        self._trust = trust
        self._vpd = trust.vpd
        self._site = site
        self._refresh_matches = refresh_matches

    async def run_next(self) -> int:
        """Take the next step of the oldest open plan. Return 1, or 0 if there is none.

        Matching and listing are separate steps, so that the training of newly linked accounts can arrive in between.
        """
        async with self._work.engine.begin() as connection:
            plan = await plan_store.get_open(connection, self._vpd)
            if plan is None:
                return 0
            if not (self._trust.is_planning and await plan_store.start_attempt(connection, self._vpd, plan.number)):
                now = self._work.clock.now()
                await plan_store.save(connection, self._vpd, plan.number, state="failed", finished_at=now)
                log.warning("plan abandoned", vpd=self._vpd, code=plan.code)
                return 1
        try:
            await self._match(plan)
        except Exception as error:
            async with self._work.engine.begin() as connection:
                await plan_store.save(connection, self._vpd, plan.number, code=get_error_code(error))
            raise
        return 1

    async def _match(self, plan: StoredPlan) -> None:
        await self._refresh_matches()
        async with self._work.engine.begin() as connection:
            await plan_store.save(connection, self._vpd, plan.number, state="matched", code="")
