"""Approves and rolls back stages, and ends plan mode.

A stage is approved only if a fresh plan lists what the reviewed one did.
"""

from dataclasses import asdict, dataclass
from datetime import datetime
from typing import Final
from uuid import uuid4

import msgspec
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.model.plans import ADVISORY_KINDS, Approval, PlanGaps, Scope, Stage, StoredStage
from services.outbound.store import decision_store
from services.outbound.store.decision_store import AuditedDecision
from services.outbound.store.go_live import plan_store, stage_store
from services.outbound.store.go_live.plan_store import SHOWN_STATES
from services.outbound.store.holds import certification_store, surge_store
from services.outbound.store.locks import WRITE_LOCK, trust_lock
from services.outbound.store.to_esr import completion_store
from shared.config import TrustConfig
from shared.contracts.base import Reason
from shared.contracts.lms.plan import STAGE_LABELS, PlanState, StageApproval, StageRollback
from shared.contracts.staff.erasure import LeaversAnswer
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import DecisionError
from shared.events import LinksChanged
from shared.events.terms import NO_CAUSE
from shared.settings import leaver_periods, live_trusts

PLAN_SUBJECT: Final = "plan"

ORDER: Final = tuple(STAGE_LABELS)


@dataclass(frozen=True, slots=True)
class ApprovalCheck:
    """How a fresh plan compares with the reviewed one. ``earlier_scope`` is for whom the stage is approved already."""

    state: PlanState
    approval: Approval
    scope: Scope
    earlier_scope: Scope


def require_plan_mode(trust: TrustConfig) -> None:
    """Raise DecisionError if the trust is live."""
    if not trust.is_planning:
        raise DecisionError(
            f"trust {trust.vpd} is live, so the bridge writes its changes without a plan. To see and approve them "
            f"first, {_describe_return(trust)}. To compare the LMS without changing it, run "
            "'esrbridge reconciliation run --dry-run'"
        )


async def request_approval(work: UnitOfWorkFactory, trust: TrustConfig, request: StageApproval) -> int | None:
    """Request the plan that checks an approval and return its number, or None if the stage is approved already.

    Raises DecisionError.
    """
    require_plan_mode(trust)
    vpd = trust.vpd
    now = work.clock.now()
    async with work.engine.begin() as connection:
        await plan_store.lock_trust(connection, vpd)
        organisation = await stage_store.resolve_organisation(connection, vpd, request.organisation)
        scope = await stage_store.resolve_scope(connection, vpd, organisation)
        stages = await stage_store.load_stages(connection, vpd)
        if request.stage in stages and stages[request.stage].covers(scope):
            return None
        _require_order(stages, request.stage, scope)
        if request.plan:
            reviewed = await plan_store.get(connection, vpd, request.plan)
        else:
            reviewed = await plan_store.get_reviewed(connection, vpd)
        if reviewed is None or reviewed.state not in SHOWN_STATES:
            missing = f"there is no plan {request.plan} to approve" if request.plan else "there is no plan yet"
            raise DecisionError(f"{missing}. Make a plan ('esrbridge go-live plan') and review it first")
        approval = Approval(request.stage, reviewed.number, organisation)
        details = {"stage": request.stage, "organisation": organisation, "plan": reviewed.number}
        people = await plan_store.list_people(connection, vpd, reviewed.number, request.stage, scope)
        decision = AuditedDecision(
            PLAN_SUBJECT,
            "apply",
            request.who,
            request.why,
            details,
            action="plan: apply",
            about=request.stage,
            person_ids=people,
        )
        await decision_store.record_decision(connection, vpd, decision, now)
        return await plan_store.request(connection, vpd, now, approval)


