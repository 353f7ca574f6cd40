"""Subject access export pages. Values stay masked until the user gives a reason to view or download them."""

from collections.abc import Callable
from datetime import datetime
from typing import Any, Final

from starlette.responses import JSONResponse, Response

from services.console import person_file
from services.console.web.doing import (
    handles,
)
from services.console.web.sheets import attached, sheet
from services.console.web.site import PageError, Visit
from services.console.web.words import coded
from shared.contracts import common
from shared.contracts.people import SEARCH_PEOPLE
from shared.network.service_client import NotFoundError, ServiceError

LONGEST: Final = 60
COLUMNS: Final = ("service", "part", "row", "name", "value")
PARTS: Final = {
    "people": "Person",
    "competency": "Learning",
    "outbound": "Towards the LMS and ESR",
    "confirmations": "What ESR answered",
    "ingest": "Files",
    "console": "Records that failed",
}
"""Section titles for each service, in words meant for the data subject."""


async def ask(visit: Visit) -> Response:
    """Show the search form."""
    return _page(visit)


async def find(visit: Visit) -> Response:
    """Show the data held about a person, masked. The number is posted, so that it appears in no URL."""
    number = visit.form.get("number", "").strip()[:LONGEST]
    if not number:
        return _page(visit, 422, problem=("number", "Enter a person ID or an employee number"))
    found = [] if visit.form.get("exactly") else await _known_as(visit, number)
    if len(found) > 1:
        return _page(visit, found=found)
    person_id = found[0]["person_id"] if found else number
    file = await _whole(visit, person_id)
    if not file["services"]:
        return _page(visit, 422, problem=("number", "Nothing is held of anybody with this number"))
    await _write_down(visit, "looked up a person", person_id)
    return _page(visit, file=file)


async def reveal(visit: Visit) -> Response:
    """Show or download the full export, after auditing who requested it and why."""
    person_id = visit.form.get("person", "").strip()[:LONGEST]
    why = visit.form.get("why", "").strip()[:1000]
    if not person_id:
        return _page(visit, 422, problem=("number", "Enter a person ID or an employee number"))
    file = await _whole(visit, person_id)
    if not file["services"]:
        return _page(visit, 422, problem=("number", "Nothing is held of anybody with this number"))
    if not why:
        return _page(visit, 422, file=file, problem=("why", "Say why you need it, for example a request's number"))
    form = visit.form.get("as", "page")
    deed = f"downloaded a person's file ({form})" if form in _FORMS else "revealed a person's file"
    await _write_down(visit, deed, person_id, why)
    if form in _FORMS:
        return _FORMS[form](visit, file)
    return _page(visit, file=file, shown=True)


async def _known_as(visit: Visit, number: str) -> list[dict[str, Any]]:
    try:
        found = await visit.site.client.call(SEARCH_PEOPLE.at(visit.vpd), q=number)
    except NotFoundError:
        return []
    except ServiceError:
        raise _away("people") from None
    return [person.to_json() for person in found]


async def _whole(visit: Visit, person_id: str) -> dict[str, Any]:
    async def held(service: str) -> list[dict[str, Any]]:
        try:
            data = await visit.site.client.call(common.GET_PERSONAL_DATA.on(service).at(visit.vpd, person_id))
        except ServiceError:
            raise _away(service) from None
        return [section.to_json() for section in data.sections]

    site = visit.site
    return await person_file.whole(held, site.reader, site.clock, visit.vpd, person_id)


def _away(service: str) -> PageError:
    return PageError(503, f"The service {service} does not answer; the file would have a gap. Try again in a moment.")


async def _write_down(visit: Visit, deed: str, person_id: str, why: str = "") -> None:
    subject = (await handles(visit))(person_id)
    await visit.site.sessions.write_down(visit.vpd, visit.caller.who, deed, subject=subject, why=why)


def _as_json(_: Visit, file: dict[str, Any]) -> Response:
    return JSONResponse(file, headers=attached(person_file.name_of(file, "json", _made(file))))


def _as_csv(_: Visit, file: dict[str, Any]) -> Response:
    rows = [COLUMNS, *person_file.rows_of(file)]
    return sheet(person_file.name_of(file, "csv", _made(file)), rows)


def _as_html(visit: Visit, file: dict[str, Any]) -> Response:
    written = visit.site.templates.get_template("people/download.html").render(trust=visit.trust, file=_told(file))
    headers = attached(person_file.name_of(file, "html", _made(file)))
    return Response(written, media_type="text/html", headers=headers)


_FORMS: Final[dict[str, Callable[[Visit, dict[str, Any]], Response]]] = {
    "json": _as_json,
    "csv": _as_csv,
    "html": _as_html,
}
"""The download formats."""


def _made(file: dict[str, Any]) -> datetime:
    return datetime.fromisoformat(file["made_at"])


def _told(file: dict[str, Any]) -> dict[str, Any]:
    """Return the export with each row as a list of name, value and, for a code, its meaning."""

    def told(service: str, section: dict[str, Any]) -> dict[str, Any]:
        rows = (
            [(name, value, coded(service, name, value)) for name, value in person_file.flat(row)]
            for row in section["rows"]
        )
        return section | {"rows": list(rows)}

    services = [
        {"title": PARTS[service["service"]], "sections": [told(service["service"], one) for one in service["sections"]]}
        for service in file["services"]
    ]
    return file | {"services": services}


def _page(
    visit: Visit,
    status: int = 200,
    *,
    file: dict[str, Any] | None = None,
    found: list[dict[str, Any]] | None = None,
    problem: tuple[str, str] | None = None,
    shown: bool = False,
) -> Response:
    masked = [one | {"title": PARTS[one["service"]]} for one in person_file.counted(file)] if file else []
    return visit.page(
        "people/person.html",
        status,
        trust=visit.trust,
        person_id=file["person_id"] if file else "",
        masked=masked,
        file=_told(file) if file and shown else None,
        not_included=person_file.NOT_INCLUDED,
        found=found or [],
        problem=problem,
    )
