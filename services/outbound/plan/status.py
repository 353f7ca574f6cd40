"""Describes plans, their items and the progress of the stages, for the API."""

import hashlib
from collections import Counter
from datetime import date
from typing import Final

from sqlalchemy.ext.asyncio import AsyncConnection

from services.outbound.accounts.questions import count_pending_decisions
from services.outbound.lms import connection_state
from services.outbound.plan import approval_store, item_store, plan_store
from services.outbound.plan.approval_store import Scope, StoredStage
from services.outbound.plan.plan_store import PlanGaps, StoredPlan
from services.outbound.plan.stages import Stage
from shared.common.counts import format_count
from shared.common.json_types import Json
from shared.config import TrustConfig
from shared.contracts.plan import CANNOT_WITHDRAW_NOTE, KIND_LABELS, MASK, STAGE_LABELS, PlanItemQuery
from shared.errors import DecisionError

_IMPERSONAL_ACCOUNT_KINDS: Final = ("hierarchy", "suspension", "reactivation")


async def get_status(connection: AsyncConnection, trust: TrustConfig, day: date, organisation: str = "") -> Json:
    """Return the latest plan and the state of each stage. Raises DecisionError for an unknown organisation."""
    vpd = trust.vpd
    scope = await approval_store.resolve_scope(connection, vpd, organisation)
    shown, newest = await plan_store.get_shown(connection, vpd), await plan_store.get_newest(connection, vpd)
    request = newest if newest and newest.state in ("requested", "matched", "failed") else None
    stages = await approval_store.load_stages(connection, vpd)
    decisions = await count_pending_decisions(connection, vpd)
    return {
        "mode": trust.mode,
        "plan": shown and await describe_plan(connection, vpd, shown, scope),
        "request": request and await describe_plan(connection, vpd, request, scope),
        "stages": [
            await _describe_stage(connection, trust, stage, stages.get(stage), day, decisions["suspensions"])
            for stage in STAGE_LABELS
        ],
        "is_fully_approved": all(stage in stages and stages[stage].covers(None) for stage in STAGE_LABELS),
        "questions": decisions["matches"],
        "held_suspensions": decisions["suspensions"],
        "lms_error": await _get_lms_error(connection, vpd),
    }


async def describe_plan(connection: AsyncConnection, vpd: str, plan: StoredPlan, scope: Scope = None) -> Json:
    """Return a plan's summary for the people in ``scope``."""
    counts: dict[str, Counter[str]] = {stage: Counter() for stage in STAGE_LABELS}
    digests = {stage: hashlib.sha256() for stage in STAGE_LABELS}
    for row in await item_store.load_totals(connection, vpd, plan.number):
        if scope is None or row.organisation_id in scope:
            counts[row.stage][row.kind] += row.number
            if row.kind not in item_store.ADVISORY_KINDS:
                digests[row.stage].update(f"{row.organisation_id} {row.kind} {row.digest}\n".encode())
    return {
        "number": plan.number,
        "state": plan.state,
        "requested_at": plan.requested_at,
        "finished_at": plan.finished_at,
        "error": plan.code or ("" if plan.finished_at else await _get_lms_error(connection, vpd)),
        "counts": {
            stage: {kind: by_kind[kind] for kind in (*KIND_LABELS, *by_kind) if by_kind[kind]}
            for stage, by_kind in counts.items()
        },
        "digests": {stage: digest.hexdigest()[:16] for stage, digest in digests.items()},
        "notes": _describe_gaps(plan.gaps),
        "can_withdraw_training": plan.gaps.can_withdraw_training,
        "changed": list(plan.approval.changed) if plan.approval else [],
    }


async def list_items(connection: AsyncConnection, vpd: str, number: int, query: PlanItemQuery) -> list[Json]:
    """Return a page of the latest plan's items. Raises DecisionError for any other plan."""
    shown = await plan_store.get_shown(connection, vpd)
    if shown is None or shown.number != number:
        raise DecisionError("only the latest plan keeps its items. Open that plan instead")
    scope = await approval_store.resolve_scope(connection, vpd, query.organisation)
    items = await item_store.list_items(connection, vpd, number, query, scope)
    for item in items:
        if not query.reveal and item["stage"] == "accounts" and item["kind"] not in _IMPERSONAL_ACCOUNT_KINDS:
            item |= {name: MASK for name in ("before", "after") if item[name]}
    return items


async def _describe_stage(
    connection: AsyncConnection, trust: TrustConfig, stage: Stage, stored: StoredStage | None, day: date, held: int
) -> Json:
    if stored is None:
        return {"stage": stage, "state": "not-approved", "organisations": [], "remaining": 0, "refused": 0}
    if stored.state == "approved":
        remaining, refused = await approval_store.count_progress(
            connection, trust, stage, day, suspensions_held=bool(held)
        )
    else:
        remaining, refused = await approval_store.count_to_restore(connection, trust.vpd, stage), 0
    return {
        "stage": stage,
        "state": stored.state,
        "organisations": None if stored.scope is None else sorted(stored.scope),
        "remaining": remaining,
        "refused": refused,
    }


async def _get_lms_error(connection: AsyncConnection, vpd: str) -> str:
    return (await connection_state.load(connection, [vpd]))[vpd].circuit.code


def _describe_gaps(gaps: PlanGaps) -> list[str]:
    notes = []
    if gaps.awaiting_files:
        people = format_count(gaps.awaiting_files, "person", "people")
        notes.append(f"A file is still being processed for {people}. Plan again when it has finished.")
    if gaps.awaiting_history:
        accounts = format_count(gaps.awaiting_history, "linked account", "linked accounts")
        notes.append(
            f"The training in {accounts} has not arrived yet, so training and completions are incomplete. "
            "Plan again after the next read of the LMS's feed."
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
    if not gaps.can_withdraw_training:
        notes.append(CANNOT_WITHDRAW_NOTE)
    return notes
