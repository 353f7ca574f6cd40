"""Parses the compliance pages' filters and queries the competency service."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final

from services.console.web.days import SAY_DAY, typed_day
from services.console.web.doing import (
    fetch_optional_json,
    number_of,
)
from services.console.web.site import PageError, Visit
from shared.contracts.operation import AnyOperation
from shared.cstf import SUBJECTS

BY: Final = {"subject": "Subject", "organisation": "Organisation", "staff-group": "Staff group"}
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

NARROWING: Final = {"subject": "subject", "organisation": "organisation", "staff-group": "staff_group"}
"""The service's filter parameter for each dimension."""

NOBODYS: Final = "-"
"""The URL value for people with no organisation or staff group. An empty value means everyone."""

_SUBJECTS: Final = {key: title.capitalize() for title, key in SUBJECTS.items()}

PAGE: Final = 50
MOST: Final = 5_000
"""The limit on rows listed on pages; a download contains all rows."""


@dataclass(frozen=True, slots=True)
class Asked:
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
        return {name: "" if value == NOBODYS else value for name, value in self.kept.items() if value}

    @property
    def kept(self) -> dict[str, str]:
        """The filters carried from page to page."""
        return {"day": self.day, **{name: getattr(self, name) for name in NARROWING.values()}}


def asked_of(said: Any) -> tuple[Asked, tuple[str, str] | None]:  # noqa: ANN401 - a function from name to text
    """Parse the filters; return them with any validation error. ``get_value`` looks up a field by name."""
    written = said("day")
    day = typed_day(written)
    problem = ("day", SAY_DAY) if written and day is None else None
    by, status, page = said("by"), said("status"), said("page")
    return Asked(
        day=day.isoformat() if day else "",
        by=by if by in BY else "subject",
        status=status if status in CHOICES else "due",
        subject=said("subject"),
        organisation=said("organisation"),
        staff_group=said("staff_group"),
        page=max(1, number_of(page, MOST // PAGE)),
    ), problem


def narrowed(asked: Asked, names: Mapping[str, str]) -> list[tuple[str, str]]:
    """Describe the active filters. ``names`` supplies the organisation's display name."""
    words = {"subject": "Subject", "organisation": "Organisation", "staff_group": "Staff group"}
    chosen = {name: getattr(asked, name) for name in words}
    return [
        (words[name], "none" if value == NOBODYS else names.get(name) or _SUBJECTS.get(value, value))
        for name, value in chosen.items()
        if value
    ]


async def ask(visit: Visit, operation: AnyOperation, **params: object) -> dict[str, Any]:
    """Return the service's response. Raises PageError."""
    said = await fetch_optional_json(visit, operation.at(visit.vpd), **params)
    if said is None:
        raise PageError(503, "The service that knows who has learnt what does not answer. Try again in a moment.")
    return dict(said)
