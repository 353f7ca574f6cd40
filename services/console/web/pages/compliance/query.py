"""Parses the compliance pages' filters and queries the competency service."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Final, TypeVar

from services.console.web.context import PageError, PageRequest
from services.console.web.form_dates import DATE_FORMAT_MESSAGE, parse_form_date
from services.console.web.page_helpers import (
    fetch_optional,
    parse_number,
)
from shared.contracts.operation import Operation
from shared.formats.cstf import SUBJECTS

Result = TypeVar("Result")

GROUPINGS: Final = {"subject": "Subject", "organisation": "Organisation", "staff-group": "Staff group"}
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

FILTER_PARAMS: Final = {"subject": "subject", "organisation": "organisation", "staff-group": "staff_group"}
"""The service's filter parameter for each dimension."""

UNASSIGNED: Final = "-"
"""The URL value for people with no organisation or staff group. An empty value means everyone."""

_SUBJECTS: Final = {key: title.capitalize() for title, key in SUBJECTS.items()}

PAGE_SIZE: Final = 50
MAX_LISTED_ROWS: Final = 5_000
"""The limit on rows listed on pages; a download contains all rows."""


@dataclass(frozen=True, slots=True)
class ComplianceQuery:
    """The filters from a URL or form."""

    day: str = ""
    by: str = "subject"
    status: str = "due"
    subject: str = ""
    organisation: str = ""
    staff_group: str = ""
    page: int = 1

    @property
    def params(self) -> dict[str, str]:
        """The query parameters for the service."""
        return {name: "" if value == UNASSIGNED else value for name, value in self.kept.items() if value}

    @property
    def kept(self) -> dict[str, str]:
        """The filters carried from page to page."""
        return {"day": self.day, **{name: getattr(self, name) for name in FILTER_PARAMS.values()}}


def parse_query(get_value: Callable[[str], str]) -> tuple[ComplianceQuery, tuple[str, str] | None]:
    """Parse the filters; return them with any validation error. ``get_value`` looks up a field by name."""
    day_text = get_value("day")
    day = parse_form_date(day_text)
    problem = ("day", DATE_FORMAT_MESSAGE) if day_text and day is None else None
    by, status, page = get_value("by"), get_value("status"), get_value("page")
    return ComplianceQuery(
        day=day.isoformat() if day else "",
        by=by if by in GROUPINGS else "subject",
        status=status if status in CHOICES else "due",
        subject=get_value("subject"),
        organisation=get_value("organisation"),
        staff_group=get_value("staff_group"),
        page=max(1, parse_number(page, MAX_LISTED_ROWS // PAGE_SIZE)),
    ), problem


def describe_filters(query: ComplianceQuery, names: Mapping[str, str]) -> list[tuple[str, str]]:
    """Describe the active filters. ``names`` supplies the organisation's display name."""
    labels = {"subject": "Subject", "organisation": "Organisation", "staff_group": "Staff group"}
    chosen = {name: getattr(query, name) for name in labels}
    return [
        (labels[name], "none" if value == UNASSIGNED else names.get(name) or _SUBJECTS.get(value, value))
        for name, value in chosen.items()
        if value
    ]


async def fetch_compliance(context: PageRequest, operation: Operation[..., Result], **params: object) -> Result:
    """Return the service's response. Raises PageError."""
    response = await fetch_optional(context, operation.at(context.vpd), **params)
    if response is None:
        raise PageError(503, "The competency service did not respond. Try again in a moment.")
    return response
