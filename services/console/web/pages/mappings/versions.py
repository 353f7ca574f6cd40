"""Pages for mapping versions: view, check, preview, apply and roll back."""

import asyncio
from typing import Any, Final

from starlette.responses import RedirectResponse, Response

from services.console.web.days import SAY_DAY, typed_day
from services.console.web.doing import (
    SAY_WHY,
    act,
    audit_as,
    fetch_json,
    fetch_optional_json,
    told,
    why_of,
)
from services.console.web.pages.mappings import draft as mapping_edit
from services.console.web.pages.mappings import proposal, spreadsheet
from services.console.web.pages.mappings.draft import CHANGED, current, keep
from services.console.web.pages.mappings.effects import sentence
from services.console.web.pages.mappings.lines import rest_of, rows_of, seal
from services.console.web.pages.mappings.naming import names
from services.console.web.site import Page, PageError, Visit
from shared.config.mappings import Row, as_yaml, from_json
from shared.contracts import mappings
from shared.contracts.operation import AnyOperation
from shared.json_types import Json
from shared.network.service_client import RefusedError

SHOWN: Final = 20
SAMPLE: Final = 3
DONE: Final = {
    "draft": "The draft is changed. Nothing is in force until it is applied.",
    "discard": "The draft is thrown away.",
    "apply": "The draft is in force, or will be on its day. The people concerned follow within minutes.",
    "undo": "The version before is in force again, or what was to come is called off.",
}


async def overview(visit: Visit) -> Response:
    """Show the active and scheduled mappings, the draft, unmapped items and the history."""
    return await _overview(visit, done=DONE.get(visit.asked("done"), ""))


async def _overview(visit: Visit, status: int = 200, **said: Any) -> Response:  # noqa: ANN401 - for the template
    shown = await fetch_json(visit, mappings.GET_MAPPINGS.at(visit.vpd))
    missing, history, called = await asyncio.gather(
        fetch_optional_json(visit, mappings.LIST_UNMAPPED.at(visit.vpd)),
        fetch_optional_json(visit, mappings.LIST_HISTORY.at(visit.vpd)),
        names(visit),
    )
    about = {"problem": None, "done": ""} | said
    return visit.page(
        "mappings/versions.html",
        status,
        trust=visit.trust,
        shown=shown,
        lines=rows_of(shown["in_force"]),
        rest=as_yaml(rest_of(shown["in_force"])),
        names=called,
        fitting=sum(bool(one) for one in called.fits.values()),
        missing=_missing(missing, shown),
        most=SHOWN,
        history=history,
        **about,
    )


def _missing(missing: list[Json] | None, shown: Json) -> list[Json] | None:
    """Return the unmapped items, marking those that the draft covers.

    The service still reports items for some minutes after a version is applied, so covered ones are filtered out.
    """
    if missing is None:
        return None
    draft = from_json(shown["draft"]["content"] if shown["draft"] else {}).mappings
    in_force = from_json(shown["in_force"]).mappings
    return [
        one | {"drafted": any(_covers(row, one) for row in draft)}
        for one in missing
        if not any(_covers(row, one) for row in in_force)
    ]


def _covers(row: Row, missing: Json) -> bool:
    """Whether a mapping covers all training of a kind, whenever it was."""
    if row.starts or row.until:
        return False
    if missing["kind"] == "certification":
        return bool(row.certification == missing["name"])
    same = row.competence_id == missing["competence_id"] if row.competence_id else row.competence == missing["name"]
    return same and row.to_lms


async def begin(visit: Visit) -> Response:
    """Start a draft from the active mappings. An existing draft is left unchanged."""
    content, number = await current(visit)
    why = why_of(visit)
    if not number and not why:
        return await _overview(visit, 422, problem=("begin-why", SAY_WHY))
    try:
        if not number:
            await keep(visit, content, why)
    except RefusedError as error:
        return await _overview(visit, 409, problem=("begin-why", error.sentence))
    return RedirectResponse(visit.path("mappings", "draft"), 303)


async def draft(visit: Visit) -> Response:
    """Show the draft, its validation errors and the available actions."""
    return await _draft(visit, done=DONE.get(visit.asked("done"), ""))


async def _draft(visit: Visit, status: int = 200, **said: Any) -> Response:  # noqa: ANN401 - for the template
    shown = await fetch_json(visit, mappings.GET_MAPPINGS.at(visit.vpd))
    if shown["draft"] is None:
        raise PageError(404, "There is no draft of the mappings. It may have been applied or thrown away.")
    content = shown["draft"]["content"]
    check, called = await asyncio.gather(fetch_optional_json(visit, mappings.CHECK_DRAFT.at(visit.vpd)), names(visit))
    about = {"problem": None, "done": ""} | said
    return visit.page(
        "mappings/draft.html",
        status,
        trust=visit.trust,
        draft=shown["draft"],
        lines=rows_of(content),
        rest=as_yaml(rest_of(content)),
        names=called,
        check=check,
        seen=seal(content),
        today=visit.site.clock.today().strftime("%d/%m/%Y"),
        **about,
    )


async def preview(visit: Visit) -> Response:
    """Show whom applying the draft would change, and how."""
    try:
        found = await fetch_json(visit, mappings.PREVIEW_DRAFT.at(visit.vpd), limit=SAMPLE)
    except RefusedError as error:
        raise PageError(404, error.sentence) from None
    (content, _), check, called = await asyncio.gather(
        current(visit), fetch_optional_json(visit, mappings.CHECK_DRAFT.at(visit.vpd)), names(visit)
    )
    return visit.page(
        "mappings/preview.html",
        trust=visit.trust,
        found=found,
        effect=sentence(found["people"]),
        names=called,
        check=check,
        seen=seal(content),
        today=visit.site.clock.today().strftime("%d/%m/%Y"),
    )


