"""Carries out a requested plan. It runs between sync passes, under the LMS lease."""

from collections.abc import Awaitable, Callable, Sequence

import msgspec
import structlog
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.lms.drivers import LmsDrivers
from services.outbound.plan import approvals, gaps, item_store, plan_store
from services.outbound.plan.esr_preview import preview_completions
from services.outbound.plan.match_preview import preview_matches
from services.outbound.plan.plan_store import PlanGaps, StoredPlan
from services.outbound.plan.previews import preview_accounts, preview_training
from shared.common.read_ahead import read_ahead
from shared.common.transient_errors import get_error_code
from shared.config import TrustConfig
from shared.contracts.plan import PlanState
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
        old_trusts: Sequence[str] = (),
    ) -> None:
        self._old_trusts = old_trusts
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
            await (self._match(plan) if plan.state == "requested" else self._list(plan))
        except Exception as error:
            async with self._work.engine.begin() as connection:
                await plan_store.save(connection, self._vpd, plan.number, code=get_error_code(error))
            raise
        return 1

    async def _match(self, plan: StoredPlan) -> None:
        await self._refresh_matches()
        await gaps.await_linked_history(self._work, self._vpd, self._site)
        async with self._work.engine.begin() as connection:
            if await plan_store.lock_if_open(connection, self._vpd, plan.number):
                await plan_store.save(connection, self._vpd, plan.number, state="matched", code="")

    async def _list(self, plan: StoredPlan) -> None:
        """Store the plan's items page by page, so that memory does not grow with the trust."""
        work, trust, site = self._work, self._trust, self._site
        plan_gaps = await gaps.find_gaps(work, self._vpd, site)
        async with work.engine.begin() as connection:
            await self._prune_items(connection)  # an interrupted attempt may have left some
        position = 1
        for source in (
            preview_matches(work, trust),
            preview_accounts(work, trust, site, self._old_trusts),
            preview_training(work, trust, site, self._old_trusts),
            preview_completions(work, trust),
            gaps.preview_impossible_dates(work, self._vpd),
        ):
            async with read_ahead(source) as pages:
                async for page in pages:
                    if page:
                        async with work.engine.begin() as connection:
                            await item_store.add(connection, self._vpd, plan.number, position, page)
                        position += len(page)
        async with work.engine.begin() as connection:
            await plan_store.lock_trust(connection, self._vpd)
            if await plan_store.lock_if_open(connection, self._vpd, plan.number):  # a rollback cancels approvals
                await self._finish(connection, plan, plan_gaps)
            await self._prune_items(connection)
        log.info("plan finished", vpd=self._vpd, count=position - 1)

    async def _finish(self, connection: AsyncConnection, plan: StoredPlan, plan_gaps: PlanGaps) -> None:
        now, approval = self._work.clock.now(), plan.approval
        await item_store.save_totals(connection, self._vpd, plan.number)
        state: PlanState = "ready"
        if approval is not None:
            state, approval = await approvals.decide_approval(
                connection, self._vpd, plan.number, approval, plan_gaps, now
            )
        outcome = msgspec.to_builtins({"approval": approval, "gaps": plan_gaps})
        await plan_store.save(connection, self._vpd, plan.number, state=state, finished_at=now, code="", **outcome)

    async def _prune_items(self, connection: AsyncConnection) -> None:
        shown = await plan_store.get_shown(connection, self._vpd)
        await item_store.delete_items(connection, self._vpd, except_plan=shown.number if shown else 0)
