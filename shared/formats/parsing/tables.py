"""Opens an uploaded table in any common format: delimited text or a workbook."""

import itertools
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from io import SEEK_END
from typing import BinaryIO, Final

from shared.codes import LmsCode
from shared.common.atomic_files import MOST_BYTES
from shared.formats.parsing.code_pages import CODE_PAGE_NAMES, WINDOWS
from shared.formats.parsing.dates import is_serial
from shared.formats.parsing.filter_lines import FilterLines
from shared.formats.parsing.headings import HeadingMatch, Headings, column_letters, fold_heading
from shared.formats.parsing.rows import Row, TextFormat, UnreadableFileError, detect_code_page, read_rows
from shared.formats.parsing.titles import MAX_FOOTNOTE_CELLS, find_data_among_titles, is_footnote
from shared.formats.parsing.utf16 import as_utf_8
from shared.formats.parsing.workbooks import Sheet, is_workbook, read_sheets

MAX_HEADING_SEARCH_ROWS: Final = 50
"""Rows to search for the headings, because titles, dates and report names may come first."""

_MAX_NAMED_COLUMNS: Final = 30
_MAX_HEADING_CHARACTERS: Final = 40
DELIMITERS: Final = ",;\t|"


@dataclass(frozen=True, slots=True)
class CsvFormat:
    """The format of a delimited text file."""

    encoding: str = "utf-8"
    delimiter: str = ","
    quote: str = '"'


class Table:
    """A table whose headings were found. Blank rows, footnotes and lists of filters are skipped."""

    def __init__(self, row: Row, heading_match: HeadingMatch, headings: Headings) -> None:
        self._known = {heading_match.columns[h.name]: h for h in headings.wanted if h.name in heading_match.columns}
        self.line: Final = row.line
        """Of the headings."""
        self.columns: Final[Mapping[str, int]] = heading_match.columns
        self.width: Final = len(row.cells)
        """The expected number of cells per row. A row with any other number is malformed."""
        self._min_width = max(heading_match.columns.values()) + 1
        self._head = row
        self._blank_columns = {index for index, heading in enumerate(row.cells) if not heading.strip()}
        """Columns that have no heading and no values so far."""

    def rows(self, offset: int = 0, line: int = 0) -> Iterator[Row]:
        """Yield the data rows, optionally resuming after the row that ends at ``offset`` and ``line``."""
        raise NotImplementedError

    def _read_from_top(self) -> Iterator[Row]:
        raise NotImplementedError

    def scan(self) -> Iterator[Row]:
        """Yield every row of a table that is new to us, recording what ``list_warnings`` needs.

        Raises UnreadableFileError if data would be lost or misread. ``rows`` does not, so accepted files stay readable.
        """
        above = itertools.takewhile(lambda row: row.line < self.line, self._read_from_top())
        if line := find_data_among_titles(above, itertools.islice(self.rows(), MAX_HEADING_SEARCH_ROWS), self._known):
            message = f"row {line} looks like data, but the headings are in row {self.line}. Move them above it"
            raise UnreadableFileError(LmsCode.L002, line, f"{message}, or delete it if it is a title")
        blank = self._blank_columns
        for row in self.rows():
            if blank and len(row.cells) == self.width:
                blank -= {index for index in blank if row.cells[index].strip()}
            yield row

    def list_warnings(self) -> list[tuple[LmsCode, str]]:
        """Return a (code, message) pair for each warning to the file's sender. Call ``scan`` first."""
        ignored = [index for index in self.unknown_columns if index not in self._blank_columns]
        return [(LmsCode.L301, f"these columns are ignored: {self.name_columns(ignored)}")] if ignored else []

    @property
    def unknown_columns(self) -> dict[int, str]:
        """The headings of the columns that are not read, by index."""
        return {index: heading for index, heading in enumerate(self._head.cells) if index not in self._known}

    def uses_alias(self, name: str) -> bool:
        """Whether a column was found under one of its other headings."""
        return fold_heading(self._head.cells[self.columns[name]]) != fold_heading(name)

    def name_columns(self, indexes: Sequence[int]) -> str:
        """Return the columns' letters and headings, for a message."""
        names = []
        for index in indexes[:_MAX_NAMED_COLUMNS]:
            heading = self._head.cells[index].strip()[:_MAX_HEADING_CHARACTERS]
            names.append(f"{column_letters(index + 1)} ({repr(heading) if heading else 'no heading'})")
        more = len(indexes) - len(names)
        return ", ".join(names) + (f" and {more} more" if more else "")

    def _repair_row(self, cells: list[str], filters: FilterLines) -> list[str] | None:
        """Restore a row's width after a spreadsheet changed it. Return None for a blank row or a footnote."""
        filled = [cell for cell in cells if cell and not cell.isspace()]
        if not filled or filters.includes(filled) or (len(filled) <= MAX_FOOTNOTE_CELLS and is_footnote(filled)):
            return None
        if len(cells) > self.width and not "".join(cells[self.width :]).strip():
            return cells[: self.width]
        if self._min_width <= len(cells) < self.width:  # the missing columns are not used
            return cells + [""] * (self.width - len(cells))
        return cells


