"""HTTP contract of ``competency`` for compliance statistics, trends and per-person detail."""

from datetime import date
from typing import Annotated, Final, Literal

from pydantic import Field

from shared.common.percentages import count_shortfall
from shared.contracts.base import STORABLE, TRUST, RequestModel, ResponseModel
from shared.contracts.choices import MAX_COMPLIANCE_ROWS, ComplianceGrouping, ComplianceStatus, MatrixGrouping
from shared.contracts.operation import Audit, Operation
from shared.contracts.reporting.requirement_source import SourceStatus
from shared.contracts.rights import Right
from shared.contracts.staff.post_gaps import PostGaps
from shared.formats.spreadsheets import Sheet


class PeopleFilter(RequestModel):
    """The people to report on."""

    organisation: str | None = Field(
        default=None,
        pattern=STORABLE,
        description="An organisation ID, which includes those beneath it. Leave empty for people with no organisation.",
    )
    direct: bool = Field(default=False, description="Leave out the organisations beneath `organisation`.")
    within: str | None = Field(
        default=None,
        pattern=STORABLE,
        description="Comma-separated organisation IDs. Covers only people with an assignment in or beneath one.",
    )
    staff_group: str | None = Field(
        default=None, pattern=STORABLE, description="A staff group. Leave empty for people with no staff group."
    )


class ComplianceFilter(PeopleFilter):
    """The day, people and requirements to report on."""

    day: date | None = Field(default=None, description="Defaults to today.")
    subject: str | None = Field(
        default=None,
        pattern=STORABLE,
        description="A subject's key, a level such as `resuscitation:2`, or a competence name.",
    )


class ExportQuery(ComplianceFilter):
    """Query parameters for a report that can also be downloaded as a spreadsheet."""

    format: Literal["json", "csv", "xlsx"] | None = Field(default=None, description="Overrides the Accept header.")


class StatisticsQuery(ExportQuery):
    """Query parameters for grouped compliance statistics."""

    by: ComplianceGrouping = "trust"


class TrendQuery(ComplianceFilter):
    """Query parameters for the trend over the last ``months`` months."""

    months: int = Field(default=12, ge=1, le=60)


Levels = Annotated[bool, Field(description="Give each level of a subject its own column.")]


class MatrixQuery(ExportQuery):
    """Query parameters for the matrix of groups by subject."""

    by: MatrixGrouping = "organisation"
    levels: Levels = False


class PersonRowsQuery(ExportQuery):
    """The rows to return of a report about people."""

    offset: int = Field(default=0, ge=0, le=MAX_COMPLIANCE_ROWS, description="The number of rows to skip.")
    limit: int | None = Field(
        default=None,
        ge=1,
        le=MAX_COMPLIANCE_ROWS,
        description="Defaults to 1000 for JSON and to all rows for other formats.",
    )
    reveal: bool = False


class PeopleMatrixQuery(PersonRowsQuery):
    """Query parameters for the matrix of people by subject. Revealing names is audited."""

    levels: Levels = False


class PeopleQuery(PersonRowsQuery):
    """Query parameters for listing people's requirements. Revealing names is audited."""

    status: ComplianceStatus = "lacking"


Basis = Annotated[
    str,
    Field(description="`stored` at the month end, or from today's data: `current`, `recalculated` or `forecast`."),
]


class Heading(ResponseModel):
    """A subject or an organisation."""

    key: str
    name: str


class ReportRules(SourceStatus):
    """The settings that a report follows, and the number of people that each affects."""

    exclude_absent: bool
    starter_grace_days: int
    target_percent: int | float
    targets: dict[str, float] = Field(default_factory=dict, description="Of the subjects and levels with their own.")
    esr_requirements: str
    higher_levels: bool
    unresolved_esr_requirements: int = 0
    absent_people: int
    left_out_absent: int
    left_out_starters: int
    exempt: int = Field(default=0, description="Requirements that exemptions lift.")


class ComplianceReport(ResponseModel):
    """How a report was made. ``notes`` says it in sentences, and ``organisation_path`` leads to the filter's."""

    day: date
    basis: Basis = ""
    stored_on: date | None = None
    rules: ReportRules | None = None
    notes: list[str] = Field(default_factory=list)
    organisation_path: list[Heading] = Field(default_factory=list)
    subject_name: str = ""
    covers: str = Field(default="", description="Whose figures these are. Empty for the whole trust.")
    post_gaps: PostGaps = Field(default_factory=PostGaps)
    held_note: str = Field(default="", description="The one of `notes` that is about training on hold, if any.")

    @property
    def gap_note(self) -> str:
        """The one of ``notes`` that says what is not known about posts; empty if there is none."""
        return self.post_gaps.describe(is_stored=self.basis == "stored")

    @property
    def requirements(self) -> SourceStatus:
        """Where its requirements come from."""
        return self.rules or SourceStatus()

    def mark_basis(self, table: Sheet, heading: str) -> Sheet:
        """Add columns to a table that is recalculated, a forecast or assumed, so that every copy of a row says so."""
        if self.basis in ("recalculated", "forecast"):
            table = Sheet(table.title, [*table.headings, heading], [[*row, self.basis] for row in table.rows])
        return self.requirements.mark_table(table, "requirements_are" if heading.islower() else "Requirements are")


