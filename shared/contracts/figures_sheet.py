"""The spreadsheet of earlier monthly figures: a row for each month, and a column for each subject or level."""

import io
import re
from collections.abc import Mapping, Sequence
from datetime import date
from pathlib import Path
from typing import Final

from shared.contracts.board import (
    EARLIEST_MONTH,
    IMPORT_FIGURES,
    LIST_IMPORTS,
    MAX_IMPORTED_COLUMNS,
    MAX_IMPORTED_MONTHS,
    MAX_SOURCE_CHARACTERS,
    OVERALL,
    OVERALL_HEADINGS,
    ImportedMonth,
    ImportRow,
    refuse_import,
)
from shared.contracts.command import Argument, Command, Table
from shared.contracts.compliance import Heading as Column
from shared.errors import DecisionError
from shared.formats.parsing.dates import parse_datetime
from shared.formats.parsing.headings import Heading, Headings, column_letters, fold_heading
from shared.formats.parsing.rows import Row, UnreadableFileError
from shared.formats.parsing.tables import CsvFormat, open_table
from shared.formats.spreadsheets import Sheet

MONTH: Final = "Month"
CHANGED: Final = "Requirements changed"
SOURCE: Final = "Source"

_HEADINGS: Final = Headings(
    (
        Heading(MONTH, aliases=("Date", "Period", "Month end"), is_date=True),
        Heading(CHANGED, needed=False),
        Heading(SOURCE, needed=False),
    )
)
_IGNORED: Final = frozenset({"target", "note", "notes", "comment", "comments", "remarks"})
_PERCENT: Final = re.compile(r"([0-9]+(?:[.,][0-9]+)?)\s*(%?)")
_NO_FIGURE: Final = frozenset({"", "-", "\N{EN DASH}", "n/a", "na"})
_MONTH_FORMS: Final = (
    (re.compile(r"([a-z]{3,9})\.?[ /'-]*(\d{4}|\d\d)", re.IGNORECASE), r"1 \1 \2"),
    (re.compile(r"(\d\d?)[/.-](\d{4})"), r"1/\1/\2"),
    (re.compile(r"(\d{4})[/-](\d\d?)"), r"\1-\2-1"),
)
"""Ways to write a month without a day, and how to make a date of each."""
_MAX_HEADING_CHARACTERS: Final = 700


def build_sheet(months: Sequence[ImportedMonth], columns: Sequence[Column]) -> Sheet:
    """Return imported months as a spreadsheet that ``read_rows`` accepts. Without months, it is a template."""
    keys = [OVERALL, *(column.key for column in columns)]
    rows = [
        [
            month.day,
            *(_write_percent(month.percents.get(key)) for key in keys),
            "yes" if month.requirements_changed else None,
            month.source,
        ]
        for month in months
    ]
    headings = [MONTH, OVERALL_HEADINGS[0], *(column.name for column in columns), CHANGED, SOURCE]
    return Sheet("Monthly figures", headings, rows, {CHANGED: ["yes"]})


def read_rows(content: bytes) -> list[ImportRow]:
    """Read a workbook or CSV file. Raises DecisionError, which names the rows to correct."""
    try:
        table = open_table(io.BytesIO(content), _HEADINGS, CsvFormat())
        rows = list(table.scan())
    except UnreadableFileError as error:
        raise refuse_import([error.sentence]) from None
    if len(rows) > MAX_IMPORTED_MONTHS or table.width > MAX_IMPORTED_COLUMNS:
        raise refuse_import(
            [f"the file may have at most {MAX_IMPORTED_MONTHS} rows and {MAX_IMPORTED_COLUMNS} columns"]
        )
    if errors := [
        f"row {row.line}: it has {len(row.cells)} cells, but there are {table.width} headings"
        for row in rows
        if len(row.cells) > table.width
    ]:
        raise refuse_import(errors)
    headings = {
        index: " ".join(heading.replace("\0", "").split())[:_MAX_HEADING_CHARACTERS]
        for index, heading in table.unknown_columns.items()
        if fold_heading(heading) not in _IGNORED and any(_read_cell(row, index) for row in rows)
    }
    for index, heading in headings.items():
        if not heading or list(headings.values()).count(heading) > 1:
            errors.append(f"column {column_letters(index + 1)} needs a heading of its own")
        elif not any(_PERCENT.fullmatch(_read_cell(row, index)) for row in rows):
            errors.append(f"the column {heading!r} has no percentage. Each column must be one subject's figures")
    scales = {index: _find_scale([_read_cell(row, index) for row in rows]) for index in headings}
    parsed = []
    for row in [] if errors else rows:
        try:
            percents = {
                heading: _parse_percent(cell, heading, scales[index])
                for index, heading in headings.items()
                if (cell := _read_cell(row, index))
            }
            parsed += _parse_row(row, table.columns, percents)
        except DecisionError as error:
            errors.append(f"row {row.line}: {error.sentence}")
    if errors or (rows and not parsed):
        raise refuse_import(errors or ["the file has no figures. Add a column called 'Overall'"])
    return parsed


