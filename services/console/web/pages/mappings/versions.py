"""Pages for mapping versions: view, check, preview, apply and roll back."""

import asyncio
from collections.abc import Iterable
from typing import Any, Final, get_args

from starlette.responses import RedirectResponse, Response

from services.console.web.context import Page, PageError, PageRequest
from services.console.web.form_dates import DATE_FORMAT_MESSAGE, parse_form_date
from services.console.web.page_helpers import (
    REASON_REQUIRED_MESSAGE,
    call_action,
    fetch,
    fetch_optional,
    form_field,
    form_reason,
    parse_number,
    read_confirmation,
    submit_action,
)
from services.console.web.pages.mappings import changes, proposal, spreadsheet
from services.console.web.pages.mappings import draft as mapping_edit
from services.console.web.pages.mappings.draft import fetch_current, save_draft
from services.console.web.pages.mappings.effects import describe_effects
from services.console.web.pages.mappings.lines import table_rows, without_mappings
from services.console.web.pages.mappings.naming import fetch_names
from shared.common.json_types import Json
from shared.config.mappings import MappingRow, mappings_from_json, mappings_to_yaml
from shared.contracts.operation import AnyOperation
from shared.contracts.rights import Right
from shared.contracts.training import mappings
from shared.network.service_client import RefusedError

MAX_UNMAPPED_SHOWN: Final = 20
PREVIEW_SAMPLE_SIZE: Final = 3
SUCCESS_MESSAGES: Final = {
    "discard": "The draft has been discarded.",
    "apply": (
        "The draft has been applied. It is active now, or will be on its start date. The people affected will then be "
        "updated within minutes."
    ),
    "undo": "The previous version is active again, or the scheduled one is cancelled.",
    "ended": "The mapping has ended. The training that was copied under it stays.",
    "wrong": "The mapping was wrong. Any training that is left from it waits in Approvals, as a recall.",
}


async def overview(context: PageRequest) -> Response:
    """Show the active and scheduled mappings, the draft, unmapped items and the history."""
    return await _render_overview(context)


async def _render_overview(context: PageRequest, status: int = 200, **extra: Any) -> Response:  # noqa: ANN401 - for the template
    state = await fetch(context, mappings.GET_MAPPINGS.at(context.vpd))
    missing, history, display_names = await asyncio.gather(
        fetch_optional(context, mappings.LIST_UNMAPPED.at(context.vpd)),
        fetch_optional(context, mappings.LIST_HISTORY.at(context.vpd)),
        fetch_names(context),
    )
    variables: dict[str, Any] = {"problem": None, "chosen": {}} | extra
    return context.page(
        "mappings/versions.html",
        status,
        trust=context.trust,
        shown=state,
        lines=table_rows(state.in_force),
        rest=mappings_to_yaml(without_mappings(state.in_force)),
        names=display_names,
        fitting=sum(bool(item) for item in display_names.fits.values()),
        missing=_unmapped_items(missing, state),
        most=MAX_UNMAPPED_SHOWN,
        list_choices=changes.list_choices,
        history=history,
        **variables,
    )


def _unmapped_items(
    missing: list[mappings.UnmappedTraining] | None, state: mappings.Mappings
) -> list[tuple[mappings.UnmappedTraining, bool]] | None:
    """Return the unmapped items, each with whether the draft covers it.

    The service still reports items for some minutes after a version is applied, so covered ones are filtered out.
    """
    if missing is None:
        return None
    draft = mappings_from_json(state.draft.content if state.draft else {}).mappings
    in_force = mappings_from_json(state.in_force).mappings
    return [(item, _is_covered(item, draft)) for item in missing if not _is_covered(item, in_force)]


def _is_covered(item: mappings.UnmappedTraining, rows: Iterable[MappingRow]) -> bool:
    return any(_covers(row, item) for row in rows)


def _covers(row: MappingRow, missing: mappings.UnmappedTraining) -> bool:
    """Return whether a mapping covers the unmapped training regardless of its date."""
    if row.starts or row.until:
        return False
    if missing.kind == "certification":
        return row.certification == missing.name
    same = row.competence_id == missing.competence_id if row.competence_id else row.competence == missing.name
    return same and row.to_lms


async def start_draft(context: PageRequest) -> Response:
    """Start a draft from the active mappings. An existing draft is left unchanged."""
    content, number, checksum = await fetch_current(context)
    why = form_reason(context)
    if not number and not why:
        return await _render_overview(context, 422, problem=("begin-why", REASON_REQUIRED_MESSAGE))
    try:
        if not number:
            await save_draft(context, content, why, checksum)
    except RefusedError as error:
        return await _render_overview(context, 409, problem=("begin-why", error.sentence))
    return RedirectResponse(context.path("mappings", "draft"), 303)


