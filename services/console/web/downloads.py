"""Builds CSV and XLSX download responses without performing I/O."""

from typing import Literal

from starlette.responses import Response

from shared.formats.spreadsheets import XLSX_MEDIA_TYPE, Sheet, write_csv, write_xlsx

DownloadFormat = Literal["csv", "xlsx"]


def attachment_headers(name: str) -> dict[str, str]:
    """Return the headers for a download. ``name`` must be trusted: letters, digits, dots and hyphens."""
    return {"Content-Disposition": f'attachment; filename="{name}"'}


def table_response(name: str, file_format: DownloadFormat, *tables: Sheet) -> Response:
    """Return the tables as a workbook, or the first one as CSV. ``name`` has no extension."""
    headers = attachment_headers(f"{name}.{file_format}")
    if file_format == "xlsx":
        return Response(write_xlsx(tables), media_type=XLSX_MEDIA_TYPE, headers=headers)
    first = tables[0]
    content = write_csv([first.headings, *first.rows])
    return Response(content, media_type="text/csv", headers=headers)
