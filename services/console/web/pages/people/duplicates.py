"""Pages for reviewing ESR records that may be the same person.

A pair is identified in a posted form, never in a URL, which browser history or logs would retain.
"""

import re
from collections.abc import Sequence
from typing import Any, Final

from starlette.responses import Response

from services.console.web.context import FormError, Page, PageError, PageRequest
from services.console.web.page_helpers import fetch, form_field, read_confirmation, require_reason, send_form
from shared.audit.scope import declare_view, note_people
from shared.common.person_numbers import refer_to
from shared.contracts.rights import Right
from shared.contracts.staff import people

PAGE_SIZE: Final = 50
STATES: Final = {
    "open": "Awaiting decision",
    "same": "Same person",
    "different": "Different people",
    "gone": "No longer match",
}
FIELDS: Final = ("first_name", "last_name", "birth_date", "ni_number")
CHOICES: Final = {
    "same": "They are the same person: one record will be used for both",
    "different": "They are different people: you will not be asked again",
    "undo": "Undo the decision",
}
SHARED_SITE_CHOICES: Final = CHOICES | {"same": "They are the same person: both trusts will use one account"}
SUCCESS_MESSAGES: Final = {
    "same": "One record is now used for both. Ask for the duplicate to be corrected in ESR too.",
    "shared-same": "The records now share one account, and training reaches both trusts.",
    "different": "The records will stay separate. You will not be asked again.",
    "undo": "The decision has been undone.",
}


async def list_pairs(context: PageRequest) -> Response:
    """List possible duplicate pairs in the requested state."""
    return await _render_list(context, context.query_param("state") or "open")


async def next_page(context: PageRequest) -> Response:
    """Show the next page. The cursor contains two person IDs, so it is posted."""
    return await _render_list(context, form_field(context, "state", 20), form_field(context, "after", 200))


async def _render_list(context: PageRequest, state: str, after: str = "") -> Response:
    if state not in STATES:
        raise PageError(404, "This status does not exist.")
    filters: dict[str, Any] = {"state": state, "after": after}
    pairs = await fetch(context, people.LIST_DUPLICATES.at(context.vpd), limit=PAGE_SIZE + 1, **filters)
    last = pairs[PAGE_SIZE - 1] if len(pairs) > PAGE_SIZE else None
    return context.page(
        "people/duplicates.html",
        pairs=pairs[:PAGE_SIZE],
        state=state,
        states=STATES,
        paged=bool(after),
        after=f"{last.person_id}~{last.other_person_id}~{last.other_trust}".rstrip("~") if last else "",
    )


async def show(context: PageRequest) -> Response:
    """Show two records side by side, with their values masked."""
    return _render_pair(context, await _fetch_pair(context))


async def reveal(context: PageRequest) -> Response:
    """Reveal one field of both records, after auditing the access for each person."""
    context.require(Right.REVEAL)
    pair = await _fetch_pair(context)
    field = form_field(context, "field", 100)
    if field not in FIELDS:
        raise FormError("reveal-field", "Select the field you need to see")
    why = require_reason(context, "reveal-why", "Enter why you need to see the values")
    declare_view("revealed", why=why, columns=[field])
    note_people(person.person_id for person in pair.people)
    revealed = await _fetch_pair(context, reveal=True)
    return _render_pair(context, pair, field=field, shown=[getattr(person, field) for person in revealed.people])


async def decide(context: PageRequest) -> Response:
    """Record that the two records are or are not the same person, or undo that decision."""
    pair = await _fetch_pair(context)
    decision = form_field(context, "decision")
    if decision not in _available_decisions(pair):
        raise FormError("decision", "Select a decision")
    operation = people.DECIDE_DUPLICATE.at(refer_to(pair.person_id), refer_to(pair.other_person_id))
    fields: dict[str, Any] = {"decision": decision} | _read_other_trust(context) | read_confirmation(context, "same")
    await send_form(context, operation, "decide-why", **fields)
    result = "shared-same" if pair.other_trust and decision == "same" else decision
    return context.done(SUCCESS_MESSAGES[result], "duplicates")


async def _fetch_pair(context: PageRequest, *, reveal: bool = False) -> people.DuplicatePair:
    ids = form_field(context, "one", 60), form_field(context, "other", 60)
    if not all(ids):
        raise PageError(422, "The form does not identify the 2 records.")
    return await fetch(
        context, people.GET_DUPLICATE.at(context.vpd, *map(refer_to, ids)), reveal=reveal, **_read_other_trust(context)
    )


def _read_other_trust(context: PageRequest) -> dict[str, Any]:
    """Return the request field that names the second record's trust, if the form has one."""
    vpd = form_field(context, "other_trust", 60)
    if vpd and not re.fullmatch(r"[0-9]{3,4}", vpd):
        raise PageError(422, "The form does not identify the 2 records.")
    return {"other_trust": vpd} if vpd else {}


def _available_decisions(pair: people.DuplicatePair) -> list[str]:
    """Return the decisions available in the pair's current state."""
    decided = pair.state in ("same", "different")
    return [name for name in CHOICES if name != pair.state and (decided or name != "undo")]


def _render_pair(
    context: PageRequest, pair: people.DuplicatePair, field: str = "", shown: Sequence[str] = ()
) -> Response:
    labels = SHARED_SITE_CHOICES if pair.other_trust else CHOICES
    return context.page(
        "people/duplicate.html",
        pair=pair,
        states=STATES,
        fields=FIELDS,
        choices=[(name, labels[name]) for name in _available_decisions(pair)],
        field=field,
        shown=shown,
    )


_BASE_PATH: Final = "/trusts/{vpd}/duplicates"
PAGES: Final = {
    ("GET", _BASE_PATH): Page(list_pairs, Right.RESOLVE),
    ("POST", _BASE_PATH): Page(next_page, Right.RESOLVE),
    ("POST", f"{_BASE_PATH}/pair"): Page(show, Right.RESOLVE),
    ("POST", f"{_BASE_PATH}/reveal"): Page(reveal, Right.RESOLVE, form_page=show),
    ("POST", f"{_BASE_PATH}/decide"): Page(decide, Right.RESOLVE, form_page=show),
}
