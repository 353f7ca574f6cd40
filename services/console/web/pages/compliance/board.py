"""The board report: compliance against a target and by month, lowest first."""

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from starlette.responses import Response

from services.console.web.context import Page, PageRequest
from services.console.web.downloads import DownloadFormat, table_response
from services.console.web.page_helpers import (
    fetch_optional,
)
from services.console.web.pages.compliance import people
from services.console.web.pages.compliance.plot import build_plot, quarterly_change
from services.console.web.pages.compliance.query import (
    FILTER_PARAMS,
    GROUPINGS,
    UNASSIGNED,
    ComplianceQuery,
    describe_filters,
    fetch_compliance,
    parse_query,
)
from shared.contracts import compliance
from shared.formats.spreadsheets import Sheet

VISIBLE_BARS: Final = 15
"""The number of bars shown initially and in print; the rest are collapsed."""

COLUMNS: Final = {
    "percent": "Valid, %", "required": "Required", "valid": "Valid", "due_30": "Expires within 30 days",
    "due_60": "Expires in 31 to 60 days", "due_90": "Expires in 61 to 90 days", "expired": "Expired",
    "never": "Never achieved", "people": "People", "lacking_people": "People who lack training",
}  # fmt: skip
"""Column headings for tables and downloads."""


@dataclass(frozen=True, slots=True)
class Bar:
    """A row of the statistics, drawn as a bar."""

    row: compliance.ComplianceRow
    shares: Sequence[float]
    """The percentages that are valid, due to expire, and lacking."""
    filters: Mapping[str, str]
    """The filters that list the row's people."""


async def show(context: PageRequest) -> Response:
    """Show compliance by subject, organisation or staff group."""
    query, problem = parse_query(context.query_param)
    statistics, months, names = await asyncio.gather(
        fetch_compliance(context, compliance.GET_STATISTICS, by=query.by, **query.params),
        _fetch_trend(context, query),
        _fetch_filter_names(context, query),
    )
    target = context.trust.compliance.target_percent
    rows = _sort_lowest_first(statistics.rows)
    return context.page(
        "compliance/board.html",
        422 if problem else 200,
        trust=context.trust,
        bars=[_build_bar(row, query) for row in rows],
        shown=VISIBLE_BARS,
        total=statistics.total,
        target=target,
        below=sum(row.percent < target for row in rows),
        plot=build_plot(months, target),
        months=months,
        change=quarterly_change(months),
        day=statistics.day,
        asked=query,
        by=GROUPINGS,
        columns=COLUMNS,
        narrowed=describe_filters(query, names),
        problem=problem,
    )


async def download(context: PageRequest) -> Response:
    """Download the statistics as a workbook or CSV. They contain no names."""
    query, problem = parse_query(context.query_param)
    if problem:
        return await show(context)
    statistics = await fetch_compliance(context, compliance.GET_STATISTICS, by=query.by, **query.params)
    rows = [*_sort_lowest_first(statistics.rows), statistics.total.model_copy(update={"name": "Total"})]
    cells = [[row.name or "None", *(getattr(row, name) for name in COLUMNS)] for row in rows]
    file_format: DownloadFormat = "xlsx" if context.query_param("format") == "xlsx" else "csv"
    table = Sheet(f"Compliance {statistics.day}", [GROUPINGS[query.by], *COLUMNS.values()], cells)
    return table_response(f"compliance-{context.vpd}-{query.by}-{statistics.day}", file_format, table)


def _sort_lowest_first(rows: Sequence[compliance.ComplianceRow]) -> list[compliance.ComplianceRow]:
    return sorted(rows, key=lambda row: (row.percent, row.name.casefold()))


def _build_bar(row: compliance.ComplianceRow, query: ComplianceQuery) -> Bar:
    counts = (row.compliant, row.due_30 + row.due_60 + row.due_90, row.expired + row.never)
    shares = [round(100 * count / row.required, 2) if row.required else 0.0 for count in counts]
    return Bar(row, shares, query.kept | {FILTER_PARAMS[query.by]: row.key or UNASSIGNED})


async def _fetch_trend(context: PageRequest, query: ComplianceQuery) -> list[compliance.ComplianceMonth]:
    """Return the monthly trend, or an empty list if unavailable so that the page still renders."""
    filters: dict[str, Any] = query.params
    response = await fetch_optional(context, compliance.GET_TREND.at(context.vpd), **filters)
    return response.months if response else []


async def _fetch_filter_names(context: PageRequest, query: ComplianceQuery) -> dict[str, str]:
    """Return the name of the organisation that the statistics are filtered by."""
    if not query.params.get("organisation"):
        return {}
    response = await fetch_compliance(context, compliance.GET_STATISTICS, by="organisation", **query.params)
    return {"organisation": next((row.name for row in response.rows), "")}


_BASE_PATH: Final = "/trusts/{vpd}/compliance"
PAGES: Final[dict[tuple[str, str], Page]] = {
    ("GET", _BASE_PATH): show,
    ("GET", f"{_BASE_PATH}/download"): download,
    ("GET", f"{_BASE_PATH}/people"): people.list_people,
    ("POST", f"{_BASE_PATH}/people"): people.reveal_names,
}
