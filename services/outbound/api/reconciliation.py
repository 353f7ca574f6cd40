"""HTTP API for reconciliation: runs, the differences that need attention, and what repairs have overwritten."""

from datetime import datetime
from operator import attrgetter
from typing import Final

from fastapi import APIRouter, HTTPException
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.api.holds import mask_change
from services.outbound.holds.trust_holds import TrustHolds
from services.outbound.model.drift import Difference, DifferenceCode, Run
from services.outbound.model.holds import HoldKind
from services.outbound.modes.all_trusts import SyncScheduler
from services.outbound.rules.reconciliation.repairs import UNDOABLE_CODES, select_last_edits
from services.outbound.store import decision_store
from services.outbound.store.decision_store import AuditedDecision
from services.outbound.store.go_live import earlier_store
from services.outbound.store.reconciliation import difference_store, run_store
from services.outbound.store.reports import entry_store
from services.outbound.store.reports.reconciliation_report import describe_run
from services.outbound.store.to_lms import site_store
from shared.contracts.base import Counts
from shared.contracts.lms import reconciliation as contract
from shared.db.engine import TrustReader
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import DecisionError
from shared.platform.service.person_fields import resolve_among_keys
from shared.platform.service.routing import TrustLookup, Vpd, handle

_ADVICE_BY_STATE: Final = {
    "returned": "It came back after a repair, so another system may be changing it. Stop that, then repair it again.",
    "refused": "The LMS rejected the repair. Fix the problem shown by the error code. It is tried again at each check.",
    "found": "It will be repaired by the next reconciliation.",
    "held": "The repair is waiting for approval.",
    "queued": "The repair is queued.",
    "watched": "It will be checked again, in case the LMS has not reported a change yet.",
    "undoing": "The earlier value will be put back by the next reconciliation.",
    "repaired": "",
}

_CONFLICT_ADVICE: Final = "Correct the record in ESR or in the LMS, or accept it."


def make_reconciliation_router(
    work: UnitOfWorkFactory, reader: TrustReader, get_trust: TrustLookup, syncs: SyncScheduler
) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["reconciliation"])

    async def describe(vpd: str, number: int) -> contract.ReconciliationRun:
        async with reader.trust(vpd) as connection:
            run = await run_store.get(connection, vpd, number)
            if run is None:
                raise HTTPException(404, "reconciliation not found in this trust")
            shown = _describe_run(run, await _count_attention(connection, vpd, work.clock.now()))
            if run.finished_at is None:
                shown.error = await site_store.get_error(connection, vpd) or run.code
        return shown

    @handle(router, contract.GET_RECONCILIATION)
    async def get_reconciliation(vpd: Vpd) -> contract.ReconciliationStatus:
        """Show the latest reconciliation, and what is waiting for an operator."""
        await TrustHolds(work, get_trust(vpd)).show(HoldKind.REPAIRS)  # brings the hold up to date
        async with reader.trust(vpd) as connection:
            return await _describe_status(connection, vpd, work.clock.now())

    @handle(router, contract.START_RUN)
    async def start_run(vpd: Vpd, body: contract.RunOrder) -> contract.ReconciliationRun:
        """Request a reconciliation. Poll the run until it has finished. A dry run changes nothing in the LMS."""
        get_trust(vpd)
        async with work.engine.begin() as connection:
            number = await run_store.request(connection, vpd, work.clock.now(), is_dry_run=body.dry_run)
        if body.dry_run and syncs.checks_on_demand:  # a folder's other work must not run
            await syncs.run_checks(vpd)
        return await describe(vpd, number)

    @handle(router, contract.GET_RUN)
    async def get_run(vpd: Vpd, number: contract.RunNumber) -> contract.ReconciliationRun:
        """Show the progress or result of a reconciliation."""
        return await describe(vpd, number)

    _add_decisions(router, work, reader, get_trust)
    return router


