"""Pages for editing the draft mappings, line by line or as a whole file."""

from typing import Final

from starlette.responses import Response

from services.console.web.context import FormError, PageError, PageRequest
from services.console.web.page_helpers import form_field, parse_number, require_reason, show_refusal_at
from services.console.web.pages.drafts.forms import NO_EDITS, SAVED, Edited, VersionForms
from services.console.web.pages.mappings.lines import DIRECTIONS, EXPIRIES, FIELDS, form_values, read_form, with_row
from services.console.web.pages.mappings.naming import DisplayNames, fetch_names
from shared.config.documents import find_base
from shared.config.mappings import (
    MappingRow,
    MappingSet,
    mappings_from_json,
    mappings_from_yaml,
    mappings_to_json,
    mappings_to_yaml,
)
from shared.contracts.training import mappings

NEW: Final = "new"

FORMS: Final = VersionForms(
    "mappings",
    mappings.GET_MAPPINGS,
    mappings.GET_BASE,
    mappings.SAVE_DRAFT,
    mappings.APPLY_DRAFT,
    mappings.DISCARD_DRAFT,
    mappings.UNDO_VERSION,
)


async def show_line(context: PageRequest) -> Response:
    """Show one draft mapping as a form. A new one can be prefilled from an unmapped item, and gets the suggestion."""
    content, seen = await FORMS.fetch_edited(context)
    mapping_set, names = mappings_from_json(content), await fetch_names(context)
    number, row = _find_row(context, mapping_set)
    blank = dict.fromkeys(FIELDS, "") | {"direction": "both", "expiry": "lms"}
    prefilled = {name: context.query_param(name) for name in ("competence_id", "competence", "certification")}
    values = form_values(row) if row else blank | prefilled
    key = values["competence_id"] or names.competence_id(values["competence"])
    certification = values["certification"] or names.fits.get(key, "")
    return context.page(
        "mappings/line.html",
        number=number,
        line=str(number or NEW),
        values=values | {"competence_id": key or values["competence"], "certification": certification},
        is_for_esr=row is not None and bool(_find_in_for_esr(row, mapping_set, names)),
        seen=seen,
        directions=DIRECTIONS,
        expiries=EXPIRIES,
        competences=names.competence_choices,
        certifications=names.certification_choices,
    )


async def save(context: PageRequest) -> Response:
    """Add or update a mapping in the draft."""
    content, seen = await FORMS.fetch_edited(context)
    mapping_set, names = mappings_from_json(content), await fetch_names(context)
    number, before = _find_row(context, mapping_set)
    values = {name: form_field(context, name, 700) for name in FIELDS}
    row = read_form(_preserve_competence_naming(values, before, names), before)
    listed, is_ticked = _find_in_for_esr(row, mapping_set, names), bool(form_field(context, "for_esr"))
    if is_ticked and not listed:
        if not row.to_esr:
            raise FormError("direction", "To send this competence to ESR, select 'Both ways' or 'To ESR'")
        mapping_set = mapping_set.with_for_esr(row)
    elif not is_ticked and before and before.competence_reference == row.competence_reference:
        # Only then did the box show this competence's state.
        kept = tuple(name for name in mapping_set.for_esr if name not in listed)
        mapping_set = mapping_set.model_copy(update={"for_esr": kept})
    return await _save(context, with_row(mapping_set, number, row), seen, "line-why")


async def remove(context: PageRequest) -> Response:
    """Remove one mapping from the draft."""
    content, seen = await FORMS.fetch_edited(context)
    mapping_set = mappings_from_json(content)
    number, row = _find_row(context, mapping_set)
    if row is None:
        raise PageError(404, "This mapping is not in the draft.")
    return await _save(context, with_row(mapping_set, number, None), seen, "remove-why")


async def show_yaml(context: PageRequest) -> Response:
    """Show the whole draft as YAML, to edit or replace by upload."""
    content, seen = await FORMS.fetch_edited(context)
    text = _read_yaml(context) if context.form else mappings_to_yaml(mappings_from_json(content))
    return context.page("mappings/yaml.html", text=text, seen=seen)


async def save_yaml(context: PageRequest) -> Response:
    """Save the changes in an uploaded file, or in the text on the page. A download names its own base."""
    text = _read_yaml(context)
    with show_refusal_at("yaml-content", 422):
        mapping_set = mappings_from_yaml(text)
    seen = find_base(text) or (await FORMS.fetch_edited(context)).seen
    return await _save(context, mapping_set, seen, "yaml-why", "yaml-content")


def _read_yaml(context: PageRequest) -> str:
    text = context.form.get("file", "")
    return text if text.strip() else context.form.get("content", "").replace("\r\n", "\n")


async def _save(context: PageRequest, edited: MappingSet, seen: str, field: str, refusal_field: str = "") -> Response:
    why = require_reason(context, field)
    saved = await FORMS.save(context, Edited(mappings_to_json(edited), seen), why, refusal_field or field)
    return context.done(SAVED, "mappings", "draft") if saved.edits else context.done(NO_EDITS, "mappings")


def _find_row(context: PageRequest, mapping_set: MappingSet) -> tuple[int, MappingRow | None]:
    """Return the number and mapping identified by the URL; 0 and None for a new one."""
    name = str(context.request.path_params["line"])
    number = parse_number(name)
    if name != NEW and not 0 < number <= len(mapping_set.mappings):
        raise PageError(404, "This mapping is not in the draft.")
    return (0, None) if name == NEW else (number, mapping_set.mappings[number - 1])


def _find_in_for_esr(row: MappingRow, mapping_set: MappingSet, names: DisplayNames) -> set[str]:
    """Return the entries of ``for_esr`` that name a mapping's competence, by ID or by name."""
    competence_id = row.competence_id or names.competence_id(row.competence)
    return {competence_id, names.competence(competence_id, row.competence)}.intersection(mapping_set.for_esr)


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
