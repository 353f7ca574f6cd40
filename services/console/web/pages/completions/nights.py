"""Completion pages: nightly totals, issues, one completion's history and operator decisions."""

import asyncio
from datetime import timedelta
from typing import Any, Final

from starlette.responses import RedirectResponse, Response

from services.console.web.days import SAY_DAY, typed_day
from services.console.web.doing import (
    SAY_WHY,
    act,
    fetch_json,
    fetch_optional,
    fetch_optional_json,
    handles,
    told,
    why_of,
)
from services.console.web.pages.completions import lists
from services.console.web.pages.completions.life import decided_about, offers
from services.console.web.site import Page, PageError, Visit
from shared.contracts import confirmations, outbound
from shared.contracts.people import SEARCH_PEOPLE
from shared.json_types import Json
from shared.network.service_client import RefusedError

NIGHTS: Final = timedelta(days=30)
LIVES: Final = 50
MOST_PEOPLE: Final = 5
"""The limit on people per staff number; more than one is rare."""
COUNTED: Final = 1000

Problem = tuple[str, str]

DONE: Final = {
    "resend": "It is sent again with the next file, marked as a resend.",
    "withdraw": "ESR is asked to give it back with the next file, or is never sent it.",
    "restore": "It counts again; it goes with the next file.",
    "settle": "It is given up: nothing more is sent of it until the LMS says something new.",
    "reopen": "It is taken up again.",
    "write": "The file was written; what is not delivered is on its way.",
    "nothing": "There was nothing to write.",
}


async def overview(visit: Visit) -> Response:
    """Show the nightly totals, the issues that need attention and the search forms."""
    return await _overview(visit, done=DONE.get(visit.asked("done"), ""))


async def _overview(visit: Visit, status: int = 200, **said: Any) -> Response:  # noqa: ANN401 - for the template
    since = visit.site.clock.today() - NIGHTS
    nights = await fetch_json(visit, confirmations.LIST_NIGHTS.at(visit.vpd), since=since)
    refused, unmatched, late, cases = await asyncio.gather(
        fetch_optional_json(visit, confirmations.LIST_REFUSALS.at(visit.vpd)),
        fetch_optional_json(visit, confirmations.LIST_ANOMALIES.at(visit.vpd), limit=COUNTED),
        fetch_optional_json(visit, confirmations.LIST_ITEMS.at(visit.vpd), overdue=True, limit=COUNTED),
        fetch_optional_json(visit, outbound.LIST_CASES.at(visit.vpd), limit=COUNTED),
    )
    needs = {
        "refused": None if refused is None else sum(one.get("standing", one["number"]) for one in refused),
        "unmatched": None if unmatched is None else len(unmatched["unmatched"]),
        "overdue": None if late is None else len(late),
        "cases": None if cases is None else len(cases),
    }
    about = {"problem": None, "done": ""} | said
    return visit.page(
        "completions/nights.html",
        status,
        trust=visit.trust,
        nights=nights,
        needs=needs,
        most=COUNTED,
        form=visit.form,
        **about,
    )


async def find_person(visit: Visit) -> Response:
    """Show a person's completions. The staff number is posted, so that it appears in no URL or log."""
    number = told(visit, "staff", 60)
    if not number:
        return await _overview(visit, 422, problem=("staff", "Enter a staff number"))
    return await _person(visit, number)


async def _person(visit: Visit, number: str, status: int = 200, **said: Any) -> Response:  # noqa: ANN401 - for the template
    people = await fetch_optional(visit, SEARCH_PEOPLE.at(visit.vpd), q=number)
    ids = sorted({number, *(person.person_id for person in people or ())})[:MOST_PEOPLE]
    found: list[Json] = []
    more = False
    for person_id in ids:
        page = await fetch_json(visit, confirmations.GET_LEDGER.at(visit.vpd), person_id=person_id, limit=LIVES)
        found += page["completions"]
        more = more or bool(page["next"])
    handle, seen = await handles(visit), {one["person_id"] for one in found} or {number}
    for person_id in sorted(seen):
        who, deed = visit.caller.who, "looked up completions"
        await visit.site.sessions.write_down(visit.vpd, who, deed, subject=handle(person_id))
    return await _lives(visit, found, status, by_person=True, staff=number, more=more, away=people is None, **said)


async def life(visit: Visit) -> Response:
    """Show one completion's history, found by any of its references."""
    return await _life(visit, done=DONE.get(visit.asked("done"), ""))


async def _life(visit: Visit, status: int = 200, **said: Any) -> Response:  # noqa: ANN401 - for the template
    reference = str(visit.request.path_params.get("reference") or told(visit, "reference"))
    page = await fetch_json(visit, confirmations.GET_LEDGER.at(visit.vpd), reference=reference, limit=LIVES)
    if not page["completions"]:
        raise PageError(404, "Nothing was sent under this reference.")
    return await _lives(visit, page["completions"], status, reference=reference, **said)