def _add_decisions(router: APIRouter, work: UnitOfWorkFactory, reader: TrustReader, get_trust: TrustLookup) -> None:
    @handle(router, contract.LIST_DIFFERENCES)
    async def list_differences(vpd: Vpd, query: contract.DifferenceQuery) -> list[contract.DifferenceEntry]:
        """List the differences that need attention, the accepted ones, or the repairs.

        To get the next page, set ``after`` to the last entry's ``cursor``.
        """
        if query.view == "repairs":
            await TrustHolds(work, get_trust(vpd)).show(HoldKind.REPAIRS)
        async with reader.trust(vpd) as connection:
            rows = await entry_store.list_entries(connection, vpd, work.clock.today(), query)
        return [_describe_entry(row) for row in rows]

    @handle(router, contract.DECIDE_DIFFERENCES, refusal_code=False)
    async def decide_differences(vpd: Vpd, body: contract.DifferenceDecision) -> contract.DecidedDifferences:
        """Accept or repair one difference, or all with a code. Returns 409 if their count differs from ``expected``."""
        get_trust(vpd)
        async with work.engine.begin() as connection:
            count, run = await entry_store.decide(connection, vpd, work.clock.now(), body)
        await TrustHolds(work, get_trust(vpd)).drop_unneeded()
        return contract.DecidedDifferences(decision=body.decision, differences=count, run=run)

    @handle(router, contract.LIST_OVERWRITTEN)
    async def list_overwritten(vpd: Vpd, query: contract.OverwriteQuery) -> list[contract.OverwrittenValue]:
        """List the values that repairs have overwritten. To get the next page, set ``after`` to the last ``cursor``."""
        only = await _resolve_only(reader, vpd, query.only)
        async with reader.trust(vpd) as connection:
            values = await earlier_store.list_overwritten(connection, vpd, query.model_copy(update={"only": only}))
        return [
            contract.OverwrittenValue(
                key=value.key,
                person_id=change.person_id,
                day=value.overwritten_on,
                subject=change.subject,
                before=change.before,
                after=change.after,
                can_undo=value.drift.code in UNDOABLE_CODES,
                cursor=f"{value.person_id}/{value.key}",
            )
            for value in values
            if value.drift and value.overwritten_on
            for change in [mask_change(value.drift.describe(), reveal=query.reveal)]
        ]

    @handle(router, contract.UNDO_REPAIRS, refusal_code=False)
    async def undo_repairs(vpd: Vpd, body: contract.RepairUndo) -> contract.UndoneRepairs:
        """Put overwritten values back, and accept the differences. Returns 409 unless there are ``expected``."""
        get_trust(vpd)
        only = await _resolve_only(reader, vpd, body.only)
        query = contract.OverwriteQuery.model_construct(only=only, day=body.day, limit=2**31 - 1)
        now = work.clock.now()
        async with work.engine.begin() as connection:
            values = await earlier_store.list_overwritten(connection, vpd, query)
            values.sort(key=attrgetter("overwritten_on", "position"))
            drifts = [value.drift for value in values if value.drift and value.drift.code in UNDOABLE_CODES]
            if len(drifts) != body.expected:
                raise DecisionError(
                    f"the number of such repairs that can be undone is {len(drifts)}, not {body.expected}. "
                    "Check the person ID or key with 'esrbridge reconciliation overwritten', and set --expected"
                )
            newest = [Difference(drift, "undoing", now) for drift in select_last_edits(drifts)]
            await difference_store.save(connection, vpd, newest)
            decision = AuditedDecision(
                HoldKind.REPAIRS,
                "undo repair",
                body.who,
                body.why,
                {"repairs": len(drifts)},
                action="reconciliation: undo",
                about="repairs",
                person_ids={drift.person_id for drift in drifts},
            )
            await decision_store.record_decision(connection, vpd, decision, now)
            return contract.UndoneRepairs(undone=len(drifts), run=await run_store.request(connection, vpd, now))


async def _describe_status(connection: AsyncConnection, vpd: str, now: datetime) -> contract.ReconciliationStatus:
    running = await run_store.get_open(connection, vpd, is_dry_run=False)
    attention = await _count_attention(connection, vpd, now)
    states, _ = await difference_store.count(connection, vpd, 0)
    held = states.get("held", 0)
    latest = await run_store.get_latest(connection, vpd)
    last = (
        await decision_store.list_decisions(connection, vpd, HoldKind.REPAIRS, limit=1) if "rejected" in states else []
    )
    return contract.ReconciliationStatus(
        latest=_describe_run(latest, attention) if latest else None,
        running=_describe_run(running, attention) if running else None,
        held=held,
        rejection=next((item for item in last if item.decision == "reject" and not held), None),
        needs_attention=attention,
    )


async def _count_attention(connection: AsyncConnection, vpd: str, now: datetime) -> Counts:
    return {row.code: row.number for row in await entry_store.count_entries(connection, [vpd], now.date())}


def _describe_run(run: Run, attention: Counts) -> contract.ReconciliationRun:
    return contract.ReconciliationRun.model_validate(describe_run(run, sum(attention.values())))


def _describe_entry(row: entry_store.EntryRow) -> contract.DifferenceEntry:
    if row.source == "competency":
        meaning = row.message
        advice = _CONFLICT_ADVICE
    else:
        code = DifferenceCode(row.code)
        meaning = code.meaning
        advice = _ADVICE_BY_STATE.get(row.state, code.advice)
    names = ("id", "person_id", "code", "state", "kind", "reference", "completed_on", "lms_completed_on", "refusal")
    return contract.DifferenceEntry(
        **{name: getattr(row, name) for name in names},
        name=row.name or "",
        meaning=meaning,
        advice="" if row.view == "accepted" else advice,
        can_repair=entry_store.can_repair(row),
        cursor=f"{row.person_id}/{row.id}",
    )


async def _resolve_only(reader: TrustReader, vpd: str, only: str) -> str:
    if not only:
        return ""
    async with reader.trust(vpd) as connection:
        keys = await earlier_store.list_repair_keys(connection, vpd)
    return (await resolve_among_keys([only], keys, checks_ids=True))[0]
