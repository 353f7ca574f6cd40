"""Finds the tables in a report's file, and samples their first rows."""

import itertools
import statistics
from collections.abc import Iterable
from dataclasses import dataclass, field
from functools import cached_property
from typing import BinaryIO, Final

from shared.codes import LmsCode
from shared.esr.reports.cells import clean_text, is_placeholder, read_number_or_nothing
from shared.esr.reports.columns import ReportType
from shared.esr.reports.furniture import PageFurniture, refuse_cut_off_notice
from shared.esr.reports.heading_rows import (
    HeadingRows,
    describe_people_across,
    find_heading_rows,
    find_subject_heading_row,
    name_columns,
)
from shared.esr.reports.remarks import is_remark
from shared.formats.parsing.filter_lines import FilterLines
from shared.formats.parsing.grids import Grid, list_filled, open_grids
from shared.formats.parsing.headings import Heading, fold_heading
from shared.formats.parsing.rows import Row, UnreadableFileError
from shared.formats.parsing.tables import MAX_HEADING_SEARCH_ROWS
from shared.formats.parsing.titles import find_data_among_titles

TOP_ROWS: Final = 1_000
"""The rows from which columns are recognised, and all that a preview reads."""
_MAX_COLUMNS: Final = 500
_MAX_SAMPLED_CHARACTERS: Final = 1_000


@dataclass(eq=False)
class SampledColumn:
    """A column's distinct name, and its text in each sampled row."""

    index: int
    heading: str
    texts: list[str] = field(repr=False)

    @cached_property
    def values(self) -> list[str]:
        """The texts that are not empty or placeholders."""
        return [text for text in self.texts if not is_placeholder(text)]

    @cached_property
    def numbers(self) -> list[str]:
        """Each row's number without leading zeros, or an empty string."""
        return [read_number_or_nothing(text).lstrip("0") for text in self.texts]


class ReportTable:
    """A grid whose headings were found."""

    def __init__(self, grid: Grid, top: list[Row], headings: HeadingRows) -> None:
        self.grid = grid
        self.line = headings.rows[0].line
        self.titles = [row for row in top if row.line < self.line]
        self.heading_rows = headings.rows
        self.top = top[len(self.titles) + len(headings.rows) :]
        """The first rows below the headings."""
        self.has_more = len(top) == TOP_ROWS
        self.furniture = PageFurniture([*self.titles, *headings.rows])
        filters = FilterLines()
        data = [row for row in self.top if not filters.includes(row.cells)]
        data = [row for row in data if not self.furniture.includes(row, has_number=False)]
        while data and is_remark(data[-1]):
            data.pop()
        self.width = _measure_width(headings, data)
        self.sample = [row for row in data if len(row.cells) <= self.width]
        self._columns = {}
        self.columns = []
        """Those that have a heading or values."""
        for index, name in enumerate(name_columns(headings.texts, self.width)):
            column = SampledColumn(index, name, [_sample_cell(row, index) for row in self.sample])
            self._columns[fold_heading(name)] = column
            if any(headings.texts[index : index + 1]) or any(column.texts):
                self.columns.append(column)

    def find_column(self, heading: str) -> SampledColumn | None:
        """Return the column with a heading, whatever its case and punctuation."""
        return self._columns.get(fold_heading(heading))

    def count_headings(self, headings: Iterable[str]) -> int:
        """Return how many of these headings the table has."""
        return sum(self.find_column(heading) is not None for heading in headings)

    def find_stray_data(self, rows: Iterable[Row]) -> int:
        """Return the line of the first of these rows that looks like the table's data, or 0."""
        columns = {column.index: Heading(column.heading, needed=False) for column in self.columns}
        full_rows = [row for row in rows if 2 * len(list_filled(row.cells)) > len(columns)]
        numbered = [row for row in full_rows if any(map(read_number_or_nothing, row.cells))]
        return find_data_among_titles(numbered, self.sample[:MAX_HEADING_SEARCH_ROWS], columns)


def find_tables(file: BinaryIO, report: ReportType, *, top_only: bool = False) -> list[ReportTable]:
    """Return a file's tables: at least one. Raises UnreadableFileError."""
    tops = {grid: _read_top(grid) for grid in open_grids(file, TOP_ROWS if top_only else 0)}
    found = {grid: find_heading_rows(top) for grid, top in tops.items()}
    if not any(found.values()):
        found = {grid: find_subject_heading_row(top, report) for grid, top in tops.items()}
    tables, rows_without_headings, notes = [], [], []
    for grid, top in tops.items():
        if headings := found[grid]:
            tables.append(ReportTable(grid, top, headings))
        else:
            rows_without_headings += top[:1]
            notes += top[:MAX_HEADING_SEARCH_ROWS]
    if not tables and not rows_without_headings:
        raise UnreadableFileError(LmsCode.L006, 1)
    if not tables:
        message = describe_people_across(notes, report) or (
            f"the first {MAX_HEADING_SEARCH_ROWS} rows have no row of headings. The file needs at least 2 columns "
            f"with headings, and one must have each row's {report.identifier_label}"
        )
        raise UnreadableFileError(LmsCode.L002, 1, message)
    if any(table.find_stray_data(rows_without_headings) for table in tables):
        message = "the rows seem to continue on a sheet without headings. Put them all on 1 sheet, or hide that sheet"
        raise UnreadableFileError(LmsCode.L007, 1, message)
    for row in notes:
        refuse_cut_off_notice(row, place="a sheet of notes")
    return tables


def _read_top(grid: Grid) -> list[Row]:
    top = []
    for row in itertools.islice(grid.read_rows(), TOP_ROWS):
        if any(row.cells[_MAX_COLUMNS:]):
            message = f"the file has more than {_MAX_COLUMNS} columns. Delete those that are not needed"
            raise UnreadableFileError(LmsCode.L008, row.line, message)
        top.append(trim_row(row))
    return top


def trim_row(row: Row) -> Row:
    """Drop the thousands of empty cells that Excel saves if whole rows were formatted."""
    del row.cells[_MAX_COLUMNS:]
    return row


def _measure_width(headings: HeadingRows, data: list[Row]) -> int:
    """Return the width of the headings, or of the rows if they end with delimiters that the headings lack."""
    width = len(headings.texts)
    wider = [row for row in data if len(row.cells) > width]
    if 2 * len(wider) <= len(data) or any(list_filled(row.cells[width:]) for row in wider):
        return width
    return statistics.mode(len(row.cells) for row in wider)


def _sample_cell(row: Row, index: int) -> str:
    return clean_text(row.cells[index][:_MAX_SAMPLED_CHARACTERS]) if index < len(row.cells) else ""
