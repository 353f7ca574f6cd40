"""Shows and downloads the changes that only ESR's administrator can make, and closes an entry by hand."""

from typing import Final

from starlette.responses import Response

from services.console.web.context import Page, PageRequest
from services.console.web.downloads import table_response
from services.console.web.page_helpers import fetch, form_field, submit_action
from shared.contracts.completions.outbound import CLOSE_WORKLIST_ENTRY, LIST_WORKLIST
from shared.sheets.worklist_sheet import build_sheet, fetch_all

PAGE_SIZE: Final = 50
MAX_REFERENCE_LENGTH: Final = 50


async def show_worklist(context: PageRequest, status: int = 200, problem: tuple[str, str] | None = None) -> Response:
    """Show a page of entries."""
    after = context.query_param("after")[:MAX_REFERENCE_LENGTH]
    entries = await fetch(context, LIST_WORKLIST.at(context.vpd), after=after, limit=PAGE_SIZE + 1)
    return context.page(
        "worklist/entries.html",
        status,
        trust=context.trust,
        entries=entries[:PAGE_SIZE],
        after=after,
        has_more=len(entries) > PAGE_SIZE,
        problem=problem,
    )


async def download(context: PageRequest) -> Response:
    """Return every entry as CSV."""
    operation = LIST_WORKLIST.at(context.vpd)
    entries = await fetch_all(lambda after: fetch(context, operation, after=after))
    return table_response(f"esr-worklist-{context.vpd}-{context.site.clock.today()}", "csv", build_sheet(entries))


async def close_entry(context: PageRequest) -> Response:
    """Record that the administrator has made a change."""
    reference = form_field(context, "reference")
    if not reference:
        return await show_worklist(context, 422, ("reference", "Select the entry that has been done"))
    done_url = context.path("worklist", done="closed")
    return await submit_action(context, CLOSE_WORKLIST_ENTRY, "why", show_worklist, done_url, reference=reference)


_BASE_PATH: Final = "/trusts/{vpd}/worklist"
PAGES: Final = {
    ("GET", _BASE_PATH): Page(show_worklist, LIST_WORKLIST.right),
    ("GET", f"{_BASE_PATH}/download"): Page(download, LIST_WORKLIST.right),
    ("POST", _BASE_PATH): Page(close_entry, CLOSE_WORKLIST_ENTRY.right),
}
