"""The person page and the printable training record."""

import asyncio
import re
from typing import Final

from starlette.responses import Response

from services.console.web.context import Page, PageError, PageRequest
from services.console.web.page_helpers import fetch, fetch_optional, load_person_hasher, record_action
from services.console.web.pages.people import search
from services.console.web.pages.people.failed_records import load_failed_records
from services.console.web.pages.people.login import Login, explain_login
from services.console.web.pages.people.notes import Note
from services.console.web.pages.people.reasons import Evidence, build_lines
from shared.contracts.reporting import training_record
from shared.contracts.rights import Right
from shared.contracts.staff import people
from shared.contracts.staff.people import PersonProfile

MAX_ID_LENGTH: Final = 255

_HASH: Final = re.compile(r"[0-9a-f]{32}")
_LOGIN_UNKNOWN: Final = Login(None, Note("unavailable", "The outbound service did not respond. Try again in a moment."))


async def show(context: PageRequest) -> Response:
    """Show who a person is, whether they can sign in, and their training with the reason for anything missing."""
    return await _render(context, "people/training.html")


async def show_printable(context: PageRequest) -> Response:
    """Show the training record for printing."""
    return await _render(context, "people/record.html")


async def _render(context: PageRequest, template: str) -> Response:
    person = await fetch_profile(context)
    vpd, person_id = context.vpd, person.person_id
    record, deliveries = await asyncio.gather(
        fetch(
            context,
            training_record.GET_TRAINING_RECORD.at(vpd, person_id),
            possible_duplicates=",".join(person.possible_duplicates),
        ),
        fetch_optional(
            context, training_record.GET_DELIVERIES.at(vpd, person_id), other_records=",".join(person.person_ids[1:])
        ),
    )
    async with context.site.reader.trust(vpd) as connection:
        failed = await load_failed_records(connection, vpd, person)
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
    not_found = PageError(404, "This person was not found, or is not in one of your organisations.")
    person_id = await _resolve_person_id(context)
    if not person_id:
        raise not_found
    operation = people.GET_PROFILE.at(context.vpd, person_id)
    try:
        person = await fetch(context, operation, within=search.format_scope(context))
    except PageError as error:
        if error.status == not_found.status:  # they may have been erased
            context.site.person_ids.get(context.vpd, {}).pop(str(context.request.path_params["person"]), None)
        if error.status == not_found.status:
            raise not_found from None
        raise
    await record_action(context, operation, {}, "done")
    return person


async def _resolve_person_id(context: PageRequest) -> str:
    """Return the person ID in the URL; empty if there is none. The console's own links carry its keyed hash instead."""
    key = str(context.request.path_params["person"])
    if not _HASH.fullmatch(key):
        return key if key.isprintable() and len(key) <= MAX_ID_LENGTH else ""
    known = context.site.person_ids.setdefault(context.vpd, {})
    if key not in known:
        hash_person = await load_person_hasher(context)
        hashed = set(known.values())
        person_ids = await fetch(context, people.LIST_PERSON_IDS.at(context.vpd))
        known.update((hash_person(person_id), person_id) for person_id in person_ids if person_id not in hashed)
    return known.get(key, "")


_PEOPLE: Final = "/trusts/{vpd}/people"
PAGES: Final = {
    ("GET", _PEOPLE): Page(search.show_form, Right.TRAINING),
    ("POST", _PEOPLE): Page(search.find, Right.TRAINING),
    ("GET", f"{_PEOPLE}/{{person}}"): Page(show, Right.TRAINING),
    ("GET", f"{_PEOPLE}/{{person}}/record"): Page(show_printable, Right.TRAINING),
}
