"""The page that finds a person. The text can be read in no URL, log or audit entry."""

from typing import Any, Final

from starlette.responses import Response

from services.console.web.context import FormError, PageRequest
from services.console.web.page_helpers import fetch, form_field, load_person_hasher
from shared.audit.scope import declare_view, note_outcome
from shared.contracts.staff import people

MAX_RESULTS: Final = 30
TEXT_REQUIRED_MESSAGE: Final = "Enter a name, an email address or a number"


async def show_form(context: PageRequest) -> Response:
    """Show the search form."""
    return _render(context)


async def find(context: PageRequest) -> Response:
    """Show the people who match, best match first."""
    text = form_field(context, "text", people.MAX_SEARCH_LENGTH)
    if not text:
        raise FormError("text", TEXT_REQUIRED_MESSAGE)
    matches = await find_people(context, text)
    hash_person = await load_person_hasher(context)
    found = [(person, context.path("people", hash_person(person.person_id))) for person in matches.people]
    return _render(context, text=text, found=found, total=matches.total, lacks_wards=matches.lacks_wards)


async def find_people(context: PageRequest, text: str) -> people.PersonMatches:
    """Return the best matches in the user's organisations, and audit the search."""
    operation = people.FIND_PEOPLE.at(context.vpd)
    context.require(operation.right)
    matches = await fetch(context, operation, text=text, within=format_scope(context), limit=MAX_RESULTS)
    declare_view("searched for people")
    if not matches.people:
        note_outcome("nothing found")
    return matches


def format_scope(context: PageRequest) -> str:
    """Return the user's organisations as the filter ``within``."""
    return ",".join(context.organisations or ())


def _render(context: PageRequest, **variables: object) -> Response:
    values: dict[str, Any] = {"text": "", "found": [], "total": 0, "lacks_wards": False} | variables
    return context.page("people/search.html", **values)
