"""Pages that list received files and show the outcome of a file or one of its lines."""

from typing import Any, Final

from starlette.responses import RedirectResponse, Response

from services.console.web.deciding import CHOICES, DONE, choices_of
from services.console.web.doing import (
    SAY_WHY,
    act,
    told,
    why_of,
)
from services.console.web.night import RUNNING, day_of, place_of
from services.console.web.site import PageError, Visit
from shared.contracts import ingest
from shared.contracts.operation import AnyOperation
from shared.network.service_client import NotFoundError, RefusedError, ServiceError

PAGE: Final = 50
MOST_LINE: Final = 2_000_000_000
STATES: Final = {
    "complete": ("green", "Complete"),
    "held": ("orange", "Held"),
    "quarantined": ("red", "Refused as a whole"),
    "refused": ("grey", "Refused"),
    "discarded": ("grey", "Discarded"),
    "ignored": ("grey", "Ignored"),
}
"""The colour and label of each file status; files in progress are blue."""
STATUSES: Final = (
    "received", "checked", "held", "ready", "splitting", "split", "complete", "quarantined", "refused", "discarded",
)  # fmt: skip
"""The file statuses that ``ingest`` reports."""


async def listing(visit: Visit) -> Response:
    """List files, newest first, with cursors for the older and newer pages."""
    status, after, before = visit.asked("status"), visit.asked("after"), visit.asked("before")
    if status not in ("", *STATUSES):
        raise PageError(404, "There is no such status.")
    said = {"status": status, "after": after, "before": "" if after else before}
    found = await _page(visit, {name: value for name, value in said.items() if value})
    if said["before"] and len(found) <= PAGE:  # back at the first page, which should be full
        said["before"] = ""
        found = await _page(visit, {"status": status} if status else {})
    more = len(found) > PAGE
    shown = found[-PAGE:] if said["before"] else found[:PAGE]
    newer = more if said["before"] else bool(after)
    older = True if said["before"] else more
    return visit.page(
        "files.html",
        trust=visit.trust,
        files=[_told(one) for one in shown],
        chosen=status,
        statuses=STATUSES,
        newer=place_of(shown[0]) if newer and shown else "",
        older=place_of(shown[-1]) if older and shown else "",
        paged=bool(after),
    )


async def _page(visit: Visit, said: dict[str, Any]) -> list[dict[str, Any]]:
    try:
        return [
            file.to_json()
            for file in await visit.site.client.call(ingest.LIST_FILES.at(visit.vpd), limit=PAGE + 1, **said)
        ]
    except RefusedError:
        raise PageError(404, "There is no such page of the list.") from None
    except ServiceError:
        raise _away() from None


async def decide(visit: Visit) -> Response:
    """Release, discard or recheck a received file."""
    name, decision, why = str(visit.request.path_params["name"]), told(visit, "decision"), why_of(visit)
    place = told(visit, "place", 20) or "file-1"
    if decision not in CHOICES:
        return await show(visit, 422, (f"{place}-decision", "Choose what to do"))
    if not why:
        return await show(visit, 422, (f"{place}-why", SAY_WHY))
    operation = ingest.FILE_ACTIONS[decision].at(visit.vpd, name)
    try:
        await act(visit, operation, who=visit.caller.who, why=why, sha256=told(visit, "sha256", 64))
    except RefusedError as error:
        return await show(visit, 409, (f"{place}-why", error.sentence))
    return RedirectResponse(visit.path("files", name, done=decision), 303)


async def show(visit: Visit, status: int = 200, trouble: tuple[str, str] | None = None) -> Response:
    """Show each file received under a name, its line counts, available actions and optionally one line."""
    name = str(visit.request.path_params["name"])
    arrivals = await _read(visit, ingest.GET_FILE.at(visit.vpd, name))
    line, fate, problem = visit.asked("line"), None, ""
    if line:
        if not (line.isascii() and line.isdecimal() and 0 < int(line[:12]) <= MOST_LINE and len(line) < 12):
            problem = "Enter the number of a line, for example 17"
        else:
            fate = await _read(visit, ingest.GET_LINE.at(visit.vpd, name, int(line)), must=False)
            problem = "" if fate else f"Line {int(line)} has no result: there is no such line, or it is still at work"
    shown = [_told(one) | {"choices": choices_of(one)} for one in arrivals]
    at_work = any(one["at_work"] for one in shown)
    asks = any(one["choices"] for one in shown)
    return visit.page(
        "file.html",
        status,
        trust=visit.trust,
        name=name,
        arrivals=shown,
        at_work=at_work and not asks,  # do not refresh while the user may be filling in a form
        live=at_work and not asks and visit.asked("updates") != "off",
        line=line,
        fate=fate,
        problem=problem,
        trouble=trouble or (("line", problem) if problem else None),
        done=DONE.get(visit.asked("done"), ""),
    )


def _told(one: dict[str, Any]) -> dict[str, Any]:
    colour, word = STATES.get(one["status"], ("blue", one["status"].capitalize()))
    settled = sum(number for group, number in one["accounted"].items() if group != "pending")
    share = 100 * settled // one["records"] if one["records"] else 100
    at_work = one["status"] in RUNNING
    return one | {
        "colour": colour,
        "word": word,
        "settled": settled,
        "share": share,
        "at_work": at_work,
        "day": day_of(one["name"]),
    }


async def _read(visit: Visit, operation: AnyOperation, *, must: bool = True) -> Any:  # noqa: ANN401 - JSON
    try:
        return operation.to_json(await visit.site.client.call(operation))
    except NotFoundError:
        if must:
            raise PageError(404, "No file of this name has come for this trust.") from None
        return None
    except ServiceError:
        raise _away() from None


def _away() -> PageError:
    return PageError(503, "The service that keeps files does not answer. Try again in a moment.")