async def _lives(visit: Visit, found: list[Json], status: int, **said: Any) -> Response:  # noqa: ANN401 - for the template
    decisions = await asyncio.gather(*(decided_about(visit, one) for one in found))
    columns = await _find_fault_columns(visit, found)
    about = {
        "problem": None,
        "done": "",
        "by_person": False,
        "staff": "",
        "reference": "",
        "more": False,
        "away": False,
    }
    return visit.page(
        "completions/completion.html",
        status,
        trust=visit.trust,
        lives=[
            {
                "said": one,
                "decisions": made,
                "offers": offers(one, made),
                "fault_column": columns.get((one["person_id"], one["key"])),
            }
            for one, made in zip(found, decisions, strict=True)
        ],
        **(about | said),
    )


async def _find_fault_columns(visit: Visit, completions: list[Json]) -> dict[tuple[str, str], str]:
    """Return the column that makes a completion unsendable, by person and key. Only ``outbound`` knows it."""
    columns: dict[tuple[str, str], str] = {}
    for person_id in {completion["person_id"] for completion in completions if completion["withheld"]}:
        cases = await fetch_optional_json(
            visit, outbound.LIST_CASES.at(visit.vpd), person_id=person_id, key="", limit=LIVES
        )
        columns |= {(case["person_id"], case["key"]): case.get("column", "") for case in cases or ()}
    return columns


async def decide(visit: Visit) -> Response:
    """Resend, withdraw or abandon, or undo that, for one completion, a file or a rejection code."""
    decision, why = told(visit, "decision"), why_of(visit)
    named = {name: told(visit, name) for name in ("reference", "file", "code", "person_id", "key")}
    named = {name: value for name, value in named.items() if value}
    if not named:
        raise PageError(422, "The form does not say what it is about.")
    place = told(visit, "place", 20) or "decide"
    if decision not in ("resend", "withdraw", "restore", "settle", "reopen"):
        return await _again(visit, named, 422, (f"{place}-decision", "Choose what to do"))
    if not why:
        return await _again(visit, named, 422, (f"{place}-why", SAY_WHY))
    fields: dict[str, Any] = {"decision": decision, **named}
    try:
        await act(visit, outbound.DECIDE_COMPLETION.at(visit.vpd), who=visit.caller.who, why=why, **fields)
    except RefusedError as error:
        return await _again(visit, named, 409, (f"{place}-why", error.sentence))
    if "person_id" in named:
        return await _person(visit, named["person_id"], done=DONE[decision])
    return RedirectResponse(_back(visit, named, decision), 303)


def _back(visit: Visit, named: dict[str, str], decision: str) -> str:
    if "reference" in named:
        return visit.path("completions", "references", named["reference"], done=decision)
    if "file" in named:
        return visit.path("completions", "files", named["file"], done=decision)
    return visit.path("completions", "items", state="rejected", code=named["code"], done=decision)


async def _again(visit: Visit, named: dict[str, str], status: int, problem: Problem) -> Response:
    """Show the form's page again with the error."""
    if "reference" in named:
        return await _life(visit, status, problem=problem)
    if "file" in named:
        return await lists.show_file(visit, named["file"], status, problem=problem)
    if "code" in named:
        return await lists.show_items(visit, {"code": named["code"], "state": "rejected"}, status, problem)
    return await _person(visit, named.get("person_id", ""), status, problem=problem)


async def write(visit: Visit) -> Response:
    """Write a completion file now, or one for completions that missed a day's cut-off."""
    why, typed = why_of(visit), told(visit, "day", 40)
    day = typed_day(typed)
    if typed and day is None:
        return await _overview(visit, 422, problem=("write-day", f"{SAY_DAY}, or leave it empty"))
    if not why:
        return await _overview(visit, 422, problem=("write-why", SAY_WHY))
    try:
        done = await act(visit, outbound.WRITE_COMPLETION_FILE.at(visit.vpd), who=visit.caller.who, why=why, day=day)
    except RefusedError as error:
        return await _overview(visit, 409, problem=("write-why", error.sentence))
    left = "write" if done.completions else "nothing"
    return RedirectResponse(visit.path("completions", done=left), 303)


_HERE: Final = "/trusts/{vpd}/completions"
PAGES: Final[dict[tuple[str, str], Page]] = {
    ("GET", _HERE): overview,
    ("POST", _HERE): find_person,
    ("GET", f"{_HERE}/items"): lists.items,
    ("GET", f"{_HERE}/refused"): lists.refused,
    ("GET", f"{_HERE}/unmatched"): lists.unmatched,
    ("GET", f"{_HERE}/cases"): lists.cases,
    ("POST", f"{_HERE}/cases"): lists.more_cases,
    ("GET", f"{_HERE}/files"): lists.files,
    ("GET", f"{_HERE}/files/{{name}}"): lists.file,
    ("GET", f"{_HERE}/references/{{reference}}"): life,
    ("POST", f"{_HERE}/decide"): decide,
    ("POST", f"{_HERE}/write"): write,
}
