"""The page that proposes a certification for each unmapped competence, to accept in bulk."""

from collections.abc import Mapping
from typing import Final

from starlette.responses import RedirectResponse, Response

from services.console.web.context import PageRequest
from services.console.web.page_helpers import (
    REASON_REQUIRED_MESSAGE,
    fetch_json,
    form_field,
    form_reason,
)
from services.console.web.pages.mappings.draft import CONFLICT_MESSAGE, fetch_current, save_draft
from services.console.web.pages.mappings.lines import content_hash
from services.console.web.pages.mappings.naming import Choice, choices
from shared.common.json_types import Json
from shared.config.mappings import MappingRow, mappings_from_json, mappings_to_json
from shared.contracts import mappings
from shared.network.service_client import RefusedError

Problem = tuple[str, str]
DEFAULT_REASON: Final = "Selected from the proposal, based on subject, level and period"


async def show(context: PageRequest) -> Response:
    """Show the unmapped competences, with certain matches ticked."""
    return await _render(context)


async def accept(context: PageRequest) -> Response:
    """Add the ticked mappings to the draft and redirect to the preview."""
    proposal = await fetch_json(context, mappings.GET_PROPOSAL.at(context.vpd))
    content, _ = await fetch_current(context)
    rows = _build_rows(proposal, context.form)
    chosen = [row for row in rows if row["ticked"]]
    problem = _validate(chosen, form_reason(context))
    if problem is None and content_hash(content) != form_field(context, "seen"):
        problem = ("why", CONFLICT_MESSAGE)
    if problem is not None:
        return await _render(context, 422, problem)
    existing = mappings_from_json(content)
    new = tuple(
        MappingRow(competence_id=row["competence_id"], certification=row["chosen"], direction=row["direction"])
        for row in chosen
    )
    try:
        await save_draft(
            context,
            mappings_to_json(existing.model_copy(update={"mappings": (*existing.mappings, *new)})),
            form_reason(context),
        )
    except RefusedError as error:
        return await _render(context, 409, ("why", error.sentence))
    return RedirectResponse(context.path("mappings", "preview"), 303)


async def _render(context: PageRequest, status: int = 200, problem: Problem | None = None) -> Response:
    proposal = await fetch_json(context, mappings.GET_PROPOSAL.at(context.vpd))
    content, number = await fetch_current(context)
    rows = _build_rows(proposal, context.form)
    return context.page(
        "mappings/proposal.html",
        status,
        trust=context.trust,
        rows=rows,
        fitting=sum(row["sure"] for row in rows),
        certifications=choices(proposal["certifications"]),
        listed=proposal["listed"],
        number=number,
        seen=content_hash(content),
        why=form_reason(context) if context.form else DEFAULT_REASON,
        problem=problem,
    )


def _build_rows(proposal: Json, form: Mapping[str, str]) -> list[Json]:
    """Return the competences with their selections, listing first those that need a choice.

    Without JavaScript, changing a row's certification does not tick it, so a change counts as a tick.
    """
    labels = dict(choices(proposal["certifications"]))
    rows: list[Json] = []
    for row in proposal["competences"]:
        key = row["competence_id"]
        chosen, ticked = row["certification"], row["sure"]
        if form:
            chosen = form.get(f"as-{key}", "")
            ticked = f"take-{key}" in form or bool(chosen and chosen != form.get(f"offered-{key}", ""))
        best: list[Choice] = [
            (name, labels[name]) for name in dict.fromkeys((row["certification"], *row["others"])) if name in labels
        ]
        rows.append(row | {"chosen": chosen, "ticked": ticked, "best": best})
    rows.sort(key=lambda row: (row["sure"], not row["best"]))
    return [row | {"place": index} for index, row in enumerate(rows, 1)]


def _validate(chosen: list[Json], why: str) -> Problem | None:
    if not chosen:
        return "take-1", "Select at least 1 competence"
    for row in chosen:
        if not row["chosen"]:
            name = row["subject"] or row["competence"]
            return f"as-{row['place']}", f"Select a certification for {name}, or untick it"
    return None if why else ("why", REASON_REQUIRED_MESSAGE)