class _TextTable(Table):
    def __init__(
        self, file: BinaryIO, form: TextFormat, row: Row, heading_match: HeadingMatch, headings: Headings
    ) -> None:
        super().__init__(row, heading_match, headings)
        self._file = file
        self._form = form

    def _read_from_top(self) -> Iterator[Row]:
        self._file.seek(0)
        yield from read_rows(self._file, self._form)

    def rows(self, offset: int = 0, line: int = 0) -> Iterator[Row]:
        start, before = (offset, line) if offset else (self._head.offset, self._head.last_line)
        self._file.seek(start)
        width = self.width
        middle, wide = width // 2, width > MAX_FOOTNOTE_CELLS
        filters = FilterLines()
        for row in read_rows(self._file, self._form, start, before):
            cells = row.cells
            is_full = len(cells) == width and cells[0] and cells[middle] and cells[-1] and wide
            if is_full and not filters.is_open:  # too full for a footnote
                yield row
            elif (repaired := self._repair_row(cells, filters)) is not None:
                yield row if repaired is cells else Row(row.line, row.last_line, row.offset, repaired)

    def list_warnings(self) -> list[tuple[LmsCode, str]]:
        code_page = detect_code_page(self._file) if self._form.encoding == "utf-8" else ""
        if code_page in ("", WINDOWS):
            return super().list_warnings()
        text = f"the file is not UTF-8, so it was read as Excel's {CODE_PAGE_NAMES[code_page]} format"
        return [*super().list_warnings(), (LmsCode.L302, text)]


class _SheetTable(Table):
    def __init__(self, sheet: Sheet, row: Row, heading_match: HeadingMatch, headings: Headings) -> None:
        super().__init__(row, heading_match, headings)
        self._sheet = sheet

    def _read_from_top(self) -> Iterator[Row]:
        return _read_padded_rows(self._sheet)

    def rows(self, offset: int = 0, line: int = 0) -> Iterator[Row]:
        filters = FilterLines()
        for row in self._sheet.rows(line if offset else self._head.last_line):
            if (cells := self._repair_row(_pad(row.cells, self.width), filters)) is not None:
                for column, first_row, text in row.merged:
                    if first_row > self.line:  # do not treat a vertically merged heading as a value
                        cells[column] = text
                yield Row(row.number, row.number, row.number, cells)

    def scan(self) -> Iterator[Row]:
        # A bare number may be a date that lost its format here, or one pasted from an ordinary workbook.
        dates = [index for index, heading in self._known.items() if heading.is_date and self._sheet.counts_from_1904]
        for row in super().scan():
            if numbers := [index for index in dates if is_serial(row.cells[index])]:
                message = (
                    f"column {self.name_columns(numbers[:1])} has a number for a date, and the workbook counts days "
                    "from 1904, so it could be 4 years out. Format the column as dates, and check them"
                )
                raise UnreadableFileError(LmsCode.L007, row.line, message)
            yield row

    def list_warnings(self) -> list[tuple[LmsCode, str]]:
        warnings, ranges = super().list_warnings(), self._sheet.hidden_columns
        if rows := [row.number for row in self._sheet.rows(self.line) if row.hidden]:
            warnings.append((LmsCode.L304, f"hidden rows are read too: {len(rows):,}, starting at row {rows[0]}"))
        if columns := [index for index in sorted(self._known) if any(a <= index + 1 <= b for a, b in ranges)]:
            warnings.append((LmsCode.L304, f"hidden columns are read too: {self.name_columns(columns)}"))
        return warnings


