"""Exports compliance reports as CSV and XLSX. No I/O."""

from collections.abc import Iterable, Sequence
from operator import itemgetter
from typing import Any, Final, Literal, TypeVar

from services.competency.reporting.requirements.status import STATUSES
from shared.contracts.base import ResponseModel
from shared.contracts.reporting.compliance import (
    ComplianceMatrix,
    CompliancePeople,
    ComplianceRow,
    ComplianceStatistics,
    PeopleMatrix,
)
from shared.formats.spreadsheets import XLSX_MEDIA_TYPE, Sheet, write_csv, write_xlsx

Format = Literal["json", "csv", "xlsx"]

MEDIA_TYPES: Final[dict[Format, str]] = {
    "json": "application/json",
    "csv": "text/csv",
    "xlsx": XLSX_MEDIA_TYPE,
}

STATISTICS_COLUMNS: Final = (
    "key", "name", "people", "lacking_people", "required", "valid", "percent", *STATUSES, "absent_people",
)  # fmt: skip
PERSON_COLUMNS: Final = (
    "person_id", "name", "employee_number", "organisation_id", "organisation", "staff_group", "position",
)  # fmt: skip
CONTACT_COLUMNS: Final = ("email", "manager", "manager_email")
"""Like ``name``, these are in a report only if it reveals names."""

Report = ComplianceStatistics | ComplianceMatrix | CompliancePeople | PeopleMatrix
Table = tuple[Sequence[str], Sequence[Sequence[Any]]]
_Row = TypeVar("_Row", bound=ComplianceRow)


def to_table(report: Report) -> Table:
    """Return a report's headings and rows. Any total is the last row."""
    if isinstance(report, ComplianceStatistics):
        columns = (*STATISTICS_COLUMNS, *(name for name in ("exempt", "held") if getattr(report.total, name)))
        return columns, _pick(_add_total(report.rows, report.total), columns)
    if isinstance(report, ComplianceMatrix):
        return _tabulate_matrix(report)
    if isinstance(report, PeopleMatrix):
        return _tabulate_people_matrix(report)
    return _tabulate_list(report)


def as_csv(report: Report) -> bytes:
    """Return a report as CSV (RFC 4180) with a header row."""
    table = _to_sheet(report)
    return write_csv([table.headings, *table.rows])


def as_xlsx(report: Report) -> bytes:
    """Return a report as a workbook: a sheet named after the date, and one that states the report's rules."""
    rules = Sheet("Rules", ["How this report was made"], [[note] for note in report.notes])
    return write_xlsx([_to_sheet(report), rules], date_format="yyyy-mm-dd")


def export_report(report: Report, file_format: Format) -> bytes:
    """Return a report as the bytes of a CSV (UTF-8) or XLSX file."""
    return as_xlsx(report) if file_format == "xlsx" else as_csv(report)


def _to_sheet(report: Report) -> Sheet:
    return report.mark_basis(Sheet(str(report.day), *to_table(report)), "basis")


def _add_total(rows: Sequence[_Row], total: _Row) -> list[_Row]:
    return [*rows, total.model_copy(update={"key": "", "name": "total"})]


def _tabulate_matrix(report: ComplianceMatrix) -> Table:
    rows = _add_total(report.rows, report.total)
    columns = ("key", "name", "people", "absent_people", "required", "valid", "percent")
    headings = [*columns, *(f"{subject.name}, %" for subject in report.subjects)]
    lines = []
    for first, row in zip(_pick(rows, columns), rows, strict=True):
        percents = [cell.percent if cell else None for cell in row.cells]
        lines.append([*first, *percents])
    return headings, lines


def _tabulate_list(report: CompliancePeople) -> Table:
    columns = (*PERSON_COLUMNS, "subject", "requirement", "status", "expires_on", "absent", *CONTACT_COLUMNS)
    shown = _drop_hidden(report, columns)
    if report.requirements.uses_lms:
        shown.append("due_on")
    return shown, _pick(report.rows, shown)


def _tabulate_people_matrix(report: PeopleMatrix) -> Table:
    shown = _drop_hidden(report, (*PERSON_COLUMNS, "absent", *CONTACT_COLUMNS))
    headings = list(shown)
    for subject in report.subjects:
        headings += [f"{subject.name}, status", f"{subject.name}, expires_on"]
    lines = []
    for first, row in zip(_pick(report.rows, shown), report.rows, strict=True):
        line = list(first)
        for cell in row.cells:
            line += (cell.status, cell.expires_on) if cell else (None, None)
        lines.append(line)
    return headings, lines


def _drop_hidden(report: CompliancePeople | PeopleMatrix, columns: Sequence[str]) -> list[str]:
    has_names = any("name" in row.model_fields_set for row in report.rows)
    return [column for column in columns if has_names or column not in ("name", *CONTACT_COLUMNS)]


def _pick(rows: Sequence[ResponseModel], columns: Sequence[str]) -> list[tuple[Any, ...]]:
    """Return the rows' cells. A column that the report leaves out is empty."""
    values = list(map(vars, rows))

    def read(column: str) -> Iterable[object]:  # a column at a time is several times faster
        if not rows or column not in rows[0].model_fields_set:
            return [None] * len(rows)
        cells = map(itemgetter(column), values)
        if column == "absent":
            return ("yes" if cell else "no" for cell in cells)
        return cells

    return list(zip(*map(read, columns), strict=True))
