"""The summary: compliance against a target and by month, lowest first."""

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

from starlette.responses import Response

from services.console.web.context import Page, PageRequest
from services.console.web.page_helpers import fetch_optional
from services.console.web.pages.compliance import differences, matrices, months, pack, people
from services.console.web.pages.compliance.exports import report_response
from services.console.web.pages.compliance.plot import build_plot
from services.console.web.pages.compliance.query import (
    GROUPINGS,
    ComplianceQuery,
    describe_filters,
    fetch_compliance,
    get_target,
    join_organisations,
    parse_query,
)
from services.console.web.uploads import MAX_SPREADSHEET_BYTES
from shared.contracts.reporting import board, compliance
from shared.contracts.rights import Right
from shared.formats.spreadsheets import Sheet
from shared.sheets.pack_sheets import name_row

VISIBLE_BARS: Final = 15
"""The number of bars that fit on one printed sheet. The page says so if there are more, and links to all of them."""

CHART_SIZE: Final = (720, 220)

COLUMNS: Final = {
    "percent": "Valid, %", "required": "Required", "valid": "Valid", "due_30": "Expires within 30 days",
    "due_60": "Expires in 31 to 60 days", "due_90": "Expires in 61 to 90 days", "expired": "Expired",
    "never": "Never achieved", "people": "People", "lacking_people": "People who lack training",
    "absent_people": "Absent people counted",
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
    target: float


async def show(context: PageRequest) -> Response:
    """Show compliance by subject, division, organisation or staff group."""
    query, problem = parse_query(context.query_param)
    statistics, history = await asyncio.gather(
        fetch_compliance(context, compliance.GET_STATISTICS, by=query.by, **query.params),
        _fetch_history(context, query),
    )
    target = get_target(context, statistics, query.subject)
    rows = _sort_lowest_first(statistics.rows)
    if query.by in ("subject", "level"):
        bars = [_build_bar(row, query, get_target(context, statistics, row.key)) for row in rows]
    else:
        bars = [_build_bar(row, query, target) for row in rows]
    return context.page(
        "compliance/board.html",
        422 if problem else 200,
        bars=bars,
        shown=len(bars) if context.query_param("show") == "all" else VISIBLE_BARS,
        report=statistics,
        name_row=name_row,
        total=statistics.total,
        target=target,
        below=sum(not bar.row.meets(bar.target) for bar in bars),
        history=history,
        plot=build_plot(history.series, target, *CHART_SIZE) if history else None,
        day=statistics.day,
        asked=query,
        by=GROUPINGS,
        columns=_list_columns(statistics),
        narrowed=describe_filters(query, statistics),
        problem=problem,
    )


async def download(context: PageRequest) -> Response:
    """Download the statistics as a workbook or CSV. They contain no names."""
    query, problem = parse_query(context.query_param)
    if problem:
        return await show(context)
    statistics = await fetch_compliance(context, compliance.GET_STATISTICS, by=query.by, **query.params)
    rows = [*_sort_lowest_first(statistics.rows), statistics.total.model_copy(update={"name": "Total"})]
    columns = _list_columns(statistics)
    cells = [[name_row(row), *(getattr(row, name) for name in columns)] for row in rows]
    table = Sheet(f"Compliance {statistics.day}", [GROUPINGS[query.by], *columns.values()], cells)
    return await report_response(context, query.by, context.query_param("format"), statistics, table)


def _list_columns(statistics: compliance.ComplianceStatistics) -> dict[str, str]:
    return COLUMNS | {"exempt": "Exempt"} if statistics.total.exempt else COLUMNS


def _sort_lowest_first(rows: Sequence[compliance.ComplianceRow]) -> list[compliance.ComplianceRow]:
    return sorted(rows, key=lambda row: (row.percent, row.name.casefold()))


def _build_bar(row: compliance.ComplianceRow, query: ComplianceQuery, target: float) -> Bar:
    counts = (row.compliant, row.due_30 + row.due_60 + row.due_90, row.expired + row.never)
    shares = [round(100 * count / row.required, 2) if row.required else 0.0 for count in counts]
    return Bar(row, shares, query.narrow_to(row), target)


async def _fetch_history(context: PageRequest, query: ComplianceQuery) -> board.ComplianceHistory | None:
    """Return the stored and imported months, or None if unavailable so that the page still renders."""
    filters: dict[str, Any] = query.params | {"within": join_organisations(context.organisations)}
    return await fetch_optional(context, board.GET_HISTORY.at(context.vpd), **filters)


_BASE_PATH: Final = "/trusts/{vpd}/compliance"
PAGES: Final = {
    ("GET", _BASE_PATH): Page(show, Right.REPORTS),
    ("GET", f"{_BASE_PATH}/download"): Page(download, Right.REPORTS),
    ("GET", f"{_BASE_PATH}/pack"): Page(pack.show, Right.REPORTS),
    ("GET", f"{_BASE_PATH}/pack/download"): Page(pack.download, Right.REPORTS),
    ("GET", f"{_BASE_PATH}/months"): Page(months.show_months, Right.SETTINGS),
    ("GET", f"{_BASE_PATH}/month"): Page(months.show_month, Right.SETTINGS),
    ("POST", f"{_BASE_PATH}/month"): Page(months.decide, Right.APPLY, form_page=months.show_month),
    ("GET", f"{_BASE_PATH}/imports"): Page(pack.show_imports, Right.SETTINGS),
    ("GET", f"{_BASE_PATH}/imports/download"): Page(pack.download_import, Right.SETTINGS),
    ("POST", f"{_BASE_PATH}/imports/spreadsheet"): Page(
        pack.upload, Right.DRAFT, form_page=pack.show_imports, max_file_bytes=MAX_SPREADSHEET_BYTES
    ),
    ("GET", f"{_BASE_PATH}/people"): Page(people.list_people, Right.NAMED_LISTS),
    ("GET", f"{_BASE_PATH}/people/download"): Page(people.download, Right.NAMED_LISTS),
    ("GET", f"{_BASE_PATH}/differences"): Page(differences.show, Right.REPORTS),
    ("GET", f"{_BASE_PATH}/differences/download"): Page(differences.download, Right.REPORTS),
    ("GET", f"{_BASE_PATH}/matrix"): Page(matrices.show_groups, Right.REPORTS),
    ("GET", f"{_BASE_PATH}/matrix/download"): Page(matrices.download_groups, Right.REPORTS),
    ("GET", f"{_BASE_PATH}/people-matrix"): Page(matrices.show_people, Right.NAMED_LISTS),
    ("GET", f"{_BASE_PATH}/people-matrix/download"): Page(matrices.download_people, Right.NAMED_LISTS),
}
