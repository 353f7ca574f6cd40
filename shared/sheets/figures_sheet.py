"""The template and download of earlier monthly figures, and the commands that import them."""

from collections.abc import Sequence
from pathlib import Path
from typing import Final

from shared.contracts.command import Argument, Command, Table
from shared.contracts.reporting.board import (
    IMPORT_FIGURES,
    LIST_IMPORTS,
    OVERALL,
    OVERALL_HEADINGS,
    ImportedMonth,
)
from shared.contracts.reporting.compliance import Heading as Column
from shared.formats.spreadsheets import Sheet
from shared.sheets.figure_reader import CHANGED, MONTH, SOURCE, read_rows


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


def _write_percent(percent: float | None) -> float | str | None:
    return f"{percent}%" if percent and percent <= 1 else percent  # a bare 0.5 would be read back as a fraction


COMMANDS: Final = (
    Command(
        "reports import",
        IMPORT_FIGURES,
        """Import monthly compliance figures from before the bridge. If any row has a problem, nothing is imported.

        The file has a row for each month, and percentages under Overall and under the names of subjects or levels.
        Months can also run across, and a workbook can have a sheet for each year.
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
            "next: esrbridge reports compliance {target} --pack --output pack.html",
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
