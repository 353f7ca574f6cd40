"""Reads the chosen columns of a staff list or a competence report."""

import itertools
import re
from collections.abc import Callable, Iterable, Iterator
from typing import BinaryIO, Final

from shared.codes import LmsCode
from shared.esr.faults import Fault
from shared.esr.reports.across import choose_subject_columns
from shared.esr.reports.cells import clean_text, read_number_or_nothing
from shared.esr.reports.choices import list_choice_problems, select_table
from shared.esr.reports.columns import OWN_NUMBERS, ColumnChoice, ReportRow, ReportType, SkippedRow
from shared.esr.reports.fit import explain_misfit
from shared.esr.reports.furniture import find_row_count, has_only_figures, refuse_cut_off_notice
from shared.esr.reports.groups import GroupFiller, looks_grouped
from shared.esr.reports.remarks import is_remark, is_start_of_data
from shared.esr.reports.row_values import RowConverter, SubjectConverter
from shared.esr.reports.tables import ReportTable, find_tables, trim_row
from shared.formats.parsing.dates import parse_datetime
from shared.formats.parsing.filter_lines import FilterLines
from shared.formats.parsing.grids import list_filled
from shared.formats.parsing.rows import Row, UnreadableFileError

_MIN_VALUES_TO_REFUSE: Final = 5
"""In a column with fewer values, bad ones are only faults of their rows."""
_MAX_REMARKS: Final = 50
_LABEL_AND_VALUE: Final = 2
_DIGIT: Final = re.compile(r"[0-9]")
_ACCOUNT: Final = re.compile(r"(?!(?:and|or|totals?)$)[^\s:]+", re.IGNORECASE)
"""One word, but not one that starts a filter's line or a total."""


def read_report(
    file: BinaryIO, report: ReportType, choice: ColumnChoice, on_skipped: Callable[[SkippedRow], None] | None = None
) -> Iterator[ReportRow]:
    """Yield the rows in one pass. A bad cell is a fault of its row.

    Raises UnreadableFileError for whatever spoils the file, possibly after the last row: apply nothing before then.
    """
    choice = {fact.name: choice[fact.name] for fact in report.facts if choice.get(fact.name)}
    if problems := list_choice_problems(report, choice):
        raise UnreadableFileError(LmsCode.L002, 1, "; ".join(problems))
    table = select_table(find_tables(file, report), report, choice)
    reader = ReportReader(table, report, choice)
    rest = table.grid.read_rows(after=table.top[-1]) if table.has_more else ()
    yield from reader.read(itertools.chain(table.top, map(trim_row, rest)))
    reader.check_complete()
    if on_skipped:
        for row in sorted(reader.skipped, key=lambda row: row.line):
            on_skipped(row)


