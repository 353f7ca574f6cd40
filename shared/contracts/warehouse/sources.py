"""What the console asks the other services for, to make a trust's tables.

Rows are packed by ``shared.warehouse.packing``, and are in Base64. Every mapping is keyed by person ID.
"""

from datetime import date
from typing import Final

from pydantic import Field

from shared.contracts.attention.answers import PeopleRequest, PersonAnswers
from shared.contracts.base import TRUST, NoParameters, RequestModel, ResponseModel
from shared.contracts.operation import Operation
from shared.contracts.reporting.training_record import Training
from shared.contracts.warehouse.tables import TableSet
from shared.warehouse.tables import TableName

Stamps = dict[str, str]
PackedRows = dict[str, str]


class NightState(ResponseModel):
    """How far a trust's night has come."""

    file_no: int
    """The newest of ESR's files that has been applied."""
    is_checked: bool
    """Whether the outcomes were checked today, and nothing has happened since."""
    doubts: list[str]
    """The texts of the outcomes that are not verified."""


class KnownStamps(RequestModel):
    """The stamps of the requirements that the console has."""

    stamps: Stamps


class ComplianceChanges(ResponseModel):
    """Everyone's stamps, and the requirements of those whose stamp is not the known one."""

    is_loading: bool = False
    """Whether a file is only partly applied. All else is then empty."""
    requirement_stamps: Stamps = Field(default_factory=dict)
    requirements: PackedRows = Field(default_factory=dict)
    training_stamps: Stamps = Field(default_factory=dict)
    merged: dict[str, list[str]] = Field(default_factory=dict)
    """All the records of each person who has several."""


class ListedTraining(Training):
    """Training, with what it is of."""

    training_id: str
    subject_id: str
    competence_id: str


class RecordGroups(RequestModel):
    """Some people, each as the person IDs of their records."""

    groups: list[list[str]]


class MonthPeopleQuery(RequestModel):
    """A table of a closed month, by the version of its set."""

    day: date
    version: str
    table: TableName


class MonthRowsRequest(MonthPeopleQuery, PeopleRequest):
    """Some people's rows in such a table."""


_SOURCES: Final = f"{TRUST}/table-sources"

LIST_NIGHT_STATES: Final = Operation("outbound", "GET", "/v1/night-states", NoParameters, dict[str, NightState])
GET_DELIVERY_STAMPS: Final = Operation("outbound", "GET", f"{_SOURCES}/deliveries", NoParameters, Stamps, slow=True)
LIST_ANSWERS: Final = Operation("outbound", "POST", f"{_SOURCES}/answers", RecordGroups, list[PersonAnswers])

GET_PEOPLE_STAMPS: Final = Operation("people", "GET", f"{_SOURCES}/people", NoParameters, Stamps, slow=True)
GET_PEOPLE_ROWS: Final = Operation("people", "POST", f"{_SOURCES}/people", PeopleRequest, dict[TableName, PackedRows])

GET_COMPLIANCE_CHANGES: Final = Operation("competency", "POST", f"{_SOURCES}/changes", KnownStamps, ComplianceChanges)
LIST_TRAINING: Final = Operation(
    "competency", "POST", f"{_SOURCES}/training", PeopleRequest, dict[str, list[ListedTraining]]
)
LIST_MONTH_SETS: Final = Operation("competency", "GET", f"{_SOURCES}/months", NoParameters, list[TableSet])
LIST_MONTH_PEOPLE: Final = Operation("competency", "GET", f"{_SOURCES}/months/people", MonthPeopleQuery, list[str])
GET_MONTH_ROWS: Final = Operation("competency", "POST", f"{_SOURCES}/months/rows", MonthRowsRequest, PackedRows)
GET_MONTH_REMAINDER: Final = Operation(
    "competency", "GET", f"{_SOURCES}/months/remainder", MonthPeopleQuery, PackedRows, slow=True
)
