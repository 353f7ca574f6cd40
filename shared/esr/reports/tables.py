"""Samples the columns of the tables in a report's file, whose headings we do not know."""

import statistics
from collections.abc import Iterable
from dataclasses import dataclass, field
from functools import cached_property
from typing import BinaryIO, Final

from shared.codes import LmsCode
from shared.esr.reports.cells import clean_text, is_placeholder, read_number_or_nothing
from shared.esr.reports.columns import ReportType
from shared.esr.reports.heading_rows import (
    HeadingRows,
    describe_people_across,
    find_heading_rows,
    find_subject_heading_row,
    name_columns,
)
from shared.formats.parsing.grids import list_filled, open_grids
from shared.formats.parsing.headings import fold_heading
from shared.formats.parsing.rows import Row, TextFormat, UnreadableFileError
from shared.formats.parsing.tables import MAX_HEADING_SEARCH_ROWS, Table, Top, find_tables, read_tops

TOP_ROWS: Final = 1_000
"""The rows from which columns are recognised, and all that a preview reads."""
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


class ReportTable(Table):
    """A table with a sample of each column."""

    def __init__(self, top: Top, headings: HeadingRows) -> None:
        super().__init__(top, headings.rows)
        self.width = _measure_width(headings, self.first_data)
        self.sample = [row for row in self.first_data if len(row.cells) <= self.width]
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


def open_report(file: BinaryIO, report: ReportType, encoding: str, *, top_only: bool = False) -> list[ReportTable]:
    """Return a file's tables: at least one. Raises UnreadableFileError."""
    grids = open_grids(file, TextFormat(encoding=encoding), top_rows=TOP_ROWS if top_only else 0)
    tops = read_tops(grids, TOP_ROWS)
    tables = find_tables(tops, lambda top: _build_table(top, find_heading_rows(top.rows)))
    tables = tables or find_tables(tops, lambda top: _build_table(top, find_subject_heading_row(top.rows, report)))
    if not tables:
        rows = [row for top in tops for row in top.rows[:MAX_HEADING_SEARCH_ROWS]]
        message = describe_people_across(rows, report) or (
            f"the first {MAX_HEADING_SEARCH_ROWS} rows have no row of headings. The file needs at least 2 columns "
            f"with headings, and one must have each row's {report.identifier_label}"
        )
        raise UnreadableFileError(LmsCode.L002, 1, message)
    return tables


def _build_table(top: Top, headings: HeadingRows | None) -> ReportTable | None:
    return ReportTable(top, headings) if headings else None


def _measure_width(headings: HeadingRows, data: list[Row]) -> int:
    """Return the width of the headings, or of the rows if they end with delimiters that the headings lack."""
    width = len(headings.texts)
    wider = [row for row in data if len(row.cells) > width]
    if 2 * len(wider) <= len(data) or any(list_filled(row.cells[width:]) for row in wider):
        return width
    return statistics.mode(len(row.cells) for row in wider)


def _sample_cell(row: Row, index: int) -> str:
    return clean_text(row.cells[index][:_MAX_SAMPLED_CHARACTERS]) if index < len(row.cells) else ""
