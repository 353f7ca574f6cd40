"""Pages for editing the draft mappings, line by line or as a whole file."""

from typing import Final, NamedTuple

from starlette.responses import Response

from services.console.web.context import PageError, PageRequest
from services.console.web.page_helpers import (
    REASON_REQUIRED_MESSAGE,
    call_action,
    fetch,
    form_field,
    form_reason,
    parse_number,
)
from services.console.web.pages.mappings.lines import (
    DIRECTIONS,
    EXPIRIES,
    FIELDS,
    form_values,
    read_form,
    with_for_esr,
    with_row,
)
from services.console.web.pages.mappings.naming import DisplayNames, fetch_names
from services.console.web.uploads import MAX_TEXT_FORM_BYTES
from shared.common.json_types import Json
from shared.config.mappings import (
    MappingRow,
    mappings_from_json,
    mappings_from_yaml,
    mappings_to_json,
    mappings_to_yaml,
)
from shared.contracts.training import mappings
from shared.errors import DecisionError
from shared.network.service_client import RefusedError

NEW: Final = "new"

SUCCESS_MESSAGE: Final = "The draft has been updated. Changes will not take effect until you apply it."


class EditableMappings(NamedTuple):
    """The draft's content and version, or the active mappings and 0 if there is no draft."""

    content: Json
    number: int
    checksum: str
    """Carried by forms as ``seen``, so that the service can refuse a change that is based on older content."""


async def fetch_current(context: PageRequest) -> EditableMappings:
    """Return what an edit starts from."""
    state = await fetch(context, mappings.GET_MAPPINGS.at(context.vpd))
    if state.draft:
        return EditableMappings(state.draft.content, state.draft.version, state.checksum)
    return EditableMappings(state.in_force, 0, state.checksum)


async def show_line(context: PageRequest) -> Response:
    """Show one draft mapping as a form. A new one can be prefilled from an unmapped item."""
    content, _, checksum = await fetch_current(context)
    number, row = _find_row(context, content)
    blank = dict.fromkeys(FIELDS, "") | {"direction": "both", "expiry": "lms"}
    prefilled = {name: context.query_param(name) for name in ("competence_id", "competence", "certification")}
    return await _render_form(
        context, number, form_values(row) if row else blank | prefilled, checksum, preselect=row is None
    )


async def save(context: PageRequest) -> Response:
    """Add or update a mapping in the draft."""
    content = (await fetch_current(context)).content
    number, before = _find_row(context, content)
    values = {name: form_field(context, name, 700) for name in FIELDS}
    row, problem = read_form(_preserve_competence_naming(values, before, await fetch_names(context)), before)
    why = form_reason(context)
    if problem is None and not why:
        problem = ("line-why", REASON_REQUIRED_MESSAGE)
    # The form keeps its checksum after a conflict, because the mapping with this number may be another one by now.
    seen = form_field(context, "seen")
    if problem is not None or row is None:
        return await _render_form(context, number, values, seen, 422, problem)
    if form_field(context, "for_esr"):
        if row.direction == "to-lms":
            problem = ("direction", "To send this competence to ESR, select 'Both ways' or 'To ESR'")
            return await _render_form(context, number, values, seen, 422, problem)
        content = with_for_esr(content, row)
    try:
        await save_draft(context, with_row(content, number, row), why, seen)
    except RefusedError as error:
        return await _render_form(context, number, values, seen, 409, ("line-why", error.sentence))
    return context.done(SUCCESS_MESSAGE, "mappings", "draft")


async def remove(context: PageRequest) -> Response:
    """Remove one mapping from the draft."""
    content = (await fetch_current(context)).content
    number, row = _find_row(context, content)
    if row is None:
        raise PageError(404, "This mapping is not in the draft.")
    why = form_reason(context)
    seen = form_field(context, "seen")
    if not why:
        return await _render_form(context, number, form_values(row), seen, 422, ("remove-why", REASON_REQUIRED_MESSAGE))
    try:
        await save_draft(context, with_row(content, number, None), why, seen)
    except RefusedError as error:
        return await _render_form(context, number, form_values(row), seen, 409, ("remove-why", error.sentence))
    return context.done(SUCCESS_MESSAGE, "mappings", "draft")


