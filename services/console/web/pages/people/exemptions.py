"""Pages that list, add and end exemptions, for the trust or for one person."""

from typing import Final

from starlette.responses import Response

from services.console.web.context import FormError, Page, PageError, PageRequest
from services.console.web.form_dates import DATE_FORMAT_MESSAGE, parse_form_date
from services.console.web.page_helpers import (
    MAX_REASON_LENGTH,
    REASON_REQUIRED_MESSAGE,
    call_action,
    fetch,
    form_field,
    load_person_hasher,
    parse_number,
    show_refusal_at,
)
from services.console.web.pages.people.training import fetch_profile
from shared.common.person_numbers import refer_to
from shared.contracts.base import MAX_BIGINT
from shared.contracts.reporting import exemptions as contract
from shared.contracts.rights import Right
from shared.contracts.staff.people import PersonProfile
from shared.network.service_client import RefusedError

SUCCESS_MESSAGES: Final = {
    "add": "The exemption has been added.",
    "end": "The exemption has ended. It still counts for earlier days, unless it was added today.",
}


async def show_all(context: PageRequest) -> Response:
    """List the trust's current and future exemptions."""
    return await _render(context, None)


async def show_person(context: PageRequest) -> Response:
    """List all of a person's exemptions, with the form for another."""
    return await _render(context, await fetch_profile(context))


async def add(context: PageRequest) -> Response:
    """Exempt the person."""
    subject = form_field(context, "subject", MAX_REASON_LENGTH)
    reason = form_field(context, "reason", MAX_REASON_LENGTH)
    starts_on = parse_form_date(form_field(context, "starts_on"))
    ends_on = parse_form_date(form_field(context, "ends_on"))
    if not subject:
        raise FormError("subject", "Choose a subject or level")
    if starts_on is None and form_field(context, "starts_on"):
        raise FormError("starts_on", f"{DATE_FORMAT_MESSAGE}, or leave it blank")
    if ends_on is None:
        raise FormError("ends_on", DATE_FORMAT_MESSAGE)
    if not reason:
        raise FormError("reason", REASON_REQUIRED_MESSAGE)
    person = await fetch_profile(context)
    with show_refusal_at("ends_on"):
        await call_action(
            context,
            contract.ADD_EXEMPTION.at(context.vpd),
            who=context.caller.who,
            person_id=refer_to(person.person_id),
            subject=subject,
            reason=reason,
            starts_on=starts_on,
            ends_on=ends_on,
        )
    return await _redirect(context, person.person_id, "add")


async def end(context: PageRequest) -> Response:
    """End an exemption, and show its person's."""
    operation = contract.END_EXEMPTION.at(context.vpd, parse_number(form_field(context, "number"), MAX_BIGINT))
    try:
        ended = await call_action(context, operation, who=context.caller.who)
    except RefusedError as error:
        raise PageError(409, error.sentence) from None
    return await _redirect(context, ended.person_id, "end")


async def _render(context: PageRequest, person: PersonProfile | None) -> Response:
    operation = contract.LIST_EXEMPTIONS.at(context.vpd)
    try:
        exemptions = await fetch(
            context,
            operation,
            person_id=refer_to(person.person_id) if person else None,
            ended=bool(person),
            reveal=True,
        )
    except RefusedError as error:
        raise PageError(409, error.sentence) from None
    return context.page(
        "people/exemptions.html",
        exemptions=exemptions,
        subjects=await fetch(context, contract.LIST_SUBJECTS.at(context.vpd)) if person else [],
        hash_person=await load_person_hasher(context),
        person=person,
    )


async def _redirect(context: PageRequest, person_id: str, done: str) -> Response:
    hash_person = await load_person_hasher(context)
    return context.done(SUCCESS_MESSAGES[done], "people", hash_person(person_id), "exemptions")


PAGES: Final = {
    ("GET", "/trusts/{vpd}/requirements/exemptions"): Page(show_all, Right.EXEMPT),
    ("POST", "/trusts/{vpd}/requirements/exemptions/end"): Page(end, Right.EXEMPT),
    ("GET", "/trusts/{vpd}/people/{person}/exemptions"): Page(show_person, Right.EXEMPT),
    ("POST", "/trusts/{vpd}/people/{person}/exemptions"): Page(add, Right.EXEMPT, form_page=show_person),
}