async def version(visit: Visit) -> Response:
    """Show one version."""
    number = str(visit.request.path_params["version"])
    try:
        content = await fetch_json(visit, mappings.GET_VERSION.at(visit.vpd, number))
    except RefusedError as error:
        raise PageError(404, error.sentence) from None
    rest = as_yaml(rest_of(content))
    about: Json = {"version": number, "lines": rows_of(content), "rest": rest, "names": await names(visit)}
    return visit.page("mappings/version.html", trust=visit.trust, **about)


async def download(visit: Visit) -> Response:
    """Download a version as YAML; by default the draft, or else the active mappings."""
    number = visit.asked("version")
    try:
        if number:
            content = await fetch_json(visit, mappings.GET_VERSION.at(visit.vpd, number))
        else:
            content = (await current(visit))[0]
    except RefusedError as error:
        raise PageError(404, error.sentence) from None
    name = f"mappings-{visit.vpd}{f'-{number}' if number.isdecimal() else ''}.yaml"
    headers = {"Content-Disposition": f'attachment; filename="{name}"'}
    return Response(as_yaml(from_json(content)), media_type="application/yaml", headers=headers)


async def apply(visit: Visit) -> Response:
    """Activate the draft today or on a later date, only if it is unchanged since the user saw it."""
    why, said = why_of(visit), told(visit, "day", 20)
    day = typed_day(said)
    if said and day is None:
        return await _draft(visit, 422, problem=("apply-day", f"{SAY_DAY}, or leave it empty"))
    if not why:
        return await _draft(visit, 422, problem=("apply-why", SAY_WHY))
    content, number = await current(visit)
    if not number or seal(content) != told(visit, "seen"):
        return await _draft(visit, 409, problem=("apply-why", CHANGED))
    return await _do(
        visit, "apply", {"why": why, "day": day.isoformat() if day else None}, f"version {number}", _draft, "apply-why"
    )


async def discard(visit: Visit) -> Response:
    """Discard the draft."""
    why = why_of(visit)
    if not why:
        return await _draft(visit, 422, problem=("discard-why", SAY_WHY))
    return await _do(visit, "discard", {"why": why}, "draft", _draft, "discard-why")


async def undo(visit: Visit) -> Response:
    """Roll back to the previous version or cancel a scheduled one, only from the version the user saw."""
    why, seen = why_of(visit), told(visit, "seen", 20)
    if not why:
        return await _overview(visit, 422, problem=("undo-why", SAY_WHY))
    shown = await fetch_json(visit, mappings.GET_MAPPINGS.at(visit.vpd))
    stands = str((shown["later"] or shown)["version"])
    if stands != seen:
        return await _overview(visit, 409, problem=("undo-why", "Another version is in force by now. Look again"))
    return await _do(visit, "undo", {"why": why}, f"version {stands}", _overview, "undo-why")


_ACTIONS: Final[dict[str, AnyOperation]] = {
    "apply": mappings.APPLY_DRAFT,
    "discard": mappings.DISCARD_DRAFT,
    "undo": mappings.UNDO_VERSION,
}


async def _do(visit: Visit, action: str, said: Json, subject: str, page: Any, place: str) -> Response:  # noqa: ANN401 - a page
    operation = audit_as(_ACTIONS[action].at(visit.vpd), f"mappings: {action}", subject)
    try:
        await act(visit, operation, who=visit.caller.who, **said)
    except RefusedError as error:
        return await _again(visit, page, (place, error.sentence))
    return RedirectResponse(visit.path("mappings", done=action), 303)


async def _again(visit: Visit, page: Any, problem: tuple[str, str]) -> Response:  # noqa: ANN401 - a page
    answer: Response = await page(visit, 409, problem=problem)
    return answer


_HERE: Final = "/trusts/{vpd}/mappings"
_LINE: Final = f"{_HERE}/draft/lines/{{line}}"
PAGES: Final[dict[tuple[str, str], Page]] = {
    ("GET", _HERE): overview,
    ("GET", f"{_HERE}/draft"): draft,
    ("POST", f"{_HERE}/draft"): begin,
    ("GET", _LINE): mapping_edit.line,
    ("POST", _LINE): mapping_edit.save,
    ("POST", f"{_LINE}/remove"): mapping_edit.remove,
    ("GET", f"{_HERE}/proposal"): proposal.show,
    ("POST", f"{_HERE}/proposal"): proposal.take,
    ("GET", f"{_HERE}/spreadsheet"): spreadsheet.show,
    ("POST", f"{_HERE}/spreadsheet"): spreadsheet.take,
    ("GET", f"{_HERE}/spreadsheet/download"): spreadsheet.download,
    ("GET", f"{_HERE}/yaml"): mapping_edit.written,
    ("POST", f"{_HERE}/yaml"): mapping_edit.write,
    ("GET", f"{_HERE}/download"): download,
    ("GET", f"{_HERE}/preview"): preview,
    ("GET", f"{_HERE}/versions/{{version}}"): version,
    ("POST", f"{_HERE}/apply"): apply,
    ("POST", f"{_HERE}/discard"): discard,
    ("POST", f"{_HERE}/undo"): undo,
}
