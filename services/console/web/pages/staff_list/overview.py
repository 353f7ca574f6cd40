"""The page that shows the newest staff list, and whom it does not match."""

from typing import Final

from starlette.responses import Response

from services.console.web.context import Page, PageRequest
from services.console.web.downloads import table_response
from services.console.web.page_helpers import fetch, fetch_optional
from services.console.web.pages.files.arrivals import FileView
from services.console.web.pages.staff_list import columns
from shared.contracts.choices import MAX_ROWS
from shared.contracts.feeds import staff_list
from shared.contracts.rights import Right
from shared.contracts.staff import posts
from shared.esr.reports.columns import STAFF_LIST
from shared.sheets.post_coverage_sheet import list_sections

SHOWN_ROWS: Final = 20


async def show(context: PageRequest) -> Response:
    """Show the newest list's outcome, the saved columns, and what could not be matched."""
    status = await fetch(context, staff_list.GET_STATUS.at(context.vpd))
    coverage = None
    if status.is_set_up and context.may(posts.GET_POST_COVERAGE.right):
        coverage = await fetch_optional(context, posts.GET_POST_COVERAGE.at(context.vpd), limit=SHOWN_ROWS)
    return context.page(
        "staff_list/overview.html",
        current=status,
        view=FileView(status.newest) if status.newest else None,
        facts=STAFF_LIST.facts_by_name,
        sections=list_sections(coverage) if coverage else [],
        max_rows=MAX_ROWS,
        words=staff_list,
    )


async def download(context: PageRequest) -> Response:
    """Download what could not be matched. It has numbers, but no names."""
    coverage = await fetch(context, posts.GET_POST_COVERAGE.at(context.vpd), limit=MAX_ROWS)
    tables = [section.table for section in list_sections(coverage)]
    return table_response(f"staff-list-{context.vpd}-unmatched", "xlsx", *tables)


_BASE_PATH: Final = "/trusts/{vpd}/staff-list"
PAGES: Final = {
    ("GET", _BASE_PATH): Page(show, Right.SEE),
    ("GET", f"{_BASE_PATH}/download"): Page(download, Right.PERSON),
    ("GET", f"{_BASE_PATH}/columns"): Page(columns.show, Right.PERSON),
    ("POST", f"{_BASE_PATH}/columns"): Page(columns.show, Right.PERSON),
    ("POST", f"{_BASE_PATH}/columns/save"): Page(columns.save, Right.RELEASE, form_page=columns.show),
}