async def draft(context: PageRequest) -> Response:
    """Show the draft, its validation errors and the available actions."""
    return await _render_draft(context)


async def _render_draft(context: PageRequest, status: int = 200, **extra: Any) -> Response:  # noqa: ANN401 - for the template
    state = await fetch(context, mappings.GET_MAPPINGS.at(context.vpd))
    if state.draft is None:
        raise PageError(404, "There are no draft mappings. The draft may have been applied or discarded.")
    content = state.draft.content
    check, display_names = await asyncio.gather(
        fetch_optional(context, mappings.CHECK_DRAFT.at(context.vpd)), fetch_names(context)
    )
    variables = {"problem": None} | extra
    return context.page(
        "mappings/draft.html",
        status,
        trust=context.trust,
        draft=state.draft,
        lines=table_rows(content),
        rest=mappings_to_yaml(without_mappings(content)),
        names=display_names,
        check=check,
        seen=state.checksum,
        today=context.site.clock.today().strftime("%d/%m/%Y"),
        **variables,
    )


async def preview(context: PageRequest) -> Response:
    """Preview how applying the draft would affect each person."""
    try:
        result = await fetch(context, mappings.PREVIEW_DRAFT.at(context.vpd), limit=PREVIEW_SAMPLE_SIZE)
    except RefusedError as error:
        raise PageError(404, error.sentence) from None
    check, display_names = await asyncio.gather(
        fetch_optional(context, mappings.CHECK_DRAFT.at(context.vpd)), fetch_names(context)
    )
    return context.page(
        "mappings/preview.html",
        trust=context.trust,
        preview=result,
        effect=describe_effects(result.people),
        names=display_names,
        check=check,
        seen=result.checksum,
        today=context.site.clock.today().strftime("%d/%m/%Y"),
    )


async def show_version(context: PageRequest) -> Response:
    """Show one version."""
    number = str(context.request.path_params["version"])
    try:
        content = await fetch(context, mappings.GET_VERSION.at(context.vpd, number))
    except RefusedError as error:
        raise PageError(404, error.sentence) from None
    rest = mappings_to_yaml(without_mappings(content))
    variables: Json = {
        "version": number,
        "lines": table_rows(content),
        "rest": rest,
        "names": await fetch_names(context),
    }
    return context.page("mappings/version.html", trust=context.trust, **variables)


async def download(context: PageRequest) -> Response:
    """Download a version as YAML; by default the draft, or else the active mappings."""
    number = context.query_param("version")
    try:
        if number:
            content = await fetch(context, mappings.GET_VERSION.at(context.vpd, number))
        else:
            content = (await fetch_current(context)).content
    except RefusedError as error:
        raise PageError(404, error.sentence) from None
    suffix = f"-{number}" if number.isdecimal() else ""
    name = f"mappings-{context.vpd}{suffix}.yaml"
    headers = {"Content-Disposition": f'attachment; filename="{name}"'}
    return Response(mappings_to_yaml(mappings_from_json(content)), media_type="application/yaml", headers=headers)


async def apply(context: PageRequest) -> Response:
    """Activate the draft today or on a later date, only if it is unchanged since the user saw it."""
    why, day_text = form_reason(context), form_field(context, "day", 20)
    day = parse_form_date(day_text)
    if day_text and day is None:
        return await _render_draft(context, 422, problem=("apply-day", f"{DATE_FORMAT_MESSAGE}, or leave it blank"))
    if not why:
        return await _render_draft(context, 422, problem=("apply-why", REASON_REQUIRED_MESSAGE))
    fields = {"why": why, "day": day.isoformat() if day else None, **read_confirmation(context, "subjects")}
    subject = f"version {(await fetch_current(context)).number}"
    return await _run_action(context, "apply", fields, subject, _render_draft, "apply-why")


async def discard(context: PageRequest) -> Response:
    """Discard the draft, only if it is unchanged since the user saw it."""
    why = form_reason(context)
    if not why:
        return await _render_draft(context, 422, problem=("discard-why", REASON_REQUIRED_MESSAGE))
    return await _run_action(context, "discard", {"why": why}, "draft", _render_draft, "discard-why")


