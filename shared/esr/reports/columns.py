"""The facts that a staff list and a competence report can give."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final, Literal

from shared.esr.faults import Fault

ColumnChoice = Mapping[str, str]
"""The heading of the column that has each fact. No other column is read."""
EVERY_SUBJECT: Final = "*"
"""In place of a heading: each competence or course across the top has its own column for the fact."""


@dataclass(frozen=True, slots=True)
class ReportFact:
    """One fact. An ``end_date`` may be open, and is then left out."""

    name: str
    label: str
    form: Literal["text", "number", "date", "end_date", "birth_date", "yes_no", "email"] = "text"
    max_characters: int = 240


@dataclass(frozen=True, slots=True)
class ReportType:
    """A kind of report. A choice of columns must have one fact of each entry in ``needs``."""

    label: str
    facts: tuple[ReportFact, ...]
    needs: tuple[tuple[str, ...], ...]
    identifier_label: str = "employee or assignment number"
    export_advice: str = "Export a report with a row for each assignment"
    subject: str = ""
    """In a report of training, the fact that names it. Its name is also the word for it."""

    @property
    def subject_facts(self) -> tuple[str, ...]:
        """The facts that say which training a row is about."""
        return next((names for names in self.needs if self.subject in names), ())

    @property
    def identifiers(self) -> tuple[str, ...]:
        """The facts that say whose row it is."""
        return self.needs[0]

    @property
    def facts_by_name(self) -> dict[str, ReportFact]:
        """The facts, in their order."""
        return {fact.name: fact for fact in self.facts}


@dataclass(frozen=True, slots=True)
class ReportRow:
    """A row's values by fact, without empty ones. Dates are in ISO form, and yes and no are Y and N.

    A value with a fault is left out too. It is unknown, not empty, unless the fault is only a warning.
    """

    line: int
    values: dict[str, str]
    faults: tuple[Fault, ...] = ()
    unknown_facts: frozenset[str] = frozenset()
    """Chosen facts that have no column for this row's subject, in a report with subjects across the top."""


LEVELS: Final = tuple(f"level_{number}" for number in range(1, 11))
"""The organisations above a ward, from the top down."""

_NUMBERS: Final = (
    ReportFact("employee_number", "Employee number", "number"),
    ReportFact("assignment_number", "Assignment number", "number"),
)
OWN_NUMBERS: Final = tuple(fact.name for fact in _NUMBERS)
PERSONAL_FACTS: Final = ("last_name", "first_name", "full_name", "email", "date_of_birth", "ni_number")

STAFF_LIST: Final = ReportType(
    "staff list",
    (
        *_NUMBERS,
        ReportFact("primary", "Primary assignment", "yes_no"),
        *(ReportFact(name, f"Organisation level {number}") for number, name in enumerate(LEVELS, start=1)),
        ReportFact("organisation", "Ward or department"),
        ReportFact("position", "Position"),
        ReportFact("staff_group", "Staff group"),
        ReportFact("job_role", "Job role"),
        ReportFact("pay_scale", "Pay scale"),
        ReportFact("category", "Assignment category"),
        ReportFact("status", "Assignment or absence status"),
        ReportFact("start", "Assignment start date", "date"),
        ReportFact("end", "Assignment end date", "end_date"),
        ReportFact("manager_employee_number", "Manager's employee number", "number"),
        ReportFact("manager_assignment_number", "Manager's assignment number", "number"),
        ReportFact("assignment_id", "Assignment ID", "number"),
        ReportFact("organisation_id", "Ward's ID", "number"),
        ReportFact("position_id", "Position ID or number", "number"),
    ),
    (OWN_NUMBERS,),
)
"""Beside a feed, which says who the people are."""

STAFF_LIST_WITH_PEOPLE: Final = ReportType(
    "staff list",
    (
        *STAFF_LIST.facts,
        ReportFact("last_name", "Last name"),
        ReportFact("first_name", "First name"),
        ReportFact("full_name", "Full name"),
        ReportFact("email", "E-mail address", "email"),
        ReportFact("date_of_birth", "Date of birth", "birth_date"),
        ReportFact("ni_number", "NI number"),
        ReportFact("hire_date", "Hire date", "date"),
        ReportFact("leaving_date", "Leaving date", "end_date"),
    ),
    (OWN_NUMBERS, ("last_name", "full_name")),
)
"""For a readiness report, which has no feed. A full name also gives the likely last and first name."""

COMPETENCE_REPORT: Final = ReportType(
    "competence report",
    (
        *_NUMBERS,
        ReportFact("competence", "Competence name", max_characters=700),
        ReportFact("achieved", "Date achieved", "date"),
        ReportFact("valid_from", "Start date", "date"),
        ReportFact("expires", "Expiry date", "end_date"),
    ),
    (OWN_NUMBERS, ("competence",), ("achieved",)),
    export_advice="Export a report with a row for each person and competence, and its date achieved and expiry date",
    subject="competence",
)
