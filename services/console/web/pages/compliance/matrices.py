"""The matrices of ward by subject and of person by subject."""

from dataclasses import replace
from datetime import date
from typing import Final
from urllib.parse import urlencode

from starlette.responses import Response

from services.console.web.context import PageRequest
from services.console.web.page_helpers import load_person_hasher
from services.console.web.pages.compliance import exports
from services.console.web.pages.compliance.people import name_view
from services.console.web.pages.compliance.query import (
    GROUPINGS,
    PAGE_SIZE,
    STATUSES,
    ComplianceQuery,
    Paging,
    describe_filters,
    fetch_compliance,
    get_target,
    parse_query,
)
from shared.contracts.choices import MAX_COMPLIANCE_ROWS
from shared.contracts.reporting import compliance
from shared.formats.spreadsheets import Sheet
from shared.sheets.pack_sheets import name_row

GROUP_PAGE_SIZE: Final = 100
ROW_KINDS: Final = {by: GROUPINGS[by] for by in ("organisation", "division", "staff-group")}


async def show_groups(context: PageRequest) -> Response:
    """Show the share of valid training for each ward, division or staff group in each subject."""
    query, problem = _parse_group_query(context)
    report = await fetch_compliance(context, compliance.GET_MATRIX, by=query.by, levels=query.levels, **query.params)
    return context.page(
        "compliance/matrix.html",
        422 if problem else 200,
        report=report,
        paging=Paging(query.page, len(report.rows), GROUP_PAGE_SIZE),
        target=get_target(context, report, query.subject),
        targets={subject.key: get_target(context, report, subject.key) for subject in report.subjects},
        subject_queries={subject.key: urlencode({"subject": subject.key}) for subject in report.subjects},
        asked=query,
        by=ROW_KINDS,
        name_row=name_row,
        narrowed=describe_filters(query, report),
        problem=problem,
    )


async def download_groups(context: PageRequest) -> Response:
    """Download the whole matrix of groups. It contains no names."""
    query, problem = _parse_group_query(context)
    if problem:
        return await show_groups(context)
    report = await fetch_compliance(context, compliance.GET_MATRIX, by=query.by, levels=query.levels, **query.params)
    subjects = (f"{subject.name}, %" for subject in report.subjects)
    headings = [ROW_KINDS[query.by], "People", "Absent people counted", "All subjects, %", *subjects]
    rows = [
        [name_row(row), row.people, row.absent_people, row.percent, *(cell and cell.percent for cell in row.cells)]
        for row in (*report.rows, report.total.model_copy(update={"name": "Total"}))
    ]
    table = Sheet(f"Compliance {report.day}", headings, rows)
    return await exports.report_response(context, f"{query.by}-matrix", context.query_param("format"), report, table)


async def show_people(context: PageRequest) -> Response:
    """Show each person's status in each subject."""
    query, problem = parse_query(context.query_param)
    offset = (query.page - 1) * PAGE_SIZE
    report = await fetch_compliance(
        context,
        compliance.GET_PEOPLE_MATRIX,
        reveal=True,
        offset=offset,
        limit=PAGE_SIZE,
        levels=query.levels,
        **query.params,
    )
    name_view(context, "matrix", query, report.total)
    return context.page(
        "compliance/people_matrix.html",
        422 if problem else 200,
        report=report,
        paging=Paging(query.page, report.total),
        hash_person=await load_person_hasher(context),
        asked=query,
        narrowed=describe_filters(query, report),
        problem=problem,
    )


async def download_people(context: PageRequest) -> Response:
    """Download the whole matrix of people, with names and contact details."""
    query, problem = parse_query(context.query_param)
    if problem:
        return await show_people(context)
    report = await fetch_compliance(
        context,
        compliance.GET_PEOPLE_MATRIX,
        reveal=True,
        limit=MAX_COMPLIANCE_ROWS,
        levels=query.levels,
        **query.params,
    )
    name_view(context, "matrix", query, report.total, is_download=True)
    headings = [*exports.PERSON_HEADINGS, *exports.CONTACT_HEADINGS]
    for subject in report.subjects:
        headings += [subject.name, f"{subject.name}, expires on"]
    rows = []
    for row in report.rows:
        cells: list[object] = [*exports.list_person_cells(row), *exports.list_contact_cells(row)]
        for status in row.cells:
            cells += _list_status_cells(status)
        rows.append(cells)
    table = Sheet(f"People {report.day}", headings, rows)
    return await exports.report_response(context, "person-matrix", context.query_param("format"), report, table)


def _parse_group_query(context: PageRequest) -> tuple[ComplianceQuery, tuple[str, str] | None]:
    query, problem = parse_query(context.query_param)
    if query.by not in ROW_KINDS:
        query = replace(query, by="organisation")
    return query, problem


def _list_status_cells(cell: compliance.RequirementStatus | None) -> tuple[str, date | None]:
    return (STATUSES.get(cell.status, cell.status), cell.expires_on) if cell else ("Not required", None)
