"""Downloads the mappings as a spreadsheet, with proposals for unmapped items, and uploads it again."""

import asyncio
from typing import Any, Final

from starlette.responses import RedirectResponse, Response

from services.console.web import uploads
from services.console.web.doing import (
    LONGEST_WHY,
    SAY_WHY,
    fetch_json,
    told,
    why_of,
)
from services.console.web.pages.mappings import sheet
from services.console.web.pages.mappings.draft import CHANGED, current, keep
from services.console.web.pages.mappings.lines import seal
from services.console.web.pages.mappings.naming import choices, names
from services.console.web.sheets import Form, table_file
from services.console.web.site import Visit
from shared.config.mappings import as_json, from_json
from shared.contracts.mappings import GET_PROPOSAL
from shared.network.service_client import RefusedError
from shared.spreadsheets import Sheet

MAX_NOTE_CHARACTERS: Final = 500


async def show(visit: Visit) -> Response:
    """Show the download and upload page."""
    return await _page(visit)


async def _page(visit: Visit, status: int = 200, problem: tuple[str, str] | None = None) -> Response:
    content, number = await current(visit)
    about: dict[str, Any] = {"number": number, "seen": seal(content), "problem": problem}
    return visit.page("mappings/spreadsheet.html", status, trust=visit.trust, **about)


async def download(visit: Visit) -> Response:
    """Download the draft or active mappings, with proposals for unmapped competences."""
    content, _ = await current(visit)
    proposal, called = await fetch_json(visit, GET_PROPOSAL.at(visit.vpd)), await names(visit)
    there = [[words] for _, words in choices(proposal["certifications"])]
    lists: dict[str, Any] = {
        sheet.DIRECTION: list(sheet.DIRECTIONS.values()),
        sheet.EXPIRY: list(sheet.EXPIRIES.values()),
    }
    if there:
        lists[sheet.CERTIFICATION] = f"=Certifications!$A$2:$A${len(there) + 1}"
    rows = sheet.rows_of(from_json(content), called, proposal["competences"])
    form: Form = "csv" if visit.asked("format") == "csv" else "xlsx"
    mappings = Sheet("Mappings", sheet.HEADINGS, rows, lists)
    return table_file(f"mappings-{visit.vpd}", form, mappings, Sheet("Certifications", ["Certification"], there))


async def take(visit: Visit) -> Response:
    """Save an uploaded spreadsheet as the draft. Redirect to the preview, or to the draft if there are warnings."""
    file = visit.files.get("file", uploads.Upload()).content
    content, _ = await current(visit)
    if not file.strip():
        return await _page(visit, 422, ("file", "Choose the spreadsheet"))
    if not why_of(visit):
        return await _page(visit, 422, ("why", SAY_WHY))
    if seal(content) != told(visit, "seen"):
        return await _page(visit, 409, ("why", CHANGED))
    try:
        said, warnings = await asyncio.to_thread(sheet.read_with_warnings, file, from_json(content), await names(visit))
        note = f" ({'; '.join(warnings)[:MAX_NOTE_CHARACTERS]})" if warnings else ""
        await keep(visit, as_json(said), why_of(visit)[: LONGEST_WHY - len(note)] + note)
    except sheet.SheetError as error:
        return await _page(visit, 422, ("file", f"Nothing is changed: {error}"))
    except RefusedError as error:
        return await _page(visit, 409, ("file", error.sentence))
    return RedirectResponse(visit.path("mappings", "draft" if warnings else "preview"), 303)
