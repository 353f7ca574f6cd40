"""HTTP API for reconciliation: runs, the differences that need attention, and what repairs have overwritten."""

from fastapi import APIRouter, HTTPException

from services.outbound.api.holds import describe_change
from services.outbound.holds.trust_holds import TrustHolds
from services.outbound.model.drift import Difference
from services.outbound.model.holds import HoldKind
from services.outbound.modes.all_trusts import SyncScheduler
from services.outbound.rules.repairs import UNDOABLE_CODES
from services.outbound.store import decision_store, difference_store, earlier_store, entry_store, run_store
from services.outbound.store.decision_store import AuditedDecision
from services.outbound.store.reconciliation_report import describe_reconciliation, describe_run
from shared.common.json_types import Json
from shared.contracts import reconciliation as contract
from shared.db.engine import TrustReader
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import DecisionError
from shared.platform.service.routing import TrustLookup, Vpd, handle


def make_reconciliation_router(
    work: UnitOfWorkFactory, reader: TrustReader, get_trust: TrustLookup, syncs: SyncScheduler
) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["reconciliation"])

    async def describe(vpd: str, number: int) -> Json:
        async with reader.trust(vpd) as connection:
            run = await describe_run(connection, vpd, number, work.clock.now())
        if run is None:
            raise HTTPException(404, "reconciliation not found in this trust")
        return run

    @handle(router, contract.GET_RECONCILIATION)
    async def get_reconciliation(vpd: Vpd) -> Json:
        """Show the latest reconciliation, and what is waiting for an operator."""
        await TrustHolds(work, get_trust(vpd)).show(HoldKind.REPAIRS)  # a decision by count refers to this list
        async with reader.trust(vpd) as connection:
            return await describe_reconciliation(connection, vpd, work.clock.now())

    @handle(router, contract.START_RUN)
    async def start_run(vpd: Vpd, body: contract.RunOrder) -> Json:
        """Request a reconciliation. Poll the run until it has finished. A dry run changes nothing in the LMS."""
        get_trust(vpd)
        async with work.engine.begin() as connection:
            number = await run_store.request(connection, vpd, work.clock.now(), is_dry_run=body.dry_run)
        if body.dry_run and syncs.checks_on_demand:  # a folder's other work must not run
            await syncs.run_checks(vpd)
        return await describe(vpd, number)

    @handle(router, contract.GET_RUN)
    async def get_run(vpd: Vpd, number: contract.RunNumber) -> Json:
        """Show the progress or result of a reconciliation."""
        return await describe(vpd, number)

    _add_decisions(router, work, reader, get_trust)
    return router


def _add_decisions(router: APIRouter, work: UnitOfWorkFactory, reader: TrustReader, get_trust: TrustLookup) -> None:
    @handle(router, contract.LIST_DIFFERENCES)
    async def list_differences(vpd: Vpd, query: contract.DifferenceQuery) -> list[Json]:
        """List the differences that need attention, the accepted ones, or the repairs.

        To get the next page, set ``after`` to the last entry's ``cursor``.
        """
        if query.view == "repairs":
            await TrustHolds(work, get_trust(vpd)).show(HoldKind.REPAIRS)
        async with reader.trust(vpd) as connection:
            return await entry_store.list_entries(connection, vpd, work.clock.today(), query)

    @handle(router, contract.DECIDE_DIFFERENCES, refusal_code=False)
    async def decide_differences(vpd: Vpd, body: contract.DifferenceDecision) -> Json:
        """Accept or repair one difference, or all with a code. Returns 409 if their count differs from ``expected``."""
        get_trust(vpd)
        async with work.engine.begin() as connection:
            result = await entry_store.decide(connection, vpd, work.clock.now(), body)
        await TrustHolds(work, get_trust(vpd)).drop_unneeded()
        return result

    @handle(router, contract.LIST_OVERWRITTEN)
    async def list_overwritten(vpd: Vpd, query: contract.OverwriteQuery) -> list[Json]:
        """List the values that repairs have overwritten. To get the next page, set ``after`` to the last ``cursor``."""
        async with reader.trust(vpd) as connection:
            values = await earlier_store.list_overwritten(connection, vpd, query)
        return [
            describe_change(value.drift.describe(), reveal=query.reveal)
            | {
                "key": value.key,
                "day": value.overwritten_on,
                "cursor": f"{value.person_id}/{value.key}",
                "can_undo": value.drift.code in UNDOABLE_CODES,
            }
            for value in values
            if value.drift
        ]

    @handle(router, contract.UNDO_REPAIRS, refusal_code=False)
    async def undo_repairs(vpd: Vpd, body: contract.RepairUndo) -> Json:
        """Put overwritten values back, and accept the differences. Returns 409 unless there are ``expected``."""
        get_trust(vpd)
        query = contract.OverwriteQuery.model_construct(only=body.only, day=body.day, limit=2**31 - 1)
        now = work.clock.now()
        async with work.engine.begin() as connection:
            values = await earlier_store.list_overwritten(connection, vpd, query)
            values.sort(key=lambda value: str(value.overwritten_on))
            drifts = [value.drift for value in values if value.drift and value.drift.code in UNDOABLE_CODES]
            if len(drifts) != body.expected:
                raise DecisionError(
                    f"the number of such repairs that can be undone is {len(drifts)}, not {body.expected}. "
                    "Check the person ID or key with 'esrbridge reconciliation overwritten', and set --expected"
                )
            newest = {drift.id: Difference(drift, "undoing", now) for drift in drifts}
            await difference_store.save(connection, vpd, list(newest.values()))
            decision = AuditedDecision(HoldKind.REPAIRS, "undo repair", body.who, body.why, {"repairs": len(drifts)})
            await decision_store.record_decision(connection, vpd, decision, now)
            return {"undone": len(drifts), "run": await run_store.request(connection, vpd, now)}
