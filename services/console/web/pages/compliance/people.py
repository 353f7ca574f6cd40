"""Lists the people behind the statistics, by name."""

from typing import Final

from starlette.responses import Response

from services.console.web.context import PageRequest
from services.console.web.page_helpers import form_reason, load_person_hasher
from services.console.web.pages.compliance import exports
from services.console.web.pages.compliance.query import (
    CHOICES,
    PAGE_SIZE,
    STATUSES,
    ComplianceQuery,
    Paging,
    describe_filters,
    fetch_compliance,
    parse_query,
)
from shared.audit.scope import declare_view
from shared.contracts.choices import MAX_COMPLIANCE_ROWS
from shared.contracts.reporting import compliance
from shared.formats.spreadsheets import Sheet

HEADINGS: Final = (*exports.PERSON_HEADINGS, "Training", "Status", "Expires on", *exports.CONTACT_HEADINGS)


async def list_people(context: PageRequest) -> Response:
    """List the people behind a statistic."""
    return await _render(context, *parse_query(context.query_param))


async def download(context: PageRequest) -> Response:
    """Download the whole list with names and contact details."""
    query, problem = parse_query(context.query_param)
    if problem:
        return await _render(context, query, problem)
    return await _download(context, query, context.query_param("format"))


def name_view(
    context: PageRequest, what: str, query: ComplianceQuery, matches: int, *, is_download: bool = False
) -> None:
    """Give the audit entry the list's filters. Those that match nobody could be any text, and show nothing."""
    if matches:
        action = f"{'downloaded' if is_download else 'revealed'} names in a compliance list"
        declare_view(action, ", ".join(filter(None, (what, query.audit_subject))), why=form_reason(context))


async def _download(context: PageRequest, query: ComplianceQuery, requested_format: str) -> Response:
    report = await fetch_compliance(
        context, compliance.LIST_PEOPLE, status=query.status, reveal=True, limit=MAX_COMPLIANCE_ROWS, **query.params
    )
    name_view(context, query.status, query, report.total, is_download=True)
    rows = [
        [
            *exports.list_person_cells(row),
            row.requirement,
            STATUSES.get(row.status, row.status),
            row.expires_on,
            *exports.list_contact_cells(row),
        ]
        for row in report.rows
    ]
    headings = list(HEADINGS)
    if report.requirements.uses_lms:
        headings.append("Due in the LMS")
        for cells, row in zip(rows, report.rows, strict=True):
            cells.append(row.due_on)
    table = Sheet(f"{CHOICES[query.status][:18]} {report.day}", headings, rows)
    return await exports.report_response(context, query.status, requested_format, report, table)


async def _render(context: PageRequest, query: ComplianceQuery, problem: tuple[str, str] | None) -> Response:
    report = await fetch_compliance(
        context,
        compliance.LIST_PEOPLE,
        status=query.status,
        reveal=True,
        offset=(query.page - 1) * PAGE_SIZE,
        limit=PAGE_SIZE,
        **query.params,
    )
    name_view(context, query.status, query, report.total)
    return context.page(
        "compliance/people.html",
        422 if problem else 200,
        report=report,
        paging=Paging(query.page, report.total),
        asked=query,
        choices=CHOICES,
        narrowed=describe_filters(query, report),
        statuses=STATUSES,
        hash_person=await load_person_hasher(context),
        problem=problem,
    )
