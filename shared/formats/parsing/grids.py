"""Opens a file as rows of cells, for callers that do not know its headings."""

import itertools
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from typing import BinaryIO, Final

from shared.codes import LmsCode
from shared.formats.parsing.cell_errors import MERGED
from shared.formats.parsing.rows import Row, UnreadableFileError, read_rows
from shared.formats.parsing.tables import DELIMITERS, MAX_HEADING_SEARCH_ROWS, CsvFormat, read_signature
from shared.formats.parsing.utf16 import as_utf_8
from shared.formats.parsing.workbooks import Sheet, is_workbook, read_sheet_tops, read_sheets

_OTHER_FORMATS: Final = (b"%pdf", b"<htm", b"<!do", b"<?xm", b"<tab", b"mime")
"""Reporting tools also save web pages under the name .xls."""


class TextGrid:
    """The rows of delimited text."""

    name = ""
    counts_from_1904 = False

    def __init__(self, file: BinaryIO, delimiter: str) -> None:
        self._file = file
        self._form = CsvFormat(delimiter=delimiter)

    def read_rows(self, after: Row | None = None) -> Iterator[Row]:
        """Yield the rows that are not blank, from the top or after a row."""
        start = after or Row(0, 0, 0, [])
        self._file.seek(start.offset)
        for row in read_rows(self._file, self._form, start.offset, start.last_line):
            if "".join(row.cells).strip(" \t\u00a0\x00\x1a"):
                yield row

    def has_line_ending(self, row: Row) -> bool:
        """Return whether a row's line was finished. This moves the read position."""
        self._file.seek(row.offset - 1)
        return self._file.read(1) in b"\r\n"

    def rate_delimiter(self) -> int:
        """Return a number that is higher the more regularly the delimiter divides the first rows."""
        rows_by_width = Counter[int]()
        with suppress(UnreadableFileError):  # a wrong delimiter breaks the quoting
            for row in itertools.islice(self.read_rows(), 2 * MAX_HEADING_SEARCH_ROWS):
                rows_by_width[len(row.cells)] += len(row.cells) > 1
        return max(rows_by_width.values(), default=0)


class SheetGrid:
    """The rows of a sheet, each as wide as the sheet, with merged cells filled in."""

    def __init__(self, sheet: Sheet) -> None:
        self._sheet = sheet
        self.name = sheet.name
        self.counts_from_1904 = sheet.counts_from_1904

    def read_rows(self, after: Row | None = None) -> Iterator[Row]:
        """Yield the rows that are not blank, from the top or after a row."""
        for row in self._sheet.rows(after.line if after else 0):
            cells = row.cells + [""] * (self._sheet.width - len(row.cells))
            for column, _, text in row.merged:
                cells[column] = text
            yield Row(row.number, row.number, row.number, cells)

    def has_line_ending(self, row: Row) -> bool:
        """Return True: a workbook that was cut off does not open."""
        del row
        return True


Grid = TextGrid | SheetGrid


def open_grids(file: BinaryIO, top_rows: int = 0) -> list[Grid]:
    """Return a text file's grid, or one for each visible sheet. With ``top_rows``, later rows may be missing.

    Raises UnreadableFileError; OSError propagates.
    """
    signature = read_signature(file)
    if is_workbook(signature):
        sheets = read_sheet_tops(file, top_rows) if top_rows else read_sheets(file)
        return [SheetGrid(sheet) for sheet in sheets]
    if signature.lower() in _OTHER_FORMATS:
        raise UnreadableFileError(LmsCode.L007, 1, "the file is a web page, XML or PDF. Save it as .xlsx or as CSV")
    text = as_utf_8(file)
    # A comma loses a tie with a tab or a semicolon, because names contain commas.
    delimiters = sorted(DELIMITERS, key=",|".find)
    return [max((TextGrid(text, delimiter) for delimiter in delimiters), key=TextGrid.rate_delimiter)]


def list_filled(cells: list[str]) -> list[str]:
    """Return the text of the cells that have any of their own."""
    return [text for text in map(str.strip, cells) if text and text != MERGED]
