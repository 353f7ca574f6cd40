"""HTTP API for reconciliation: runs, held repairs and the differences that need attention."""

from fastapi import APIRouter, HTTPException

from services.outbound.reconcile import Reconciler
from services.outbound.reconciliation import entries, guard, runs, status
from shared.common.json_types import Json
from shared.contracts import reconciliation as contract
from shared.db.engine import TrustReader
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.platform.service.routing import Vpd, handle


def make_reconciliation_router(work: UnitOfWorkFactory, reader: TrustReader, reconciler: Reconciler) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["reconciliation"])
    _add_runs(router, work, reader, reconciler)
    _add_decisions(router, work, reader, reconciler)
    return router


def _add_runs(router: APIRouter, work: UnitOfWorkFactory, reader: TrustReader, reconciler: Reconciler) -> None:
    async def describe(vpd: str, number: int) -> Json:
        async with reader.trust(vpd) as connection:
            run = await status.describe_run(connection, vpd, number, work.clock.now())
        if run is None:
            raise HTTPException(404, "reconciliation not found in this trust")
        return run

    @handle(router, contract.GET_RECONCILIATION)
    async def get_reconciliation(vpd: Vpd) -> Json:
        """Show the latest reconciliation, and what is waiting for an operator."""
        _require_trust(reconciler, vpd)
        async with reader.trust(vpd) as connection:
            return await status.get_status(connection, vpd, work.clock.now())

    @handle(router, contract.START_RUN)
    async def start_run(vpd: Vpd, body: contract.RunOrder) -> Json:
        """Request a reconciliation. Poll the run until it has finished. A dry run changes nothing in the LMS."""
        _require_trust(reconciler, vpd)
        async with work.engine.begin() as connection:
            number = await runs.request(connection, vpd, work.clock.now(), is_dry_run=body.dry_run)
        if body.dry_run and reconciler.checks_on_demand:  # a folder's other work must not run
            await reconciler.run_checks(vpd)
        return await describe(vpd, number)

    @handle(router, contract.GET_RUN)
    async def get_run(vpd: Vpd, number: contract.RunNumber) -> Json:
        """Show the progress or result of a reconciliation."""
        return await describe(vpd, number)


def _add_decisions(router: APIRouter, work: UnitOfWorkFactory, reader: TrustReader, reconciler: Reconciler) -> None:
    @handle(router, contract.APPROVE_REPAIRS, refusal_code=False)
    async def approve_repairs(vpd: Vpd, body: contract.RepairDecision) -> Json:
        """Approve the held repairs. Returns 409 if their count differs from ``expected``."""
        _require_trust(reconciler, vpd)
        async with work.engine.begin() as connection:
            now = work.clock.now()
            run = await guard.approve(connection, vpd, now, expected=body.expected, who=body.who, why=body.why)
        return {"approved": body.expected, "run": run}

    @handle(router, contract.REJECT_REPAIRS, refusal_code=False)
    async def reject_repairs(vpd: Vpd, body: contract.RepairDecision) -> Json:
        """Record that the repairs must stay held. Returns 409 if their count differs from ``expected``."""
        _require_trust(reconciler, vpd)
        async with work.engine.begin() as connection:
            await guard.reject(connection, vpd, work.clock.now(), expected=body.expected, who=body.who, why=body.why)
        return {"rejected": body.expected}

    @handle(router, contract.LIST_DIFFERENCES)
    async def list_differences(vpd: Vpd, query: contract.DifferenceQuery) -> list[Json]:
        """List the differences that need attention, the accepted ones, or the repairs.

        To get the next page, set ``after`` to the last entry's ``cursor``.
        """
        async with reader.trust(vpd) as connection:
            return await entries.list_entries(connection, vpd, work.clock.today(), query)

    @handle(router, contract.DECIDE_DIFFERENCES, refusal_code=False)
    async def decide_differences(vpd: Vpd, body: contract.DifferenceDecision) -> Json:
        """Accept or repair one difference, or all with a code. Returns 409 if their count differs from ``expected``."""
        _require_trust(reconciler, vpd)
        async with work.engine.begin() as connection:
            return await entries.decide(connection, vpd, work.clock.now(), body)


def _require_trust(reconciler: Reconciler, vpd: str) -> None:
    if vpd not in reconciler.trusts:
        raise HTTPException(404, "trust not found on this bridge")
