"""Responses that download a table as CSV or XLSX. No I/O here."""

from collections.abc import Iterable, Sequence
from typing import Any, Literal

from starlette.responses import Response

from shared.spreadsheets import XLSX_MEDIA_TYPE, Sheet, write_csv, write_xlsx

Form = Literal["csv", "xlsx"]


def attached(name: str) -> dict[str, str]:
    """Return the headers for a download. ``name`` must be trusted: letters, digits, dots and hyphens."""
    return {"Content-Disposition": f'attachment; filename="{name}"'}


def sheet(name: str, rows: Iterable[Sequence[Any]]) -> Response:
    """Return a CSV file."""
    return Response(write_csv(rows), media_type="text/csv", headers=attached(name))


def table_file(name: str, form: Form, *tables: Sheet) -> Response:
    """Return the tables as a workbook, or the first one as CSV. ``name`` has no extension."""
    headers = attached(f"{name}.{form}")
    if form == "xlsx":
        return Response(write_xlsx(tables), media_type=XLSX_MEDIA_TYPE, headers=headers)
    first = tables[0]
    # Without the byte order mark, Excel does not read the file as UTF-8.
    written = write_csv([first.headings, *first.rows]).encode("utf-8-sig")
    return Response(written, media_type="text/csv", headers=headers)
