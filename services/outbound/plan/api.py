"""HTTP API for plan mode: plans, their items, and the approval and rollback of stages."""

from collections.abc import Callable, Sequence

from fastapi import APIRouter, HTTPException

from services.outbound.plan import approval_store, approvals, plan_store, status
from shared.common.json_types import Json
from shared.config import TrustConfig
from shared.contracts import plan as contract
from shared.contracts.base import StrictReason
from shared.db.engine import TrustReader
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.platform.service.routing import Vpd, handle

TrustLookup = Callable[[str], TrustConfig]


def make_plan_router(work: UnitOfWorkFactory, reader: TrustReader, trusts: Sequence[TrustConfig]) -> APIRouter:
    """Return the routes."""
    trust_by_vpd = {trust.vpd: trust for trust in trusts}

    def get_trust(vpd: str) -> TrustConfig:
        if vpd not in trust_by_vpd:
            raise HTTPException(404, "trust not found on this bridge")
        return trust_by_vpd[vpd]

    router = APIRouter(tags=["plan"])
    _add_plans(router, work, reader, get_trust)
    _add_stages(router, work, reader, get_trust)
    return router


def _add_plans(router: APIRouter, work: UnitOfWorkFactory, reader: TrustReader, get_trust: TrustLookup) -> None:
    async def describe(vpd: str, number: int, organisation: str = "") -> Json:
        async with reader.trust(vpd) as connection:
            plan = await plan_store.get(connection, vpd, number)
            if plan is None:
                raise HTTPException(404, "plan not found in this trust")
            scope = await approval_store.resolve_scope(connection, vpd, organisation)
            return await status.describe_plan(connection, vpd, plan, scope)

    @handle(router, contract.REQUEST_PLAN, refusal_code=False)
    async def request_plan(vpd: Vpd, body: StrictReason) -> Json:
        """Request a plan. Poll it until it has finished. Returns 409 if the trust is live."""
        approvals.require_plan_mode(get_trust(vpd))
        async with work.engine.begin() as connection:
            number = await plan_store.request(connection, vpd, work.clock.now())
        return await describe(vpd, number)

    @handle(router, contract.GET_PLAN, refusal_code=False)
    async def get_plan(vpd: Vpd, number: contract.PlanNumber, query: contract.PlanQuery) -> Json:
        """Show the state and the counts of a plan."""
        return await describe(vpd, number, query.organisation)

    @handle(router, contract.LIST_PLAN_ITEMS, refusal_code=False)
    async def list_plan_items(vpd: Vpd, number: contract.PlanNumber, query: contract.PlanItemQuery) -> list[Json]:
        """List what the latest plan would do. To get the next page, set ``after`` to the last ``position``."""
        async with reader.trust(vpd) as connection:
            if await plan_store.get(connection, vpd, number) is None:
                raise HTTPException(404, "plan not found in this trust")
            return await status.list_items(connection, vpd, number, query)


def _add_stages(router: APIRouter, work: UnitOfWorkFactory, reader: TrustReader, get_trust: TrustLookup) -> None:
    async def describe(vpd: str, organisation: str = "") -> Json:
        trust = get_trust(vpd)
        async with reader.trust(vpd) as connection:
            return await status.get_status(connection, trust, work.clock.today(), organisation)

    @handle(router, contract.GET_PLAN_STATUS, refusal_code=False)
    async def get_plan_status(vpd: Vpd, query: contract.PlanQuery) -> Json:
        """Show the latest plan, and the approval and progress of each stage."""
        return await describe(vpd, query.organisation)

    @handle(router, contract.APPROVE_STAGE, refusal_code=False)
    async def approve_stage(vpd: Vpd, body: contract.StageApproval) -> Json:
        """Plan again, and approve the stage if it is unchanged. Poll the returned plan for the outcome."""
        return {"plan": await approvals.request_approval(work, get_trust(vpd), body)}

    @handle(router, contract.ROLL_BACK_STAGE, refusal_code=False)
    async def roll_back_stage(vpd: Vpd, body: contract.StageRollback) -> Json:
        """Start to reverse what was written under a stage. Poll the status until the stage is not approved."""
        await approvals.start_rollback(work, get_trust(vpd), body)
        return await describe(vpd)
