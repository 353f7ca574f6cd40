"""The person page and the printable training record."""

from http import HTTPStatus
from typing import Final

from starlette.responses import Response

from services.console.explanations.person import explain_person
from services.console.web.context import Page, PageError, PageRequest
from services.console.web.page_helpers import fetch, load_person_hasher
from services.console.web.pages.people import search
from services.console.web.person_choice import find_linked_person
from shared.audit.scope import note_people
from shared.common.person_numbers import refer_to
from shared.contracts.attention.explanations import describe_sign_in
from shared.contracts.rights import Right
from shared.contracts.staff import people
from shared.contracts.staff.lookup import OnePerson
from shared.contracts.staff.people import PersonProfile
from shared.network.service_client import ServiceError

_NOT_FOUND: Final = "This person was not found, or is not in one of your organisations."


async def show(context: PageRequest) -> Response:
    """Show who a person is, whether they can sign in, and their training with the reason for anything missing."""
    return await _render(context, "people/training.html")


async def show_printable(context: PageRequest) -> Response:
    """Show the training record for printing."""
    return await _render(context, "people/record.html")


async def _render(context: PageRequest, template: str) -> Response:
    found = await _require_person(context)
    person = await _fetch_found(context, found)
    try:
        explanation = await explain_person(context.site.client, context.site.reader, context.vpd, person, found)
    except ServiceError as error:
        raise PageError(503, f"The {error.service} service did not respond. Try again in a moment.") from None
    hash_person = await load_person_hasher(context)
    key = hash_person(person.person_id)
    return context.page(
        template,
        person=person,
        key=key,
        record=explanation,
        sign_in=describe_sign_in(explanation.sign_in.verdict),
        own_pages={"matches": f"matches/{hash_person(explanation.holder)}", "completions": f"completions/people/{key}"},
    )


async def fetch_profile(context: PageRequest) -> PersonProfile:
    """Return the person in the URL, and audit it. Someone outside the user's organisations looks like nobody."""
    return await _fetch_found(context, await _require_person(context))


async def _require_person(context: PageRequest) -> OnePerson:
    found = await find_linked_person(context)
    if found is None:
        raise PageError(404, _NOT_FOUND)
    return found


async def _fetch_found(context: PageRequest, found: OnePerson) -> PersonProfile:
    operation = people.GET_PROFILE.at(context.vpd)
    try:
        person = await fetch(context, operation.at(refer_to(found.person_id)), within=search.format_scope(context))
    except PageError as error:
        if error.status == HTTPStatus.NOT_FOUND:
            raise PageError(404, _NOT_FOUND) from None
        raise
    note_people(found.person_ids)
    return person


_PEOPLE: Final = "/trusts/{vpd}/people"
PAGES: Final = {
    ("GET", _PEOPLE): Page(search.show_form, Right.TRAINING),
    ("POST", _PEOPLE): Page(search.find, Right.TRAINING, is_search=True, form_page=search.show_form),
    ("GET", f"{_PEOPLE}/{{person}}"): Page(show, Right.TRAINING),
    ("GET", f"{_PEOPLE}/{{person}}/record"): Page(show_printable, Right.TRAINING),
}
