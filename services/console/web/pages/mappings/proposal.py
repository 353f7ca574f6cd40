"""The page that proposes a certification for each unmapped competence, to accept in bulk."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from starlette.responses import RedirectResponse, Response

from services.console.web.context import FormError, PageRequest
from services.console.web.page_helpers import (
    fetch,
    form_reason,
    require_reason,
)
from services.console.web.pages.drafts.forms import Edited
from services.console.web.pages.mappings.draft import FORMS
from services.console.web.pages.mappings.naming import Choice, choices
from shared.config.mappings import MappingRow, mappings_from_json, mappings_to_json
from shared.contracts.training import mappings

DEFAULT_REASON: Final = "Selected from the proposal, based on subject, level and period"


@dataclass(frozen=True, slots=True)
class ProposalRow:
    """A proposed mapping with the user's selection."""

    proposed: mappings.ProposedMapping
    chosen: str
    """The ID number of the selected certification."""
    ticked: bool
    best: list[Choice]
    """The likeliest certifications, which are listed first."""


async def show(context: PageRequest) -> Response:
    """Show the unmapped competences, with certain matches ticked."""
    proposal = await fetch(context, mappings.GET_PROPOSAL.at(context.vpd))
    state = await fetch(context, mappings.GET_MAPPINGS.at(context.vpd))
    rows = _build_rows(proposal, context.form)
    return context.page(
        "mappings/proposal.html",
        rows=rows,
        fitting=sum(row.proposed.sure for row in rows),
        certifications=choices(proposal.certifications),
        listed=proposal.listed,
        has_definitions=proposal.has_definitions,
        seen=state.checksum,
        why=form_reason(context) if context.form else DEFAULT_REASON,
    )


async def accept(context: PageRequest) -> Response:
    """Add the ticked mappings to the draft and redirect to the preview."""
    proposal = await fetch(context, mappings.GET_PROPOSAL.at(context.vpd))
    content, seen = await FORMS.fetch_edited(context)
    rows = _build_rows(proposal, context.form)
    chosen = [row for row in rows if row.ticked]
    _check_choices(rows)
    why = require_reason(context)
    existing = mappings_from_json(content)
    new = tuple(
        MappingRow.model_validate(
            {
                "competence_id": row.proposed.competence_id,
                "certification": row.chosen,
                "direction": row.proposed.direction,
            }
        )
        for row in chosen
    )
    extended = existing.model_copy(update={"mappings": (*existing.mappings, *new)})
    await FORMS.save(context, Edited(mappings_to_json(extended), seen), why, "why")
    return RedirectResponse(context.path("mappings", "preview"), 303)


def _build_rows(proposal: mappings.Proposal, form: Mapping[str, str]) -> list[ProposalRow]:
    """Return the competences with their selections, listing first those that need a choice.

    Without JavaScript, changing a row's certification does not tick it, so a change counts as a tick.
    """
    labels = dict(choices(proposal.certifications))
    rows = []
    for proposed in proposal.competences:
        key = proposed.competence_id
        chosen, ticked = proposed.certification, proposed.sure
        if form:
            chosen = form.get(f"as-{key}", "")
            ticked = f"take-{key}" in form or bool(chosen and chosen != form.get(f"offered-{key}", ""))
        candidates = dict.fromkeys((proposed.certification, *proposed.others))
        best = [(name, labels[name]) for name in candidates if name in labels]
        rows.append(ProposalRow(proposed, chosen, ticked, best))
    return sorted(rows, key=lambda row: (row.proposed.sure, not row.best))


def _check_choices(rows: list[ProposalRow]) -> None:
    if not any(row.ticked for row in rows):
        raise FormError("take-1", "Select at least 1 competence")
    for number, row in enumerate(rows, 1):
        if row.ticked and not row.chosen:
            name = row.proposed.subject or row.proposed.competence
            raise FormError(f"as-{number}", f"Select a certification for {name}, or untick it")
