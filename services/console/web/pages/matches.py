"""Pages for matching people to LMS accounts when the match is uncertain, and for past decisions."""

from typing import Any, Final

from starlette.responses import RedirectResponse, Response

from services.console.web.doing import (
    SAY_WHY,
    act,
    fetch_json,
    fetch_optional,
    fetch_optional_json,
    handles,
    number_of,
    told,
    why_of,
)
from services.console.web.site import Page, PageError, Visit
from shared.contracts import accounts
from shared.contracts.people import SEARCH_PEOPLE
from shared.json_types import Json
from shared.network.service_client import RefusedError

REASONS: Final = {
    "ni-number-agrees-alone": "The NI number is the same, but birth date or last name are not, or are not known.",
    "ni-number-differs": "Names and birth date are the same, the NI number is not: a typing error, or two people.",
    "ni-number-missing": "The LMS does not know the NI number, and the rest may be the same human.",
    "name-differs": "The key agrees, the last name does not.",
    "several-candidates": "More than one account may be theirs.",
    "belongs-to-another": "The account is linked to somebody else already.",
    "account-gone": "The account is not found any more: somebody has deleted it, or changed its ID number.",
    "username-taken": "A new account could not be made: an account of somebody has the user name.",
    "email-taken": "A new account could not be made: an account of somebody has the address.",
    "undone": "A link was taken back.",
}
MASK: Final = "***"
DONE: Final = {
    "link": "The account is theirs. It keeps its learning and gets their key.",
    "new": "None of the accounts is theirs. They get one of their own.",
    "undo": "The link is taken back: the account gets its former key, and the question is asked again.",
}
PAGE: Final = 50
MOST_PEOPLE: Final = 5
"""The limit on people per staff number; more than one is rare."""
LARGEST: Final = 2**63 - 2


async def listing(visit: Visit) -> Response:
    """List the open matches and one page of past decisions."""
    after = visit.asked("after")
    place = number_of(after, LARGEST)
    if after and not place:
        raise PageError(404, "There is no such page of the list.")
    decided = await _decided(visit, after=place, limit=PAGE + 1)
    older = str(decided[PAGE - 1]["number"]) if decided and len(decided) > PAGE else ""
    return await _list(visit, decided=decided and decided[:PAGE], older=older, paged=bool(after))


async def find(visit: Visit) -> Response:
    """Show the decisions about one person. The staff number is posted, so that it appears in no URL."""
    number = told(visit, "staff", 60)
    if not number:
        decided = await _decided(visit, limit=PAGE)
        return await _list(visit, 422, decided=decided, problem=("staff", "Enter a staff number"))
    people = await fetch_optional(visit, SEARCH_PEOPLE.at(visit.vpd), q=number)
    ids = sorted({number, *(person.person_id for person in people or ())})[:MOST_PEOPLE]
    found = [await _decided(visit, subject=person_id, limit=PAGE) for person_id in ids]
    handle = await handles(visit)
    for person_id in ids:
        await visit.site.sessions.write_down(
            visit.vpd, visit.caller.who, "looked up matches", subject=handle(person_id)
        )
    decided = None if None in found else [one for each in found for one in each or ()]
    return await _list(visit, decided=decided, staff=number, away=people is None)


async def _list(visit: Visit, status: int = 200, **said: Any) -> Response:  # noqa: ANN401 - for the template
    about = {"older": "", "paged": False, "staff": "", "problem": None, "away": False} | said
    asked, handle = await fetch_json(visit, accounts.LIST_MATCHES.at(visit.vpd)), await handles(visit)
    people = [
        {"handle": handle(one["person_id"]), "person_id": one["person_id"], "why": _reason(one)}
        | {"accounts": len(one["candidates"])}
        for one in asked
    ]
    return visit.page(
        "people/matches.html",
        status,
        trust=visit.trust,
        people=people,
        done=DONE.get(visit.asked("done"), ""),
        **about,
    )


async def show(visit: Visit) -> Response:
    """Show a person and the candidate accounts side by side, with values masked."""
    return await _page(visit, await _open(visit))


async def reveal(visit: Visit) -> Response:
    """Reveal one field of the person and each account, after auditing who viewed it and why."""
    one, field, why = await _open(visit), told(visit, "field", 100), why_of(visit)
    if field not in _fields(one):
        return await _page(visit, one, 422, problem=("reveal-field", "Choose the field you need to see"))
    if not why:
        problem = ("reveal-why", "Say why you need to see the values")
        return await _page(visit, one, 422, problem=problem, field=field)
    sessions, subject = visit.site.sessions, _handle(visit)
    await sessions.write_down(visit.vpd, visit.caller.who, "revealed", subject=subject, column=field, why=why)
    plain = await fetch_json(visit, accounts.LIST_MATCHES.at(visit.vpd), reveal=True)
    shown = next((each for each in plain if each["person_id"] == one["person_id"]), None)
    if shown is None:
        raise PageError(404, "This has just been decided.")
    return await _page(visit, _with(one, shown, field), field=field)


