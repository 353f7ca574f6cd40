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
    require_reason,
)
from services.console.web.pages.drafts.forms import Edited
from services.console.web.pages.mappings import sheet
from services.console.web.pages.mappings.draft import FORMS
from services.console.web.pages.mappings.naming import choices, fetch_names
from shared.config.mappings import mappings_from_json, mappings_to_json
from shared.contracts.training.mappings import GET_MAPPINGS, GET_PROPOSAL
from shared.formats.spreadsheets import Sheet

MAX_NOTE_CHARACTERS: Final = 500


async def show(context: PageRequest) -> Response:
    """Show the download and upload page."""
    state = await fetch(context, GET_MAPPINGS.at(context.vpd))
    return context.page("mappings/spreadsheet.html", seen=state.checksum)


async def download(context: PageRequest) -> Response:
    """Download the draft or active mappings, with proposals for unmapped competences."""
    content, checksum = await FORMS.fetch_edited(context)
    proposal = await fetch(context, GET_PROPOSAL.at(context.vpd))
    display_names = await fetch_names(context)
    certification_rows = [[label] for _, label in choices(proposal.certifications)]
    lists: dict[str, Any] = {
        sheet.DIRECTION: list(sheet.DIRECTIONS.values()),
        sheet.EXPIRY: list(sheet.EXPIRIES.values()),
        sheet.ACCEPTANCE: list(sheet.ANSWERS.values()),
    }
    if certification_rows:
        lists[sheet.CERTIFICATION] = f"=Certifications!$A$2:$A${len(certification_rows) + 1}"
    rows = sheet.to_rows(mappings_from_json(content), display_names, checksum, proposal.competences)
    file_format: DownloadFormat = "csv" if context.query_param("format") == "csv" else "xlsx"
    mappings = Sheet("Mappings", sheet.HEADINGS, rows, lists)
    return table_response(
        f"mappings-{context.vpd}", file_format, mappings, Sheet("Certifications", ["Certification"], certification_rows)
    )


async def upload(context: PageRequest) -> Response:
    """Add a spreadsheet's edits to the draft. Redirect to the preview, or to the draft if there are warnings."""
    file = await context.files.get("file", uploads.Upload()).file.read()
    if not file.strip():
        raise FormError("file", "Select a spreadsheet")
    why = require_reason(context)
    try:
        parsed = await asyncio.to_thread(sheet.parse, file)
        base = await _fetch_base(context, parsed.checksum)
        names = await fetch_names(context)
        mapping_set, warnings = await asyncio.to_thread(
            sheet.edit, parsed, mappings_from_json(base.content), base.seen, names
        )
    except sheet.SheetError as error:
        raise FormError("file", f"Nothing was changed: {error}") from None
    note = f" ({'; '.join(warnings)[:MAX_NOTE_CHARACTERS]})" if warnings else ""
    why = why[: MAX_REASON_LENGTH - len(note)] + note
    saved = await FORMS.save(context, Edited(mappings_to_json(mapping_set), base.seen), why, "file")
    if not saved.edits:
        return context.done(f"The spreadsheet changes no rule, so nothing was saved{note}.", "mappings")
    return RedirectResponse(context.path("mappings", "draft" if warnings else "preview"), 303)


async def _fetch_base(context: PageRequest, checksum: str) -> Edited:
    """Return what was downloaded. Any other spreadsheet, such as another trust's, replaces what the page showed."""
    downloaded = await FORMS.fetch_base(context, checksum) if checksum else None
    return await FORMS.fetch_edited(context) if downloaded is None else Edited(downloaded, checksum)
