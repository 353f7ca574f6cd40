"""Tells a table's data from its totals, footers, filters and remarks, and a whole table from one that was cut off."""

import enum
import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from typing import Final

from shared.codes import LmsCode
from shared.formats.parsing.filter_lines import FilterLines
from shared.formats.parsing.furniture import find_row_count, is_remark, is_start_of_data, refuse_cut_off_notice
from shared.formats.parsing.grids import TextGrid, list_filled
from shared.formats.parsing.rows import TOP, Row, UnreadableFileError, refuse_cut_row
from shared.formats.parsing.tables import Table

_MAX_REMARKS: Final = 50
_MIN_ROWS_WITHOUT_BLANKS: Final = 500
"""Fewer rows do not show that a column is always filled."""
_LABEL_AND_VALUE: Final = 2
_DIGIT: Final = re.compile(r"[0-9]")


class Evidence(enum.Enum):
    """What the caller, who knows the columns, sees in a row."""

    RECORD = enum.auto()
    """It is data, whatever it says."""
    NUMBER = enum.auto()
    """It has an identifier, which could be the figure of a total."""
    DATE = enum.auto()
    """It has a date, so it is no remark, though a course's name can read like one."""
    NOTHING = enum.auto()


@dataclass(frozen=True, slots=True)
class SkippedRow:
    """A row that is not data. The reason never quotes it."""

    line: int
    reason: str


class DataRows:
    """Follows a table's rows once, from its headings or ``after`` a row of data."""

    def __init__(
        self, table: Table, weigh: Callable[[Row], Evidence], on_skipped: Callable[[SkippedRow], None], after: Row = TOP
    ) -> None:
        self._table = table
        self._weigh = weigh
        self._on_skipped = on_skipped
        self._filters = FilterLines()
        self._headings = set(list_filled(table.heading_rows[-1].cells))
        self._stated_rows = max(map(find_row_count, table.titles), default=0)
        self.ends_with_footer = False
        self._is_below_data = False
        self._notice: UnreadableFileError | None = None
        self.last = after
        """The last row that is data or a remark."""
        self.remarks: list[Row] = []
        """Those that no data has followed."""

    def select(self, rows: Iterable[Row]) -> Iterator[Row]:
        """Yield the data. A remark is left out only if no data follows it."""
        for row in rows:
            if row.last_line > row.line or not self._headings.isdisjoint(row.cells):
                self._note_misreading(row)
            evidence = self._weigh(row)
            if evidence is Evidence.RECORD:
                self._filters.is_open = False
            elif not self._could_be_data(row, evidence):
                continue
            if self.remarks:
                yield from self.remarks
                self.remarks.clear()
            self.ends_with_footer = False
            self.last = row
            yield row
        for row in self.remarks:
            self._on_skipped(SkippedRow(row.line, "A remark below the table"))

    def check_notices(self) -> None:
        """Raise UnreadableFileError if a row so far has shown that others are missing or misread."""
        if self._notice:
            raise self._notice

    def check_complete(self, row_count: int, min_width: int, watched_column: int | None) -> None:
        """After the last row, raise UnreadableFileError if rows are missing.

        ``watched_column`` is the table's last, if half of its value could be taken for a whole one.
        """
        if not (self.last.has_line_ending or self.ends_with_footer) and self._is_cut(min_width, watched_column):
            raise refuse_cut_row(self.last.line)
        if self._stated_rows > row_count:
            message = (
                f"the file says that it has {self._stated_rows:,} rows, but it has {row_count:,}. "
                "Export it again with all its rows"
            )
            raise UnreadableFileError(LmsCode.L003, self.last.line or self._table.line, message)

    def _note_misreading(self, row: Row) -> None:
        """Look at a row that spans lines or has a heading's text."""
        grid, filled = self._table.grid, list_filled(row.cells)
        if isinstance(grid, TextGrid) and grid.hides_rows(row):
            message = f"rows {row.line} to {row.last_line} are read as one, because of a quote in each. Remove those"
            self._notice = self._notice or UnreadableFileError(LmsCode.L004, row.line, message)
        heading_count = len(self._headings.intersection(filled))
        if 2 * heading_count > max(len(filled), 2) and not self._table.furniture.repeats(filled):
            message = f"row {row.line} starts another table, with other headings. Give all the rows the same columns"
            self._notice = self._notice or UnreadableFileError(LmsCode.L002, row.line, message)

    def _could_be_data(self, row: Row, evidence: Evidence) -> bool:
        """Return False after noting a footer or a remark."""
        if evidence is Evidence.NOTHING:
            try:
                refuse_cut_off_notice(row)
            except UnreadableFileError as notice:
                self._notice = self._notice or notice
        self._is_below_data = not (self.remarks or self.ends_with_footer) and row.line == self.last.last_line + 1
        if reason := self._explain_footer(row, evidence):
            self.ends_with_footer = True
            self._on_skipped(SkippedRow(row.line, reason))
            return False
        if evidence is not Evidence.NOTHING or len(self.remarks) >= _MAX_REMARKS or not is_remark(row):
            return True
        if self._is_below_data and is_start_of_data(row, self._list_others(row, 0)):
            return True
        self.ends_with_footer = False
        self.last = row
        self.remarks.append(row)
        return False

    def _explain_footer(self, row: Row, evidence: Evidence) -> str:
        """Return what a row is if it is certainly not data, wherever it stands."""
        filled = list_filled(row.cells)
        is_short = len(filled) <= _LABEL_AND_VALUE < self._table.width
        is_anonymous = evidence is Evidence.NOTHING
        if self._table.furniture.includes(row, has_number=evidence is Evidence.NUMBER):
            self._stated_rows = max(self._stated_rows, find_row_count(row))
            return "A total, a footer or a repeated heading"
        is_filters_value = self._filters.is_open and is_anonymous and is_short
        if is_filters_value or self._filters.includes(row.cells):
            return "A filter that was applied to the report"
        if not is_anonymous and is_short and filled[0].endswith(":") and self.last is not TOP:
            return "A label and its value"
        return ""

    def _is_cut(self, min_width: int, watched_column: int | None) -> bool:
        """Many programs end a file without a line break, so the last row must also look unfinished."""
        if self.remarks:  # it could be the start of a name
            has_phrases = any(" " in value for value in self._list_others(self.last, 0))
            return has_phrases and self._is_below_data and len(self.last.cells) < min_width
        if len(self.last.cells) < min_width:
            return True
        if watched_column is None or watched_column >= len(self.last.cells):
            return False
        shapes = set(map(_to_shape, self._list_others(self.last, watched_column)))
        shape = _to_shape(self.last.cells[watched_column])
        continuations = [other.removeprefix(shape) for other in shapes if other.startswith(shape)]
        is_unfinished = bool(continuations) and all(rest[:1].strip() for rest in continuations)
        is_never_blank = self._table.has_more and len(self._table.first_data) > _MIN_ROWS_WITHOUT_BLANKS
        return is_unfinished and (bool(shape) or is_never_blank)

    def _list_others(self, row: Row, column: int) -> list[str]:
        """Return a column's values in the first rows, without this row's."""
        others = [other for other in self._table.first_data if column < len(other.cells) and other.line != row.line]
        return [other.cells[column].strip() for other in others]


def _to_shape(text: str) -> str:
    return _DIGIT.sub("0", text.strip())
