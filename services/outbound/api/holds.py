"""HTTP API for holds. A go-live stage is shown as one too, with the items of the latest plan as its changes."""

from dataclasses import replace
from typing import Final

from fastapi import APIRouter

from services.outbound.api.limits import load_daily_limit
from services.outbound.api.plans import count_changes, describe_plan, list_masked_items
from services.outbound.decisions.stages import PLAN_SUBJECT, request_approval
from services.outbound.holds.trust_holds import TrustHolds
from services.outbound.model.drift import DifferenceCode
from services.outbound.model.holds import HeldChange, Hold, HoldKind, Verdict
from services.outbound.model.plans import ADVISORY_KINDS
from services.outbound.store import decision_store
from services.outbound.store.decision_store import AuditedDecision
from services.outbound.store.go_live import plan_store, stage_store
from services.outbound.store.reports import report_store
from shared.common.json_types import Json
from shared.config import TrustConfig
from shared.contracts.base import Identifier
from shared.contracts.choices import MAX_ROWS
from shared.contracts.lms import approvals as contract
from shared.contracts.lms.plan import MASK, STAGE_LABELS, PlanItemQuery, StageApproval
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import DecisionError
from shared.platform.service.person_fields import resolve_among_keys
from shared.platform.service.routing import TrustLookup, Vpd, handle

_STAGE_PREFIX: Final = f"{HoldKind.GO_LIVE}-"


def make_holds_router(work: UnitOfWorkFactory, get_trust: TrustLookup) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["approvals"])

    @handle(router, contract.LIST_HOLDS)
    async def list_holds(vpd: Vpd) -> contract.Holds:
        """List this service's holds, including those whose changes have all been rejected."""
        holds = await TrustHolds(work, get_trust(vpd)).show_all()
        stages = await _load_stage_holds(work, get_trust(vpd))
        return contract.Holds(holds=[*map(_describe, holds), *(hold for _, hold in stages.values())])

    @handle(router, contract.GET_HOLD, refusal_code=False)
    async def get_hold(vpd: Vpd, hold: Identifier, query: contract.HoldQuery) -> contract.HoldDetails:
        """Show a hold with a page of its changes. Returns 409 if no hold can have this ID."""
        if hold.startswith(_STAGE_PREFIX):
            return await _show_stage(work, get_trust(vpd), hold, query)
        shown = await TrustHolds(work, get_trust(vpd)).show(hold)
        rest = [change for change in shown.changes if change.key > query.after]
        page = rest[: query.limit]
        labels = await _load_labels(work, vpd, {change.person_id for change in page}, reveal=query.reveal)
        masked = [mask_change(item, shown.kind, reveal=query.reveal) for item in page]
        changes = [_describe_change(item, labels[item.person_id]) for item in masked]
        cursor = page[-1].key if rest[query.limit :] else ""
        limit = await load_daily_limit(work, get_trust(vpd), shown.kind)
        return contract.HoldDetails(**vars(_describe(shown)), changes=changes, next=cursor, daily_limit=limit)

    @handle(router, contract.APPROVE_HOLD, refusal_code=False)
    async def approve_hold(vpd: Vpd, hold: Identifier, body: contract.HoldDecision) -> contract.DecidedHold:
        """Approve the changes that were shown with the checksum. Returns 409 if none of them still waits."""
        return await _decide(work, get_trust(vpd), hold, "approve", body)

    @handle(router, contract.REJECT_HOLD, refusal_code=False)
    async def reject_hold(vpd: Vpd, hold: Identifier, body: contract.HoldDecision) -> contract.DecidedHold:
        """Reject the changes that were shown with the checksum. Returns 409 if none of them still waits."""
        return await _decide(work, get_trust(vpd), hold, "reject", body)

    @handle(router, contract.ADMIT_ERASURES)
    async def admit_erasures(vpd: Vpd, body: contract.DueErasures) -> contract.AdmittedErasures:
        """Return who may be erased now, and hold the others. The console's retention step calls this."""
        due = [HeldChange(key, key, why, why, "stored", "erased") for key, why in body.people.items()]
        holds = TrustHolds(work, get_trust(vpd), is_preview=body.is_preview)
        changes = await holds.apply_limits(HoldKind.ERASURES, due, body.limit)
        return contract.AdmittedErasures(
            person_ids=[change.person_id for change in changes if change.state == "approved"]
        )

    return router


