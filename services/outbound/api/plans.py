"""HTTP API for plan mode: plans, their items, and the approval, progress and rollback of stages."""

import hashlib
from collections import Counter
from datetime import date, datetime
from typing import Final

from fastapi import APIRouter, HTTPException
from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.decisions.stages import (
    go_live,
    list_changed_kinds,
    request_approval,
    require_plan_mode,
    return_to_plan,
    start_rollback,
)
from services.outbound.model.plans import ADVISORY_KINDS, PlanGaps, Scope, Stage, StoredPlan, StoredStage
from services.outbound.store.accounts import match_store
from services.outbound.store.go_live import plan_store, stage_store
from services.outbound.store.reports import report_store
from services.outbound.store.to_lms import site_store
from shared.common.counts import format_count
from shared.config import TrustConfig
from shared.contracts.base import StrictReason
from shared.contracts.lms import plan as contract
from shared.contracts.lms.plan import CANNOT_WITHDRAW_NOTE, KIND_LABELS, MASK, STAGE_LABELS, PlanItemQuery
from shared.contracts.staff.erasure import LeaversAnswer
from shared.db.engine import TrustReader
from shared.db.unit_of_work import UnitOfWorkFactory
from shared.errors import DecisionError
from shared.platform.service.routing import TrustLookup, Vpd, handle
from shared.settings import leaver_periods, live_trusts

_IMPERSONAL_ACCOUNT_KINDS: Final = ("hierarchy", "suspension", "reactivation")


def make_plan_router(work: UnitOfWorkFactory, reader: TrustReader, get_trust: TrustLookup) -> APIRouter:
    """Return the routes."""
    router = APIRouter(tags=["plan"])

    @handle(router, contract.REQUEST_PLAN, refusal_code=False)
    async def request_plan(vpd: Vpd, body: StrictReason) -> contract.Plan:
        """Request a plan. Poll it until it has finished. Returns 409 if the trust is live."""
        require_plan_mode(get_trust(vpd))
        async with work.engine.begin() as connection:
            number = await plan_store.request(connection, vpd, work.clock.now())
        return await get_plan(vpd, number, contract.PlanQuery())

    @handle(router, contract.GET_PLAN, refusal_code=False)
    async def get_plan(vpd: Vpd, number: contract.PlanNumber, query: contract.PlanQuery) -> contract.Plan:
        """Show the state and the counts of a plan."""
        async with reader.trust(vpd) as connection:
            plan = await _get_plan(connection, vpd, number)
            scope = await stage_store.resolve_scope(connection, vpd, query.organisation)
            return await describe_plan(connection, vpd, plan, scope)

    @handle(router, contract.LIST_PLAN_ITEMS, refusal_code=False)
    async def list_plan_items(
        vpd: Vpd, number: contract.PlanNumber, query: contract.PlanItemQuery
    ) -> list[contract.PlanItem]:
        """List what the latest plan would do. To get the next page, set ``after`` to the last ``position``."""
        async with reader.trust(vpd) as connection:
            await _get_plan(connection, vpd, number)
            return await list_masked_items(connection, vpd, number, query)

    @handle(router, contract.LIST_ORGANISATIONS)
    async def list_organisations(vpd: Vpd) -> list[contract.Organisation]:
        """List the wards and other organisations for which a stage can be approved."""
        async with reader.trust(vpd) as connection:
            return await stage_store.list_organisations(connection, vpd)

    _add_stage_routes(router, work, reader, get_trust)
    return router