async def check_approval(
    connection: AsyncConnection, vpd: str, number: int, approval: Approval, gaps: PlanGaps
) -> ApprovalCheck:
    """Find out whether plan ``number`` is complete and lists what the reviewed plan did.

    The caller must hold the lock of ``plan_store.lock_trust`` until it has decided.
    """
    scope = await stage_store.resolve_scope(connection, vpd, approval.organisation)
    current = (await stage_store.load_stages(connection, vpd)).get(approval.stage)
    reviewed = await _load_digests(connection, vpd, approval.baseline, approval.stage, scope, current)
    fresh = await _load_digests(connection, vpd, number, approval.stage, scope, current)
    changed = tuple(sorted({kind for _, kind, _ in reviewed ^ fresh}))
    state: PlanState = "stale" if changed else "approved"
    if gaps.awaiting_files or (gaps.awaiting_history and approval.stage != "accounts"):
        state = "incomplete"
    earlier = current.scope if current else frozenset()
    return ApprovalCheck(state, msgspec.structs.replace(approval, changed=changed), scope, earlier)


async def decide_approval(
    connection: AsyncConnection, vpd: str, number: int, check: ApprovalCheck, gaps: PlanGaps, now: datetime
) -> None:
    """Approve the stage if plan ``number`` has passed the check, and record the outcome."""
    approval, scope, earlier = check.approval, check.scope, check.earlier_scope
    if check.state == "approved":
        widened = None if scope is None or earlier is None else scope | earlier
        await stage_store.save_stage(connection, vpd, approval.stage, "approved", widened, now)
        await surge_store.approve_stage(connection, vpd, approval.stage, number, scope, now.date())
        if approval.stage == "training":
            await certification_store.admit_stage(connection, vpd, now.date())
    details = {"stage": approval.stage, "plan": number, "changed": approval.changed, **asdict(gaps)}
    decision = AuditedDecision(
        PLAN_SUBJECT,
        check.state,
        "rule",
        f"compared with plan {approval.baseline}",
        details,
        action=f"plan: {check.state}",
        about=approval.stage,
    )
    await decision_store.record_decision(connection, vpd, decision, now)


async def list_changed_kinds(connection: AsyncConnection, vpd: str, old: int, new: int, scope: Scope) -> list[str]:
    """Return the kinds of item in which two plans differ, apart from what is approved already."""
    stages = await stage_store.load_stages(connection, vpd)
    changed = set()
    for stage in ORDER:
        before = await _load_digests(connection, vpd, old, stage, scope, stages.get(stage))
        after = await _load_digests(connection, vpd, new, stage, scope, stages.get(stage))
        changed |= {kind for _, kind, _ in before ^ after}
    return sorted(changed)


async def start_rollback(work: UnitOfWorkFactory, trust: TrustConfig, request: StageRollback) -> None:
    """Start a stage's rollback, unless it has started already. Raises DecisionError."""
    vpd = trust.vpd
    stage = request.stage
    now = work.clock.now()
    # A file that is being written could add completions that the rollback would miss.
    async with trust_lock(work.engine, WRITE_LOCK, vpd) as acquired, work.engine.begin() as connection:
        if not acquired:
            raise DecisionError("a completion file is being written. Try again in a minute")
        await plan_store.lock_trust(connection, vpd)
        if not trust.is_planning or await live_trusts.get_start(connection, vpd):  # the settings follow a go-live
            raise DecisionError(
                f"the trust is live, so the bridge would write everything again. First {_describe_return(trust)}"
            )
        stages = await stage_store.load_stages(connection, vpd)
        if stage not in stages:
            raise DecisionError(f"the {stage} stage is not approved, so there is nothing to roll back")
        if stages[stage].state == "rolling-back":
            return
        for later in reversed(ORDER[ORDER.index(stage) + 1 :]):
            # Withdrawals wait a night or more for ESR's confirmation, and do not depend on the LMS.
            if later in stages and (later, stages[later].state) != ("completions", "rolling-back"):
                raise DecisionError(f"roll back the {later} stage first, and let that finish")
        await plan_store.cancel_approvals(connection, vpd, now)
        await stage_store.save_stage(connection, vpd, stage, "rolling-back", stages[stage].scope, now)
        if stage == "completions":
            await completion_store.start_rollback(connection, vpd)
        decision = AuditedDecision(
            PLAN_SUBJECT, "roll back", request.who, request.why, {"stage": stage}, action="plan: roll back", about=stage
        )
        await decision_store.record_decision(connection, vpd, decision, now)


