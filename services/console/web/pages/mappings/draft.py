"""Pages for editing the draft mappings, line by line or as a whole file."""

from typing import Final

from starlette.responses import RedirectResponse, Response

from services.console.web.doing import (
    SAY_WHY,
    act,
    fetch_json,
    number_of,
    told,
    why_of,
)
from services.console.web.pages.mappings.lines import DIRECTIONS, EXPIRIES, FIELDS, form_of, read_form, seal, with_row
from services.console.web.pages.mappings.naming import Names, names
from services.console.web.site import PageError, Visit
from services.console.web.uploads import LONGEST
from shared.config.mappings import Row, as_json, as_yaml, from_json, from_yaml
from shared.contracts import mappings
from shared.errors import DecisionError
from shared.json_types import Json
from shared.network.service_client import RefusedError

CHANGED: Final = "Somebody changed the mappings meanwhile. Look at them again, then decide"
NEW: Final = "new"


async def current(visit: Visit) -> tuple[Json, int]:
    """Return the draft's content and version, or the active mappings and 0 if there is no draft."""
    shown = await fetch_json(visit, mappings.GET_MAPPINGS.at(visit.vpd))
    if shown["draft"]:
        return shown["draft"]["content"], int(shown["draft"]["version"])
    return shown["in_force"], 0


async def line(visit: Visit) -> Response:
    """Show one draft mapping as a form. A new one can be prefilled from an unmapped item."""
    content, _ = await current(visit)
    number, row = _row(visit, content)
    blank = dict.fromkeys(FIELDS, "") | {"direction": "both", "expiry": "lms"}
    asked = {name: visit.asked(name) for name in ("competence_id", "competence", "certification")}
    return await _form(visit, number, form_of(row) if row else blank | asked, seal(content), fits=row is None)


async def save(visit: Visit) -> Response:
    """Change or add one mapping of the draft."""
    content, _ = await current(visit)
    number, before = _row(visit, content)
    said = {name: told(visit, name, 700) for name in FIELDS}
    row, problem = read_form(_as_before(said, before, await names(visit)), before)
    why = why_of(visit)
    if problem is None and not why:
        problem = ("line-why", SAY_WHY)
    if problem is None and seal(content) != told(visit, "seen"):
        problem = ("line-why", CHANGED)
    if problem is not None or row is None:
        return await _form(visit, number, said, told(visit, "seen"), 422, problem)
    try:
        await keep(visit, with_row(content, number, row), why)
    except RefusedError as error:
        return await _form(visit, number, said, seal(content), 409, ("line-why", error.sentence))
    return RedirectResponse(visit.path("mappings", "draft", done="draft"), 303)


async def remove(visit: Visit) -> Response:
    """Remove one mapping from the draft."""
    content, _ = await current(visit)
    number, row = _row(visit, content)
    if row is None:
        raise PageError(404, "There is no such mapping in the draft.")
    why = why_of(visit)
    problem = None if why else ("remove-why", SAY_WHY)
    if problem is None and seal(content) != told(visit, "seen"):
        problem = ("remove-why", CHANGED)
    if problem is not None:
        return await _form(visit, number, form_of(row), told(visit, "seen"), 422, problem)
    try:
        await keep(visit, with_row(content, number, None), why)
    except RefusedError as error:
        return await _form(visit, number, form_of(row), seal(content), 409, ("remove-why", error.sentence))
    return RedirectResponse(visit.path("mappings", "draft", done="draft"), 303)


async def written(visit: Visit) -> Response:
    """Show the whole draft as YAML, to edit or replace by upload."""
    content, number = await current(visit)
    return _yaml(visit, as_yaml(from_json(content)), number, seal(content))


async def write(visit: Visit) -> Response:
    """Save an uploaded file, or the text entered on the page, as the draft."""
    text = visit.form.get("file", "")[:LONGEST]
    text = text if text.strip() else visit.form.get("content", "").replace("\r\n", "\n")
    content, number = await current(visit)
    why, seen = why_of(visit), told(visit, "seen")
    try:
        said = from_yaml(text)
    except DecisionError as error:
        sentence = error.sentence[:1].upper() + error.sentence[1:]
        return _yaml(visit, text, number, seen, 422, ("yaml-content", sentence))
    if not why:
        return _yaml(visit, text, number, seen, 422, ("yaml-why", SAY_WHY))
    if seal(content) != seen:
        return _yaml(visit, text, number, seal(content), 409, ("yaml-why", CHANGED))
    try:
        await keep(visit, as_json(said), why)
    except RefusedError as error:
        return _yaml(visit, text, number, seen, 409, ("yaml-content", error.sentence))
    return RedirectResponse(visit.path("mappings", "draft", done="draft"), 303)


async def keep(visit: Visit, content: Json, why: str) -> None:
    """Save this content as the draft. Raises RefusedError."""
    await act(visit, mappings.SAVE_DRAFT.at(visit.vpd), who=visit.caller.who, why=why, content=content)


def _row(visit: Visit, content: Json) -> tuple[int, Row | None]:
    """Return the number and mapping identified by the URL; 0 and None for a new one."""
    name = str(visit.request.path_params["line"])
    rows = from_json(content).mappings
    number = number_of(name)
    if name != NEW and not 0 < number <= len(rows):
        raise PageError(404, "There is no such mapping in the draft.")
    return (0, None) if name == NEW else (number, rows[number - 1])


def _as_before(said: dict[str, str], before: Row | None, called: Names) -> dict[str, str]:
    """Return the form's fields, identifying the competence as before: by id, by name or by both."""
    if before is None or said["competence"]:
        return said
    if said["competence_id"] and said["competence_id"] == before.competence_id:
        return said | {"competence": before.competence}
    if not before.competence_id and before.competence in (
        said["competence_id"],
        called.competence(said["competence_id"]),
    ):
        return said | {"competence_id": "", "competence": before.competence}
    return said


async def _form(
    visit: Visit,
    number: int,
    said: dict[str, str],
    seen: str,
    status: int = 200,
    problem: tuple[str, str] | None = None,
    *,
    fits: bool = False,
) -> Response:
    """Render the mapping form. With ``preselect``, the suggested certification fills an empty choice."""
    called = await names(visit)
    key = said["competence_id"] or called.competence_id(said["competence"])
    chosen = said["certification"] or (called.fits.get(key, "") if fits else "")
    return visit.page(
        "mappings/line.html",
        status,
        trust=visit.trust,
        number=number,
        line=str(number) if number else NEW,
        said=said | {"competence_id": key or said["competence"], "certification": chosen},
        seen=seen,
        directions=DIRECTIONS,
        expiries=EXPIRIES,
        competences=called.competence_choices,
        certifications=called.certification_choices,
        problem=problem,
    )


def _yaml(
    visit: Visit, text: str, number: int, seen: str, status: int = 200, problem: tuple[str, str] | None = None
) -> Response:
    return visit.page(
        "mappings/yaml.html", status, trust=visit.trust, text=text, number=number, seen=seen, problem=problem
    )
