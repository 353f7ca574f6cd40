"""The pages that erase a person: find, preview, confirm, follow and readmit.

Person IDs are posted. Only the page of an erasure that has begun has a URL, with the keyed hash that audits use.
"""

from dataclasses import dataclass
from typing import Any, Final

from starlette.responses import RedirectResponse, Response

from services.console.erasure.requests import ErasureRequests
from services.console.web.context import FormError, Page, PageError, PageRequest
from services.console.web.page_helpers import (
    REASON_REQUIRED_MESSAGE,
    begin_own_action,
    form_field,
    form_reason,
    load_person_hasher,
    require_reason,
    show_refusal_at,
)
from services.console.web.pages.people import search
from services.console.web.person_choice import choose_person, look_up
from shared.audit.scope import note_people
from shared.common.person_numbers import PersonId, refer_to
from shared.contracts.staff import erasure as contract
from shared.contracts.staff import people
from shared.contracts.staff.erasure import ErasureReport
from shared.contracts.staff.lookup import Answer, Choice, OnePerson
from shared.contracts.staff.people import PersonProfile
from shared.errors import DecisionError
from shared.formats.names import split_name
from shared.network.service_client import NotFoundError, ServiceError

MAX_WHO_LENGTH: Final = 100
STORES: Final = {
    "people": "Personal and employment details",
    "competency": "Training records",
    "outbound": "Copies of their LMS account, and of what was sent to the LMS and ESR",
    "confirmations": "ESR's confirmations of their training",
    "ingest": "Notes of which files listed them",
    "console": "Failed records with their edits and notes, and the tables for reports",
}
"""The data that each service erases."""


@dataclass(frozen=True, slots=True)
class Preview:
    """An erasure's report, and whom it concerns. ``person`` is None if no details of theirs are stored."""

    report: ErasureReport
    person: PersonProfile | None
    has_namesake: bool

    @property
    def name(self) -> tuple[str, ...]:
        """The words of the person's name, normalised."""
        return split_name(self.person.name) if self.person else ()


async def show_form(context: PageRequest) -> Response:
    """Show the search form."""
    return _render_search(context)


async def find(context: PageRequest) -> Response:
    """List the people who match, and those whose details are erased or have never been loaded."""
    text = form_field(context, "text", people.MAX_SEARCH_LENGTH)
    if not text:
        raise FormError("text", search.TEXT_REQUIRED_MESSAGE)
    matches = await search.find_people(context, text)
    listed = {match.person_id for match in matches.people}
    unlisted = [
        (person_id, await _open_requests(context).get_progress(context.vpd, person_id))
        for person_id in _list_unlisted(await look_up(context, text))
        if person_id not in listed
    ]
    note_people(person_id for person_id, _ in unlisted)
    hash_person = await load_person_hasher(context)
    return _render_search(
        context, text=text, found=matches.people, total=matches.total, unlisted=unlisted, hash_person=hash_person
    )


def _list_unlisted(answer: Answer) -> list[PersonId]:
    """Return those whom a number means, and whom a search of the trust's people may therefore lack."""
    if isinstance(answer, Choice):
        return [candidate.person_id for candidate in answer.candidates if candidate.kind and not candidate.name]
    return answer.person_ids[:1] if isinstance(answer, OnePerson) else []


async def show_preview(context: PageRequest) -> Response:
    """Show who would be erased, what would go and what would remain."""
    preview = await _load_preview(context)
    if isinstance(preview, Response):
        return preview
    report = preview.report
    if report.erased_on:
        return RedirectResponse(await _build_progress_url(context, report.person_ids[0]), 303)
    return _render_preview(context, preview)


async def erase(context: PageRequest) -> Response:
    """Erase the person who was previewed, if the user has typed their name."""
    context.require(contract.ERASE_PERSON.right)
    preview = await _load_preview(context)
    if isinstance(preview, Response):
        return preview
    report = preview.report
    progress_url = await _build_progress_url(context, report.person_ids[0])
    if report.erased_on:  # the form was sent twice
        return RedirectResponse(progress_url, 303)
    begin_own_action(context, contract.ERASE_PERSON.at(context.vpd))
    # The form is shown again from here, because loading the preview again would audit a preview in place of this.
    try:
        _check_confirmation(context, preview)
        with show_refusal_at("why"):
            await _open_requests(context).erase(context.vpd, _read_request(context, report))
    except FormError as error:
        context.error = error
        return _render_preview(context, preview)
    except ServiceError as error:
        raise _unavailable_error(error) from None
    return RedirectResponse(progress_url, 303)


async def show_progress(context: PageRequest) -> Response:
    """Show which services have erased the person."""
    context.require(contract.GET_PROGRESS.right)
    requests = _open_requests(context)
    key = str(context.request.path_params["person"])
    person_id = await requests.find_erased(context.vpd, key)
    if not person_id and context.is_poll:
        return Response(headers={"HX-Refresh": "true"})  # htmx would ignore an error, and go on showing progress
    if not person_id:
        raise PageError(404, "This person is not erased. They may have been readmitted, or have come back to work.")
    note_people([person_id])
    progress = await requests.get_progress(context.vpd, person_id)
    return context.page(
        "privacy/erasure_progress.html",
        key=key,
        person_id=person_id,
        progress=progress,
        stores=STORES,
        remains=requests.remains,
    )


