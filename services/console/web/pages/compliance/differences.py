"""The steps from the LMS's own figure to the bridge's, and the people behind each."""

import asyncio
from dataclasses import replace

from starlette.responses import Response

from services.console.web.context import PageRequest
from services.console.web.downloads import table_response
from services.console.web.page_helpers import load_person_hasher
from services.console.web.pages.compliance.people import name_view
from services.console.web.pages.compliance.query import (
    PAGE_SIZE,
    ComplianceQuery,
    Paging,
    describe_filters,
    fetch_compliance,
    parse_query,
)
from shared.contracts.choices import MAX_COMPLIANCE_ROWS
from shared.contracts.reporting.lms_comparison import CAUSES, COMPARE_WITH_LMS, LmsComparison, build_sheets
from shared.contracts.rights import Right


async def show(context: PageRequest) -> Response:
    """Show the steps, and the people behind a chosen one."""
    query = _read_query(context)
    cause = (
        context.query_param("cause")
        if context.query_param("cause") in CAUSES and context.may(Right.NAMED_LISTS)
        else None
    )
    named = bool(cause)
    offset = (query.page - 1) * PAGE_SIZE
    report = await _fetch(context, query, reveal=named, cause=cause, offset=offset, limit=PAGE_SIZE if cause else 0)
    if named:
        name_view(context, f"differences: {cause}", query, report.total)
    return context.page(
        "compliance/differences.html",
        report=report,
        asked=query,
        narrowed=describe_filters(query, report),
        chosen=next((step for step in report.steps if step.cause == cause), None),
        paging=Paging(query.page, report.total),
        hash_person=await load_person_hasher(context) if named else None,
    )


async def download(context: PageRequest) -> Response:
    """Download the steps, with the people if the user may list them by name."""
    query = _read_query(context)
    named = context.may(Right.NAMED_LISTS)
    report = await _fetch(context, query, reveal=named, limit=MAX_COMPLIANCE_ROWS if named else 0)
    if named:
        name_view(context, "differences", query, report.total, is_download=True)
    is_csv = context.query_param("format") != "xlsx"
    sheets = await asyncio.to_thread(build_sheets, report, has_people=named, is_csv=is_csv)
    name = f"compliance-{context.vpd}-differences-{report.day}"
    return await asyncio.to_thread(table_response, name, "csv" if is_csv else "xlsx", *sheets)


def _read_query(context: PageRequest) -> ComplianceQuery:
    """Return the filters for today and all subjects, whatever the page before was showing."""
    query, _ = parse_query(context.query_param)
    return replace(query, day="", subject="")


async def _fetch(context: PageRequest, query: ComplianceQuery, *, reveal: bool, **rows: object) -> LmsComparison:
    right = Right.NAMED_LISTS if reveal else None
    return await fetch_compliance(context, COMPARE_WITH_LMS, right, reveal=reveal, **rows, **query.params)