async def decide(visit: Visit) -> Response:
    """Link the person to an account, or decide that they need a new one."""
    one, why = await _open(visit), why_of(visit)
    verdict, _, lms_id = told(visit, "decision").partition(":")
    if verdict not in ("link", "new"):
        return await _page(visit, one, 422, problem=("decision", "Choose whose account it is"))
    if not why:
        return await _page(visit, one, 422, problem=("decide-why", SAY_WHY))
    return await _act(visit, one["person_id"], verdict, why, lms_id, one)


async def undo(visit: Visit) -> Response:
    """Undo a link."""
    one, why = await _linked(visit), why_of(visit)
    if not why:
        return visit.page("people/match_undo.html", 422, trust=visit.trust, one=one, problem=("undo-why", SAY_WHY))
    return await _act(visit, one["person_id"], "undo", why, "", None)


async def ask_undo(visit: Visit) -> Response:
    """Show the confirmation page for undoing a link."""
    return visit.page("people/match_undo.html", trust=visit.trust, one=await _linked(visit), problem=None)


async def _act(visit: Visit, person_id: str, verdict: str, why: str, lms_id: str, one: Json | None) -> Response:
    fields: dict[str, Any] = {"decision": verdict, "lms_id": lms_id}
    try:
        await act(visit, accounts.DECIDE_MATCH.at(visit.vpd, person_id), who=visit.caller.who, why=why, **fields)
    except RefusedError as error:
        if one is None:
            linked = {"person_id": person_id, "handle": _handle(visit), "number": number_of(told(visit, "n"), LARGEST)}
            problem = ("undo-why", error.sentence)
            return visit.page("people/match_undo.html", 409, trust=visit.trust, one=linked, problem=problem)
        return await _page(visit, one, 409, problem=("decide-why", error.sentence))
    return RedirectResponse(visit.path("matches", done=verdict), 303)


async def _open(visit: Visit) -> Json:
    """Return the open match identified by the URL."""
    wanted, handle = _handle(visit), await handles(visit)
    for one in await fetch_json(visit, accounts.LIST_MATCHES.at(visit.vpd)):
        if handle(one["person_id"]) == wanted:
            return dict(one)
    raise PageError(404, "There is no such question. It may have been decided.")


async def _linked(visit: Visit) -> Json:
    """Return the link identified by the URL. It is fetched by number, so its age does not matter."""
    number = number_of(told(visit, "n") or visit.asked("n"), LARGEST)
    for one in (await _decided(visit, after=number + 1, limit=1) or ()) if number else ():
        if (one["number"], one["handle"]) == (number, _handle(visit)) and one["undo"]:
            return one
    raise PageError(404, "There is no link of this person that can be taken back.")


async def _decided(
    visit: Visit, subject: str | None = None, after: int | None = None, *, limit: int
) -> list[Json] | None:
    """Return account decisions, newest first, or None if unavailable. ``undo`` marks a link that is active."""
    filters: dict[str, Any] = {"subject": subject, "after": after}
    made = await fetch_optional_json(
        visit, accounts.LIST_DECISIONS.at(visit.vpd), accounts=True, limit=limit, **filters
    )
    if made is None:
        return None
    handle = await handles(visit)
    return [
        one
        | {"person_id": one["subject"], "handle": handle(one["subject"])}
        | {"undo": one["stands"] and one["decision"] == "link"}
        for one in made
    ]


async def _page(visit: Visit, one: Json, status: int = 200, **said: Any) -> Response:  # noqa: ANN401 - for the template
    about = {"problem": None, "field": ""} | said
    choices = [(f"link:{each['lms_id']}", f"Account {each['lms_id']} is theirs") for each in one["candidates"]]
    return visit.page(
        "people/match.html",
        status,
        trust=visit.trust,
        one=one,
        handle=_handle(visit),
        why_asked=_reason(one),
        fields=_fields(one),
        mask=MASK,
        choices=[*choices, ("new", "None of them: they get an account of their own")],
        **about,
    )


def _handle(visit: Visit) -> str:
    return str(visit.request.path_params["person"])


def _reason(one: Json) -> str:
    return REASONS.get(one["reason"], str(one["reason"]))


def _fields(one: Json) -> list[str]:
    """Return the names of all fields of the person and of the accounts, the person's first."""
    names = [*one["person"], *(name for each in one["candidates"] for name in each["account"])]
    return list(dict.fromkeys(names))


def _with(one: Json, shown: Json, field: str) -> Json:
    """Return the match with one field revealed and the others masked."""
    plain = {each["lms_id"]: each["account"].get(field, "") for each in shown["candidates"]}
    person = one["person"] | ({field: shown["person"][field]} if field in shown["person"] else {})
    accounts = [
        each | {"account": each["account"] | ({field: plain[each["lms_id"]]} if field in each["account"] else {})}
        for each in one["candidates"]
        if each["lms_id"] in plain
    ]
    return one | {"person": person, "candidates": accounts}


_HERE: Final = "/trusts/{vpd}/matches"
_ONE: Final = f"{_HERE}/{{person}}"
PAGES: Final[dict[tuple[str, str], Page]] = {
    ("GET", _HERE): listing,
    ("POST", _HERE): find,
    ("GET", _ONE): show,
    ("POST", f"{_ONE}/reveal"): reveal,
    ("POST", f"{_ONE}/decide"): decide,
    ("GET", f"{_ONE}/undo"): ask_undo,
    ("POST", f"{_ONE}/undo"): undo,
}
