"""Builds CSV and XLSX download responses without performing I/O."""

from collections.abc import Iterable, Sequence
from typing import Any, Literal

from starlette.responses import Response

from shared.formats.spreadsheets import XLSX_MEDIA_TYPE, Sheet, write_csv, write_xlsx

DownloadFormat = Literal["csv", "xlsx"]


def attachment_headers(name: str) -> dict[str, str]:
    """Return the headers for a download. ``name`` must be trusted: letters, digits, dots and hyphens."""
    return {"Content-Disposition": f'attachment; filename="{name}"'}


def csv_response(name: str, rows: Iterable[Sequence[Any]]) -> Response:
    """Return a CSV download response."""
    return Response(write_csv(rows), media_type="text/csv", headers=attachment_headers(name))


def table_response(name: str, file_format: DownloadFormat, *tables: Sheet) -> Response:
    """Return the tables as a workbook, or the first one as CSV. ``name`` has no extension."""
    headers = attachment_headers(f"{name}.{file_format}")
    if file_format == "xlsx":
        return Response(write_xlsx(tables), media_type=XLSX_MEDIA_TYPE, headers=headers)
    first = tables[0]
    # Without the byte order mark, Excel does not read the file as UTF-8.
    content = write_csv([first.headings, *first.rows]).encode("utf-8-sig")
    return Response(content, media_type="text/csv", headers=headers)