async def undo(context: PageRequest) -> Response:
    """Roll back to the previous version or cancel a scheduled one, only from the version the user saw."""
    why = form_reason(context)
    if not why:
        return await _render_overview(context, 422, problem=("undo-why", REASON_REQUIRED_MESSAGE))
    state = await fetch(context, mappings.GET_MAPPINGS.at(context.vpd))
    fields, subject = (
        {"why": why, **read_confirmation(context, "subjects")},
        f"version {(state.later or state).version}",
    )
    return await _run_action(context, "undo", fields, subject, _render_overview, "undo-why")


async def answer(context: PageRequest) -> Response:
    """Record whether a replaced mapping ended or was wrong."""

    async def render(context: PageRequest, status: int, problem: tuple[str, str] | None) -> Response:
        return await _render_overview(context, status, problem=problem)

    number = parse_number(form_field(context, "number"))
    choice = form_field(context, "answer")
    if not number or choice not in get_args(mappings.Answer):
        return await render(context, 422, (f"answer-{number}-choice", "Select whether the mapping ended or was wrong"))
    field = f"answer-{number}-why"
    done = context.done(SUCCESS_MESSAGES[choice], "mappings")
    return await submit_action(context, mappings.ANSWER_QUESTION, field, render, done, number=number, answer=choice)


async def settle(context: PageRequest) -> Response:
    """Add the answers about a change of the catalogue to the draft."""
    return await changes.save_answers(context, _render_overview)


_ACTIONS: Final[dict[str, AnyOperation]] = {
    "apply": mappings.APPLY_DRAFT,
    "discard": mappings.DISCARD_DRAFT,
    "undo": mappings.UNDO_VERSION,
}


async def _run_action(
    context: PageRequest,
    action: str,
    fields: Json,
    subject: str,
    page: Any,  # noqa: ANN401 - a page
    field_id: str,
) -> Response:
    operation = _ACTIONS[action].at(context.vpd)
    try:
        await call_action(context, operation, who=context.caller.who, checksum=form_field(context, "seen"), **fields)
    except RefusedError as error:
        return await _render_error(context, page, (field_id, error.sentence))
    return context.done(SUCCESS_MESSAGES[action], "mappings")


async def _render_error(context: PageRequest, page: Any, problem: tuple[str, str]) -> Response:  # noqa: ANN401 - a page
    response: Response = await page(context, 409, problem=problem)
    return response


_BASE_PATH: Final = "/trusts/{vpd}/mappings"
_LINE: Final = f"{_BASE_PATH}/draft/lines/{{line}}"
PAGES: Final = {
    ("GET", _BASE_PATH): Page(overview, Right.SEE),
    ("GET", f"{_BASE_PATH}/draft"): Page(draft, Right.SEE),
    ("POST", f"{_BASE_PATH}/draft"): Page(start_draft, Right.DRAFT),
    ("GET", _LINE): Page(mapping_edit.show_line, Right.DRAFT),
    ("POST", _LINE): Page(mapping_edit.save, Right.DRAFT),
    ("POST", f"{_LINE}/remove"): Page(mapping_edit.remove, Right.DRAFT),
    ("GET", f"{_BASE_PATH}/proposal"): Page(proposal.show, Right.DRAFT),
    ("POST", f"{_BASE_PATH}/proposal"): Page(proposal.accept, Right.DRAFT),
    ("GET", f"{_BASE_PATH}/spreadsheet"): Page(spreadsheet.show, Right.DRAFT),
    ("POST", f"{_BASE_PATH}/spreadsheet"): Page(spreadsheet.upload, Right.DRAFT),
    ("GET", f"{_BASE_PATH}/spreadsheet/download"): Page(spreadsheet.download, Right.DRAFT),
    ("GET", f"{_BASE_PATH}/yaml"): Page(mapping_edit.show_yaml, Right.DRAFT),
    ("POST", f"{_BASE_PATH}/yaml"): Page(mapping_edit.save_yaml, Right.DRAFT),
    ("GET", f"{_BASE_PATH}/download"): Page(download, Right.SEE),
    ("GET", f"{_BASE_PATH}/preview"): Page(preview, Right.SEE),
    ("GET", f"{_BASE_PATH}/versions/{{version}}"): Page(show_version, Right.SEE),
    ("POST", f"{_BASE_PATH}/apply"): Page(apply, Right.APPLY),
    ("POST", f"{_BASE_PATH}/discard"): Page(discard, Right.DRAFT),
    ("POST", f"{_BASE_PATH}/undo"): Page(undo, Right.APPLY),
    ("POST", f"{_BASE_PATH}/answer"): Page(answer, Right.APPLY),
    ("POST", f"{_BASE_PATH}/settle"): Page(settle, Right.DRAFT),
}
