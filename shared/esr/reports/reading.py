"""Reads the chosen columns of a staff list or a competence report."""

import itertools
import re
from collections.abc import Callable, Iterable, Iterator
from typing import BinaryIO, Final

from shared.codes import LmsCode
from shared.esr.faults import Fault
from shared.esr.reports.across import choose_subject_columns
from shared.esr.reports.cells import read_number_or_nothing
from shared.esr.reports.choices import list_choice_problems, select_table
from shared.esr.reports.columns import OWN_NUMBERS, ColumnChoice, ReportRow, ReportType
from shared.esr.reports.fit import explain_misfit
from shared.esr.reports.groups import GroupFiller, looks_grouped
from shared.esr.reports.row_values import RowConverter, SubjectConverter
from shared.esr.reports.tables import ReportTable, open_report
from shared.formats.parsing.data_rows import DataRows, Evidence, SkippedRow
from shared.formats.parsing.dates import parse_datetime
from shared.formats.parsing.furniture import has_only_figures, is_remark
from shared.formats.parsing.grids import list_filled
from shared.formats.parsing.rows import Row, UnreadableFileError, refuse_cut_row
from shared.formats.parsing.tables import trim_row
from shared.formats.parsing.text import WINDOWS
from shared.formats.parsing.titles import is_footer

_MIN_VALUES_TO_REFUSE: Final = 5
"""In a column with fewer values, bad ones are only faults of their rows."""
_ACCOUNT: Final = re.compile(r"(?!(?:and|or|totals?)$)[^\s:]+", re.IGNORECASE)
"""One word, but not one that starts a filter's line or a total."""


def read_report(
    file: BinaryIO,
    report: ReportType,
    choice: ColumnChoice,
    on_skipped: Callable[[SkippedRow], None] | None = None,
    encoding: str = WINDOWS,
) -> Iterator[ReportRow]:
    """Yield the rows in one pass. A bad cell is a fault of its row.

    Raises UnreadableFileError for whatever spoils the file, possibly after the last row: apply nothing before then.
    """
    choice = {fact.name: choice[fact.name] for fact in report.facts if choice.get(fact.name)}
    if problems := list_choice_problems(report, choice):
        raise UnreadableFileError(LmsCode.L002, 1, "; ".join(problems))
    table = select_table(open_report(file, report, encoding), report, choice)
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
        self._row_count = 0
        self.skipped = [SkippedRow(row.line, "A title above the headings") for row in table.titles]
        self._data = DataRows(table, self._weigh, self.skipped.append)

    def read(self, rows: Iterable[Row]) -> Iterator[ReportRow]:
        """Yield the data among the table's rows. Raises UnreadableFileError."""
        self._check_columns()
        for row in self._data.select(rows):
            converted = self._convert(row)
            if converted is None:
                self.skipped.append(SkippedRow(row.line, "A group's title or total"))
            else:
                self._row_count += 1
                yield from converted
        self._data.check_notices()
        for converter in (self._converter, *self._subject_converters):
            converter.check_date_order()

    def check_complete(self) -> None:
        """After the last row, raise UnreadableFileError if rows are missing."""
        if not self._row_count:
            message = f"the {self._report.label} has headings but no rows. Check its filters and export it again"
            raise UnreadableFileError(LmsCode.L006, self._table.line, message)
        last_row, last_column = self._data.last, self._table.columns[-1]
        watched_column = last_column.index if last_column in self._read_columns else None
        self._data.check_complete(self._row_count, last_column.index + 1, watched_column)
        # Elsewhere a short row is a fault of its own, but a list that ends early would end the posts that it lacks.
        if not self._data.ends_with_footer and len(last_row.cells) < self._min_width and not is_remark(last_row):
            raise refuse_cut_row(last_row.line)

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

    def _weigh(self, row: Row) -> Evidence:
        if self._is_account_record(row):
            return Evidence.RECORD
        if self._has_number(row.cells):
            return Evidence.NUMBER
        return Evidence.DATE if parse_datetime(self._get_text(row, "achieved")) else Evidence.NOTHING

    def _is_account_record(self, row: Row) -> bool:
        """An LMS's row may have no number, so it is told from a footer by having all that the report needs."""
        if not any(_ACCOUNT.fullmatch(self._get_text(row, name)) for name in self._account_facts):
            return False
        for names in self._report.needs[1:]:
            if not any(_is_value_of(name, self._get_text(row, name)) for name in names):
                return False
        filled = list_filled(row.cells)
        is_signature = "achieved" not in self._chosen and is_footer(filled)  # a course's name can read like one
        return not (is_signature or self._table.furniture.repeats(filled))

    def _get_text(self, row: Row, fact: str) -> str:
        column = self._chosen.get(fact)
        return row.cells[column.index].strip() if column and column.index < len(row.cells) else ""

    def _has_number(self, cells: list[str]) -> bool:
        for index in self._numbers:
            if index < len(cells) and (cells[index].isdecimal() or read_number_or_nothing(cells[index])):
                return True
        return False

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


def _is_value_of(fact: str, text: str) -> bool:
    """Return whether a text is a date or a name, as the fact needs. A total has figures there."""
    if fact == "achieved":
        return parse_datetime(text) is not None and not text.isdecimal()
    return any(map(str.isalpha, text))
