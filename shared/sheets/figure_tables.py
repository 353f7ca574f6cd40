"""Finds the tables of monthly figures in a sheet, and turns those whose months run across. No I/O."""

import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final, NamedTuple

from shared.common.clock import find_month_end
from shared.formats.parsing.dates import is_serial
from shared.formats.parsing.headings import column_letters, fold_heading
from shared.formats.parsing.months import Year, parse_month, parse_month_name, parse_year
from shared.formats.parsing.rows import Row

PERCENT: Final = re.compile(r"([0-9]*[.,]?[0-9]+)\s*(%?)[\s*\u2190-\u2198\u25b2-\u25c4]*")
"""A figure, perhaps with a footnote's mark or an arrow."""

_MONTH_HEADINGS: Final = ("month", "monthend", "monthending", "reportingmonth", "date", "period")
_SUBJECT_HEADING: Final = re.compile(
    r"(subject|competenc[ey]|course|topic|training|metric|measure|indicator|kpi)(s|name)?"
)


class Line(NamedTuple):
    """A row or column: its number, what to call it in a message, its heading or month, and its other cells."""

    number: int
    place: str
    label: str
    cells: Sequence[str]


@dataclass(slots=True)
class FigureTable:
    """A row of headings and the rows under it. ``label_index`` is the column of the months, or else of the subjects."""

    head: Row
    label_index: int
    is_across: bool
    year: Year | None
    rows: list[Row] = field(default_factory=list)

    def list_months(self) -> list[Line]:
        """Return the lines that should each be a month, with a cell for each of ``list_series``."""
        return self._list_columns() if self.is_across else self._list_rows()

    def list_series(self) -> list[Line]:
        """Return the lines that should each be a subject."""
        return self._list_rows() if self.is_across else self._list_columns()

    def _list_indexes(self) -> list[int]:
        first = self.label_index if self.is_across else 0
        return [index for index in range(first, len(self.head.cells)) if index != self.label_index]

    def _list_columns(self) -> list[Line]:
        columns = []
        for index in self._list_indexes():
            cells = [_get_cell(row, index) for row in self.rows]
            columns.append(Line(index + 1, f"column {column_letters(index + 1)}", self.head.cells[index], cells))
        return columns

    def _list_rows(self) -> list[Line]:
        indexes = self._list_indexes()
        return [
            Line(row.line, f"row {row.line}", self._label_row(row), [_get_cell(row, index) for index in indexes])
            for row in self.rows
        ]

    def _label_row(self, row: Row) -> str:
        label = _get_cell(row, self.label_index)
        for heading, cell in zip(self.head.cells, row.cells, strict=False):
            if self.is_across and heading.casefold() == "level" and any(map(str.isdecimal, cell)):
                return f"{label} level {cell}" if cell[0].isdecimal() else f"{label} {cell}"
        return label


def find_tables(rows: Sequence[Row], sheet_name: str) -> list[FigureTable]:
    """Return a sheet's tables, each of which ends at the next one's headings."""
    tables: list[FigureTable] = []
    year = parse_year(sheet_name)
    for index, row in enumerate(rows):
        filled = list(filter(None, row.cells))
        if tables and is_month(_get_cell(row, tables[-1].label_index)):
            tables[-1].rows.append(row)
        elif table := _start_across(row, rows[index + 1 :], year) or _start_down(row, rows[index + 1 :], year):
            table.year = parse_year(row.cells[table.label_index]) or year
            tables.append(table)
        else:
            if len(filled) == 1:
                year = parse_year(filled[0]) or year
            if tables:
                tables[-1].rows.append(row)
    return tables


def is_month(text: str) -> bool:
    """Return whether a cell is a month, with or without its year. A count of five digits is not."""
    day = parse_month(text)
    if day and is_serial(text):
        return day.day == 1 or day == find_month_end(day)
    return bool(day or parse_month_name(text))


def _start_across(row: Row, below: Sequence[Row], year: Year | None) -> FigureTable | None:
    months = [index for index, cell in enumerate(row.cells) if is_month(cell)]
    if (
        not months
        or not months[0]
        or any(PERCENT.fullmatch(cell) and not is_month(cell) for cell in row.cells[months[0] :])
    ):
        return None
    before = range(months[0])
    named = [index for index in before if _SUBJECT_HEADING.fullmatch(fold_heading(row.cells[index]))]
    if not named and (len(months) == 1 or fold_heading(row.cells[0]) == "source"):
        return None
    with_words = [index for index in before if any(_get_cell(other, index)[:1].isalpha() for other in below)]
    return FigureTable(row, (named or with_words or before)[0], True, year)


def _start_down(row: Row, below: Sequence[Row], year: Year | None) -> FigureTable | None:
    if any(map(PERCENT.fullmatch, row.cells)):
        return None
    headings = list(map(fold_heading, row.cells))
    for heading in _MONTH_HEADINGS:
        if heading in headings:
            return FigureTable(row, headings.index(heading), False, year)
    has_blank_corner = not headings[0] and "overall" in headings and below and is_month(below[0].cells[0])
    return FigureTable(row, 0, False, year) if has_blank_corner else None


def _get_cell(row: Row, index: int) -> str:
    return row.cells[index] if index < len(row.cells) else ""