async def _decide(
    work: UnitOfWorkFactory, trust: TrustConfig, hold_id: str, verdict: Verdict, body: contract.HoldDecision
) -> contract.DecidedHold:
    if not hold_id.startswith(_STAGE_PREFIX):
        holds = TrustHolds(work, trust)
        only = await resolve_among_keys(body.only, await holds.list_keys(hold_id)) if body.only else []
        decided, waiting = await holds.decide(hold_id, verdict, body, checksum=body.checksum, only=only)
        return contract.DecidedHold(id=hold_id, decision=verdict, decided=decided, waiting=waiting, plan=None)
    number, hold = await _get_stage_hold(work, trust, hold_id)
    if body.checksum != hold.checksum:
        raise DecisionError("the latest plan has another checksum for this stage. Review it before you decide")
    if len(body.only) > 1:
        raise DecisionError("a stage is approved for one organisation at a time. Give one organisation ID")
    values = {"stage": hold_id.removeprefix(_STAGE_PREFIX), "organisation": "".join(body.only), "plan": number}
    request = StageApproval.model_validate({"who": body.who, "why": body.why} | values)
    async with work.engine.begin() as connection:
        scope = await stage_store.resolve_scope(connection, trust.vpd, request.organisation)
        decided = (await count_changes(connection, trust.vpd, number, scope))[request.stage]
        if verdict == "reject":
            decision = AuditedDecision(
                PLAN_SUBJECT, verdict, body.who, body.why, values, action="approvals: reject", about=hold_id
            )
            await decision_store.record_decision(connection, trust.vpd, decision, work.clock.now())
            return contract.DecidedHold(id=hold_id, decision=verdict, decided=decided, waiting=hold.count, plan=None)
    plan = await request_approval(work, trust, request)
    return contract.DecidedHold(id=hold_id, decision=verdict, decided=decided, waiting=hold.count - decided, plan=plan)


async def _load_stage_holds(work: UnitOfWorkFactory, trust: TrustConfig) -> dict[str, tuple[int, contract.Hold]]:
    """Return the latest plan's number and the hold of each stage that is not approved for everyone, by ID."""
    async with work.reading() as connection:
        if not trust.is_planning or (plan := await plan_store.get_shown(connection, trust.vpd)) is None:
            return {}
        digests = (await describe_plan(connection, trust.vpd, plan)).digests
        counts = await count_changes(connection, trust.vpd, plan.number)
        stages = await stage_store.load_stages(connection, trust.vpd)
    kind = HoldKind.GO_LIVE
    holds = [
        contract.Hold(
            id=_STAGE_PREFIX + stage,
            kind=kind.value,
            title=f"Go-live stage: {label}",
            checksum=digests[stage],
            count=counts[stage],
            rejected=0,
            since=plan.finished_at,
            on_approval=kind.on_approval,
            on_rejection=kind.on_rejection,
            page="plan",
        )
        for stage, label in STAGE_LABELS.items()
        if stage not in stages or not stages[stage].covers(None)
    ]
    return {hold.id: (plan.number, hold) for hold in holds}


async def _get_stage_hold(work: UnitOfWorkFactory, trust: TrustConfig, hold_id: str) -> tuple[int, contract.Hold]:
    found = (await _load_stage_holds(work, trust)).get(hold_id)
    if found is None:
        raise DecisionError("no stage with this ID waits for approval. 'esrbridge approvals list' shows the IDs")
    return found


async def _show_stage(
    work: UnitOfWorkFactory, trust: TrustConfig, hold_id: str, query: contract.HoldQuery
) -> contract.HoldDetails:
    number, hold = await _get_stage_hold(work, trust, hold_id)
    after = query.after if query.after.isdecimal() else 0
    limit = min(query.limit, MAX_ROWS)
    values = query.model_dump()
    values.update(stage=hold_id.removeprefix(_STAGE_PREFIX), after=after, limit=limit)
    async with work.reading() as connection:
        items = await list_masked_items(connection, trust.vpd, number, PlanItemQuery(**values))
    labels = await _load_labels(work, trust.vpd, {item.person_id for item in items}, reveal=query.reveal)
    changes = [
        contract.HeldChange(
            **labels[item.person_id],
            key=str(item.position),
            person_id=item.person_id,
            subject=f"{item.kind} {item.subject}".strip(),
            before=item.before,
            after=item.after,
            state="held",
        )
        for item in items
        if item.kind not in ADVISORY_KINDS
    ]
    cursor = str(items[-1].position) if len(items) == limit else ""
    return contract.HoldDetails(**vars(hold), changes=changes, next=cursor)


def _describe(hold: Hold) -> contract.Hold:
    return contract.Hold(
        id=hold.id,
        kind=hold.kind.value,
        title=hold.title,
        checksum=hold.checksum,
        count=len(hold.changes),
        rejected=sum(change.state == "rejected" for change in hold.changes),
        since=min((change.since for change in hold.undecided or hold.changes if change.since), default=None),
        on_approval=hold.describe("approve"),
        on_rejection=hold.describe("reject"),
    )


async def _load_labels(work: UnitOfWorkFactory, vpd: str, person_ids: set[str], *, reveal: bool) -> dict[str, Json]:
    async with work.reading() as connection:
        return await report_store.load_labels(connection, vpd, person_ids, reveal=reveal)


def _describe_change(change: HeldChange, label: Json) -> contract.HeldChange:
    return contract.HeldChange(
        **label,
        key=change.key,
        person_id=change.person_id,
        subject=change.subject,
        before=change.before,
        after=change.after,
        state="rejected" if change.state == "rejected" else "held",
        since=change.since,
    )


def mask_change(change: HeldChange, kind: HoldKind = HoldKind.REPAIRS, *, reveal: bool) -> HeldChange:
    """Return a change with the values of an account masked, unless ``reveal``."""
    is_personal = kind is HoldKind.ACCOUNT_UPDATES or change.subject.startswith(DifferenceCode.ACCOUNT_CHANGED)
    if reveal or not is_personal:
        return change
    return replace(change, before=MASK, after=change.after and MASK)
