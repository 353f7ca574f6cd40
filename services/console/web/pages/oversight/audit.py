"""The audit log pages: who did what at a trust, when and why."""

import json
from collections.abc import AsyncIterator
from datetime import date
from typing import Any, Final

from starlette.responses import RedirectResponse, Response, StreamingResponse

from services.console import audit_trail
from services.console.audit_trail import AuditCursor, AuditFilter
from services.console.search_hashes import hash_person
from services.console.web.context import FormError, Page, PageError, PageRequest
from services.console.web.downloads import attachment_headers
from services.console.web.form_dates import DATE_FORMAT_MESSAGE, parse_form_date
from services.console.web.page_helpers import load_person_hasher
from services.console.web.person_choice import choose_person, find_linked_person
from shared.audit.hashes import get_staff_key
from shared.audit.scope import declare_view, get_scope
from shared.contracts.administration.console import AuditTrailEntry
from shared.contracts.rights import Right
from shared.formats.spreadsheets import write_csv

PAGE_SIZE: Final = 50
_SOURCES: Final[dict[str, audit_trail.Source]] = {"letters": "letters", "pages": "pages"}
COLUMNS: Final = (
    "at",
    "who",
    "deed",
    "about",
    "plan",
    "columns",
    "why",
    "before",
    "after",
    "credential",
    "self_declared",
    "display_name",
    "outcome",
    "people",
)


async def list_entries(context: PageRequest) -> Response:
    """List matching audit entries, newest first, paginated."""
    query = await _parse_filter(context)
    cursor = AuditCursor.parse(context.query_param("before"))
    async with context.site.reader.trust(context.vpd) as connection:
        page = await audit_trail.list_entries(connection, context.vpd, query, before=cursor, limit=PAGE_SIZE)
    filters = {
        name: context.query_param(name) for name in ("who", "deed", "about", "person", "source", "since", "until")
    }
    return context.page(
        "oversight/audit.html",
        rows=page.entries,
        filters=filters,
        filtered=any(filters.values()),
        before=page.next,
        paged=cursor is not None,
    )


async def find_person(context: PageRequest) -> Response:
    """Redirect to a person's audit entries. Their name or number is posted, and only a keyed hash is in the URL."""
    person = await choose_person(context, "person")
    if isinstance(person, Response):
        return person
    return RedirectResponse(context.path("audit", person=(await load_person_hasher(context))(person.person_id)), 303)


async def download(context: PageRequest) -> Response:
    """Stream all matching entries as CSV. The download is itself audited."""
    query = await _parse_filter(context)
    if context.error:
        return await list_entries(context)
    declare_view("downloaded", "audit")

    async def stream_csv() -> AsyncIterator[bytes]:
        yield write_csv([COLUMNS])
        async for page in audit_trail.iter_pages(context.site.reader, context.vpd, query):
            yield write_csv([_csv_row(row) for row in page.entries], continues=True)

    name = f"audit-{context.vpd}-{context.site.clock.today()}.csv"
    return StreamingResponse(stream_csv(), media_type="text/csv", headers=attachment_headers(name))


async def _parse_filter(context: PageRequest) -> AuditFilter:
    """Parse the filter from the query string. The first invalid date becomes the page's error."""
    days: dict[str, date | None] = {"since": None, "until": None}
    for name in days:
        if text := context.query_param(name):
            days[name] = day = parse_form_date(text)
            if day is None:
                context.error = context.error or FormError(name, DATE_FORMAT_MESSAGE)
    source = context.query_param("source")
    query = AuditFilter(
        who=context.query_param("who"),
        action=context.query_param("deed"),
        about=context.query_param("about"),
        source=_SOURCES.get(source),
        hashes=await _list_hashes(context, context.query_param("person")),
    )
    return query.within_days(days["since"], days["until"])


async def _list_hashes(context: PageRequest, person_hash: str) -> list[str]:
    """Return the hashes of all a person's numbers. Someone who was erased has only the one."""
    if not person_hash:
        return []
    if not audit_trail.PERSON_HASH.fullmatch(person_hash):
        raise PageError(404, "This address names nobody. Use Find by person.")
    person = await find_linked_person(context, person_hash)
    get_scope().responses.clear()  # the trail holds none of their data
    if person is None:
        return [person_hash]
    async with context.site.reader.trust(context.vpd) as connection:
        return hash_person(await get_staff_key(connection, context.vpd), context.vpd, person)


def _csv_row(entry: AuditTrailEntry) -> list[Any]:
    self_declared = ""
    if entry.credential:
        self_declared = "yes" if entry.self_declared else "no"
    before = {change.name: change.before for change in entry.changed if change.before is not None}
    after = {change.name: change.after for change in entry.changed if change.after is not None}
    return [
        entry.at.isoformat(timespec="seconds"),
        entry.who,
        entry.action,
        entry.about,
        entry.plan or "",
        " ".join(entry.columns),
        entry.why,
        json.dumps(before) if before else "",
        json.dumps(after) if after else "",
        entry.credential,
        self_declared,
        entry.display_name,
        entry.outcome,
        entry.people,
    ]


PAGES: Final = {
    ("GET", "/trusts/{vpd}/audit"): Page(list_entries, Right.AUDIT),
    ("POST", "/trusts/{vpd}/audit"): Page(find_person, Right.AUDIT, form_page=list_entries),
    ("GET", "/trusts/{vpd}/audit/download"): Page(download, Right.AUDIT),
}
