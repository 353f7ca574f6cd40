"""What the compliance downloads share: the columns about a person, and the sheet that states the rules."""

import asyncio
from typing import Final

from starlette.responses import Response

from services.console.web.context import PageRequest
from services.console.web.downloads import table_response
from shared.contracts.reporting.compliance import ComplianceReport, ReportedPerson
from shared.formats.spreadsheets import Sheet

PERSON_HEADINGS: Final = ("Name", "Employee number", "Person ID", "Organisation", "Staff group", "Position")
CONTACT_HEADINGS: Final = ("Absent", "Email address", "Manager", "Manager's email address")


def list_person_cells(row: ReportedPerson) -> list[str]:
    """Return the cells under ``PERSON_HEADINGS``."""
    return [row.name, row.employee_number, row.person_id, row.organisation, row.staff_group, row.position]


def list_contact_cells(row: ReportedPerson) -> list[str]:
    """Return the cells under ``CONTACT_HEADINGS``."""
    return ["Yes" if row.absent else "No", row.email, row.manager, row.manager_email]


async def report_response(
    context: PageRequest, kind: str, requested_format: str, report: ComplianceReport, table: Sheet
) -> Response:
    """Return a table as CSV, or as a workbook that also states the report's rules. A large one takes seconds."""
    rules = Sheet("Rules", ["How this report was made"], [[note] for note in report.notes])
    name = f"compliance-{context.vpd}-{kind}-{report.day}"
    table = report.mark_basis(table, "Basis")
    return await asyncio.to_thread(table_response, name, "xlsx" if requested_format == "xlsx" else "csv", table, rules)
