"""Exports compliance statistics and lists as CSV and XLSX. No I/O."""

from collections.abc import Mapping, Sequence
from datetime import date
from typing import Any, Final, Literal

from services.competency.compliance.status import STATUSES
from shared.formats.spreadsheets import XLSX_MEDIA_TYPE, Sheet, write_csv, write_xlsx

Format = Literal["json", "csv", "xlsx"]

MEDIA_TYPES: Final[dict[Format, str]] = {
    "json": "application/json",
    "csv": "text/csv",
    "xlsx": XLSX_MEDIA_TYPE,
}

STATISTICS_COLUMNS: Final = ("key", "name", "people", "lacking_people", "required", "valid", "percent", *STATUSES)
PEOPLE_COLUMNS: Final = (
    "person_id", "name", "employee_number", "organisation_id", "organisation", "staff_group", "position", "subject",
    "requirement", "status", "expires_on",
)  # fmt: skip


Row = Mapping[str, Any]


def to_table(report: Mapping[str, Any]) -> tuple[tuple[str, ...], Sequence[Row]]:
    """Return the columns and rows of a statistics or people report. Any total is the last row."""
    if "total" in report and isinstance(report["total"], Mapping):
        return STATISTICS_COLUMNS, [*report["rows"], {**report["total"], "key": "", "name": "total"}]
    has_names = any("name" in row for row in report["rows"])
    return tuple(column for column in PEOPLE_COLUMNS if has_names or column != "name"), report["rows"]


def as_csv(report: Mapping[str, Any]) -> str:
    """Return a report as CSV (RFC 4180) with a header row."""
    columns, rows = to_table(report)
    return write_csv([columns, *([row[column] for column in columns] for row in rows)])


def as_xlsx(report: Mapping[str, Any]) -> bytes:
    """Return a report as a workbook with one sheet named after the date, using typed date and number cells."""
    columns, rows = to_table(report)
    cells = [[_to_cell(column, row[column]) for column in columns] for row in rows]
    return write_xlsx([Sheet(str(report["day"]), columns, cells)], date_format="yyyy-mm-dd")


def export_report(report: Mapping[str, Any], file_format: Format) -> bytes:
    """Return a report as the bytes of a CSV (UTF-8) or XLSX file."""
    return as_xlsx(report) if file_format == "xlsx" else as_csv(report).encode()


def _to_cell(column: str, value: object) -> object:
    return date.fromisoformat(value) if column == "expires_on" and isinstance(value, str) else value
