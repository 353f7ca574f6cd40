"""Reads a file of earlier monthly figures. It collects problems, so that they are reported with the service's."""

import io
import re
from collections.abc import Sequence
from datetime import date
from itertools import islice
from typing import Final

from shared.common.clock import find_month_end
from shared.contracts.reporting.board import (
    EARLIEST_MONTH,
    MAX_HEADING_CHARACTERS,
    MAX_IMPORTED_COLUMNS,
    MAX_IMPORTED_MONTHS,
    MAX_SOURCE_CHARACTERS,
    ImportProblems,
    ImportRow,
    refuse_import,
)
from shared.errors import DecisionError
from shared.formats.parsing.cell_errors import MERGED
from shared.formats.parsing.dates import is_serial
from shared.formats.parsing.furniture import refuse_cut_off_notice
from shared.formats.parsing.grids import Grid, open_grids
from shared.formats.parsing.headings import fold_heading
from shared.formats.parsing.months import Year, parse_month, parse_month_name, parse_year
from shared.formats.parsing.rows import Row, TextFormat, UnreadableFileError, refuse_cut_row
from shared.formats.parsing.titles import is_footnote
from shared.sheets.figure_tables import PERCENT, FigureTable, Line, find_tables, is_month

MONTH: Final = "Month"
CHANGED: Final = "Requirements changed"
SOURCE: Final = "Source"

_IGNORED: Final = re.compile(
    r"(trust)?target\d*|(note|comment|remark)s?|trend|rag(rating)?|variance|variation|assurance|movement|level|frequency"
    r"|change((from|on|since|in).*)?|(12month|ytd|annual)?(average|mean)|ytd|yeartodate|q[1-4]\d*|quarter\d*|[ul][cp]l"
    r"|headcount|required|(financial)?year"
)
"""Folded labels of the rows and columns that board tables have beside the figures."""
_NO_FIGURE: Final = frozenset({"", "-", "\N{EN DASH}", "\N{EM DASH}", "n/a", "na", "no data", "tbc", "#n/a", "#div/0!"})
_FIRST_DIGIT: Final = re.compile("[2-9]")
"""At the very end of a file, this is more likely what a cut has left of a percentage."""
_TOO_LARGE: Final = f"the file may have at most {MAX_IMPORTED_MONTHS} rows and {MAX_IMPORTED_COLUMNS} columns"
_NO_TABLE: Final = f"no row contains the required headings ('{MONTH}', or months such as Apr-25)"


def read_rows(content: bytes) -> list[ImportRow | ImportProblems]:
    """Return the months of a workbook or CSV file, and then any problems. Raises DecisionError if it has no table."""
    reader = _FigureReader()
    try:
        grids = open_grids(io.BytesIO(content), TextFormat())
        for grid in grids:
            reader.read_sheet(grid, f"sheet {grid.name[:40]!r}, " if len(grids) > 1 else "")
    except UnreadableFileError as error:
        raise refuse_import([error.sentence]) from None
    if not reader.has_table:
        raise refuse_import([_NO_TABLE])
    if len(reader.rows) >= MAX_IMPORTED_MONTHS or len(reader.headings) > MAX_IMPORTED_COLUMNS:
        raise refuse_import([_TOO_LARGE])
    if not (reader.rows or reader.problems or reader.is_template):
        reader.problems.append("the file has no figures. Add a column called 'Overall'")
    if reader.problems:
        return [*reader.rows, ImportProblems(problems=reader.problems, headings=sorted(reader.headings))]
    return [*reader.rows]


