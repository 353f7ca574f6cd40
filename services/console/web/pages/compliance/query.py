"""Parses the compliance pages' filters and queries the competency service."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, Final, TypeVar

from services.console.web.context import PageError, PageRequest
from services.console.web.form_dates import DATE_FORMAT_MESSAGE, parse_form_date
from services.console.web.page_helpers import (
    fetch_optional,
    parse_number,
)
from shared.contracts.choices import MAX_COMPLIANCE_ROWS
from shared.contracts.operation import Operation
from shared.contracts.reporting.compliance import ComplianceReport, ComplianceRow
from shared.contracts.rights import Right

Report = TypeVar("Report", bound=ComplianceReport)

GROUPINGS: Final = {
    "subject": "Subject",
    "level": "Subject and level",
    "division": "Division",
    "organisation": "Organisation",
    "staff-group": "Staff group",
}
"""The dimensions that statistics can be grouped by."""

STATUSES: Final = {
    "compliant": "Valid for more than 90 days",
    "due_30": "Valid, expires within 30 days",
    "due_60": "Valid, expires in 31 to 60 days",
    "due_90": "Valid, expires in 61 to 90 days",
    "expired": "Expired",
    "never": "Never achieved",
}
CHOICES: Final = {
    "lacking": "Expired or never achieved",
    "due": "Valid, expires within 90 days",
    "due_30": STATUSES["due_30"],
    "expired": STATUSES["expired"],
    "never": STATUSES["never"],
}
"""The status filters for the list of people."""

FILTER_PARAMS: Final = {
    "subject": "subject",
    "level": "subject",
    "division": "organisation",
    "organisation": "organisation",
    "staff-group": "staff_group",
}
"""The service's filter parameter for each dimension."""

UNASSIGNED: Final = "-"
"""The URL value for people with no organisation or staff group. An empty value means everyone."""

PAGE_SIZE: Final = 50
MAX_PAGE: Final = MAX_COMPLIANCE_ROWS // PAGE_SIZE


@dataclass(frozen=True, slots=True)
class ComplianceQuery:
    """The filters from a URL or form."""

    day: str = ""
    by: str = "subject"
    status: str = "due"
    subject: str = ""
    organisation: str = ""
    staff_group: str = ""
    direct: bool = False
    """Whether the organisations beneath ``organisation`` are left out."""
    levels: bool = False
    """Whether a matrix has a column for each level."""
    page: int = 1

    @property
    def params(self) -> dict[str, Any]:
        """The query parameters for the service."""
        return {name: "" if value == UNASSIGNED else value for name, value in self.kept.items() if value}

    @property
    def kept(self) -> dict[str, str]:
        """The filters carried from page to page."""
        filters = {name: getattr(self, name) for name in FILTER_PARAMS.values()}
        return {"day": self.day, **filters, "direct": "true" if self.direct else ""}

    @property
    def columns(self) -> dict[str, str]:
        """The choice of a matrix's columns, for a URL."""
        return {"levels": "true" if self.levels else ""}

    def narrow_to(self, row: ComplianceRow) -> dict[str, str]:
        """Return the filters that select the people of one row."""
        filters = self.kept | {FILTER_PARAMS[self.by]: row.key or UNASSIGNED}
        if FILTER_PARAMS[self.by] == "organisation":
            filters["direct"] = "true" if row.direct else ""
        return filters

    @property
    def audit_subject(self) -> str:
        """The filters, for the audit trail."""
        return ", ".join(name if name == "direct" else value for name, value in self.kept.items() if value)


@dataclass(frozen=True, slots=True)
class Paging:
    """One page of ``total`` rows."""

    page: int
    total: int
    size: int = PAGE_SIZE

    @property
    def pages(self) -> int:
        """The number of pages."""
        return max(1, -(-self.total // self.size))

    @property
    def offset(self) -> int:
        """The number of rows on earlier pages."""
        return (self.page - 1) * self.size

    @property
    def end(self) -> int:
        """The number of rows up to the end of this page."""
        return min(self.offset + self.size, self.total)


def parse_query(get_value: Callable[[str], str]) -> tuple[ComplianceQuery, tuple[str, str] | None]:
    """Parse the filters; return them with any validation error. ``get_value`` looks up a field by name."""
    day_text = get_value("day")
    day = parse_form_date(day_text)
    problem = ("day", DATE_FORMAT_MESSAGE) if day_text and day is None else None
    by = get_value("by")
    status = get_value("status")
    page = get_value("page")
    return ComplianceQuery(
        day=day.isoformat() if day else "",
        by=by if by in GROUPINGS else "subject",
        status=status if status in CHOICES else "due",
        subject=get_value("subject"),
        organisation=get_value("organisation"),
        staff_group=get_value("staff_group"),
        direct=get_value("direct") == "true" and bool(get_value("organisation")),
        levels=get_value("levels") == "true",
        page=max(1, parse_number(page, MAX_PAGE)),
    ), problem


def describe_filters(query: ComplianceQuery, report: ComplianceReport) -> list[tuple[str, str]]:
    """Describe the active filters, with the names that the report gives them."""
    organisation = query.organisation
    if report.organisation_path:
        organisation = report.organisation_path[-1].name
    if query.direct:
        organisation += " (itself)"
    filters = (
        ("Subject", report.subject_name or query.subject),
        ("Organisation", organisation),
        ("Staff group", query.staff_group),
    )
    return [(label, "none" if name == UNASSIGNED else name) for label, name in filters if name]


def get_target(context: PageRequest, report: ComplianceReport, subject: str) -> float:
    """Return a subject's or level's target, which for a stored month end is the one in force then."""
    rules = report.rules or context.trust.compliance
    return rules.targets.get(subject, rules.target_percent)


def join_organisations(organisations: Sequence[str] | None) -> str | None:
    """Return the filter ``within``."""
    return None if organisations is None else ",".join(organisations)


async def fetch_compliance(
    context: PageRequest, operation: Operation[..., Report], right: Right | None = None, **params: object
) -> Report:
    """Return a report of the organisations for which the user has ``right``, or the page's right. Raises PageError."""
    within = join_organisations(context.organisations_for(right) if right else context.organisations)
    response = await fetch_optional(context, operation.at(context.vpd), within=within, **params)
    if response is None:
        raise PageError(503, "The competency service did not respond. Try again in a moment.")
    return response
