"""What pages about compliance are asked for, and how they ask the service that knows."""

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
"""What figures are for."""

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
"""Of whom the list of people tells."""

NARROWING: Final = {"subject": "subject", "organisation": "organisation", "staff-group": "staff_group"}
"""By what a figure is narrowed down, as the service calls it."""

NOBODYS: Final = "-"
"""In an address: people without an organisation or staff group. Empty stands for everybody there."""

_SUBJECTS: Final = {key: title.capitalize() for title, key in SUBJECTS.items()}

PAGE: Final = 50
MOST: Final = 5_000
"""Rows that are listed on pages; a download holds all."""


@dataclass(frozen=True, slots=True)
class Asked:
    """What an address or a form asks for."""

    day: str = ""
    by: str = "subject"
    status: str = "due"
    subject: str = ""
    organisation: str = ""
    staff_group: str = ""
    page: int = 1

    @property
    def params(self) -> dict[str, str]:
        """What the service is asked with."""
        return {name: "" if value == NOBODYS else value for name, value in self.kept.items() if value}

    @property
    def kept(self) -> dict[str, str]:
        """What goes from page to page."""
        return {"day": self.day, **{name: getattr(self, name) for name in NARROWING.values()}}


def asked_of(said: Any) -> tuple[Asked, tuple[str, str] | None]:  # noqa: ANN401 - a function from name to text
    """Return what is asked for, and which field is wrong. ``said`` tells what stands under a name."""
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
    """Return what figures are narrowed down to, in words. ``names``: what an organisation is called."""
    words = {"subject": "Subject", "organisation": "Organisation", "staff_group": "Staff group"}
    chosen = {name: getattr(asked, name) for name in words}
    return [
        (words[name], "none" if value == NOBODYS else names.get(name) or _SUBJECTS.get(value, value))
        for name, value in chosen.items()
        if value
    ]


async def ask(visit: Visit, operation: AnyOperation, **params: object) -> dict[str, Any]:
    """Return what the service says. Raises PageError."""
    said = await fetch_optional_json(visit, operation.at(visit.vpd), **params)
    if said is None:
        raise PageError(503, "The service that knows who has learnt what does not answer. Try again in a moment.")
    return dict(said)
