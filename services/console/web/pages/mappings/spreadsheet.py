"""Downloads the mappings as a spreadsheet, with proposals for unmapped items, and uploads it again."""

import asyncio
from typing import Any, Final

from starlette.responses import RedirectResponse, Response

from services.console.web import uploads
from services.console.web.context import PageRequest
from services.console.web.downloads import DownloadFormat, table_response
from services.console.web.page_helpers import (
    MAX_REASON_LENGTH,
    REASON_REQUIRED_MESSAGE,
    fetch,
    form_field,
    form_reason,
)
from services.console.web.pages.mappings import sheet
from services.console.web.pages.mappings.draft import fetch_current, save_draft
from services.console.web.pages.mappings.naming import choices, fetch_names
from shared.config.mappings import mappings_from_json, mappings_to_json
from shared.contracts.training.mappings import GET_PROPOSAL
from shared.formats.spreadsheets import Sheet
from shared.network.service_client import RefusedError

MAX_NOTE_CHARACTERS: Final = 500


async def show(context: PageRequest) -> Response:
    """Show the download and upload page."""
    return await _render(context)


async def _render(context: PageRequest, status: int = 200, problem: tuple[str, str] | None = None) -> Response:
    _, number, checksum = await fetch_current(context)
    variables: dict[str, Any] = {"number": number, "seen": checksum, "problem": problem}
    return context.page("mappings/spreadsheet.html", status, trust=context.trust, **variables)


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
        return await _render(context, 422, ("file", "Select a spreadsheet"))
    if not form_reason(context):
        return await _render(context, 422, ("why", REASON_REQUIRED_MESSAGE))
    try:
        mapping_set, warnings = await asyncio.to_thread(
            sheet.read_with_warnings, file, mappings_from_json(content), await fetch_names(context)
        )
        note = f" ({'; '.join(warnings)[:MAX_NOTE_CHARACTERS]})" if warnings else ""
        await save_draft(
            context,
            mappings_to_json(mapping_set),
            form_reason(context)[: MAX_REASON_LENGTH - len(note)] + note,
            form_field(context, "seen"),
        )
    except sheet.SheetError as error:
        return await _render(context, 422, ("file", f"Nothing was changed: {error}"))
    except RefusedError as error:
        return await _render(context, 409, ("file", error.sentence))
    return RedirectResponse(context.path("mappings", "draft" if warnings else "preview"), 303)