def _add_stage_routes(router: APIRouter, work: UnitOfWorkFactory, reader: TrustReader, get_trust: TrustLookup) -> None:
    @handle(router, contract.GET_PLAN_STATUS, refusal_code=False)
    async def get_plan_status(vpd: Vpd, query: contract.PlanQuery) -> contract.PlanStatus:
        """Show the latest plan, and the approval and progress of each stage."""
        trust = get_trust(vpd)
        async with work.reading() as connection:  # the settings take a moment to follow a change of mode
            since = None if trust.is_live_in_files else await live_trusts.get_start(connection, vpd)
            is_answered = await leaver_periods.is_answered(connection, trust)
        async with reader.trust(vpd) as connection:
            status = await _describe_status(connection, trust, work.clock.today(), query.organisation, since)
        return status.model_copy(update={"asks_leavers_period": not is_answered})

    @handle(router, contract.REFRESH_PLAN, refusal_code=False)
    async def refresh_plan(vpd: Vpd, body: StrictReason) -> contract.PlanStatus:
        """Request a plan if the latest is outdated. Only an approval that gives its number is compared with it."""
        require_plan_mode(get_trust(vpd))
        async with work.engine.begin() as connection:
            await plan_store.request_refresh(connection, vpd, work.clock.now())
        return await get_plan_status(vpd, contract.PlanQuery())

    @handle(router, contract.APPROVE_STAGE, refusal_code=False)
    async def approve_stage(vpd: Vpd, body: contract.StageApproval) -> contract.ApprovalResult:
        """Plan again, and approve the stage if it is unchanged. Poll the returned plan for the outcome."""
        return contract.ApprovalResult(plan=await request_approval(work, get_trust(vpd), body))

    @handle(router, contract.ROLL_BACK_STAGE, refusal_code=False)
    async def roll_back_stage(vpd: Vpd, body: contract.StageRollback) -> contract.PlanStatus:
        """Start to reverse what was written under a stage. Poll the status until the stage is not approved."""
        await start_rollback(work, get_trust(vpd), body)
        return await get_plan_status(vpd, contract.PlanQuery())

    @handle(router, contract.GO_LIVE, refusal_code=False)
    async def approve_go_live(vpd: Vpd, body: LeaversAnswer) -> contract.PlanStatus:
        """End plan mode, once every stage is approved for everyone. The nightly check starts to repair the LMS.

        If the status has `asks_leavers_period`, give `leavers_days` or `keep_leavers`. Otherwise a task asks for them.
        """
        await go_live(work, get_trust(vpd), body)
        return await get_plan_status(vpd, contract.PlanQuery())

    @handle(router, contract.RETURN_TO_PLAN, refusal_code=False)
    async def return_to_plan_mode(vpd: Vpd, body: StrictReason) -> contract.PlanStatus:
        """Return to plan mode, so that stages can be rolled back. Until then they stay approved."""
        await return_to_plan(work, get_trust(vpd), body)
        return await get_plan_status(vpd, contract.PlanQuery())


async def _get_plan(connection: AsyncConnection, vpd: str, number: int) -> StoredPlan:
    plan = await plan_store.get(connection, vpd, number)
    if plan is None:
        raise HTTPException(404, "plan not found in this trust")
    return plan


async def _describe_status(
    connection: AsyncConnection, trust: TrustConfig, day: date, organisation: str, live_since: datetime | None
) -> contract.PlanStatus:
    """Return the latest plan and the state of each stage. Raises DecisionError for an unknown organisation."""
    vpd = trust.vpd
    organisation = await stage_store.resolve_organisation(connection, vpd, organisation)
    scope = await stage_store.resolve_scope(connection, vpd, organisation)
    shown = await plan_store.get_shown(connection, vpd)
    newest = await plan_store.get_newest(connection, vpd)
    request = newest if newest and newest.state in ("requested", "matched", "failed") else None
    stages = await stage_store.load_stages(connection, vpd)
    decisions = await report_store.count_pending_decisions(connection, vpd)
    return contract.PlanStatus(
        mode="live" if live_since or trust.is_live_in_files else "plan",
        live_since=live_since,
        organisation=organisation,
        newest_plan=newest.number if newest else 0,
        plan=await describe_plan(connection, vpd, shown, scope) if shown else None,
        request=await describe_plan(connection, vpd, request, scope) if request else None,
        refresh=await _describe_refresh(connection, vpd, shown, scope),
        stages=[await _describe_stage(connection, trust, stage, stages.get(stage), day) for stage in STAGE_LABELS],
        is_fully_approved=all(stage in stages and stages[stage].covers(None) for stage in STAGE_LABELS),
        questions=decisions["matches"],
        held_suspensions=decisions["suspensions"],
        lms_error=await site_store.get_error(connection, vpd),
    )


async def _describe_refresh(
    connection: AsyncConnection, vpd: str, shown: StoredPlan | None, scope: Scope
) -> contract.PlanRefresh | None:
    if shown is None or not shown.is_refresh:
        return None
    reviewed = await plan_store.get_reviewed(connection, vpd) or shown
    changed = await list_changed_kinds(connection, vpd, reviewed.number, shown.number, scope)
    return contract.PlanRefresh(replaces=reviewed.number, changed=changed)


async def describe_plan(connection: AsyncConnection, vpd: str, plan: StoredPlan, scope: Scope = None) -> contract.Plan:
    """Return a plan's summary for the people in ``scope``."""
    counts: dict[str, Counter[str]] = {stage: Counter() for stage in STAGE_LABELS}
    digests = {stage: hashlib.sha256() for stage in STAGE_LABELS}
    for row in await plan_store.load_totals(connection, vpd, plan.number):
        if scope is None or row.organisation_id in scope:
            counts[row.stage][row.kind] += row.number
            if row.kind not in ADVISORY_KINDS:
                digests[row.stage].update(f"{row.organisation_id} {row.kind} {row.digest}\n".encode())
    renewal_problems = await site_store.list_renewal_problems(connection, vpd)
    return contract.Plan(
        number=plan.number,
        state=plan.state,
        requested_at=plan.requested_at,
        finished_at=plan.finished_at,
        error=plan.code or ("" if plan.finished_at else await site_store.get_error(connection, vpd)),
        counts={
            stage: {kind: by_kind[kind] for kind in (*KIND_LABELS, *by_kind) if by_kind[kind]}
            for stage, by_kind in counts.items()
        },
        digests={stage: digest.hexdigest()[:16] for stage, digest in digests.items()},
        notes=[*_describe_gaps(plan.gaps), *(problem.sentence for problem in renewal_problems)],
        can_withdraw_training=plan.gaps.can_withdraw_training,
        changed=list(plan.approval.changed) if plan.approval else [],
        is_outdated=plan.is_outdated,
    )


