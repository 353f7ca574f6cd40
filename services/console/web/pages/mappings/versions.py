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
    send_form,
)
from services.console.web.pages.drafts.forms import is_undo
from services.console.web.pages.mappings import changes, proposal, spreadsheet
from services.console.web.pages.mappings import draft as mapping_edit
from services.console.web.pages.mappings.draft import FORMS
from services.console.web.pages.mappings.lines import table_rows, without_mappings
from services.console.web.pages.mappings.naming import fetch_names
from services.console.web.uploads import MAX_SPREADSHEET_BYTES
from shared.common.json_types import Json
from shared.config.documents import note_base
from shared.config.mappings import MappingRow, mappings_from_json, mappings_to_yaml
from shared.contracts.lms.effects import Result
from shared.contracts.rights import Right
from shared.contracts.training import mappings
from shared.network.service_client import RefusedError

MAX_UNMAPPED_SHOWN: Final = 20
PREVIEW_SAMPLE_SIZE: Final = 3
RESULT_LABELS: Final[dict[Result, str]] = {
    "gain": "Added", "lose": "Taken out", "corrected": "Corrected", "held": "Held or rejected",
    "by_hand": "To be changed by hand", "unsent": "Not sent",
}  # fmt: skip
SUCCESS_MESSAGES: Final = {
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
        lines=table_rows(state.in_force, state.directions),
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
    state = await fetch(context, mappings.GET_MAPPINGS.at(context.vpd))
    if state.draft is None:
        await send_form(context, mappings.SAVE_DRAFT, "begin-why", content=state.in_force, checksum=state.checksum)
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
        lines=table_rows(content, check.directions if check else ()),
        rest=mappings_to_yaml(without_mappings(content)),
        names=display_names,
        check=check,
        seen=state.checksum,
    )


async def preview(context: PageRequest) -> Response:
    """Show what applying the draft, or rolling back, would do, with the form that does it."""
    operation = mappings.PREVIEW_DRAFT.at(context.vpd)
    try:
        result = await fetch(context, operation, limit=PREVIEW_SAMPLE_SIZE, undo=is_undo(context))
    except RefusedError as error:
        raise PageError(409 if context.form else 404, error.sentence) from None
    check, names = await asyncio.gather(
        fetch_optional(context, mappings.CHECK_DRAFT.at(context.vpd), version=result.version), fetch_names(context)
    )
    return context.page("mappings/preview.html", preview=result, names=names, check=check, results=RESULT_LABELS)


async def show_version(context: PageRequest) -> Response:
    """Show one version."""
    number = str(context.request.path_params["version"])
    content = await _fetch_version(context, number)
    check = await fetch_optional(context, mappings.CHECK_DRAFT.at(context.vpd), version=parse_number(number))
    return context.page(
        "mappings/version.html",
        version=number,
        lines=table_rows(content, check.directions if check else ()),
        rest=mappings_to_yaml(without_mappings(content)),
        names=await fetch_names(context),
    )


async def download(context: PageRequest) -> Response:
    """Download a version as YAML; by default the draft, or else the active mappings. Only those can be edited."""
    number = context.query_param("version")
    state = await fetch(context, mappings.GET_MAPPINGS.at(context.vpd))
    content = await _fetch_version(context, number) if number else state.editable
    base = {"": state.checksum, str(state.version): state.active_base}.get(number)
    suffix = f"-{number}" if number.isdecimal() else ""
    headers = {"Content-Disposition": f'attachment; filename="mappings-{context.vpd}{suffix}.yaml"'}
    text = note_base(mappings_to_yaml(mappings_from_json(content)), base)
    return Response(text, media_type="application/yaml", headers=headers)


async def _fetch_version(context: PageRequest, number: str) -> Json:
    try:
        return await fetch(context, mappings.GET_VERSION.at(context.vpd, number))
    except RefusedError as error:
        raise PageError(404, error.sentence) from None


async def _show_discard_form(context: PageRequest) -> Response:
    return await (preview if form_field(context, "conflicts") else draft)(context)


async def _show_undo_form(context: PageRequest) -> Response:
    return await (preview if is_undo(context) else overview)(context)


async def answer(context: PageRequest) -> Response:
    """Record whether a replaced mapping ended or was wrong."""
    number = parse_number(form_field(context, "number"))
    choice = form_field(context, "answer")
    if not number or choice not in get_args(mappings.Answer):
        raise FormError(f"answer-{number}-choice", "Select whether the mapping ended or was wrong")
    await send_form(context, mappings.ANSWER_QUESTION, f"answer-{number}-why", number=number, answer=choice)
    return context.done(SUCCESS_MESSAGES[choice], "mappings")


_BASE_PATH: Final = "/trusts/{vpd}/mappings"
_LINE: Final = f"{_BASE_PATH}/draft/lines/{{line}}"
PAGES: Final = {
    ("GET", _BASE_PATH): Page(overview, Right.SEE),
    ("GET", f"{_BASE_PATH}/draft"): Page(draft, Right.SEE),
    ("POST", f"{_BASE_PATH}/draft"): Page(start_draft, Right.DRAFT, form_page=overview),
    ("GET", _LINE): Page(mapping_edit.show_line, Right.DRAFT),
    ("POST", _LINE): Page(mapping_edit.save, Right.DRAFT, form_page=mapping_edit.show_line),
    ("POST", f"{_LINE}/remove"): Page(mapping_edit.remove, Right.DRAFT, form_page=mapping_edit.show_line),
    ("GET", f"{_BASE_PATH}/proposal"): Page(proposal.show, Right.DRAFT),
    ("POST", f"{_BASE_PATH}/proposal"): Page(proposal.accept, Right.DRAFT, form_page=proposal.show),
    ("GET", f"{_BASE_PATH}/spreadsheet"): Page(spreadsheet.show, Right.DRAFT),
    ("POST", f"{_BASE_PATH}/spreadsheet"): Page(
        spreadsheet.upload, Right.DRAFT, form_page=spreadsheet.show, max_file_bytes=MAX_SPREADSHEET_BYTES
    ),
    ("GET", f"{_BASE_PATH}/spreadsheet/download"): Page(spreadsheet.download, Right.DRAFT),
    ("GET", f"{_BASE_PATH}/yaml"): Page(mapping_edit.show_yaml, Right.DRAFT),
    ("POST", f"{_BASE_PATH}/yaml"): Page(mapping_edit.save_yaml, Right.DRAFT, form_page=mapping_edit.show_yaml),
    ("GET", f"{_BASE_PATH}/download"): Page(download, Right.SEE),
    ("GET", f"{_BASE_PATH}/preview"): Page(preview, Right.SEE),
    ("GET", f"{_BASE_PATH}/versions/{{version}}"): Page(show_version, Right.SEE),
    ("POST", f"{_BASE_PATH}/apply"): Page(FORMS.apply, Right.APPLY, form_page=preview),
    ("POST", f"{_BASE_PATH}/discard"): Page(FORMS.discard, Right.DRAFT, form_page=_show_discard_form),
    ("POST", f"{_BASE_PATH}/undo"): Page(FORMS.undo, Right.APPLY, form_page=_show_undo_form),
    ("POST", f"{_BASE_PATH}/answer"): Page(answer, Right.APPLY, form_page=overview),
    ("POST", f"{_BASE_PATH}/settle"): Page(changes.save_answers, Right.DRAFT, form_page=overview),
}
