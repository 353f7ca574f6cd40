"""Exports compliance statistics and lists as CSV and XLSX. No I/O."""

from collections.abc import Mapping, Sequence
from datetime import date
from typing import Any, Final, Literal

from services.competency.compliance.status import STATUSES
from shared.spreadsheets import XLSX_MEDIA_TYPE, Sheet, write_csv, write_xlsx

Format = Literal["json", "csv", "xlsx"]

MEDIA: Final[dict[Format, str]] = {
    "json": "application/json",
    "csv": "text/csv",
    "xlsx": XLSX_MEDIA_TYPE,
}

FIGURES: Final = ("key", "name", "people", "lacking_people", "required", "valid", "percent", *STATUSES)
PEOPLE: Final = (
    "person_id", "name", "employee_number", "organisation_id", "organisation", "staff_group", "position", "subject",
    "requirement", "status", "expires_on",
)  # fmt: skip


Row = Mapping[str, Any]


def rows_of(said: Mapping[str, Any]) -> tuple[tuple[str, ...], Sequence[Row]]:
    """Return the columns and rows of a statistics or people report. Any total is the last row."""
    if "total" in said and isinstance(said["total"], Mapping):
        return FIGURES, [*said["rows"], {**said["total"], "key": "", "name": "total"}]
    named = any("name" in row for row in said["rows"])
    return tuple(one for one in PEOPLE if named or one != "name"), said["rows"]


def as_csv(said: Mapping[str, Any]) -> str:
    """Return a report as CSV (RFC 4180) with a header row."""
    columns, rows = rows_of(said)
    return write_csv([columns, *([row[column] for column in columns] for row in rows)])


def as_xlsx(said: Mapping[str, Any]) -> bytes:
    """Return a report as a workbook with one sheet named after the date, using typed date and number cells."""
    columns, rows = rows_of(said)
    cells = [[_to_cell(column, row[column]) for column in columns] for row in rows]
    return write_xlsx([Sheet(str(said["day"]), columns, cells)], date_format="yyyy-mm-dd")


def written_as(said: Mapping[str, Any], form: Format) -> bytes:
    """Return a report as the bytes of a CSV (UTF-8) or XLSX file."""
    return as_xlsx(said) if form == "xlsx" else as_csv(said).encode()


def _to_cell(column: str, value: object) -> object:
    return date.fromisoformat(value) if column == "expires_on" and isinstance(value, str) else value