async def go_live(work: UnitOfWorkFactory, trust: TrustConfig, reason: LeaversAnswer) -> None:
    """End plan mode. Every stage must be approved for everyone, so nothing unseen is written. Raises DecisionError."""
    vpd = trust.vpd
    now = work.clock.now()
    async with work.unit() as uow:
        connection = uow.connection
        await plan_store.lock_trust(connection, vpd)
        if trust.is_live_in_files or await live_trusts.get_start(connection, vpd):
            raise DecisionError("the trust is live already")
        stages = await stage_store.load_stages(connection, vpd)
        missing = [stage for stage in ORDER if stage not in stages or not stages[stage].covers(None)]
        if missing:
            raise DecisionError(f"apply the {missing[0]} stage for everyone first")
        if reason.is_given:
            await leaver_periods.save(connection, trust, reason.leavers_days, reason.who, reason.why)
        await live_trusts.set_start(connection, vpd, now)
        # The LMS assigns training to new accounts some time after the accounts stage has created them.
        uow.emit(LinksChanged(vpd=vpd, cause=NO_CAUSE), uuid4().hex)
        decision = AuditedDecision(
            PLAN_SUBJECT, "go live", reason.who, reason.why, {}, action="plan: go live", about="mode"
        )
        await decision_store.record_decision(connection, vpd, decision, now)


async def return_to_plan(work: UnitOfWorkFactory, trust: TrustConfig, reason: Reason) -> None:
    """Take back a go-live. The stages stay approved until they are rolled back. Raises DecisionError."""
    async with work.engine.begin() as connection:
        await plan_store.lock_trust(connection, trust.vpd)
        if trust.is_live_in_files:
            raise DecisionError("the trust is live by its settings. Set 'mode: plan' there")
        if not await live_trusts.get_start(connection, trust.vpd):
            if not trust.is_planning:  # either it was returned, or its files now say live
                raise DecisionError("the trust's mode has just changed. Try again in a moment")
            raise DecisionError("the trust is in plan mode already")
        await live_trusts.set_start(connection, trust.vpd, None)
        decision = AuditedDecision(
            PLAN_SUBJECT, "return to plan", reason.who, reason.why, {}, action="plan: return to plan mode", about="mode"
        )
        await decision_store.record_decision(connection, trust.vpd, decision, work.clock.now())


def _describe_return(trust: TrustConfig) -> str:
    return "set 'mode: plan' for the trust" if trust.is_live_in_files else "return it to plan mode"


def _require_order(stages: dict[Stage, StoredStage], stage: Stage, scope: Scope) -> None:
    if stage in stages and stages[stage].state == "rolling-back":
        raise DecisionError(f"the {stage} stage is being rolled back. Apply it again when that has finished")
    for earlier in ORDER[: ORDER.index(stage)]:
        if earlier not in stages or not stages[earlier].covers(scope):
            raise DecisionError(f"apply the {earlier} stage for {'this organisation' if scope else 'everyone'} first")


async def _load_digests(
    connection: AsyncConnection, vpd: str, plan: int, stage: Stage, scope: Scope, current: StoredStage | None
) -> set[tuple[str, str, str]]:
    """Return the organisation, kind and digest of what a plan lists for the people whom an approval would add."""

    def is_added(organisation: str, kind: str) -> bool:
        if kind == "hierarchy":  # shared by all organisations, and written with the first of them
            return current is None
        is_covered = current is not None and current.covers(frozenset({organisation}))
        return (scope is None or organisation in scope) and not is_covered

    return {
        (row.organisation_id, row.kind, row.digest)
        for row in await plan_store.load_totals(connection, vpd, plan)
        if row.stage == stage and row.kind not in ADVISORY_KINDS and is_added(row.organisation_id, row.kind)
    }