class ComplianceRow(ResponseModel):
    """The requirements of a group, counted by status."""

    key: str
    name: str
    people: int
    lacking_people: int
    required: int
    compliant: int
    due_30: int
    due_60: int
    due_90: int
    expired: int
    never: int
    valid: int
    percent: float
    absent_people: int = 0
    exempt: int = Field(default=0, description="Requirements that exemptions lift. They are not in `required`.")
    held: int = Field(default=0, description="Of `expired` and `never`, those that training on hold would meet.")
    rolls_up: bool = Field(default=False, description="The row includes organisations beneath this one.")
    direct: bool = Field(default=False, description="The organisations beneath this one have rows of their own.")

    def meets(self, target: float) -> bool:
        """Return whether the counts reach a target percentage."""
        return not count_shortfall(self.valid, self.required, target)


class ComplianceStatistics(ComplianceReport):
    """Statistics by group, and in total."""

    by: str
    rows: list[ComplianceRow]
    total: ComplianceRow


class MatrixCell(ResponseModel):
    """A group's requirements in one subject."""

    required: int
    valid: int
    percent: float

    def meets(self, target: float) -> bool:
        """Return whether the counts reach a target percentage."""
        return not count_shortfall(self.valid, self.required, target)


class MatrixRow(ComplianceRow):
    """A group's statistics, and a cell for each subject. A cell is null if nobody in the group needs the subject."""

    cells: list[MatrixCell | None]


class ComplianceMatrix(ComplianceReport):
    """Groups by subject."""

    by: str
    subjects: list[Heading]
    rows: list[MatrixRow]
    total: MatrixRow


class ComplianceMonth(ResponseModel):
    """The proportion of requirements met on a day. ``ahead`` marks a forecast that assumes no further training."""

    day: date
    required: int
    valid: int
    percent: float
    ahead: bool
    basis: Basis = ""
    stored_on: date | None = None


class ComplianceTrend(ResponseModel):
    """Monthly compliance figures: stored month ends where there are any, otherwise recalculated."""

    day: date
    target_percent: int | float
    months: list[ComplianceMonth]
    requirements: SourceStatus = Field(default_factory=SourceStatus)


class ReportedPerson(ResponseModel):
    """A person in a report. ``name``, ``email`` and the manager's details are omitted unless revealed."""

    person_id: str
    name: str = ""
    employee_number: str
    organisation_id: str
    organisation: str
    staff_group: str
    position: str
    absent: bool = False
    email: str = ""
    manager: str = ""
    manager_email: str = ""
    manager_person_id: str = ""


class RequirementStatus(ResponseModel):
    """The status of a requirement. ``expires_on`` is null if it was never met or does not expire."""

    status: str
    expires_on: date | None
    requirement: str


class PersonRequirement(RequirementStatus, ReportedPerson):
    """A person's training requirement."""

    subject: str
    due_on: date | None = Field(default=None, description="The LMS's due date, if the LMS is a source.")


class CompliancePeople(ComplianceReport):
    """Up to ``limit`` of ``total`` requirements."""

    status: str
    total: int
    rows: list[PersonRequirement]


class PeopleMatrixRow(ReportedPerson):
    """A person, and for each subject their worst requirement. A cell is null if they do not need the subject."""

    cells: list[RequirementStatus | None]


class PeopleMatrix(ComplianceReport):
    """Up to ``limit`` of ``total`` people, by subject."""

    subjects: list[Heading]
    total: int
    rows: list[PeopleMatrixRow]


_PATH: Final = f"{TRUST}/compliance"

GET_STATISTICS: Final = Operation(
    "competency", "GET", _PATH, StatisticsQuery, ComplianceStatistics, slow=True, right=Right.REPORTS
)
GET_TREND: Final = Operation(
    "competency", "GET", f"{_PATH}/trend", TrendQuery, ComplianceTrend, slow=True, right=Right.REPORTS
)
LIST_PEOPLE: Final = Operation(
    "competency",
    "GET",
    f"{_PATH}/people",
    PeopleQuery,
    CompliancePeople,
    Audit("revealed names in a compliance list", "{status}", only_if="reveal"),
    slow=True,
    right=Right.NAMED_LISTS,
    reveal_right=Right.NAMED_LISTS,
)
GET_MATRIX: Final = Operation(
    "competency", "GET", f"{_PATH}/matrix", MatrixQuery, ComplianceMatrix, slow=True, right=Right.REPORTS
)
GET_PEOPLE_MATRIX: Final = Operation(
    "competency",
    "GET",
    f"{_PATH}/people-matrix",
    PeopleMatrixQuery,
    PeopleMatrix,
    Audit("revealed names in a compliance list", "matrix", only_if="reveal"),
    slow=True,
    right=Right.NAMED_LISTS,
    reveal_right=Right.NAMED_LISTS,
)
