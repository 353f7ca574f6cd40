"""The page that proposes a certification for each unmapped competence, to accept in bulk."""

from collections.abc import Mapping
from typing import Final

from starlette.responses import RedirectResponse, Response

from services.console.web.doing import (
    SAY_WHY,
    fetch_json,
    told,
    why_of,
)
from services.console.web.pages.mappings.draft import CHANGED, current, keep
from services.console.web.pages.mappings.lines import seal
from services.console.web.pages.mappings.naming import Choice, choices
from services.console.web.site import Visit
from shared.config.mappings import Row, as_json, from_json
from shared.contracts import mappings
from shared.json_types import Json
from shared.network.service_client import RefusedError

Problem = tuple[str, str]
REASON: Final = "Chosen from the proposal by subject, level and period"


async def show(visit: Visit) -> Response:
    """Show the unmapped competences, with certain matches ticked."""
    return await _page(visit)


async def take(visit: Visit) -> Response:
    """Add the ticked mappings to the draft and redirect to the preview."""
    proposal = await fetch_json(visit, mappings.GET_PROPOSAL.at(visit.vpd))
    content, _ = await current(visit)
    rows = _rows(proposal, visit.form)
    chosen = [one for one in rows if one["ticked"]]
    problem = _wrong(chosen, why_of(visit))
    if problem is None and seal(content) != told(visit, "seen"):
        problem = ("why", CHANGED)
    if problem is not None:
        return await _page(visit, 422, problem)
    held = from_json(content)
    new = tuple(
        Row(competence_id=one["competence_id"], certification=one["chosen"], direction=one["direction"])
        for one in chosen
    )
    try:
        await keep(visit, as_json(held.model_copy(update={"mappings": (*held.mappings, *new)})), why_of(visit))
    except RefusedError as error:
        return await _page(visit, 409, ("why", error.sentence))
    return RedirectResponse(visit.path("mappings", "preview"), 303)


async def _page(visit: Visit, status: int = 200, problem: Problem | None = None) -> Response:
    proposal = await fetch_json(visit, mappings.GET_PROPOSAL.at(visit.vpd))
    content, number = await current(visit)
    rows = _rows(proposal, visit.form)
    return visit.page(
        "mappings/proposal.html",
        status,
        trust=visit.trust,
        rows=rows,
        fitting=sum(one["sure"] for one in rows),
        certifications=choices(proposal["certifications"]),
        listed=proposal["listed"],
        number=number,
        seen=seal(content),
        why=why_of(visit) if visit.form else REASON,
        problem=problem,
    )


def _rows(proposal: Json, form: Mapping[str, str]) -> list[Json]:
    """Return the competences with their selections, listing first those that need a choice.

    Without JavaScript, changing a row's certification does not tick it, so a change counts as a tick.
    """
    words = dict(choices(proposal["certifications"]))
    rows: list[Json] = []
    for one in proposal["competences"]:
        key = one["competence_id"]
        chosen, ticked = one["certification"], one["sure"]
        if form:
            chosen = form.get(f"as-{key}", "")
            ticked = f"take-{key}" in form or bool(chosen and chosen != form.get(f"offered-{key}", ""))
        best: list[Choice] = [
            (name, words[name]) for name in dict.fromkeys((one["certification"], *one["others"])) if name in words
        ]
        rows.append(one | {"chosen": chosen, "ticked": ticked, "best": best})
    rows.sort(key=lambda one: (one["sure"], not one["best"]))
    return [one | {"place": place} for place, one in enumerate(rows, 1)]


def _wrong(chosen: list[Json], why: str) -> Problem | None:
    if not chosen:
        return "take-1", "Tick at least one competence"
    for one in chosen:
        if not one["chosen"]:
            name = one["subject"] or one["competence"]
            return f"as-{one['place']}", f"Choose a certification for {name}, or take the tick away"
    return None if why else ("why", SAY_WHY)
