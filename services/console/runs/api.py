"""HTTP API for planning and running bulk replays and discards of dead letters."""

from typing import Annotated

from fastapi import APIRouter, Depends, Path

from services.console.api import to_selection
from services.console.runs.planning import BulkPlanner, RunOptions
from services.console.runs.views import get_hold, get_operation, list_items, list_operations
from shared.contracts.administration import dead_letter_runs as contract
from shared.contracts.base import MAX_BIGINT, Reason
from shared.contracts.lms import approvals
from shared.contracts.lms.approvals import DecidedHold, HoldDecision, HoldDetails, HoldQuery, Verdict
from shared.db.engine import TrustReader
from shared.platform.service.routing import Vpd, handle, reject_nul_characters

RunNumber = Annotated[int, Path(ge=1, le=MAX_BIGINT)]


def make_runs_router(reader: TrustReader, planner: BulkPlanner) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["dead letters"], dependencies=[Depends(reject_nul_characters)])
    _add_plans(router, reader, planner)
    _add_decisions(router, planner)
    _add_holds(router, reader, planner)
    return router


def _add_holds(router: APIRouter, reader: TrustReader, planner: BulkPlanner) -> None:
    async def decide(vpd: str, number: int, verdict: Verdict, body: HoldDecision) -> DecidedHold:
        body.require_whole()
        plan = await planner.decide(vpd, number, verdict, body.who, body.why, body.checksum)
        return DecidedHold(id=f"plan-{number}", decision=verdict, decided=plan.total, waiting=0, plan=None)

    @handle(router, approvals.GET_PLAN)
    async def get_held_plan(vpd: Vpd, number: RunNumber, query: HoldQuery) -> HoldDetails:
        """Show what a plan would do. Returns 409 unless it waits for a second person."""
        async with reader.trust(vpd) as connection:
            return await get_hold(connection, vpd, number)

    @handle(router, approvals.APPROVE_PLAN)
    async def approve_plan(vpd: Vpd, number: RunNumber, body: HoldDecision) -> DecidedHold:
        """Approve a plan. The approver must not be the person who proposed it."""
        return await decide(vpd, number, "approve", body)

    @handle(router, approvals.REJECT_PLAN)
    async def reject_plan(vpd: Vpd, number: RunNumber, body: HoldDecision) -> DecidedHold:
        """Reject a plan, which stops it for good."""
        return await decide(vpd, number, "reject", body)


def _add_plans(router: APIRouter, reader: TrustReader, planner: BulkPlanner) -> None:
    @handle(router, contract.LIST_RUNS)
    async def list_runs(vpd: Vpd, query: contract.RunQuery) -> list[contract.RunSummary]:
        """List plans and runs, newest first."""
        async with reader.trust(vpd) as connection:
            return await list_operations(connection, vpd, limit=query.limit)

    @handle(router, contract.PLAN_RUN)
    async def plan_run(vpd: Vpd, body: contract.PlanRequest) -> contract.RunDetail:
        """Select the dead letters for a replay or discard, and predict each outcome. Nothing runs yet.

        ``state`` is ``proposed`` if a second person has to approve the plan, otherwise ``planned``.
        """
        options = RunOptions(body.canary, body.per_second, body.allowed_percent, body.insist)
        return await planner.plan(vpd, body.kind, await to_selection(reader, vpd, body), body.who, body.why, options)

    @handle(router, contract.GET_RUN)
    async def get_run(vpd: Vpd, number: RunNumber) -> contract.RunDetail:
        """Show a run with its expected and actual outcomes."""
        async with reader.trust(vpd) as connection:
            return await get_operation(connection, vpd, number)

    @handle(router, contract.LIST_RUN_ITEMS)
    async def list_run_items(vpd: Vpd, number: RunNumber, query: contract.RunItemQuery) -> list[contract.RunItem]:
        """List a run's dead letters in order, each with its expected and actual outcome."""
        async with reader.trust(vpd) as connection:
            return await list_items(connection, vpd, number, state=query.state, after=query.after, limit=query.limit)


def _add_decisions(router: APIRouter, planner: BulkPlanner) -> None:
    @handle(router, contract.START_RUN)
    async def start_run(vpd: Vpd, number: RunNumber, body: Reason) -> contract.RunDetail:
        """Start a plan with a small canary batch, then ramp up and process the rest."""
        return await planner.start(vpd, number, body.who, body.why)

    @handle(router, contract.PAUSE_RUN)
    async def pause_run(vpd: Vpd, number: RunNumber, body: Reason) -> contract.RunDetail:
        """Pause a run."""
        return await planner.pause(vpd, number, body.who, body.why)

    @handle(router, contract.RESUME_RUN)
    async def resume_run(vpd: Vpd, number: RunNumber, body: Reason) -> contract.RunDetail:
        """Resume a run that was paused or automatically halted."""
        return await planner.resume(vpd, number, body.who, body.why)

    @handle(router, contract.STOP_RUN)
    async def stop_run(vpd: Vpd, number: RunNumber, body: Reason) -> contract.RunDetail:
        """Stop a plan or run permanently."""
        return await planner.stop(vpd, number, body.who, body.why)

    @handle(router, contract.UNDO_RUN)
    async def undo_run(vpd: Vpd, number: RunNumber, body: Reason) -> contract.RunDetail:
        """Reopen the dead letters closed by a discard run."""
        return await planner.undo(vpd, number, body.who, body.why)
