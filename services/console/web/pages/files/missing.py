"""Lists the people whom a held full file leaves out, so that HR can say whether they have left."""

from typing import Final

from starlette.responses import Response

from services.console.web.context import PageError, PageRequest
from services.console.web.downloads import table_response
from services.console.web.page_helpers import fetch, fetch_people, parse_number
from shared.contracts.feeds import ingest
from shared.formats.spreadsheets import Sheet
from shared.network.service_client import RefusedError

PAGE_SIZE: Final = 100
HEADINGS: Final = ("Name", "Employee number", "Ward", "Person ID", "Last seen in")


async def show(context: PageRequest) -> Response:
    """Show a page of the people."""
    missing = await _fetch_missing(context)
    start = parse_number(context.query_param("start"))
    end = start + PAGE_SIZE
    return context.page(
        "files/missing.html",
        name=context.request.path_params["name"],
        total=len(missing),
        headings=HEADINGS,
        rows=await _build_rows(context, missing[start:end]),
        start=start,
        next_start=str(end) if end < len(missing) else "",
    )


async def download(context: PageRequest) -> Response:
    """Return all the people as CSV."""
    rows = await _build_rows(context, await _fetch_missing(context))
    return table_response(f"missing-people-{context.vpd}", "csv", Sheet("Missing people", HEADINGS, rows))


async def _fetch_missing(context: PageRequest) -> list[ingest.MissingPerson]:
    operation = ingest.LIST_MISSING_PEOPLE.at(context.vpd, context.request.path_params["name"])
    try:
        return await fetch(context, operation, sha256=context.query_param("sha256"))
    except RefusedError:
        raise PageError(404, "This file was not found at this trust.") from None


async def _build_rows(context: PageRequest, missing: list[ingest.MissingPerson]) -> list[tuple[str, ...]]:
    labels = await fetch_people(context, [person.person_id for person in missing])
    rows: list[tuple[str, ...]] = []
    for person in missing:
        label = labels[person.person_id]
        rows.append((label.name, label.employee_number, label.ward, person.person_id, person.last_file))
    return rows
