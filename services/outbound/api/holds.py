"""HTTP API for holds. A go-live stage is shown as one too, with the items of the latest plan as its changes."""

from typing import Final

from fastapi import APIRouter

from services.outbound.api.plans import count_changes, describe_plan, list_masked_items
from services.outbound.decisions.stages import PLAN_SUBJECT, request_approval
from services.outbound.holds.trust_holds import TrustHolds
from services.outbound.model.drift import DifferenceCode
from services.outbound.model.holds import HeldChange, Hold, HoldKind, Verdict
from services.outbound.model.plans import ADVISORY_KINDS
from services.outbound.store import decision_store, plan_store, report_store, stage_store
from services.outbound.store.decision_store import AuditedDecision
from shared.common.json_types import Json
from shared.config import TrustConfig
from shared.contracts import approvals as contract
from shared.contracts.base import Identifier
from shared.contracts.choices import MAX_ROWS
from shared.contracts.plan import MASK, STAGE_LABELS, PlanItemQuery, StageApproval
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import DecisionError
from shared.platform.service.routing import TrustLookup, Vpd, handle

_STAGE_PREFIX: Final = f"{HoldKind.GO_LIVE}-"


def make_holds_router(work: UnitOfWorkFactory, get_trust: TrustLookup) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["approvals"])

    @handle(router, contract.LIST_HOLDS)
    async def list_holds(vpd: Vpd) -> Json:
        """List everything that waits for approval."""
        holds = await TrustHolds(work, get_trust(vpd)).show_all()
        stages = await _load_stage_holds(work, get_trust(vpd))
        return {"holds": [*map(_describe, holds), *(hold for _, hold in stages.values())]}

    @handle(router, contract.GET_HOLD, refusal_code=False)
    async def get_hold(vpd: Vpd, hold: Identifier, query: contract.HoldQuery) -> Json:
        """Show a hold with a page of its changes. Returns 409 if no hold can have this ID."""
        if hold.startswith(_STAGE_PREFIX):
            return await _show_stage(work, get_trust(vpd), hold, query)
        shown = await TrustHolds(work, get_trust(vpd)).show(hold)
        rest = [change for change in shown.changes if change.key > query.after]
        page = rest[: query.limit]
        async with work.reading() as connection:
            people = {change.person_id for change in page}
            labels = await report_store.load_labels(connection, vpd, people, reveal=query.reveal)
        changes = [
            describe_change(item, reveal=query.reveal)
            | {"state": item.state, "since": item.since}
            | labels[item.person_id].to_json()
            for item in page
        ]
        return _describe(shown) | {"changes": changes, "next": changes[-1]["key"] if rest[query.limit :] else ""}

    @handle(router, contract.APPROVE_HOLD, refusal_code=False)
    async def approve_hold(vpd: Vpd, hold: Identifier, body: contract.HoldDecision) -> Json:
        """Approve the changes that were shown with the checksum. Returns 409 if none of them still waits."""
        return await _decide(work, get_trust(vpd), hold, "approve", body)

    @handle(router, contract.REJECT_HOLD, refusal_code=False)
    async def reject_hold(vpd: Vpd, hold: Identifier, body: contract.HoldDecision) -> Json:
        """Reject the changes that were shown with the checksum. Returns 409 if none of them still waits."""
        return await _decide(work, get_trust(vpd), hold, "reject", body)

    @handle(router, contract.ADMIT_ERASURES)
    async def admit_erasures(vpd: Vpd, body: contract.DueErasures) -> Json:
        """Return who may be erased now, and hold the others. The console's retention step calls this."""
        due = [HeldChange(key, key, why, why, "stored", "erased") for key, why in body.people.items()]
        holds = TrustHolds(work, get_trust(vpd))
        changes = await holds.admit(HoldKind.ERASURES, due, body.limit, is_preview=body.is_preview)
        return {"person_ids": [change.person_id for change in changes if change.state == "approved"]}

    return router


