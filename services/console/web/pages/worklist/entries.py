"""Shows and downloads the changes that only ESR's administrator can make, and closes an entry by hand."""

from typing import Final

from starlette.responses import Response

from services.console.web.context import FormError, Page, PageRequest
from services.console.web.downloads import table_response
from services.console.web.page_helpers import fetch, fetch_people, form_field, parse_number, send_form
from shared.contracts.completions.outbound import CLOSE_WORKLIST_ENTRY, LIST_WORKLIST, WorklistEntry
from shared.sheets.worklist_sheet import build_sheet, fetch_all, sort_for_typing

PAGE_SIZE: Final = 100


async def show_worklist(context: PageRequest) -> Response:
    """Show a page of entries, in the order in which they are typed."""
    start = parse_number(context.query_param("start"))
    end = start + PAGE_SIZE
    entries = sort_for_typing(await _fetch_entries(context))
    return context.page(
        "worklist/entries.html",
        entries=entries[start:end],
        people=await fetch_people(context, [entry.person_id for entry in entries[start:end]]),
        start=start,
        next_start=str(end) if end < len(entries) else "",
    )


async def download(context: PageRequest) -> Response:
    """Return every entry as CSV."""
    entries = await _fetch_entries(context)
    return table_response(f"esr-worklist-{context.vpd}-{context.site.clock.today()}", "csv", build_sheet(entries))


async def close_entry(context: PageRequest) -> Response:
    """Record that the administrator has made a change."""
    reference = form_field(context, "reference")
    if not reference:
        raise FormError("reference", "Select the entry that has been done")
    await send_form(context, CLOSE_WORKLIST_ENTRY, "why", reference=reference)
    return context.done("The entry is closed.", "worklist")


async def _fetch_entries(context: PageRequest) -> list[WorklistEntry]:
    operation = LIST_WORKLIST.at(context.vpd)
    return await fetch_all(lambda after: fetch(context, operation, after=after))


_BASE_PATH: Final = "/trusts/{vpd}/worklist"
PAGES: Final = {
    ("GET", _BASE_PATH): Page(show_worklist, LIST_WORKLIST.right),
    ("GET", f"{_BASE_PATH}/download"): Page(download, LIST_WORKLIST.right),
    ("POST", _BASE_PATH): Page(close_entry, CLOSE_WORKLIST_ENTRY.right, form_page=show_worklist),
}
