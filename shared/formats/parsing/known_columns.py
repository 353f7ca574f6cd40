"""Reads a table whose headings we know, from a profile or because we wrote them."""

from collections.abc import Iterator, Mapping, Sequence
from typing import BinaryIO, Final

from shared.codes import LmsCode
from shared.formats.parsing.cell_errors import MERGED
from shared.formats.parsing.data_rows import DataRows, Evidence
from shared.formats.parsing.dates import is_serial, parse_datetime
from shared.formats.parsing.filter_lines import FilterLines, is_condition
from shared.formats.parsing.grids import SheetGrid, list_filled, open_grids
from shared.formats.parsing.headings import HeadingMatch, Headings, column_letters, fold_heading
from shared.formats.parsing.rows import TOP, Row, TextFormat, UnreadableFileError, refuse_cut_row
from shared.formats.parsing.tables import (
    MAX_HEADING_SEARCH_ROWS,
    Table,
    Top,
    choose_table,
    find_tables,
    read_tops,
    trim_row,
)
from shared.formats.parsing.titles import ID_PATTERN, MAX_FOOTNOTE_CELLS, is_footnote

_MAX_NAMED_COLUMNS: Final = 30
_MAX_HEADING_CHARACTERS: Final = 40


class KnownTable(Table):
    """A table with the wanted headings. A row whose cells are not ``width`` is malformed."""

    def __init__(self, top: Top, row: Row, match: HeadingMatch, headings: Headings) -> None:
        super().__init__(top, (row,))
        self.columns: Final[Mapping[str, int]] = match.columns
        self._known = {match.columns[wanted.name]: wanted for wanted in headings.wanted if wanted.name in match.columns}
        self._dates = [index for index, heading in self._known.items() if heading.is_date]
        self._min_width = max(self._known) + 1
        self._headings = _read_headings(row)
        self._blank_columns = {index for index, heading in enumerate(self._headings) if not heading.strip()}
        """Columns that have no heading and no values so far."""
        self._data = DataRows(self, self._weigh, lambda _: None)

    def rows(self, offset: int = 0, line: int = 0) -> Iterator[Row]:
        """Yield the data, optionally resuming after the row that ends at ``offset`` and ``line``."""
        after = Row(line, line, offset, []) if offset else TOP
        self._data = DataRows(self, self._weigh, lambda _: None, after)
        rows = self.grid.read_rows(after if offset else self.heading_rows[-1], self.line)
        for row in self._data.select(map(trim_row, rows)):
            if len(row.cells) != self.width:
                self._restore_width(row.cells)
            yield row

    def scan(self) -> Iterator[Row]:
        """Yield every row of a table that is new to us, recording what ``list_warnings`` needs.

        Raises UnreadableFileError if data would be lost or misread. ``rows`` does not, so accepted files stay readable.
        """
        self.check_surroundings(self._known)
        row_count = 0
        for row in self.rows():
            self._data.check_notices()
            row_count += 1
            if len(row.cells) == self.width:
                self._check_row(row)
            elif len(row.cells) < self.width and not row.has_line_ending:
                raise refuse_cut_row(row.line)
            yield row
        self._data.check_notices()
        last_column = self.width - 1
        self._data.check_complete(row_count, self.width, last_column if last_column in self._dates else None)

    def scan_by_heading(self) -> Iterator[tuple[int, dict[str, str]]]:
        """Like ``scan``, yield each row's number and its cells by heading. A malformed row refuses the file."""
        for row in self.scan():
            if len(row.cells) != self.width:
                message = (
                    f"row {row.line}: it has {len(row.cells)} cells, but there are {self.width} headings. Put quotes "
                    "around values that contain a comma"
                )
                raise UnreadableFileError(LmsCode.L003, row.line, message)
            yield row.line, {name: row.cells[index] for name, index in self.columns.items()}

    def list_warnings(self) -> list[tuple[LmsCode, str]]:
        """Return a (code, message) pair for each warning to the file's sender. Call ``scan`` first."""
        warnings = []
        if ignored := [index for index in self.unknown_columns if index not in self._blank_columns]:
            warnings.append((LmsCode.L301, f"these columns are ignored: {self.name_columns(ignored)}"))
        if remarks := self._data.remarks:
            warnings.append((LmsCode.L305, f"the rows from {remarks[0].line} on are left out as remarks"))
        for other in self.other_sheets:
            full_rows = [row for row in other.rows if len(list_filled(row.cells)) >= len(self.columns)]
            if len(full_rows) > 1:
                name = other.grid.name[:31]
                warnings.append((LmsCode.L305, f"the sheet {name!r} has other headings, and is left out"))
        if isinstance(self.grid, SheetGrid):
            sheet = self.grid.sheet
            if rows := [row.number for row in sheet.rows(self.line) if row.hidden]:
                warnings.append((LmsCode.L304, f"hidden rows are read too: {len(rows):,}, starting at row {rows[0]}"))
            if columns := [index for index in sorted(self._known) if sheet.hides_column(index)]:
                warnings.append((LmsCode.L304, f"hidden columns are read too: {self.name_columns(columns)}"))
        elif self.grid.form.encoding in ("cp850", "mac-roman"):
            warnings.append((LmsCode.L302, "the file is not Unicode, so it was read in the encoding that you named"))
        return warnings

    @property
    def unknown_columns(self) -> dict[int, str]:
        """The headings of the columns that are not read, by index."""
        return {index: heading for index, heading in enumerate(self._headings) if index not in self._known}

    def uses_alias(self, name: str) -> bool:
        """Whether a column was found under one of its other headings."""
        return fold_heading(self._headings[self.columns[name]]) != fold_heading(name)

    def name_columns(self, indexes: Sequence[int]) -> str:
        """Return the columns' letters and headings, for a message."""
        names = []
        for index in indexes[:_MAX_NAMED_COLUMNS]:
            heading = self._headings[index].strip()[:_MAX_HEADING_CHARACTERS]
            names.append(f"{column_letters(index + 1)} ({repr(heading) if heading else 'no heading'})")
        more = len(indexes) - len(names)
        return ", ".join(names) + (f" and {more} more" if more else "")

    def _weigh(self, row: Row) -> Evidence:
        """A row with many cells is data, and so is one with all the needed ones unless it reads like a footer."""
        filled = list_filled(row.cells)
        if self.furniture.repeats(filled) or is_condition(filled):
            return Evidence.NOTHING
        if len(filled) > MAX_FOOTNOTE_CELLS:
            return Evidence.RECORD
        texts = {index: row.cells[index].strip() for index in self._known if index < len(row.cells)}
        has_all = len(filled) > 1 and all(texts.get(index) for index, column in self._known.items() if column.needed)
        if has_all and not (is_footnote(filled) or filled[0].endswith(":") or FilterLines().includes(filled)):
            return Evidence.RECORD
        if any(map(ID_PATTERN.fullmatch, texts.values())):
            return Evidence.NUMBER
        has_date = any(parse_datetime(texts.get(index, "")) for index in self._dates)
        return Evidence.DATE if has_date else Evidence.NOTHING

    def _restore_width(self, cells: list[str]) -> None:
        """A spreadsheet adds empty cells to a row, and some programs leave out those at its end."""
        if not "".join(cells[self.width :]).strip() and len(cells) >= self._min_width:
            cells[self.width :] = [""] * (self.width - len(cells))

    def _check_row(self, row: Row) -> None:
        if self._blank_columns:
            self._blank_columns -= {index for index in self._blank_columns if row.cells[index].strip()}
        if not self.grid.counts_from_1904:
            return
        # A bare number may be a date that lost its format here, or one pasted from an ordinary workbook.
        if numbers := [index for index in self._dates if is_serial(row.cells[index])]:
            message = (
                f"column {self.name_columns(numbers[:1])} has a number for a date, and the workbook counts days "
                "from 1904, so it could be 4 years out. Format the column as dates, and check them"
            )
            raise UnreadableFileError(LmsCode.L007, row.line, message)