class ReportReader:
    """Reads one table once. The choice must have an employee or assignment number."""

    def __init__(self, table: ReportTable, report: ReportType, choice: ColumnChoice) -> None:
        self._table = table
        self._report = report
        self._chosen = {name: column for name in choice if (column := table.find_column(choice[name]))}
        self._numbers = [self._chosen[name].index for name in report.identifiers if name in self._chosen]
        self._account_facts = [name for name in report.identifiers if name in self._chosen and name not in OWN_NUMBERS]
        self.subjects = choose_subject_columns(table, report, choice)
        self._read_columns = list(self._chosen.values())
        for columns in self.subjects.values():
            self._read_columns += columns.values()
        self._min_width = 1 + max(column.index for column in self._read_columns)
        from_1904 = table.grid.counts_from_1904
        self._converter = RowConverter(report, self._chosen, counts_from_1904=from_1904)
        self._subject_converters = [
            SubjectConverter(report, choice, name, self._chosen | columns, counts_from_1904=from_1904)
            for name, columns in self.subjects.items()
        ]
        self.groups = GroupFiller(table, self._chosen, report.identifiers)
        self._stated_rows = max(map(find_row_count, table.titles), default=0)
        self._row_count = 0
        self._last_row: Row | None = None
        self._ends_with_footer = False
        self.skipped = [SkippedRow(row.line, "A title above the headings") for row in table.titles]

    def read(self, rows: Iterable[Row]) -> Iterator[ReportRow]:
        """Yield the data among the table's rows. Raises UnreadableFileError."""
        for title in self._table.titles:
            refuse_cut_off_notice(title)
        self._check_columns()
        for row in self._select_data(rows):
            converted = self._convert(row)
            if converted is None:
                self.skipped.append(SkippedRow(row.line, "A group's title or total"))
            else:
                self._row_count += 1
                yield from converted
        for converter in (self._converter, *self._subject_converters):
            converter.check_date_order()

    def check_complete(self) -> None:
        """After the last row, raise UnreadableFileError if rows are missing."""
        last = self._last_row
        if last and not self._ends_with_footer and self._is_cut(last):
            message = (
                f"the file seems to be cut off in the middle of row {last.line}. Export it again, or if that row is "
                "complete, open the file in Excel and save it"
            )
            raise UnreadableFileError(LmsCode.L010, last.line, message)
        if not last or not self._row_count:
            message = f"the {self._report.label} has headings but no rows. Check its filters and export it again"
            raise UnreadableFileError(LmsCode.L006, self._table.line, message)
        if self._stated_rows > self._row_count:
            message = (
                f"the file says that it has {self._stated_rows:,} rows, but it has {self._row_count:,}. "
                "Export it again with all its rows"
            )
            raise UnreadableFileError(LmsCode.L003, last.line, message)

    def _check_columns(self) -> None:
        for name, column in self._chosen.items():
            misfit = explain_misfit(self._report.facts_by_name[name], column)
            if misfit and (len(column.values) >= _MIN_VALUES_TO_REFUSE or name in ("status", "pay_scale")):
                raise UnreadableFileError(LmsCode.L002, self._table.line, misfit)
            is_always_known = name in ("organisation", "level_1", "staff_group") or self._numbers == [column.index]
            if is_always_known and column not in self.groups.columns and looks_grouped(column):
                message = (
                    f"the column {column.heading!r} seems to be filled only on the first row of each group. "
                    "Export the report with values repeated on every row"
                )
                raise UnreadableFileError(LmsCode.L002, self._table.line, message)

    def _select_data(self, rows: Iterable[Row]) -> Iterator[Row]:
        """Leave out totals and the like. A remark is left out only if no data follows it."""
        remarks: list[Row] = []
        filters = FilterLines()
        for row in rows:
            is_record = self._is_account_record(row)
            has_number = self._has_number(row.cells)
            is_anonymous = not (is_record or has_number or self._has_date(row.cells))
            if is_anonymous:
                refuse_cut_off_notice(row)
            is_below_data = not (remarks or self._ends_with_footer) and self._follows_last_row(row)
            if is_record:
                filters = FilterLines()
                reason = ""
            else:
                reason = self._explain_footer(row, filters, has_number=has_number, is_anonymous=is_anonymous)
            self._ends_with_footer = bool(reason)
            if reason:
                self.skipped.append(SkippedRow(row.line, reason))
                continue
            self._last_row = row
            if is_anonymous and len(remarks) < _MAX_REMARKS and self._is_remark(row, is_below_data=is_below_data):
                remarks.append(row)
                continue
            yield from remarks
            remarks.clear()
            yield row
        self.skipped += [SkippedRow(row.line, "A remark below the table") for row in remarks]

    def _explain_footer(self, row: Row, filters: FilterLines, *, has_number: bool, is_anonymous: bool) -> str:
        """Return what a row is if it is certainly not data, wherever it stands."""
        filled = list_filled(row.cells)
        is_short = len(filled) <= _LABEL_AND_VALUE < self._table.width
        if self._table.furniture.includes(row, has_number=has_number):
            self._stated_rows = max(self._stated_rows, find_row_count(row))
            return "A total, a footer or a repeated heading"
        is_filters_value = filters.is_open and is_anonymous and is_short
        if is_filters_value or filters.includes(row.cells):
            return "A filter that was applied to the report"
        if not is_anonymous and is_short and filled[0].endswith(":") and self._last_row:
            return "A label and its value"
        return ""

    def _follows_last_row(self, row: Row) -> bool:
        return self._last_row is not None and row.line == self._last_row.last_line + 1

    def _is_remark(self, row: Row, *, is_below_data: bool) -> bool:
        if is_below_data:
            return is_remark(row) and not is_start_of_data(row, self._table.columns[0].values)
        return is_remark(row)

    def _is_account_record(self, row: Row) -> bool:
        """An LMS's row may have no number, so it is told from a footer by having all that the report needs."""
        if not any(_ACCOUNT.fullmatch(self._get_text(row, name)) for name in self._account_facts):
            return False
        for names in self._report.needs[1:]:
            if not any(_is_value_of(name, self._get_text(row, name)) for name in names):
                return False
        return not self._table.furniture.is_repeated(row)

    def _get_text(self, row: Row, fact: str) -> str:
        column = self._chosen.get(fact)
        return row.cells[column.index].strip() if column and column.index < len(row.cells) else ""

    def _has_number(self, cells: list[str]) -> bool:
        for index in self._numbers:
            if index < len(cells) and (cells[index].isdecimal() or read_number_or_nothing(cells[index])):
                return True
        return False

    def _has_date(self, cells: list[str]) -> bool:
        """A row that has lost its number is still training, though a course's name can read like a notice."""
        column = self._chosen.get("achieved")
        return column is not None and any(map(parse_datetime, cells[column.index : column.index + 1]))

    def _convert(self, row: Row) -> list[ReportRow] | None:
        """Return None for a row that is not data. With subjects across the top, one row gives several."""
        width = self._table.width
        cells = row.cells + [""] * (width - len(row.cells))
        is_title = self.groups.is_group_title(cells) and not self._has_number(cells)
        if not is_title and not self._min_width <= len(row.cells) <= width:
            # No value is kept: it may have moved here from a column that must not be read.
            self.groups.end_group()
            text = f"The row has {len(row.cells)} columns, not {width}. Look for a comma or line break outside quotes"
            return [ReportRow(row.line, {}, (Fault(LmsCode.L003, row.line, None, text),))]
        if not cells[self._numbers[0]] and self._is_unlabelled_total(cells):
            return None
        self.groups.fill(cells)
        if is_title:
            return None
        whole = self._converter.convert(row.line, cells)
        if not self.subjects or whole.faults:
            return [whole]
        held = [converter for converter in self._subject_converters if converter.has_values(cells)]
        return [converter.convert(row.line, cells) for converter in held]

    def _is_unlabelled_total(self, cells: list[str]) -> bool:
        return has_only_figures(cells) and not any(cells[column.index] for column in self._read_columns)

    def _is_cut(self, row: Row) -> bool:
        if self._table.grid.has_line_ending(row):
            return len(row.cells) < self._min_width and not is_remark(row)
        last_column = self._table.columns[-1]
        if len(row.cells) <= last_column.index:
            return not (is_remark(row) and 0 in self._numbers)
        if last_column not in self._read_columns:
            return False
        # Many programs end a file without a line break, so the last value must also look unfinished.
        sampled = zip(self._table.sample, last_column.texts, strict=True)
        shapes = {_DIGIT.sub("0", text) for other, text in sampled if other is not row}
        shape = _DIGIT.sub("0", clean_text(row.cells[last_column.index]))
        continuations = [other.removeprefix(shape) for other in shapes if other.startswith(shape)]
        is_unfinished = bool(continuations) and all(rest[:1].strip() for rest in continuations)
        return is_unfinished and (bool(shape) or self._table.has_more)


def _is_value_of(fact: str, text: str) -> bool:
    """Return whether a text is a date or a name, as the fact needs. A total has figures there."""
    if fact == "achieved":
        return parse_datetime(text) is not None and not text.isdecimal()
    return any(map(str.isalpha, text))
