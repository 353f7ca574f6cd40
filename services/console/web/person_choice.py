"""Looks up the person whom a page's user means, and asks them to choose if that is not clear."""

import re
from collections.abc import Awaitable, Callable
from typing import Final, assert_never

from starlette.responses import Response

from services.console.person_lookup import create_lookup
from services.console.web.context import FormError, PageError, PageRequest
from services.console.web.formatting import capitalise_first
from shared.audit.hashes import get_staff_key
from shared.audit.scope import note_outcome, note_people
from shared.contracts.personal import UNCLEAR_PERSON
from shared.contracts.rights import Right
from shared.contracts.staff.lookup import MAX_PERSON_LENGTH, Answer, Choice, LookupQuery, Nobody, OnePerson
from shared.network.service_client import ServiceError
from shared.platform.service.person_lookup import describe_candidate

PERSON_REQUIRED_MESSAGE: Final = "Enter a name or a number"
NOBODY_MESSAGE: Final = "No one at this trust has this name or number"

Refuse = Callable[[str], Awaitable[Response]]

_HASH: Final = re.compile(r"[0-9a-f]{32}")


async def choose_person(
    context: PageRequest, field: str, refuse: Refuse | None = None, *, service: str = "console"
) -> OnePerson | Response:
    """Return the person in a form's field, or else the page to show: a choice, or ``refuse`` with the problem.

    Without ``refuse``, the problem is a FormError. Choosing sends the same form again, with the chosen person ID in
    the field.
    """

    async def raise_at_field(message: str) -> Response:
        raise FormError(field, message)

    refuse = refuse or raise_at_field
    text = context.form.get(field, "").strip()
    if not text:
        return await refuse(PERSON_REQUIRED_MESSAGE)
    answer = await look_up(context, text, service=service)
    match answer:
        case OnePerson():
            note_people(answer.person_ids)
            return answer
        case Choice() if context.is_counts_only:
            return await refuse(capitalise_first(UNCLEAR_PERSON))
        case Choice():
            return _render_choice(context, field, answer)
        case Nobody():
            note_outcome("nothing found")
            return await refuse(NOBODY_MESSAGE)
        case _:
            assert_never(answer)


async def find_linked_person(context: PageRequest, text: str = "") -> OnePerson | None:
    """Return the person in the URL. The console's own links have the keyed hash of their person ID."""
    text = text or str(context.request.path_params["person"])
    hash_key = ""
    if _HASH.fullmatch(text):
        async with context.site.reader.trust(context.vpd) as connection:
            hash_key = (await get_staff_key(connection, context.vpd)).hex()
    answer = await look_up(context, text, service="people", hash_key=hash_key)
    if isinstance(answer, Choice):
        raise PageError(409, "This address could mean more than one person. Search for them under Find a person.")
    return answer if isinstance(answer, OnePerson) else None


async def look_up(context: PageRequest, text: str, *, service: str = "console", hash_key: str = "") -> Answer:
    """Return whom a text means among the user's people. ``service`` adds those whom only it knows."""
    if len(text) > MAX_PERSON_LENGTH or "\0" in text:
        return Nobody(answer="nobody")
    within = context.organisations or ()
    name_scope = context.caller.organisations_for(context.vpd, Right.TRAINING)
    query = LookupQuery(
        text=text, within=",".join(within), shows_names=name_scope in (None, within or None), hash_key=hash_key
    )
    try:
        return await create_lookup(context.site.client, context.site.reader).find(service, context.vpd, query)
    except ServiceError:
        raise PageError(503, "The people service did not respond. Try again in a moment.") from None


def _render_choice(context: PageRequest, field: str, choice: Choice) -> Response:
    note_outcome("choice offered")
    note_people(candidate.person_id for candidate in choice.candidates)
    return context.page(
        "people/choice.html",
        409,
        trust=context.trust,
        field=field,
        other_fields={name: value for name, value in context.form.items() if name != field},
        choice=choice,
        describe=describe_candidate,
    )
