"""The audit log pages: who did what at a trust, when and why."""

import json
from collections.abc import AsyncIterator
from datetime import date
from typing import Any, Final

from starlette.responses import RedirectResponse, Response, StreamingResponse

from services.console import audit_trail
from services.console.audit_trail import AuditCursor, AuditFilter
from services.console.web.context import Page, PageRequest
from services.console.web.downloads import attachment_headers
from services.console.web.form_dates import DATE_FORMAT_MESSAGE, parse_form_date
from services.console.web.page_helpers import load_person_hasher
from shared.common.clock import LONDON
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
)


async def list_entries(context: PageRequest, field_error: tuple[str, str] | None = None) -> Response:
    """List matching audit entries, newest first, paginated. ``field_error`` is a validation error to show."""
    query, problem = _parse_filter(context)
    problem = field_error or problem
    cursor = AuditCursor.parse(context.query_param("before"))
    async with context.site.reader.trust(context.vpd) as connection:
        rows = await audit_trail.list_entries(connection, context.vpd, query, before=cursor, limit=PAGE_SIZE + 1)
    filters = {name: context.query_param(name) for name in ("who", "deed", "about", "source", "since", "until")}
    return context.page(
        "oversight/audit.html",
        422 if problem else 200,
        trust=context.trust,
        rows=[audit_trail.describe_entry(row) for row in rows[:PAGE_SIZE]],
        filters=filters,
        filtered=any(filters.values()),
        before=str(audit_trail.make_cursor(rows[PAGE_SIZE - 1])) if len(rows) > PAGE_SIZE else "",
        paged=cursor is not None,
        problem=problem,
    )


async def find_person(context: PageRequest) -> Response:
    """Redirect to a person's audit entries. The ID is posted, and only its keyed hash appears in the URL."""
    number = context.form.get("person", "").strip()[:60]
    if not number:
        return await list_entries(context, ("person", "Enter a person ID"))
    return RedirectResponse(context.path("audit", about=(await load_person_hasher(context))(number)), 303)


async def download(context: PageRequest) -> Response:
    """Stream all matching entries as CSV. The download is itself audited."""
    query, problem = _parse_filter(context)
    if problem:
        return await list_entries(context)
    await context.site.sessions.record_audit(context.vpd, context.caller.who, "downloaded", subject="audit")

    async def stream_csv() -> AsyncIterator[bytes]:
        yield write_csv([COLUMNS])
        async for rows in audit_trail.iter_pages(context.site.reader, context.vpd, query):
            yield write_csv([_csv_row(row) for row in rows], continues=True)

    name = f"audit-{context.vpd}-{context.site.clock.today()}.csv"
    return StreamingResponse(stream_csv(), media_type="text/csv", headers=attachment_headers(name))


def _parse_filter(context: PageRequest) -> tuple[AuditFilter, tuple[str, str] | None]:
    """Parse the filter from the query string; return it with the first validation error."""
    problem: tuple[str, str] | None = None
    days: dict[str, date | None] = {"since": None, "until": None}
    for name in days:
        if text := context.query_param(name):
            days[name] = day = parse_form_date(text)
            if day is None:
                problem = problem or (name, DATE_FORMAT_MESSAGE)
    source = context.query_param("source")
    query = AuditFilter(
        who=context.query_param("who"),
        deed=context.query_param("deed"),
        about=context.query_param("about"),
        source=_SOURCES.get(source),
    )
    return query.within_days(days["since"], days["until"]), problem


def _csv_row(row: dict[str, Any]) -> list[Any]:
    display = audit_trail.describe_entry(row)
    self_declared = ""
    if row["credential"]:
        self_declared = "yes" if row["self_declared"] else "no"
    return [
        row["at"].astimezone(LONDON).isoformat(timespec="seconds"),
        row["who"],
        row["deed"],
        row["about"],
        row["plan"] or "",
        " ".join(display.columns),
        row["why"],
        json.dumps(row["before"]) if row["before"] else "",
        json.dumps(row["after"]) if row["after"] else "",
        row["credential"],
        self_declared,
        row["display_name"],
        row["outcome"],
    ]


PAGES: Final = {
    ("GET", "/trusts/{vpd}/audit"): Page(list_entries, Right.AUDIT),
    ("POST", "/trusts/{vpd}/audit"): Page(find_person, Right.AUDIT),
    ("GET", "/trusts/{vpd}/audit/download"): Page(download, Right.AUDIT),
}
