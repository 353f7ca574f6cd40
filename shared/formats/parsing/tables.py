"""Finds the tables in a file: their headings, the titles above them and their first rows.

Which column is which is the caller's question. ``known_columns`` answers it by profile, and ``shared.esr.reports`` by
suggestion.
"""

import itertools
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Final, TypeVar

from shared.codes import LmsCode
from shared.formats.parsing.filter_lines import FilterLines
from shared.formats.parsing.furniture import PageFurniture, is_remark, refuse_cut_off_notice
from shared.formats.parsing.grids import Grid, list_filled
from shared.formats.parsing.headings import Heading
from shared.formats.parsing.rows import Row, UnreadableFileError
from shared.formats.parsing.titles import find_data_among_titles

MAX_HEADING_SEARCH_ROWS: Final = 50
"""Rows to search for the headings, because titles, dates and report names may come first."""
MAX_COLUMNS: Final = 500


@dataclass(frozen=True, slots=True)
class Top:
    """A grid's first rows."""

    grid: Grid
    rows: list[Row]
    has_more: bool


class Table:
    """A grid whose headings were found."""

    def __init__(self, top: Top, heading_rows: Sequence[Row]) -> None:
        self.grid = top.grid
        self.has_more = top.has_more
        self.line = heading_rows[0].line
        self.titles = [row for row in top.rows if row.line < self.line]
        self.heading_rows = heading_rows
        self.top = top.rows[len(self.titles) + len(heading_rows) :]
        """The first rows below the headings."""
        self.width = len(heading_rows[-1].cells)
        self.furniture = PageFurniture([*self.titles, *heading_rows])
        self.other_sheets: list[Top] = []
        """Those without a table."""

    @cached_property
    def first_data(self) -> list[Row]:
        """The first rows, without those that look like totals, filters or remarks."""
        filters = FilterLines()
        data = [row for row in self.top if not filters.includes(row.cells)]
        data = [row for row in data if not self.furniture.includes(row, has_number=False)]
        while data and is_remark(data[-1]):
            data.pop()
        return data

    def check_surroundings(self, columns: Mapping[int, Heading]) -> None:
        """Raise UnreadableFileError if data lies outside the table, or a note says that some is missing."""
        data = self.first_data[:MAX_HEADING_SEARCH_ROWS]
        if line := find_data_among_titles(self.titles, data, columns):
            message = f"row {line} looks like data, but the headings are in row {self.line}. Move them above it"
            raise UnreadableFileError(LmsCode.L002, line, f"{message}, or delete it if it is a title")
        for title in self.titles:
            refuse_cut_off_notice(title)
        for sheet in self.other_sheets:
            full_rows = [row for row in sheet.rows[:1] if 2 * len(list_filled(row.cells)) > len(columns)]
            if find_data_among_titles(full_rows, data, columns):
                message = "the rows seem to continue on a sheet without headings. Put them all on 1 sheet, or hide it"
                raise UnreadableFileError(LmsCode.L007, 1, message)
            for row in sheet.rows[:MAX_HEADING_SEARCH_ROWS]:
                refuse_cut_off_notice(row, place="a sheet of notes")


AnyTable = TypeVar("AnyTable", bound=Table)


def read_tops(grids: Sequence[Grid], row_count: int) -> list[Top]:
    """Return the first rows of each grid. Raises UnreadableFileError, also if there are none."""
    tops = []
    for grid in grids:
        rows = list(map(trim_row, itertools.islice(grid.read_rows(), row_count)))
        tops.append(Top(grid, rows, has_more=len(rows) == row_count))
    if not any(top.rows for top in tops):
        raise UnreadableFileError(LmsCode.L006, 1)
    return tops


def trim_row(row: Row) -> Row:
    """Drop the thousands of empty cells that Excel saves if whole rows were formatted. Raises UnreadableFileError."""
    if len(row.cells) > MAX_COLUMNS:
        if list_filled(row.cells[MAX_COLUMNS:]):
            message = f"the file has more than {MAX_COLUMNS} columns. Delete those that are not needed"
            raise UnreadableFileError(LmsCode.L008, row.line, message)
        del row.cells[MAX_COLUMNS:]
    return row


def find_tables(tops: Sequence[Top], find_table: Callable[[Top], AnyTable | None]) -> list[AnyTable]:
    """Return the table of each grid that has one."""
    found = list(map(find_table, tops))
    tables = [table for table in found if table]
    for table in tables:
        table.other_sheets = [top for top, other in zip(tops, found, strict=True) if not other]
    return tables


def choose_table(tables: Sequence[AnyTable]) -> AnyTable:
    """Of the tables that have the wanted headings, return the one with rows. Raises UnreadableFileError if two have."""
    with_rows = [table for table in tables if len(tables) == 1 or table.first_data]
    if len(with_rows) > 1:
        message = "more than 1 sheet has these headings. Put all the rows on 1 sheet, and delete or hide the others"
        raise UnreadableFileError(LmsCode.L007, 1, message)
    return (with_rows or tables)[0]