class _FigureReader:
    def __init__(self) -> None:
        self.rows: list[ImportRow] = []
        self.problems: list[str] = []
        self.headings: set[str] = set()
        self.has_table = False
        self.is_template = True
        """Whether it has only headings. Such a file can remove all imported figures."""
        self._sheet = ""
        self._counts_from_1904 = False

    def read_sheet(self, grid: Grid, place: str) -> None:
        self._sheet, self._counts_from_1904 = place, grid.counts_from_1904
        rows = [_clean_row(row) for row in islice(grid.read_rows(), MAX_IMPORTED_MONTHS + 1)]
        tables = find_tables(rows, grid.name)
        if tables and len(rows) > MAX_IMPORTED_MONTHS:
            raise refuse_import([_TOO_LARGE])
        for row in rows:
            refuse_cut_off_notice(row)
        if tables and not rows[-1].has_line_ending and _FIRST_DIGIT.fullmatch(rows[-1].cells[-1]):
            raise refuse_cut_row(rows[-1].line)
        for row in rows:
            if (not tables or row.line < tables[0].head.line) and _has_monthly_figure(row):
                self._report(f"row {row.line}", f"it looks like data, but has no heading '{MONTH}' above it. Add one")
                break
        for table in tables:
            self.has_table = True
            self.is_template &= not (table.rows or table.is_across)
            earlier = {find_month_end(row.month): row for row in self.rows}
            for month in self._read_table(table):
                if not _merge(month, earlier.get(find_month_end(month.month))):
                    self.rows.append(month)

    def _report(self, place: str, problem: str) -> None:
        self.problems.append(f"{self._sheet}{place}: {problem}")

    def _read_table(self, table: FigureTable) -> list[ImportRow]:
        width = len(table.head.cells)
        for row in table.rows:
            if any(row.cells[width:]) and _has_figure(row.cells):
                self._report(f"row {row.line}", f"it has {len(row.cells)} cells, but there are {width} headings")
        lines, series = list(filter(_is_data, table.list_months())), table.list_series()
        scales = self._choose_series(series, lines, is_across=table.is_across)
        labels = [fold_heading(item.label) for item in series]
        rows, year, previous = [], table.year, None
        for line in lines:
            named = dict(zip(labels, line.cells, strict=True))
            year = parse_year(named.get("year") or named.get("financialyear", "")) or year
            month = self._read_month(line, year, previous)
            previous = month or previous
            figures = [index for index in scales if _is_filled(line.cells[index])]
            percents = {}
            for index in figures:
                heading = series[index].label
                try:
                    percents[heading] = _parse_percent(line.cells[index], heading, scales[index])
                except DecisionError as error:
                    self._report(line.place, error.sentence)
            is_changed = self._read_changed(line, named.get(fold_heading(CHANGED), ""), has_figures=bool(figures))
            source = named.get(fold_heading(SOURCE), "")
            if month and figures:
                month_row = ImportRow(
                    line=line.number,
                    place=self._sheet + line.place if self._sheet or table.is_across else "",
                    month=month,
                    percents=percents,
                    requirements_changed=is_changed,
                    source=source[:MAX_SOURCE_CHARACTERS] if _is_filled(source) else "",
                )
                rows.append(month_row)
        return rows

    def _choose_series(self, series: Sequence[Line], months: Sequence[Line], *, is_across: bool) -> dict[int, int]:
        """Return the scale of each series that has figures, by index."""
        scales, headings = {}, set()
        for index, item in enumerate(series):
            label = fold_heading(item.label)
            cells = [month.cells[index] for month in months if _is_filled(month.cells[index])]
            if not cells or _IGNORED.fullmatch(label) or label in map(fold_heading, (CHANGED, SOURCE)):
                continue
            if not _has_figure(cells):
                if not is_across:  # there, it is a note under the table
                    self._report(item.place, f"{item.label!r} has no percentage. Give each subject its own column")
            elif not item.label or item.label in headings:
                self._report(item.place, "it needs a heading of its own")
            else:
                headings.add(item.label)
                scales[index] = _find_scale(cells)
        if len(scales) > MAX_IMPORTED_COLUMNS:
            raise refuse_import([_TOO_LARGE])
        self.headings |= headings
        return scales

    def _read_month(self, line: Line, year: Year | None, previous: date | None) -> date | None:
        month = parse_month(line.label)
        if number := parse_month_name(line.label):
            month = year.find_month(number) if year else None
            # Months that start again belong to another year, which nothing names.
            if month is None or (previous and month < previous):
                self._report(line.place, f"the year of {line.label!r} is not clear. Write it as in March 2025")
                return None
        if self._counts_from_1904 and is_serial(line.label):
            self._report(line.place, "its month is a number, which could be 4 years out. Format it as a date")
            return None
        if month is None or month < EARLIEST_MONTH:
            example = "such as March 2025 or 31/03/2025"
            self._report(line.place, f"'{MONTH}' must be a month from {EARLIEST_MONTH.year} on, {example}")
            return None
        return month

    def _read_changed(self, line: Line, cell: str, *, has_figures: bool) -> bool:
        is_changed = cell.casefold() in ("yes", "y", "true")
        if not is_changed and cell.casefold() not in ("no", "n", "false", *_NO_FIGURE):
            self._report(line.place, f"'{CHANGED}' must be 'yes' or empty")
        if is_changed and not has_figures:
            self._report(line.place, f"it has no figures. Put 'yes' under '{CHANGED}' in the next month that has")
        return is_changed