def _parse_row(row: Row, columns: Mapping[str, int], percents: dict[str, float]) -> list[ImportRow]:
    """Return the row, or nothing for a month without figures, such as one that is still to come."""
    month = _parse_month(row.cells[columns[MONTH]].strip())
    word = _read_cell(row, columns[CHANGED]).casefold() if CHANGED in columns else ""
    if word not in ("yes", "y", "no", "n", ""):
        raise DecisionError(f"'{CHANGED}' must be 'yes' or empty")
    source = _read_cell(row, columns[SOURCE]).replace("\0", "")[:MAX_SOURCE_CHARACTERS] if SOURCE in columns else ""
    is_changed = word.startswith("y")
    if is_changed and not percents:
        raise DecisionError(f"it has no figures. Put 'yes' under '{CHANGED}' in the next month that has")
    return (
        [ImportRow(line=row.line, month=month, percents=percents, requirements_changed=is_changed, source=source)]
        if percents
        else []
    )


def _parse_month(text: str) -> date:
    dated = next((match.expand(template) for form, template in _MONTH_FORMS if (match := form.fullmatch(text))), text)
    parsed = parse_datetime(dated)
    if parsed is None or parsed.date() < EARLIEST_MONTH:
        raise DecisionError(
            f"'{MONTH}' must be a month from {EARLIEST_MONTH.year} on, such as March 2025 or 31/03/2025"
        )
    return parsed.date()


def _read_cell(row: Row, index: int) -> str:
    cell = row.cells[index].strip() if index < len(row.cells) else ""
    return "" if cell.casefold() in _NO_FIGURE else cell


def _find_scale(cells: Sequence[str]) -> int:
    """Return 100 for a column of fractions, which is how a workbook stores cells that it shows as percentages."""
    bare = [_to_number(match[1]) for cell in cells if (match := _PERCENT.fullmatch(cell)) and not match[2]]
    return 100 if 2 * sum(0 < number <= 1 for number in bare) > sum(map(bool, bare)) else 1


def _parse_percent(cell: str, heading: str, scale: int) -> float:
    match = _PERCENT.fullmatch(cell)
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


def _write_percent(percent: float | None) -> float | str | None:
    return f"{percent}%" if percent and percent <= 1 else percent  # a bare 0.5 would be read back as a fraction


COMMANDS: Final = (
    Command(
        "reports import",
        IMPORT_FIGURES,
        """Import monthly compliance figures from before the bridge. If any row has a problem, nothing is imported.

        The file has a row for each month, and percentages under Overall and under the names of subjects or levels.
        """,
        (
            Argument(
                "rows",
                "An XLSX or CSV file with the columns Month and Overall.",
                name="FILE",
                kind=Path,
                convert=lambda file: read_rows(file.read_bytes()),
            ),
        ),
        text=(
            "Added {added:month}[, changed {changed:,}][, removed {removed:,}]. Imported months: {months:,}.",
            "next: esrbridge compliance {target} --pack --output pack.html",
        ),
    ),
    Command(
        "reports imports",
        LIST_IMPORTS,
        "List the imports of earlier monthly figures. The newest is in use, and --json has each one's figures.",
        text=Table(
            {"Import": "{number}", "When": "{at}", "Who": "{who}", "Why": "{why}"},
            of="imports",
            empty="No figures have been imported.",
        ),
    ),
)
