"""Downloads the mappings as a spreadsheet, with proposals for unmapped items, and uploads it again."""

import asyncio
from typing import Any, Final

from starlette.responses import RedirectResponse, Response

from services.console.web import uploads
from services.console.web.context import FormError, PageRequest
from services.console.web.downloads import DownloadFormat, table_response
from services.console.web.page_helpers import (
    MAX_REASON_LENGTH,
    fetch,
    form_field,
    require_reason,
    show_refusal_at,
)
from services.console.web.pages.mappings import sheet
from services.console.web.pages.mappings.draft import fetch_current, save_draft
from services.console.web.pages.mappings.naming import choices, fetch_names
from shared.config.mappings import mappings_from_json, mappings_to_json
from shared.contracts.training.mappings import GET_PROPOSAL
from shared.formats.spreadsheets import Sheet

MAX_NOTE_CHARACTERS: Final = 500


async def show(context: PageRequest) -> Response:
    """Show the download and upload page."""
    _, number, checksum = await fetch_current(context)
    return context.page("mappings/spreadsheet.html", number=number, seen=checksum)


async def download(context: PageRequest) -> Response:
    """Download the draft or active mappings, with proposals for unmapped competences."""
    content = (await fetch_current(context)).content
    proposal = await fetch(context, GET_PROPOSAL.at(context.vpd))
    display_names = await fetch_names(context)
    certification_rows = [[label] for _, label in choices(proposal.certifications)]
    lists: dict[str, Any] = {
        sheet.DIRECTION: list(sheet.DIRECTIONS.values()),
        sheet.EXPIRY: list(sheet.EXPIRIES.values()),
    }
    if certification_rows:
        lists[sheet.CERTIFICATION] = f"=Certifications!$A$2:$A${len(certification_rows) + 1}"
    rows = sheet.to_rows(mappings_from_json(content), display_names, proposal.competences)
    file_format: DownloadFormat = "csv" if context.query_param("format") == "csv" else "xlsx"
    mappings = Sheet("Mappings", sheet.HEADINGS, rows, lists)
    return table_response(
        f"mappings-{context.vpd}", file_format, mappings, Sheet("Certifications", ["Certification"], certification_rows)
    )


async def upload(context: PageRequest) -> Response:
    """Save an uploaded spreadsheet as the draft. Redirect to the preview, or to the draft if there are warnings."""
    file = context.files.get("file", uploads.Upload()).content
    content = (await fetch_current(context)).content
    if not file.strip():
        raise FormError("file", "Select a spreadsheet")
    why = require_reason(context)
    try:
        mapping_set, warnings = await asyncio.to_thread(
            sheet.read_with_warnings, file, mappings_from_json(content), await fetch_names(context)
        )
    except sheet.SheetError as error:
        raise FormError("file", f"Nothing was changed: {error}") from None
    note = f" ({'; '.join(warnings)[:MAX_NOTE_CHARACTERS]})" if warnings else ""
    why = why[: MAX_REASON_LENGTH - len(note)] + note
    with show_refusal_at("file"):
        await save_draft(context, mappings_to_json(mapping_set), why, form_field(context, "seen"))
    return RedirectResponse(context.path("mappings", "draft" if warnings else "preview"), 303)
