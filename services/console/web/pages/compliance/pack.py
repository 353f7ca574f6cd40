"""The monthly pack for a board, and the import of earlier months."""

import asyncio
from dataclasses import replace
from typing import Any

from starlette.responses import Response

from services.console.web import uploads
from services.console.web.context import FormError, PageError, PageRequest
from services.console.web.downloads import attachment_headers, table_response
from services.console.web.form_dates import DATE_FORMAT_MESSAGE
from services.console.web.page_helpers import fetch, fetch_optional, form_field, send_form, show_refusal_at
from services.console.web.pages.compliance import pack_layout
from services.console.web.pages.compliance.query import ComplianceQuery, fetch_compliance, parse_query
from shared.common.clock import format_day
from shared.contracts.reporting import board
from shared.sheets import figure_reader, figures_sheet, pack_sheets


async def show(context: PageRequest) -> Response:
    """Show the pack of the last stored month, or of the chosen day."""
    query, problem = _parse_query(context)
    pack, stored = await asyncio.gather(
        _fetch_pack(context, query), fetch_optional(context, board.LIST_MONTH_ENDS.at(context.vpd))
    )
    days = {pack.day: format_day(pack.day), context.site.clock.today(): "This month so far"}
    days |= {day: f"{day:%B %Y}" for day in stored or ()}
    return context.page(
        "compliance/pack.html",
        422 if problem else 200,
        asked=query,
        days=sorted(days.items(), reverse=True),
        problem=problem,
        **pack_layout.lay_out(pack),
    )


async def download(context: PageRequest) -> Response:
    """Download the pack as a workbook, or as a page that opens without the console. It has no names."""
    query, problem = _parse_query(context)
    if problem:
        return await show(context)
    pack = await _fetch_pack(context, query)
    name = f"board-pack-{context.vpd}-{pack.day}"
    if context.query_param("format") == "html":
        content = await asyncio.to_thread(pack_layout.render_file, pack)
        return Response(content, media_type="text/html", headers=attachment_headers(f"{name}.html"))
    return await asyncio.to_thread(lambda: table_response(name, "xlsx", *pack_sheets.build_sheets(pack)))


async def show_imports(context: PageRequest) -> Response:
    """Show the imports so far, and the upload form."""
    imports = (await fetch(context, board.LIST_IMPORTS.at(context.vpd))).imports
    return context.page("compliance/imports.html", imports=imports)


async def download_import(context: PageRequest) -> Response:
    """Download the months as they were after an import, or without a number an empty template."""
    listed = await fetch(context, board.LIST_IMPORTS.at(context.vpd))
    number = context.query_param("number")
    months = next((item.months for item in listed.imports if str(item.number) == number), None) if number else []
    if months is None:
        raise PageError(404, "This import was not found.")
    return table_response(f"monthly-figures-{context.vpd}", "xlsx", figures_sheet.build_sheet(months, listed.columns))


async def upload(context: PageRequest) -> Response:
    """Import a spreadsheet of earlier months."""
    content = await context.files.get("file", uploads.Upload()).file.read()
    if not content.strip():
        raise FormError("file", "Select a spreadsheet")
    with show_refusal_at("file", 422):
        rows = await asyncio.to_thread(figure_reader.read_rows, content)
    fields: dict[str, Any] = {"rows": rows, "replace": form_field(context, "replace") == "yes"}
    source = form_field(context, "source", 200)
    if source:
        fields["source"] = source
    if form_field(context, "keep_zeros") == "yes":
        fields["keep_zeros"] = True
    field = "file" if form_field(context, "why") else "why"
    await send_form(context, board.IMPORT_FIGURES, field, **fields)
    return context.done("The months are imported.", "compliance", "imports")


def _parse_query(context: PageRequest) -> tuple[ComplianceQuery, tuple[str, str] | None]:
    query, problem = parse_query(context.query_param)
    if query.day and query.day < board.EARLIEST_MONTH.isoformat():
        return replace(query, day=""), ("day", DATE_FORMAT_MESSAGE)
    return query, problem


async def _fetch_pack(context: PageRequest, query: ComplianceQuery) -> board.BoardPack:
    return await fetch_compliance(context, board.GET_PACK, **replace(query, subject="").params)