async def count_changes(connection: AsyncConnection, vpd: str, number: int, scope: Scope = None) -> Counter[str]:
    """Count by stage the items of a plan for which something would be written."""
    counts: Counter[str] = Counter()
    for row in await plan_store.load_totals(connection, vpd, number):
        if row.kind not in ADVISORY_KINDS and (scope is None or row.organisation_id in scope):
            counts[row.stage] += row.number
    return counts


async def list_masked_items(
    connection: AsyncConnection, vpd: str, number: int, query: PlanItemQuery
) -> list[contract.PlanItem]:
    """Return a page of the latest plan's items. Raises DecisionError for any other plan."""
    shown = await plan_store.get_shown(connection, vpd)
    if shown is None or shown.number != number:
        raise DecisionError("only the latest plan keeps its items. Open that plan instead")
    scope = await stage_store.resolve_scope(connection, vpd, query.organisation)
    rows = await plan_store.list_items(connection, vpd, number, query, scope)
    labels = await report_store.load_labels(connection, vpd, {row.person_id for row in rows}, reveal=query.reveal)
    linked = [row.person_id for row in rows if row.kind == "link"]
    links = await match_store.load_matches(connection, vpd, linked) if linked else {}
    items = []
    for position, stage, kind, person_id, organisation_id, subject, before, after in rows:
        link = links.get(person_id) if kind == "link" else None
        is_masked = not query.reveal and stage == "accounts" and kind not in _IMPERSONAL_ACCOUNT_KINDS
        item = contract.PlanItem(
            **labels[person_id],
            position=position,
            stage=stage,
            kind=kind,
            person_id=person_id,
            organisation_id=organisation_id,
            subject=subject,
            before=MASK if is_masked and before else before,
            after=MASK if is_masked and after else after,
            evidence=link.describe_evidence() if link else "",
        )
        items.append(item)
    return items


async def _describe_stage(
    connection: AsyncConnection, trust: TrustConfig, stage: Stage, stored: StoredStage | None, day: date
) -> contract.StageStatus:
    remaining = refused = 0
    if stored and stored.state == "approved":
        remaining, refused = await stage_store.count_progress(connection, trust, stage, day)
    elif stored:
        remaining = await stage_store.count_to_restore(connection, trust.vpd, stage)
    scope = stored.scope if stored else frozenset()
    organisations = None if scope is None else sorted(scope)
    return contract.StageStatus(
        stage=stage,
        state=stored.state if stored else "not-approved",
        organisations=organisations,
        remaining=remaining,
        refused=refused,
    )


def _describe_gaps(gaps: PlanGaps) -> list[str]:
    notes = []
    if gaps.has_nobody:
        notes.append(
            "Nobody has arrived from ESR yet, or everyone is out of scope. Plan again when the first full file is "
            "complete, and no task asks about the restriction."
        )
    if gaps.awaiting_files:
        people = format_count(gaps.awaiting_files, "person", "people")
        notes.append(f"A file is still being processed for {people}. Plan again when it has finished.")
    if gaps.awaiting_history:
        accounts = format_count(gaps.awaiting_history, "linked account", "linked accounts")
        notes.append(
            f"The training in {accounts} has not arrived yet, so training and completions are incomplete. "
            "Plan again after the next read of the LMS's feed, which new links start at once."
        )
    if gaps.overdue_history:
        accounts = format_count(gaps.overdue_history, "linked account", "linked accounts")
        notes.append(
            f"The training in {accounts} has not arrived after a day, so training and completions are incomplete. "
            "Check the LMS's feed and the failed records before you apply those stages."
        )
    if gaps.unreadable_history:
        accounts = format_count(gaps.unreadable_history, "existing account", "existing accounts")
        notes.append(
            f"This LMS cannot store links, so the training in {accounts} is known only after the accounts stage. "
            "Plan again then."
        )
    if gaps.is_withdrawing:
        notes.append("Completions are being rolled back. Plan again when ESR has confirmed the withdrawals.")
    if gaps.has_only_evidence:
        notes.append("None of ESR's training would become a certification. Check the mappings, and apply any draft.")
    if gaps.idnumbers:
        notes.append(gaps.idnumbers)
    if not gaps.can_withdraw_training:
        notes.append(CANNOT_WITHDRAW_NOTE)
    return notes
