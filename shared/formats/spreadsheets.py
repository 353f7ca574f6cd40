"""Writes tables as CSV and XLSX for users to open in a spreadsheet application. No I/O.

Text is never interpreted as a formula. In CSV, a cell that looks like a formula is prefixed with an apostrophe. In
XLSX, text is stored as a string, which also preserves leading zeros in IDs. Do not use this module for LMS import
files, because the apostrophe would corrupt their data.
"""

import csv
import io
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date
from typing import Any, Final

XLSX_MEDIA_TYPE: Final = "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet"
FORMULA_PREFIXES: Final = ("=", "+", "-", "@", "\t", "\r", "\n")

_MIN_COLUMN_CHARACTERS: Final = 12
_MAX_COLUMN_CHARACTERS: Final = 60
_MAX_TITLE_CHARACTERS: Final = 31
_MAX_ROWS_IN_MEMORY: Final = 10_000
_A4: Final = 9
_SPARE_ROWS: Final = 100
"""The number of empty rows below a table that also get drop-down lists."""


@dataclass(frozen=True, slots=True)
class Sheet:
    """One sheet of a workbook."""

    title: str
    headings: Sequence[str]
    rows: Sequence[Sequence[Any]]
    choices: Mapping[str, Any] = field(default_factory=dict)
    """Drop-down lists keyed by heading. Each is either a list of values or a cell range in the workbook."""
    is_page: bool = False
    """Whether it is text to read, which wraps and is printed on one upright A4 page."""


def write_csv(rows: Iterable[Sequence[Any]], *, continues: bool = False) -> bytes:
    """Return rows as CSV (RFC 4180). ``continues`` is for the later parts of a file that is streamed.

    A file begins with the byte order mark, without which Excel does not read it as UTF-8.
    """
    output = io.StringIO()
    csv.writer(output).writerows([_escape_formula(cell) for cell in row] for row in rows)
    return output.getvalue().encode("utf-8" if continues else "utf-8-sig")


def write_xlsx(sheets: Sequence[Sheet], *, date_format: str = "dd/mm/yyyy") -> bytes:
    """Build a workbook with frozen heading rows and column filters."""
    import xlsxwriter  # type: ignore[import-untyped]  # noqa: PLC0415 - slow to import, and CSV does not need it

    output = io.BytesIO()
    # Build small workbooks in memory to avoid temporary files. Large ones would need gigabytes that way.
    is_large = any(len(sheet.rows) > _MAX_ROWS_IN_MEMORY for sheet in sheets)
    with xlsxwriter.Workbook(output, {"constant_memory" if is_large else "in_memory": True}) as workbook:
        heading_style = workbook.add_format({"bold": True, "bottom": 1, "text_wrap": True, "valign": "top"})
        date_style = workbook.add_format({"num_format": date_format, "align": "left"})
        page_style = workbook.add_format({"text_wrap": True, "valign": "top"})
        for sheet in sheets:
            worksheet = workbook.add_worksheet(sheet.title[:_MAX_TITLE_CHARACTERS])
            longest = _measure_columns(sheet)
            for column, heading in enumerate(sheet.headings):
                width = min(max(longest[column] + 2, _MIN_COLUMN_CHARACTERS), _MAX_COLUMN_CHARACTERS)
                worksheet.set_column(column, column, width, page_style if sheet.is_page else None)
                worksheet.write_string(0, column, heading, heading_style)
                if heading in sheet.choices:
                    rule = {"validate": "list", "source": sheet.choices[heading], "error_type": "warning"}
                    worksheet.data_validation(1, column, len(sheet.rows) + _SPARE_ROWS, column, rule)
            for line, row in enumerate(sheet.rows, start=1):
                for column, value in enumerate(row):
                    if isinstance(value, date):
                        worksheet.write_datetime(line, column, value, date_style)
                    elif isinstance(value, int | float):
                        worksheet.write_number(line, column, value)
                    elif isinstance(value, str) and value.startswith("<r>") and value.endswith("</r>"):
                        # XlsxWriter would write this string as unescaped XML.
                        worksheet.write_rich_string(line, column, "<", "r", value[2:])
                    elif value is not None:
                        worksheet.write_string(line, column, str(value))
            _set_up_view(worksheet, sheet)
    return output.getvalue()


def _measure_columns(sheet: Sheet) -> list[int]:
    """Return the length of each column's longest value, in one pass, because the rows may be read from a file."""
    longest = [0] * len(sheet.headings)
    for row in sheet.rows:
        for column, length in enumerate(longest):
            longest[column] = max(length, len(str(row[column])))
    return longest


def _set_up_view(worksheet: Any, sheet: Sheet) -> None:  # noqa: ANN401 - XlsxWriter has no types
    if sheet.is_page:
        worksheet.set_paper(_A4)
        worksheet.fit_to_pages(1, 1)
        return
    worksheet.freeze_panes(1, 0)
    worksheet.autofilter(0, 0, max(len(sheet.rows), 1), len(sheet.headings) - 1)
    worksheet.set_landscape()
    worksheet.fit_to_pages(1, 0)
    worksheet.repeat_rows(0)


def _escape_formula(cell: object) -> object:
    return f"'{cell}" if isinstance(cell, str) and cell.startswith(FORMULA_PREFIXES) else cell
