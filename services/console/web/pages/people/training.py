"""The person page and the printable training record."""

import asyncio
from http import HTTPStatus
from typing import Final

from starlette.responses import Response

from services.console.web.context import Page, PageError, PageRequest
from services.console.web.page_helpers import fetch, fetch_optional, load_person_hasher
from services.console.web.pages.people import search
from services.console.web.pages.people.failed_records import load_failed_records
from services.console.web.pages.people.login import Login, explain_login
from services.console.web.pages.people.notes import Note
from services.console.web.pages.people.reasons import Evidence, build_lines
from services.console.web.person_choice import find_linked_person
from shared.audit.scope import note_people
from shared.common.person_numbers import refer_to
from shared.contracts.reporting import training_record
from shared.contracts.rights import Right
from shared.contracts.staff import people
from shared.contracts.staff.lookup import OnePerson
from shared.contracts.staff.people import PersonProfile

_NOT_FOUND: Final = "This person was not found, or is not in one of your organisations."
_LOGIN_UNKNOWN: Final = Login(None, Note("unavailable", "The outbound service did not respond. Try again in a moment."))


async def show(context: PageRequest) -> Response:
    """Show who a person is, whether they can sign in, and their training with the reason for anything missing."""
    return await _render(context, "people/training.html")


async def show_printable(context: PageRequest) -> Response:
    """Show the training record for printing."""
    return await _render(context, "people/record.html")


async def _render(context: PageRequest, template: str) -> Response:
    found = await _require_person(context)
    person = await _fetch_found(context, found)
    vpd, person_id = context.vpd, person.person_id
    record, deliveries = await asyncio.gather(
        fetch(
            context,
            training_record.GET_TRAINING_RECORD.at(vpd, refer_to(person_id)),
            possible_duplicates=",".join(person.possible_duplicates),
        ),
        fetch_optional(
            context,
            training_record.GET_DELIVERIES.at(vpd, refer_to(person_id)),
            other_records=",".join(person.person_ids[1:]),
        ),
    )
    async with context.site.reader.trust(vpd) as connection:
        failed = await load_failed_records(connection, vpd, found)
    hash_person = await load_person_hasher(context)
    account = deliveries.account if deliveries else None
    holder = account.person_id if account else person_id
    login = explain_login(person, deliveries, hash_person(holder)) if deliveries else _LOGIN_UNKNOWN
    evidence = Evidence(record, deliveries, login, failed)
    return context.page(
        template,
        trust=context.trust,
        person=person,
        key=hash_person(person_id),
        account=account,
        login=login,
        record=record,
        lines=build_lines(evidence),
        failures=[
            item.describe("A training record for them" if item.is_training else "A record about them")
            for item in evidence.unplaced_failures
        ],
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
    ("POST", _PEOPLE): Page(search.find, Right.TRAINING),
    ("GET", f"{_PEOPLE}/{{person}}"): Page(show, Right.TRAINING),
    ("GET", f"{_PEOPLE}/{{person}}/record"): Page(show_printable, Right.TRAINING),
}
