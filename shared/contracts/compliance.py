"""HTTP contract of ``competency`` for compliance statistics, trends and per-person detail."""

from datetime import date
from typing import Final, Literal

from pydantic import Field

from shared.contracts.base import TRUST, RequestModel, ResponseModel
from shared.contracts.choices import MAX_COMPLIANCE_ROWS, ComplianceGrouping, ComplianceStatus
from shared.contracts.operation import Audit, Operation


class ComplianceFilter(RequestModel):
    """The day, people and requirements to report on."""

    day: date | None = Field(default=None, description="Defaults to today.")
    organisation: str | None = Field(
        default=None, description="An organisation ID. Leave empty for people with no organisation."
    )
    staff_group: str | None = Field(
        default=None, description="A staff group. Leave empty for people with no staff group."
    )
    subject: str | None = Field(default=None, description="A CSTF subject or a competence name.")


class ExportQuery(ComplianceFilter):
    """Query parameters for a report that can also be downloaded as a spreadsheet."""

    format: Literal["json", "csv", "xlsx"] | None = Field(default=None, description="Overrides the Accept header.")


class StatisticsQuery(ExportQuery):
    """Query parameters for grouped compliance statistics."""

    by: ComplianceGrouping = "trust"


class TrendQuery(ComplianceFilter):
    """Query parameters for the trend over the last ``months`` months."""

    months: int = Field(default=12, ge=1, le=60)


class PeopleQuery(ExportQuery):
    """Query parameters for listing people's requirements. Revealing names is audited."""

    status: ComplianceStatus = "lacking"
    limit: int | None = Field(
        default=None,
        ge=1,
        le=MAX_COMPLIANCE_ROWS,
        description="Defaults to 1000 for JSON and to all rows for other formats.",
    )
    reveal: bool = False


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


class ComplianceStatistics(ResponseModel):
    """Statistics by group, and in total."""

    day: date
    by: str
    rows: list[ComplianceRow]
    total: ComplianceRow


class ComplianceMonth(ResponseModel):
    """The proportion of requirements met on a day. ``ahead`` marks a forecast that assumes no further training."""

    day: date
    required: int
    valid: int
    percent: float
    ahead: bool


class ComplianceTrend(ResponseModel):
    """Monthly compliance figures for current staff."""

    day: date
    target_percent: int | float
    months: list[ComplianceMonth]


class PersonRequirement(ResponseModel):
    """A person's training requirement. ``name`` is omitted unless revealed."""

    person_id: str
    name: str = ""
    employee_number: str
    organisation_id: str
    organisation: str
    staff_group: str
    position: str
    subject: str
    status: str
    expires_on: date | None
    requirement: str


class CompliancePeople(ResponseModel):
    """The first ``limit`` of ``total`` requirements."""

    day: date
    status: str
    total: int
    rows: list[PersonRequirement]


_PATH: Final = f"{TRUST}/compliance"

GET_STATISTICS: Final = Operation("competency", "GET", _PATH, StatisticsQuery, ComplianceStatistics, slow=True)
GET_TREND: Final = Operation("competency", "GET", f"{_PATH}/trend", TrendQuery, ComplianceTrend)
LIST_PEOPLE: Final = Operation(
    "competency",
    "GET",
    f"{_PATH}/people",
    PeopleQuery,
    CompliancePeople,
    Audit("revealed names of compliance", "{status}", only_if="reveal"),
    slow=True,
)