async def _decide(
    work: UnitOfWorkFactory, trust: TrustConfig, hold_id: str, verdict: Verdict, body: contract.HoldDecision
) -> Json:
    result = {"id": hold_id, "decision": verdict}
    if not hold_id.startswith(_STAGE_PREFIX):
        holds = TrustHolds(work, trust)
        decided, waiting = await holds.decide(hold_id, verdict, body, checksum=body.checksum, only=body.only)
        return result | {"decided": decided, "waiting": waiting, "plan": None}
    number, hold = await _get_stage_hold(work, trust, hold_id)
    if body.checksum != hold["checksum"]:
        raise DecisionError("the latest plan has another checksum for this stage. Review it before you decide")
    if len(body.only) > 1:
        raise DecisionError("a stage is approved for one organisation at a time. Give one organisation ID")
    values = {"stage": hold_id.removeprefix(_STAGE_PREFIX), "organisation": "".join(body.only), "plan": number}
    request = StageApproval.model_validate({"who": body.who, "why": body.why} | values)
    async with work.engine.begin() as connection:
        scope = await stage_store.resolve_scope(connection, trust.vpd, request.organisation)
        decided = (await count_changes(connection, trust.vpd, number, scope))[request.stage]
        if verdict == "reject":
            decision = AuditedDecision(PLAN_SUBJECT, verdict, body.who, body.why, values)
            await decision_store.record_decision(connection, trust.vpd, decision, work.clock.now())
            return result | {"decided": decided, "waiting": hold["count"], "plan": None}
    plan = await request_approval(work, trust, request)
    return result | {"decided": decided, "waiting": hold["count"] - decided, "plan": plan}


async def _load_stage_holds(work: UnitOfWorkFactory, trust: TrustConfig) -> dict[str, tuple[int, Json]]:
    """Return the latest plan's number and the hold of each stage that is not approved for everyone, by ID."""
    async with work.reading() as connection:
        if not trust.is_planning or (plan := await plan_store.get_shown(connection, trust.vpd)) is None:
            return {}
        digests = (await describe_plan(connection, trust.vpd, plan))["digests"]
        counts = await count_changes(connection, trust.vpd, plan.number)
        stages = await stage_store.load_stages(connection, trust.vpd)
    holds = [
        _describe(Hold(HoldKind.GO_LIVE, ()))
        | {"id": _STAGE_PREFIX + stage, "checksum": digests[stage], "count": counts[stage], "since": plan.finished_at}
        for stage in STAGE_LABELS
        if stage not in stages or not stages[stage].covers(None)
    ]
    return {hold["id"]: (plan.number, hold) for hold in holds}


async def _get_stage_hold(work: UnitOfWorkFactory, trust: TrustConfig, hold_id: str) -> tuple[int, Json]:
    if (found := (await _load_stage_holds(work, trust)).get(hold_id)) is None:
        raise DecisionError("no stage with this ID waits for approval. 'esrbridge approvals list' shows the IDs")
    return found


async def _show_stage(work: UnitOfWorkFactory, trust: TrustConfig, hold_id: str, query: contract.HoldQuery) -> Json:
    number, hold = await _get_stage_hold(work, trust, hold_id)
    after, limit = query.after if query.after.isdecimal() else 0, min(query.limit, MAX_ROWS)
    values = query.model_dump() | {"stage": hold_id.removeprefix(_STAGE_PREFIX), "after": after, "limit": limit}
    async with work.reading() as connection:
        items = await list_masked_items(connection, trust.vpd, number, PlanItemQuery(**values))
    changes = [
        {name: item[name] for name in ("person_id", "name", "ward", "before", "after")}
        | {"key": str(item["position"]), "subject": f"{item['kind']} {item['subject']}".strip(), "state": "held"}
        for item in items
        if item["kind"] not in ADVISORY_KINDS
    ]
    return hold | {"changes": changes, "next": str(items[-1]["position"]) if len(items) == limit else ""}


def _describe(hold: Hold) -> Json:
    return {
        "id": hold.id,
        "kind": hold.kind.value,
        "checksum": hold.checksum,
        "count": len(hold.changes),
        "rejected": sum(change.state == "rejected" for change in hold.changes),
        "since": min((change.since for change in hold.changes if change.since), default=None),
        "on_approval": hold.kind.on_approval,
        "on_rejection": hold.kind.on_rejection,
    }


def describe_change(change: HeldChange, *, reveal: bool) -> Json:
    """Return a change as JSON. The values of an account are masked unless ``reveal``."""
    values = {name: getattr(change, name) for name in ("key", "person_id", "subject", "before", "after")}
    is_personal = change.subject.startswith(DifferenceCode.ACCOUNT_CHANGED)
    return values | ({"before": MASK, "after": MASK} if is_personal and not reveal else {})
