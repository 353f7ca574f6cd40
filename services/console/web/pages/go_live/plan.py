"""The go-live plan page: what the bridge would do, and the approval and rollback of each stage."""

from typing import Final

from starlette.responses import RedirectResponse, Response

from services.console.web.context import Page, PageError, PageRequest
from services.console.web.downloads import attachment_headers
from services.console.web.page_helpers import (
    REASON_REQUIRED_MESSAGE,
    call_action,
    fetch,
    fetch_optional,
    form_field,
    form_reason,
    parse_number,
)
from shared.contracts import plan as contract
from shared.contracts.base import MAX_BIGINT
from shared.contracts.choices import PlanStage
from shared.contracts.operation import AnyOperation
from shared.contracts.rights import Right
from shared.formats.spreadsheets import XLSX_MEDIA_TYPE
from shared.network.service_client import RefusedError
from shared.platform.plan_workbook import build_workbook

PAGE_SIZE: Final = 50

SUCCESS_MESSAGES: Final = {
    "make": "The plan has been requested.",
    "apply": "The bridge is planning again. It will apply the stage if nothing in it has changed.",
    "rollback": "The rollback has started.",
}


async def show(context: PageRequest) -> Response:
    """Show the latest plan, with personal values masked."""
    return await _render(context, done=SUCCESS_MESSAGES.get(context.query_param("done"), ""))


async def make_plan(context: PageRequest) -> Response:
    """Request a new plan."""
    return await _act(context, "make", contract.REQUEST_PLAN, why="requested in the console")


async def apply_stage(context: PageRequest) -> Response:
    """Approve a stage of the plan that the user was shown."""
    stage, number = _parse_stage(form_field(context, "stage")), parse_number(form_field(context, "plan"), MAX_BIGINT)
    if stage is None or not number:
        return await _render(context, 422, problem=("apply-stage", "Select the stage to apply"))
    organisation = form_field(context, "organisation").replace("\0", "")
    return await _act(
        context,
        "apply",
        contract.APPROVE_STAGE,
        form_reason(context),
        stage=stage,
        plan=number,
        organisation=organisation,
    )


async def roll_back_stage(context: PageRequest) -> Response:
    """Start the rollback of a stage."""
    stage = _parse_stage(form_field(context, "stage"))
    if stage is None:
        return await _render(context, 422, problem=("rollback-stage", "Select the stage to roll back"))
    return await _act(context, "rollback", contract.ROLL_BACK_STAGE, form_reason(context), stage=stage)


async def download(context: PageRequest) -> Response:
    """Download the latest plan as a workbook, with personal values masked."""
    return await _download(context, reveal=False)


async def download_revealed(context: PageRequest) -> Response:
    """Download the workbook with personal values, after auditing who requested it and why."""
    why = form_reason(context)
    if not why:
        return await _render(context, 422, problem=("download-why", "Enter why you need to see personal values"))
    await context.site.sessions.record_audit(
        context.vpd, context.caller.who, "downloaded values of plan", subject="plan", why=why
    )
    return await _download(context, reveal=True)


async def _download(context: PageRequest, *, reveal: bool) -> Response:
    plan = (await fetch(context, contract.GET_PLAN_STATUS.at(context.vpd))).plan
    if plan is None:
        raise PageError(404, "There is no plan yet. Make one first.")
    items = contract.LIST_PLAN_ITEMS.at(context.vpd, plan.number)
    try:
        content = await build_workbook(plan, lambda after: fetch(context, items, reveal=reveal, after=after))
    except RefusedError:
        raise PageError(409, "A newer plan was made during the download. Download it again.") from None
    headers = attachment_headers(f"plan-{context.vpd}-{plan.number}.xlsx")
    return Response(content, media_type=XLSX_MEDIA_TYPE, headers=headers)


async def _act(context: PageRequest, form: str, operation: AnyOperation, /, why: str, **fields: object) -> Response:
    if not why:
        return await _render(context, 422, problem=(f"{form}-why", REASON_REQUIRED_MESSAGE))
    try:
        await call_action(context, operation.at(context.vpd), who=context.caller.who, why=why, **fields)
    except RefusedError as error:
        return await _render(context, 409, problem=(f"{form}-stage", error.sentence))
    return RedirectResponse(context.path("plan", done=form), 303)


async def _render(context: PageRequest, status: int = 200, **extra: object) -> Response:
    current = await fetch_optional(context, contract.GET_PLAN_STATUS.at(context.vpd))
    stage, kind = _parse_stage(context.query_param("stage")), context.query_param("kind")
    after = parse_number(context.query_param("after"), contract.MAX_POSITION)
    items = None
    if current and current.plan and stage and kind in current.plan.counts[stage]:
        operation = contract.LIST_PLAN_ITEMS.at(context.vpd, current.plan.number)
        items = await fetch_optional(context, operation, stage=stage, kind=kind, after=after, limit=PAGE_SIZE + 1)
    return context.page(
        "go_live/plan.html",
        status,
        trust=context.trust,
        current=current,
        listed_stage=stage,
        listed_kind=kind,
        listed=items and items[:PAGE_SIZE],
        after=after,
        next_position=items[PAGE_SIZE - 1].position if items and len(items) > PAGE_SIZE else 0,
        stage_labels=contract.STAGE_LABELS,
        kind_labels=contract.KIND_LABELS,
        **({"problem": None, "done": ""} | extra),
    )


def _parse_stage(text: str) -> PlanStage | None:
    return next((stage for stage in contract.STAGE_LABELS if stage == text), None)


_BASE_PATH: Final = "/trusts/{vpd}/plan"
PAGES: Final = {
    ("GET", _BASE_PATH): Page(show, Right.SEE),
    ("POST", f"{_BASE_PATH}/make"): Page(make_plan, Right.MATCH),
    ("POST", f"{_BASE_PATH}/apply"): Page(apply_stage, Right.RELEASE),
    ("POST", f"{_BASE_PATH}/rollback"): Page(roll_back_stage, Right.RELEASE),
    ("GET", f"{_BASE_PATH}/download"): Page(download, Right.SEE),
    ("POST", f"{_BASE_PATH}/download"): Page(download_revealed, Right.PERSON),
}