async def readmit(context: PageRequest) -> Response:
    """Accept records under an erased person's ID again."""
    operation = contract.READMIT_PERSON.at(context.vpd)
    requests = _open_requests(context)
    person_id = await requests.find_erased(context.vpd, str(context.request.path_params["person"]))
    if not person_id or not form_reason(context):
        raise FormError("why", REASON_REQUIRED_MESSAGE)
    try:
        begin_own_action(context, operation)
        note_people([person_id])
        await requests.readmit(context.vpd, person_id)
    except DecisionError as error:
        raise PageError(409, error.sentence) from None
    advice = "Replay their failed record or request a full file to bring their data back."
    return context.done(f"The person has been readmitted. {advice}", "erasure")


def _read_request(context: PageRequest, report: ErasureReport) -> contract.EraseRequest:
    return contract.EraseRequest(
        who=context.caller.who[:MAX_WHO_LENGTH],
        why=require_reason(context),
        person_id=PersonId(report.person_ids[0]),
        force=bool(form_field(context, "force")),
        checksum=form_field(context, "checksum") or "missing",
    )


def _check_confirmation(context: PageRequest, preview: Preview) -> None:
    name, report = preview.name, preview.report
    if name and "".join(split_name(form_field(context, "name", 400))) != "".join(name):
        raise FormError("name", "The name you entered is not this person's. Check that you have the right person")
    numbers = {
        number.casefold() for number in (*report.person_ids, *(preview.person.numbers if preview.person else ()))
    }
    if (preview.has_namesake or not name) and form_field(context, "number").casefold() not in numbers:
        raise FormError("number", "The number you entered is not this person's. Check that you have the right person")
    if report.waits and not form_field(context, "force"):
        raise FormError("force", "Select the box to erase without waiting, or come back later")


async def _load_preview(context: PageRequest) -> Preview | Response:
    """Return the preview for the form's person, and audit it. If it is not clear who that is, return a choice."""
    operation = contract.PREVIEW_ERASURE.at(context.vpd)
    begin_own_action(context, operation, why="")
    not_found = PageError(404, "No data is stored about this person. Go back and search by name.")

    async def refuse(_: str) -> Response:
        raise not_found

    chosen = await choose_person(context, "person", refuse)
    if isinstance(chosen, Response):
        return chosen
    person_id = chosen.person_id
    try:
        _, report = await _open_requests(context).preview(context.vpd, person_id)
        person = await _fetch_profile(context, report.person_ids[0])
        has_namesake = person is not None and await _has_namesake(context, person)
    except DecisionError:
        raise not_found from None
    except ServiceError as error:
        raise _unavailable_error(error) from None
    note_people(report.person_ids)
    return Preview(report, person, has_namesake)


async def _fetch_profile(context: PageRequest, person_id: str) -> PersonProfile | None:
    try:
        return await context.site.client.call(people.GET_PROFILE.at(context.vpd, refer_to(person_id)))
    except NotFoundError:
        return None


async def _has_namesake(context: PageRequest, person: PersonProfile) -> bool:
    name = split_name(person.name)
    if not name:
        return False
    return isinstance(await look_up(context, person.name, service="people"), Choice)


def _open_requests(context: PageRequest) -> ErasureRequests:
    return ErasureRequests(context.site.work, context.site.client, is_embedded=context.site.is_embedded)


async def _build_progress_url(context: PageRequest, person_id: str) -> str:
    return context.path("erasure", (await load_person_hasher(context))(person_id))


def _unavailable_error(error: ServiceError) -> PageError:
    return PageError(503, f"The {error.service} service did not respond, so nothing was erased. Try again in a moment.")


def _render_search(context: PageRequest, **variables: object) -> Response:
    values: dict[str, Any] = {"text": "", "found": [], "total": 0, "unlisted": []} | variables
    return context.page("privacy/erasure_search.html", **values)


def _render_preview(context: PageRequest, preview: Preview) -> Response:
    return context.page(
        "privacy/erasure_preview.html",
        report=preview.report,
        person=preview.person,
        has_name=bool(preview.name),
        has_namesake=preview.has_namesake,
        stores=STORES,
    )


_BASE_PATH: Final = "/trusts/{vpd}/erasure"
_RIGHT: Final = contract.ERASE_PERSON.right
PAGES: Final = {
    ("GET", _BASE_PATH): Page(show_form, _RIGHT),
    ("POST", _BASE_PATH): Page(find, _RIGHT, is_search=True, form_page=show_form),
    ("POST", f"{_BASE_PATH}/preview"): Page(show_preview, _RIGHT),
    ("POST", f"{_BASE_PATH}/confirm"): Page(erase, _RIGHT),
    ("GET", f"{_BASE_PATH}/{{person}}"): Page(show_progress, _RIGHT),
    ("POST", f"{_BASE_PATH}/{{person}}/readmit"): Page(readmit, contract.READMIT_PERSON.right, form_page=show_progress),
}