def _read_padded_rows(sheet: Sheet) -> Iterator[Row]:
    return (Row(row.number, row.number, row.number, _pad(row.cells, sheet.width)) for row in sheet.rows())


def _pad(cells: list[str], width: int) -> list[str]:
    return cells + [""] * (width - len(cells))


def read_signature(file: BinaryIO) -> bytes:
    """Return a file's first bytes and rewind it. Raises UnreadableFileError if it is empty or too large."""
    if file.seek(0, SEEK_END) > MOST_BYTES:
        raise UnreadableFileError(LmsCode.L008, 1)
    file.seek(0)
    head = file.read(4)
    file.seek(0)
    if not head:
        raise UnreadableFileError(LmsCode.L006, 1)
    return head


def open_table(file: BinaryIO, headings: Headings, form: TextFormat) -> Table:
    """Find the table in a file that is open at its start. ``form`` is the expected text format.

    Raises UnreadableFileError naming what is missing; OSError propagates.
    """
    if is_workbook(read_signature(file)):
        return _open_workbook_table(file, headings)
    file = as_utf_8(file)
    search = _HeadingSearch(headings)
    for candidate in (
        form,
        *(CsvFormat(form.encoding, delimiter, form.quote) for delimiter in DELIMITERS if delimiter != form.delimiter),
    ):
        file.seek(0)
        if hit := search.find_in(read_rows(file, candidate)):
            return _TextTable(file, candidate, *hit, headings)
    raise search.to_error()


def _open_workbook_table(file: BinaryIO, headings: Headings) -> Table:
    search = _HeadingSearch(headings)
    hits, others = [], {}
    for number, sheet in enumerate(read_sheets(file), start=1):
        if hit := search.find_in(_read_padded_rows(sheet)):
            hits.append(_SheetTable(sheet, *hit, headings))
        else:
            others[number] = sheet
    with_data = [table for table in hits if next(table.rows(), None)]
    if len(with_data) > 1:
        message = "more than 1 sheet in the workbook has these headings. Save each sheet as a separate file"
        raise UnreadableFileError(LmsCode.L007, 1, message)
    if not hits:
        raise search.to_error()
    for number, sheet in others.items():
        _refuse_near_miss(number, sheet, headings)
    return (with_data or hits)[0]


def _refuse_near_miss(number: int, sheet: Sheet, headings: Headings) -> None:
    """Raise an error if a sheet has data rows and lacks at most one required heading.

    Such a sheet was probably meant to be imported, so it must not be skipped silently.
    """
    for row in itertools.islice(sheet.rows(), MAX_HEADING_SEARCH_ROWS):
        match = headings.find(row.cells)
        if len(match.missing) <= 1 < len(match.columns) and next(sheet.rows(row.number), None):
            message = (
                f"visible sheet {number} has most of the required headings ({match.error_message}). Save it as a "
                "separate file"
            )
            raise UnreadableFileError(LmsCode.L002, row.number, f"{message}, or hide it")


class _HeadingSearch:
    """Searches for the heading row, and remembers the closest match."""

    def __init__(self, headings: Headings) -> None:
        self._headings = headings
        self._best: tuple[int, int, HeadingMatch] | None = None
        self._error: UnreadableFileError | None = None

    def find_in(self, rows: Iterator[Row]) -> tuple[Row, HeadingMatch] | None:
        """Return the heading row and its match, or None."""
        try:
            for row in itertools.islice(rows, MAX_HEADING_SEARCH_ROWS):
                heading_match = self._headings.find(row.cells)
                if heading_match.is_match:
                    return row, heading_match
                if self._best is None or len(heading_match.columns) > self._best[0]:
                    self._best = (len(heading_match.columns), row.line, heading_match)
        except UnreadableFileError as error:
            self._error = self._error or error
        return None

    def to_error(self) -> UnreadableFileError:
        """Return the error that best explains why the table cannot be read."""
        if self._best and self._best[0]:
            _, line, heading_match = self._best
            return UnreadableFileError(LmsCode.L002, line, f"{LmsCode.L002.meaning}: {heading_match.error_message}")
        if self._error:
            return self._error
        if self._best:
            names = ", ".join(repr(heading.name) for heading in self._headings.wanted if heading.needed)
            return UnreadableFileError(LmsCode.L002, self._best[1], f"no row contains the required headings ({names})")
        return UnreadableFileError(LmsCode.L006, 1)