async def show_yaml(context: PageRequest) -> Response:
    """Show the whole draft as YAML, to edit or replace by upload."""
    content, number, checksum = await fetch_current(context)
    return _render_yaml(context, mappings_to_yaml(mappings_from_json(content)), number, checksum)


async def save_yaml(context: PageRequest) -> Response:
    """Save an uploaded file, or the text entered on the page, as the draft."""
    text = context.form.get("file", "")[:MAX_TEXT_FORM_BYTES]
    if not text.strip():
        text = context.form.get("content", "").replace("\r\n", "\n")
    _, number, checksum = await fetch_current(context)
    why, seen = form_reason(context), form_field(context, "seen")
    try:
        mapping_set = mappings_from_yaml(text)
    except DecisionError as error:
        message = error.sentence
        return _render_yaml(context, text, number, seen, 422, ("yaml-content", message))
    if not why:
        return _render_yaml(context, text, number, seen, 422, ("yaml-why", REASON_REQUIRED_MESSAGE))
    try:
        await save_draft(context, mappings_to_json(mapping_set), why, seen)
    except RefusedError as error:
        return _render_yaml(context, text, number, checksum, 409, ("yaml-content", error.sentence))
    return context.done(SUCCESS_MESSAGE, "mappings", "draft")


async def save_draft(context: PageRequest, content: Json, why: str, checksum: str) -> None:
    """Save this content as the draft. Raises RefusedError, for example if the checksum is out of date."""
    await call_action(
        context,
        mappings.SAVE_DRAFT.at(context.vpd),
        who=context.caller.who,
        why=why,
        content=content,
        checksum=checksum,
    )


def _find_row(context: PageRequest, content: Json) -> tuple[int, MappingRow | None]:
    """Return the number and mapping identified by the URL; 0 and None for a new one."""
    name = str(context.request.path_params["line"])
    rows = mappings_from_json(content).mappings
    number = parse_number(name)
    if name != NEW and not 0 < number <= len(rows):
        raise PageError(404, "This mapping is not in the draft.")
    return (0, None) if name == NEW else (number, rows[number - 1])


def _preserve_competence_naming(
    values: dict[str, str], before: MappingRow | None, display_names: DisplayNames
) -> dict[str, str]:
    """Return the form's fields, identifying the competence as before: by id, by name or by both."""
    if before is None or values["competence"]:
        return values
    if values["competence_id"] and values["competence_id"] == before.competence_id:
        return values | {"competence": before.competence}
    if not before.competence_id and before.competence in (
        values["competence_id"],
        display_names.competence(values["competence_id"]),
    ):
        return values | {"competence_id": "", "competence": before.competence}
    return values


async def _render_form(
    context: PageRequest,
    number: int,
    values: dict[str, str],
    seen: str,
    status: int = 200,
    problem: tuple[str, str] | None = None,
    *,
    preselect: bool = False,
) -> Response:
    """Render the mapping form. With ``preselect``, the suggested certification fills an empty choice."""
    display_names = await fetch_names(context)
    key = values["competence_id"] or display_names.competence_id(values["competence"])
    chosen = values["certification"]
    if preselect and not chosen:
        chosen = display_names.fits.get(key, "")
    return context.page(
        "mappings/line.html",
        status,
        trust=context.trust,
        number=number,
        line=str(number or NEW),
        values=values | {"competence_id": key or values["competence"], "certification": chosen},
        seen=seen,
        directions=DIRECTIONS,
        expiries=EXPIRIES,
        competences=display_names.competence_choices,
        certifications=display_names.certification_choices,
        problem=problem,
    )


def _render_yaml(
    context: PageRequest,
    text: str,
    number: int,
    seen: str,
    status: int = 200,
    problem: tuple[str, str] | None = None,
) -> Response:
    return context.page(
        "mappings/yaml.html", status, trust=context.trust, text=text, number=number, seen=seen, problem=problem
    )