def open_table(file: BinaryIO, headings: Headings, form: TextFormat = TextFormat()) -> KnownTable:  # noqa: B008 - frozen
    """Find the table with these headings. Raises UnreadableFileError naming what is missing; OSError propagates."""
    tops = read_tops(open_grids(file, form, headings=headings.spellings), 2 * MAX_HEADING_SEARCH_ROWS)

    def find_table(top: Top) -> KnownTable | None:
        for row in top.rows[:MAX_HEADING_SEARCH_ROWS]:
            match = headings.find(_read_headings(row))
            if match.is_match:
                return KnownTable(top, row, match, headings)
        return None

    tables = find_tables(tops, find_table)
    if not tables:
        raise _explain_missing_headings(tops, headings)
    table = choose_table(tables)
    for sheet in table.other_sheets:
        _refuse_near_miss(sheet, headings)
    return table


def _read_headings(row: Row) -> list[str]:
    return [cell.replace(MERGED, "") for cell in row.cells]


def _explain_missing_headings(tops: Sequence[Top], headings: Headings) -> UnreadableFileError:
    rows = [row for top in tops for row in top.rows[:MAX_HEADING_SEARCH_ROWS]]
    spellings = headings.spellings
    closest = max(rows, key=lambda row: len(spellings.intersection(map(fold_heading, row.cells))))
    match = headings.find(_read_headings(closest))
    message = f"{LmsCode.L002.meaning}: {match.error_message}"
    if not (match.columns or match.duplicated):
        names = ", ".join(repr(heading.name) for heading in headings.wanted if heading.needed)
        message = f"no row contains the required headings ({names})"
    if not closest.has_line_ending:
        return UnreadableFileError(LmsCode.L010, closest.line, f"{LmsCode.L010.meaning}, or {message}")
    return UnreadableFileError(LmsCode.L002, closest.line, message)


def _refuse_near_miss(sheet: Top, headings: Headings) -> None:
    """A sheet that has rows and lacks only one heading was probably meant to be read too."""
    for row in sheet.rows[:-1][:MAX_HEADING_SEARCH_ROWS]:
        match = headings.find(_read_headings(row))
        if len(match.missing) <= 1 < len(match.columns):
            message = f"the sheet {sheet.grid.name[:31]!r} has most of the required headings ({match.error_message})"
            raise UnreadableFileError(LmsCode.L002, row.line, f"{message}. Save it as a separate file, or hide it")
