"""Subject access export pages. Values stay masked until the user gives a reason to view or download them."""

from collections.abc import Callable
from datetime import datetime
from typing import Any, Final

from starlette.responses import JSONResponse, Response

from services.console import subject_access
from services.console.web.context import Page, PageError, PageRequest
from services.console.web.downloads import attachment_headers, csv_response
from services.console.web.formatting import explain_code_field
from services.console.web.page_helpers import (
    load_person_hasher,
)
from services.console.web.pages.privacy.export_summary import summarise_for_person
from shared.contracts.rights import Right
from shared.contracts.staff.people import SEARCH_PEOPLE
from shared.network.service_client import NotFoundError, ServiceError

MAX_ID_LENGTH: Final = 60
COLUMNS: Final = ("service", "part", "row", "name", "value")
SERVICE_TITLES: Final = {
    "people": "Person",
    "competency": "Learning",
    "outbound": "Data for the LMS and ESR",
    "confirmations": "ESR confirmations",
    "ingest": "Files",
    "console": "Failed records",
}
"""Section titles for each service, in words meant for the data subject."""


async def show_form(context: PageRequest) -> Response:
    """Show the search form."""
    return _render(context)


async def find(context: PageRequest) -> Response:
    """Show the data held about a person, masked. The number is posted, so that it appears in no URL."""
    number = context.form.get("number", "").strip()[:MAX_ID_LENGTH]
    if not number:
        return _render(context, 422, problem=("number", "Enter a person ID or employee number"))
    people = [] if context.form.get("exactly") else await _search_people(context, number)
    if len(people) > 1:
        return _render(context, people=people)
    person_id = people[0]["person_id"] if people else number
    export = await _build_export(context, person_id)
    if not export["services"]:
        return _render(context, 422, problem=("number", "No data was found for this number"))
    await _record_audit(context, "looked up a person", person_id)
    return _render(context, export=export)


async def reveal(context: PageRequest) -> Response:
    """Show or download the full export, after auditing who requested it and why."""
    person_id = context.form.get("person", "").strip()[:MAX_ID_LENGTH]
    why = context.form.get("why", "").strip()[:1000]
    if not person_id:
        return _render(context, 422, problem=("number", "Enter a person ID or employee number"))
    export = await _build_export(context, person_id)
    if not export["services"]:
        return _render(context, 422, problem=("number", "No data was found for this number"))
    if not why:
        return _render(
            context, 422, export=export, problem=("why", "Enter why you need this data, for example a request number")
        )
    form = context.form.get("as", "page")
    action = f"downloaded a person's file ({form})" if form in _DOWNLOAD_FORMATS else "revealed a person's file"
    await _record_audit(context, action, person_id, why)
    if form in _DOWNLOAD_FORMATS:
        return _DOWNLOAD_FORMATS[form](context, export)
    return _render(context, export=export, shown=True)


async def _search_people(context: PageRequest, number: str) -> list[dict[str, Any]]:
    try:
        people = await context.site.client.call(SEARCH_PEOPLE.at(context.vpd), q=number)
    except NotFoundError:
        return []
    except ServiceError:
        raise _unavailable_error("people") from None
    return [person.to_json() for person in people]


async def _build_export(context: PageRequest, person_id: str) -> dict[str, Any]:
    site = context.site
    try:
        export = await subject_access.build_export(site.client, site.reader, site.clock, context.vpd, person_id)
    except subject_access.IncompleteExportError as error:
        raise _unavailable_error(error.service) from None
    return export.to_json()


def _unavailable_error(service: str) -> PageError:
    return PageError(
        503, f"The {service} service did not respond, so the export would be incomplete. Try again in a moment."
    )


async def _record_audit(context: PageRequest, action: str, person_id: str, why: str = "") -> None:
    subject = (await load_person_hasher(context))(person_id)
    await context.site.sessions.record_audit(context.vpd, context.caller.who, action, subject=subject, why=why)


def _as_json(_: PageRequest, export: dict[str, Any]) -> Response:
    return JSONResponse(
        export, headers=attachment_headers(subject_access.make_file_name(export, "json", _created_at(export)))
    )


def _as_csv(_: PageRequest, export: dict[str, Any]) -> Response:
    rows = [COLUMNS, *subject_access.iter_values(export)]
    return csv_response(subject_access.make_file_name(export, "csv", _created_at(export)), rows)


def _as_html(context: PageRequest, export: dict[str, Any]) -> Response:
    html = context.site.templates.get_template("privacy/download.html").render(
        trust=context.trust, file=_display_export(export)
    )
    headers = attachment_headers(subject_access.make_file_name(export, "html", _created_at(export)))
    return Response(html, media_type="text/html", headers=headers)


_DOWNLOAD_FORMATS: Final[dict[str, Callable[[PageRequest, dict[str, Any]], Response]]] = {
    "json": _as_json,
    "csv": _as_csv,
    "html": _as_html,
}
"""The download formats."""


def _created_at(export: dict[str, Any]) -> datetime:
    return datetime.fromisoformat(export["made_at"])


def _display_export(export: dict[str, Any]) -> dict[str, Any]:
    """Return the export with its summary, and each row as a list of name, value and, for a code, its meaning."""
    services = []
    for part in export["services"]:
        service = part["service"]
        sections = [_display_section(service, section) for section in part["sections"]]
        services.append({"title": SERVICE_TITLES[service], "sections": sections})
    return export | {"services": services, "summary": summarise_for_person(export)}


def _display_section(service: str, section: dict[str, Any]) -> dict[str, Any]:
    rows = []
    for row in section["rows"]:
        fields = subject_access.flatten(row)
        rows.append([(name, value, explain_code_field(service, name, value)) for name, value in fields])
    return section | {"rows": rows}


def _render(
    context: PageRequest,
    status: int = 200,
    *,
    export: dict[str, Any] | None = None,
    people: list[dict[str, Any]] | None = None,
    problem: tuple[str, str] | None = None,
    shown: bool = False,
) -> Response:
    person_id = ""
    masked = []
    if export:
        person_id = export["person_id"]
        entries = subject_access.summarise_export(export)
        masked = [entry | {"title": SERVICE_TITLES[entry["service"]]} for entry in entries]
    return context.page(
        "privacy/subject_access.html",
        status,
        trust=context.trust,
        person_id=person_id,
        masked=masked,
        file=_display_export(export) if export and shown else None,
        not_included=subject_access.NOT_INCLUDED,
        people=people or [],
        problem=problem,
    )


PAGES: Final = {
    ("GET", "/trusts/{vpd}/person"): Page(show_form, Right.PERSON),
    ("POST", "/trusts/{vpd}/person"): Page(find, Right.PERSON),
    ("POST", "/trusts/{vpd}/person/file"): Page(reveal, Right.PERSON),
}
