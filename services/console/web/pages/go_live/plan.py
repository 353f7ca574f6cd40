"""The go-live plan page: what the bridge would do, and the approval and rollback of each stage."""

from typing import Final

from starlette.responses import RedirectResponse, Response

from services.console.web.context import FormError, Page, PageError, PageRequest
from services.console.web.downloads import attachment_headers
from services.console.web.page_helpers import (
    call_action,
    fetch,
    fetch_optional,
    fetch_visible,
    form_field,
    parse_number,
    require_reason,
    send_form,
    show_refusal_at,
)
from services.console.web.pages.go_live.progress import describe_work, refresh_if_outdated
from shared.audit.scope import declare_view
from shared.contracts.base import MAX_BIGINT
from shared.contracts.choices import PlanStage
from shared.contracts.feeds.doubts import GET_FEED_DOUBTS
from shared.contracts.lms import plan as contract
from shared.contracts.rights import Right
from shared.formats.spreadsheets import XLSX_MEDIA_TYPE
from shared.network.service_client import RefusedError
from shared.platform.plan_workbook import build_workbook

PAGE_SIZE: Final = 50
EVERYONE: Final = "*"


async def make_plan(context: PageRequest) -> Response:
    """Request a new plan."""
    operation = contract.REQUEST_PLAN.at(context.vpd)
    with show_refusal_at("make-stage"):
        await call_action(context, operation, who=context.caller.who, why="requested in the console")
    return RedirectResponse(context.path("plan"), 303)


async def apply_stage(context: PageRequest) -> Response:
    """Approve a stage of the plan that the user was shown."""
    stage = _parse_stage(form_field(context, "stage"))
    number = parse_number(form_field(context, "plan"), MAX_BIGINT)
    if stage is None or not number:
        raise FormError("apply-stage", "Select the stage to apply")
    # Nothing is preselected, so that a forgotten choice cannot turn a pilot into the whole trust.
    ward = form_field(context, "organisation")
    if not ward:
        raise FormError("apply-organisation", "Select a ward, or everyone")
    why = require_reason(context, "apply-why")
    operation = contract.APPROVE_STAGE.at(context.vpd)
    organisation = "" if ward == EVERYONE else ward
    with show_refusal_at("apply-why"):
        result = await call_action(
            context, operation, who=context.caller.who, why=why, stage=stage, plan=number, organisation=organisation
        )
    return RedirectResponse(context.path("plan", check=str(result.plan or "")), 303)


async def roll_back_stage(context: PageRequest) -> Response:
    """Start the rollback of a stage."""
    stage = _parse_stage(form_field(context, "stage"))
    if stage is None:
        raise FormError("rollback-stage", "Select the stage to roll back")
    await send_form(context, contract.ROLL_BACK_STAGE, "rollback-why", stage=stage)
    return context.done("The rollback has started.", "plan")


async def download(context: PageRequest) -> Response:
    """Download the latest plan as a workbook, with personal values masked."""
    return await _download(context, reveal=False)


async def download_revealed(context: PageRequest) -> Response:
    """Download the workbook with personal values, after auditing who requested it and why."""
    why = require_reason(context, "download-why", "Enter why you need to see personal values")
    declare_view("downloaded values of plan", "plan", why=why)
    return await _download(context, reveal=True)


async def _download(context: PageRequest, *, reveal: bool) -> Response:
    plan = (await fetch(context, contract.GET_PLAN_STATUS.at(context.vpd))).plan
    if plan is None:
        raise PageError(404, "There is no plan yet. Make one first.")
    plan = await _add_doubts(context, plan)
    items = contract.LIST_PLAN_ITEMS.at(context.vpd, plan.number)
    try:
        content = await build_workbook(plan, lambda after: fetch(context, items, reveal=reveal, after=after))
    except RefusedError:
        raise PageError(409, "A newer plan was made during the download. Download it again.") from None
    headers = attachment_headers(f"plan-{context.vpd}-{plan.number}.xlsx")
    return Response(content, media_type=XLSX_MEDIA_TYPE, headers=headers)


async def _add_doubts(context: PageRequest, plan: contract.Plan) -> contract.Plan:
    doubts = await fetch_optional(context, GET_FEED_DOUBTS.at(context.vpd))
    return doubts.add_to(plan) if doubts else plan


async def show(context: PageRequest) -> Response:
    """Show the latest plan, for everyone or one ward, and a page of the items of one kind."""
    listed = await fetch_optional(context, contract.LIST_ORGANISATIONS.at(context.vpd))
    wards = {organisation.id: organisation.name for organisation in listed or ()}
    ward = context.query_param("ward") if context.query_param("ward") in wards else ""
    check = await _fetch_check(context)
    current = await fetch_optional(context, contract.GET_PLAN_STATUS.at(context.vpd), organisation=ward)
    if current:
        current = await refresh_if_outdated(context, current)
    if current and current.plan and current.mode == "plan" and not current.is_plan_pending:
        current = current.model_copy(update={"plan": await _add_doubts(context, current.plan)})
    stage = _parse_stage(context.query_param("stage")) if context.may(contract.LIST_PLAN_ITEMS.right) else None
    kind = context.query_param("kind")
    after = parse_number(context.query_param("after"), contract.MAX_POSITION)
    items = None
    if current and current.plan and not current.is_plan_pending and stage and kind in current.plan.counts[stage]:
        operation = contract.LIST_PLAN_ITEMS.at(context.vpd, current.plan.number)
        items = await fetch_visible(
            context, operation, stage=stage, kind=kind, organisation=ward, after=after, limit=PAGE_SIZE + 1
        )
    return context.page(
        "go_live/plan.html",
        current=current,
        listed_stage=stage,
        listed_kind=kind,
        listed=items and items[:PAGE_SIZE],
        after=after,
        next_position=items[PAGE_SIZE - 1].position if items and len(items) > PAGE_SIZE else 0,
        stage_labels=contract.STAGE_LABELS,
        kind_labels=contract.KIND_LABELS,
        wards=wards,
        ward_choices=[(key, f"{name} ({key})") for key, name in wards.items()],
        lacks_wards=listed == [],
        ward=ward,
        everyone=EVERYONE,
        chosen_stage=form_field(context, "stage") or context.query_param("apply"),
        check=check,
        work=describe_work(current) if current else "",
    )


async def _fetch_check(context: PageRequest) -> contract.Plan | None:
    """Return the plan that checks the user's request to apply a stage. Its state is the request's outcome."""
    number = parse_number(context.query_param("check"), MAX_BIGINT)
    return await fetch_optional(context, contract.GET_PLAN.at(context.vpd, number)) if number else None


def _parse_stage(text: str) -> PlanStage | None:
    return next((stage for stage in contract.STAGE_LABELS if stage == text), None)


_BASE_PATH: Final = "/trusts/{vpd}/plan"
PAGES: Final = {
    ("GET", _BASE_PATH): Page(show, Right.SEE),
    ("POST", f"{_BASE_PATH}/make"): Page(make_plan, contract.REQUEST_PLAN.right, form_page=show),
    ("POST", f"{_BASE_PATH}/apply"): Page(apply_stage, contract.APPROVE_STAGE.right, form_page=show),
    ("POST", f"{_BASE_PATH}/rollback"): Page(roll_back_stage, contract.ROLL_BACK_STAGE.right, form_page=show),
    ("GET", f"{_BASE_PATH}/download"): Page(download, Right.PERSON),
    ("POST", f"{_BASE_PATH}/download"): Page(download_revealed, contract.LIST_PLAN_ITEMS.reveal_right, form_page=show),
}