def _merge(row: ImportRow, earlier: ImportRow | None) -> bool:
    """Add a month to the same month of an earlier table, unless they disagree. Tables of 13 months overlap."""
    if earlier is None or earlier.percents | row.percents != row.percents | earlier.percents:
        return False
    earlier.percents.update(row.percents)
    earlier.requirements_changed |= row.requirements_changed
    return True


def _clean_row(row: Row) -> Row:
    cells = [" ".join(cell.replace("\0", "").split())[:MAX_HEADING_CHARACTERS] for cell in row.cells]
    if not _has_figure([cell for cell in cells if cell != MERGED and not parse_year(cell)]):  # a title or a note
        cells = [cell.replace(MERGED, "") for cell in cells]
    return Row(row.line, row.last_line, row.offset, cells, row.has_line_ending)


def _is_data(line: Line) -> bool:
    """Whether a line is meant as a month, unlike a note or an average."""
    if is_month(line.label):
        return True
    return _has_figure(line.cells) and not (_IGNORED.fullmatch(fold_heading(line.label)) or is_footnote([line.label]))


def _has_monthly_figure(row: Row) -> bool:
    filled = list(filter(None, row.cells))
    return len(filled) > 1 and is_month(filled[0]) and _has_figure(filled[1:2])


def _has_figure(cells: Sequence[str]) -> bool:
    """Whether any cell is meant as a figure, even if it is a wrong one or a formula's error."""
    return any(PERCENT.fullmatch(cell.lstrip("-")) or (cell.startswith("#") and _is_filled(cell)) for cell in cells)


def _is_filled(cell: str) -> bool:
    return cell.casefold() not in _NO_FIGURE


def _find_scale(cells: Sequence[str]) -> int:
    """Return 100 for a column of fractions, which is how a workbook stores cells that it shows as percentages."""
    bare = [_to_number(match[1]) for cell in cells if (match := PERCENT.fullmatch(cell)) and not match[2]]
    return 100 if 2 * sum(0 < number <= 1 for number in bare) > sum(map(bool, bare)) else 1


def _parse_percent(cell: str, heading: str, scale: int) -> float:
    match = PERCENT.fullmatch(cell)
    if match is None or (number := _to_number(match[1])) > 100:
        raise DecisionError(f"{heading!r} must be a percentage from 0 to 100, such as 87.5, or empty")
    if match[2] or not number:
        return round(number, 2)
    if (number <= 1) != (scale == 100):
        raise DecisionError(
            f"{heading!r} mixes fractions such as 0.87 with percentages such as 87. Write it with a % sign"
        )
    return round(number * scale, 2)


def _to_number(text: str) -> float:
    return float(text.replace(",", "."))
