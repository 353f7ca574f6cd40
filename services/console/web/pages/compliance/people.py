"""Lists the people behind the statistics: anonymously, or by name for authorised users who give a reason."""

from datetime import date
from typing import Final

from starlette.responses import Response

from services.console.web.context import PageRequest
from services.console.web.downloads import DownloadFormat, table_response
from services.console.web.pages.compliance.query import (
    CHOICES,
    MAX_LISTED_ROWS,
    PAGE_SIZE,
    STATUSES,
    ComplianceQuery,
    describe_filters,
    fetch_compliance,
    parse_query,
)
from shared.contracts import compliance
from shared.formats.spreadsheets import Sheet

MAX_DOWNLOAD_ROWS: Final = 1_000_000
COLUMNS: Final = {
    "name": "Name", "employee_number": "Employee number", "person_id": "Person ID", "organisation": "Organisation",
    "staff_group": "Staff group", "position": "Position", "requirement": "Training", "status": "Status",
    "expires_on": "Expires on",
}  # fmt: skip
"""Column headings of the download."""


async def list_people(context: PageRequest) -> Response:
    """List the people behind a statistic, without identifying them."""
    query, problem = parse_query(context.query_param)
    return await _render(context, query, problem)


async def reveal_names(context: PageRequest) -> Response:
    """Show or download the list with names, after auditing who requested it and why."""
    query, problem = parse_query(lambda name: context.form.get(name, "").strip()[:300])
    why = context.form.get("why", "").strip()[:1000]
    if not why:
        problem = problem or ("why", "Enter why you need to see the names")
    if problem:
        return await _render(context, query, problem)
    requested_format = context.form.get("as", "")
    file_format: DownloadFormat | None = (
        "xlsx" if requested_format == "xlsx" else "csv" if requested_format == "csv" else None
    )
    subject = ", ".join((query.status, *(value for value in query.kept.values() if value)))
    action = "downloaded names of compliance" if file_format else "revealed names of compliance"
    await context.site.sessions.record_audit(context.vpd, context.caller.who, action, subject=subject, why=why)
    if file_format is None:
        return await _render(context, query, None, named=True)
    response = await fetch_compliance(
        context, compliance.LIST_PEOPLE, status=query.status, reveal=True, limit=MAX_DOWNLOAD_ROWS, **query.params
    )
    rows = [[_cell(name, getattr(row, name)) for name in COLUMNS] for row in response.rows]
    table = Sheet(f"{CHOICES[query.status][:18]} {response.day}", list(COLUMNS.values()), rows)
    return table_response(f"compliance-{context.vpd}-{query.status}-{response.day}", file_format, table)


def _cell(name: str, value: str | date | None) -> str | date | None:
    return STATUSES.get(str(value), value) if name == "status" else value


async def _render(
    context: PageRequest, query: ComplianceQuery, problem: tuple[str, str] | None, *, named: bool = False
) -> Response:
    limit = min(query.page * PAGE_SIZE, MAX_LISTED_ROWS)
    response = await fetch_compliance(
        context, compliance.LIST_PEOPLE, status=query.status, reveal=named, limit=limit, **query.params
    )
    first = (query.page - 1) * PAGE_SIZE
    filter_names = {"organisation": next((row.organisation for row in response.rows), "")}
    return context.page(
        "compliance/people.html",
        422 if problem else 200,
        trust=context.trust,
        rows=response.rows[first : first + PAGE_SIZE],
        total=response.total,
        pages=max(1, -(-min(response.total, MAX_LISTED_ROWS) // PAGE_SIZE)),
        day=response.day,
        asked=query,
        choices=CHOICES,
        narrowed=describe_filters(query, filter_names),
        statuses=STATUSES,
        named=named,
        most=MAX_LISTED_ROWS,
        problem=problem,
    )
