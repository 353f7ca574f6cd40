"""The approvals page: suspensions and files held by a guard until an operator releases or refuses them."""

import asyncio
from typing import Any, Final

from starlette.responses import RedirectResponse, Response

from services.console.web import deciding
from services.console.web.deciding import choices_of
from services.console.web.doing import (
    SAY_WHY,
    act,
    audit_as,
    fetch_optional,
    fetch_optional_json,
    number_of,
    told,
    why_of,
)
from services.console.web.site import Page, Visit
from shared.contracts import accounts, ingest
from shared.contracts.operation import AnyOperation
from shared.json_types import Json
from shared.network.service_client import RefusedError

PEOPLE: Final = 20
DAYS: Final = 10
HELD: Final = 1000
"""The limit on held files fetched; a trust normally has only a few."""
DONE: Final = {
    "release": "They are released: the accounts are closed within minutes. What comes later is not released.",
    "refuse": "It is written down. They stay held until what brought them is put right.",
    **{f"file-{name}": words for name, words in deciding.DONE.items()},
}
DECIDED: Final = {"release": "released", "refuse": "refused"}
CHOICES: Final = (
    ("release", "Release them: the accounts are closed"),
    ("refuse", "Refuse: they stay held, and the cause is put right"),
)


async def listing(visit: Visit) -> Response:
    """Show pending approvals and earlier decisions."""
    return await _page(visit, done=DONE.get(visit.asked("done"), ""))


async def _page(visit: Visit, status: int = 200, **said: Any) -> Response:  # noqa: ANN401 - for the template
    waiting, days, decisions, files = await asyncio.gather(
        fetch_optional_json(visit, accounts.GET_SUSPENSIONS.at(visit.vpd), limit=PEOPLE),
        fetch_optional_json(visit, accounts.LIST_GUARD_DAYS.at(visit.vpd)),
        fetch_optional_json(visit, accounts.LIST_DECISIONS.at(visit.vpd), subject="suspensions"),
        _held(visit),
    )
    about = {"problem": None, "done": "", "place": ""} | said
    return visit.page(
        "guards.html",
        status,
        trust=visit.trust,
        waiting=waiting,
        share=_share(waiting),
        days=(days or [])[:DAYS],
        decisions=(decisions or [])[:DAYS],
        files=files,
        choices=CHOICES,
        decided=DECIDED,
        **about,
    )


def _share(waiting: Json | None) -> str:
    """Return the share of active accounts that would be suspended, to one decimal place."""
    if not waiting or not waiting["accounts"]:
        return "0%"
    return f"{100 * waiting['suspensions'] / waiting['accounts']:.1f}%"


async def _held(visit: Visit) -> list[Json] | None:
    """Return the held files that can be released, with their actions. None if ``ingest`` is unavailable."""
    found = await fetch_optional(visit, ingest.LIST_FILES.at(visit.vpd), status="held", limit=HELD)
    if found is None:
        return None
    names = list(dict.fromkeys(file.name for file in found if file.status == "held"))
    arrivals = await asyncio.gather(
        *(fetch_optional_json(visit, ingest.GET_FILE.at(visit.vpd, name)) for name in names)
    )
    return [
        one | {"choices": choices_of(one)}
        for arrival in arrivals
        for one in arrival or ()
        if "release" in one["offers"]
    ]


async def suspensions(visit: Visit) -> Response:
    """Release or refuse the pending suspensions that the user was shown."""
    decision, why, expected = told(visit, "decision"), why_of(visit), number_of(told(visit, "expected"))
    if decision not in ("release", "refuse"):
        return await _page(visit, 422, problem=("suspensions-decision", "Choose what to do"))
    if not why:
        return await _page(visit, 422, problem=("suspensions-why", SAY_WHY))
    operation: AnyOperation = accounts.RELEASE_SUSPENSIONS if decision == "release" else accounts.REFUSE_SUSPENSIONS
    try:
        await act(visit, operation.at(visit.vpd), who=visit.caller.who, why=why, expected=expected)
    except RefusedError as error:
        return await _page(visit, 409, problem=("suspensions-why", error.sentence))
    return RedirectResponse(visit.path("guards", done=decision), 303)


async def file(visit: Visit) -> Response:
    """Release or discard a held file."""
    name, decision, why = str(visit.request.path_params["name"]), told(visit, "decision"), why_of(visit)
    place = told(visit, "place", 20) or "file-1"
    if decision not in deciding.CHOICES:
        return await _page(visit, 422, problem=(f"{place}-decision", "Choose what to do"))
    if not why:
        return await _page(visit, 422, problem=(f"{place}-why", SAY_WHY))
    operation = audit_as(ingest.FILE_ACTIONS[decision].at(visit.vpd, name), f"guards: {decision} file", "{name}")
    try:
        await act(visit, operation, who=visit.caller.who, why=why, sha256=told(visit, "sha256", 64))
    except RefusedError as error:
        return await _page(visit, 409, problem=(f"{place}-why", error.sentence))
    return RedirectResponse(visit.path("guards", done=f"file-{decision}"), 303)


_HERE: Final = "/trusts/{vpd}/guards"
PAGES: Final[dict[tuple[str, str], Page]] = {
    ("GET", _HERE): listing,
    ("POST", f"{_HERE}/suspensions"): suspensions,
    ("POST", f"{_HERE}/files/{{name}}"): file,
}
