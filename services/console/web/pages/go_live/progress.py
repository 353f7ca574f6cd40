"""Keeps the plan up to date for the go-live pages, and says what they are waiting for."""

from contextlib import suppress

from services.console.web.context import PageRequest
from services.console.web.page_helpers import call_action
from shared.contracts.lms.plan import REFRESH_PLAN, STAGE_LABELS, PlanStatus
from shared.network.service_client import RefusedError


async def refresh_if_outdated(context: PageRequest, status: PlanStatus) -> PlanStatus:
    """Request a plan in place of an outdated one, if the user may make plans. Return the status with that request."""
    if status.needs_new_plan and context.may(REFRESH_PLAN.right):
        with suppress(RefusedError):  # the page then says that the plan is out of date
            operation = REFRESH_PLAN.at(context.vpd)
            refreshed = await call_action(context, operation, who=context.caller.who, why="the plan was out of date")
            return status.model_copy(update={"request": refreshed.request})
    return status


def describe_work(status: PlanStatus) -> str:
    """Return what the bridge is doing, or nothing if it is idle. Completions wait for a night, so they do not count."""
    sentences = []
    for stage in status.stages:
        if stage.stage == "completions":
            continue
        if stage.state == "rolling-back":
            sentences.append(f"{STAGE_LABELS[stage.stage]}: {stage.remaining:,} to restore.")
        elif stage.remaining:
            sentences.append(f"{STAGE_LABELS[stage.stage]}: {stage.remaining:,} to go.")
    if status.request and status.is_plan_pending:
        step = "1 of 2: matching accounts" if status.request.state == "requested" else "2 of 2: listing changes"
        sentences.append(f"A new plan is being made (step {step}).")
    if sentences and status.lms_error:
        sentences.append(f"The bridge is waiting for the LMS ({status.lms_error}).")
    return " ".join(sentences)
