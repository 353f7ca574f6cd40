"""Pages for mapping versions: view, check, preview, apply and roll back."""

import asyncio
from collections.abc import Iterable
from typing import Final, get_args

from starlette.responses import RedirectResponse, Response

from services.console.web.context import FormError, Page, PageError, PageRequest
from services.console.web.page_helpers import (
    fetch,
    fetch_optional,
    form_field,
    parse_number,
    read_confirmation,
    read_optional_day,
    require_reason,
    send_form,
    show_refusal_at,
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
from shared.identity import ASK_TO_CONFIRM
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
    state = await fetch(context, mappings.GET_MAPPINGS.at(context.vpd))
    missing, history, display_names = await asyncio.gather(
        fetch_optional(context, mappings.LIST_UNMAPPED.at(context.vpd)),
        fetch_optional(context, mappings.LIST_HISTORY.at(context.vpd)),
        fetch_names(context),
    )
    return context.page(
        "mappings/versions.html",
        shown=state,
        lines=table_rows(state.in_force),
        rest=mappings_to_yaml(without_mappings(state.in_force)),
        names=display_names,
        fitting=sum(bool(item) for item in display_names.fits.values()),
        missing=_unmapped_items(missing, state),
        most=MAX_UNMAPPED_SHOWN,
        list_choices=changes.list_choices,
        chosen=changes.read_answers(context, state.changes),
        history=history,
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
    if not number:
        with show_refusal_at("begin-why"):
            await save_draft(context, content, require_reason(context, "begin-why"), checksum)
    return RedirectResponse(context.path("mappings", "draft"), 303)


async def draft(context: PageRequest) -> Response:
    """Show the draft, its validation errors and the available actions."""
    state = await fetch(context, mappings.GET_MAPPINGS.at(context.vpd))
    if state.draft is None:
        raise PageError(404, "There are no draft mappings. The draft may have been applied or discarded.")
    content = state.draft.content
    check, display_names = await asyncio.gather(
        fetch_optional(context, mappings.CHECK_DRAFT.at(context.vpd)), fetch_names(context)
    )
    return context.page(
        "mappings/draft.html",
        draft=state.draft,
        lines=table_rows(content),
        rest=mappings_to_yaml(without_mappings(content)),
        names=display_names,
        check=check,
        seen=state.checksum,
        today=context.site.clock.today().strftime("%d/%m/%Y"),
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
    return context.page("mappings/version.html", **variables)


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
    day = read_optional_day(context, "apply-day")
    confirmation = read_confirmation(context, "subjects")
    return await _run_action(context, "apply", mappings.APPLY_DRAFT, day=day, **confirmation)


async def _show_apply_form(context: PageRequest) -> Response:
    return await (preview if form_field(context, "shown_on") == "preview" else draft)(context)


async def discard(context: PageRequest) -> Response:
    """Discard the draft, only if it is unchanged since the user saw it."""
    return await _run_action(context, "discard", mappings.DISCARD_DRAFT)


async def undo(context: PageRequest) -> Response:
    """Roll back to the previous version or cancel a scheduled one, only from the version the user saw."""
    return await _run_action(context, "undo", mappings.UNDO_VERSION, **read_confirmation(context, "subjects"))


async def answer(context: PageRequest) -> Response:
    """Record whether a replaced mapping ended or was wrong."""
    number = parse_number(form_field(context, "number"))
    choice = form_field(context, "answer")
    if not number or choice not in get_args(mappings.Answer):
        raise FormError(f"answer-{number}-choice", "Select whether the mapping ended or was wrong")
    await send_form(context, mappings.ANSWER_QUESTION, f"answer-{number}-why", number=number, answer=choice)
    return context.done(SUCCESS_MESSAGES[choice], "mappings")


async def _run_action(context: PageRequest, action: str, operation: AnyOperation, **fields: object) -> Response:
    try:
        await send_form(context, operation, f"{action}-why", checksum=form_field(context, "seen"), **fields)
    except FormError as error:
        if ASK_TO_CONFIRM in error.sentence:
            error.field_id = "confirm"
        raise
    return context.done(SUCCESS_MESSAGES[action], "mappings")


_BASE_PATH: Final = "/trusts/{vpd}/mappings"
_LINE: Final = f"{_BASE_PATH}/draft/lines/{{line}}"
PAGES: Final = {
    ("GET", _BASE_PATH): Page(overview, Right.SEE),
    ("GET", f"{_BASE_PATH}/draft"): Page(draft, Right.SEE),
    ("POST", f"{_BASE_PATH}/draft"): Page(start_draft, Right.DRAFT, form_page=overview),
    ("GET", _LINE): Page(mapping_edit.show_line, Right.DRAFT),
    ("POST", _LINE): Page(mapping_edit.save, Right.DRAFT),
    ("POST", f"{_LINE}/remove"): Page(mapping_edit.remove, Right.DRAFT),
    ("GET", f"{_BASE_PATH}/proposal"): Page(proposal.show, Right.DRAFT),
    ("POST", f"{_BASE_PATH}/proposal"): Page(proposal.accept, Right.DRAFT, form_page=proposal.show),
    ("GET", f"{_BASE_PATH}/spreadsheet"): Page(spreadsheet.show, Right.DRAFT),
    ("POST", f"{_BASE_PATH}/spreadsheet"): Page(spreadsheet.upload, Right.DRAFT, form_page=spreadsheet.show),
    ("GET", f"{_BASE_PATH}/spreadsheet/download"): Page(spreadsheet.download, Right.DRAFT),
    ("GET", f"{_BASE_PATH}/yaml"): Page(mapping_edit.show_yaml, Right.DRAFT),
    ("POST", f"{_BASE_PATH}/yaml"): Page(mapping_edit.save_yaml, Right.DRAFT),
    ("GET", f"{_BASE_PATH}/download"): Page(download, Right.SEE),
    ("GET", f"{_BASE_PATH}/preview"): Page(preview, Right.SEE),
    ("GET", f"{_BASE_PATH}/versions/{{version}}"): Page(show_version, Right.SEE),
    ("POST", f"{_BASE_PATH}/apply"): Page(apply, Right.APPLY, form_page=_show_apply_form),
    ("POST", f"{_BASE_PATH}/discard"): Page(discard, Right.DRAFT, form_page=draft),
    ("POST", f"{_BASE_PATH}/undo"): Page(undo, Right.APPLY, form_page=overview),
    ("POST", f"{_BASE_PATH}/answer"): Page(answer, Right.APPLY, form_page=overview),
    ("POST", f"{_BASE_PATH}/settle"): Page(changes.save_answers, Right.DRAFT, form_page=overview),
}
