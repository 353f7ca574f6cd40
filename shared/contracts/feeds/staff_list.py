"""HTTP contract of ``ingest`` for a trust's staff list: its status, and which column is which."""

from typing import Annotated, Final, Literal

from pydantic import Field

from shared.common.person_numbers import NumberKind
from shared.contracts.base import STORABLE, TRUST, Identifier, NoParameters, Reason, RequestModel, ResponseModel
from shared.contracts.feeds.ingest import FileSummary
from shared.contracts.operation import Audit, Operation
from shared.contracts.personal import Identifies
from shared.contracts.rights import Right

NO_SOURCE_MESSAGE: Final = (
    "This trust has no staff list. If ESR's feed lacks wards and managers, add 'posts: {source: staff-list}' to the "
    "trust in bridge.yaml (see docs/connecting/staff-list.md)."
)
FEED_MESSAGE: Final = "This trust's wards and managers come from a second ESR feed, so there are no columns to choose."

_Heading = Annotated[str, Field(max_length=1000, pattern=STORABLE)]


class ColumnChanges(RequestModel):
    """Changes to the remembered or suggested columns."""

    columns: dict[Identifier, _Heading] = Field(
        default_factory=dict, max_length=100, description="A heading for each fact. An empty one means no column."
    )


class ColumnDecision(Reason):
    """The columns to read from now on."""

    columns: dict[Identifier, _Heading] = Field(
        default_factory=dict, max_length=100, description="A heading for each fact. Other facts are not read."
    )


class StaffListStatus(ResponseModel):
    """Where a trust's posts come from, and the newest file from there."""

    source: Literal["none", "staff-list", "feed"]
    columns: dict[str, str]
    """The saved heading of each fact."""
    newest: FileSummary | None

    @property
    def is_set_up(self) -> bool:
        """Whether a file can have been applied. Until then, all staff would count as missing from it."""
        if self.source == "feed":
            return self.newest is not None
        return self.source == "staff-list" and bool(self.columns)


_EMPLOYEES: Final = Identifies(NumberKind.EMPLOYEE, "employee_number")
_ASSIGNMENTS: Final = Identifies(NumberKind.ASSIGNMENT, "assignment_number")
_MANAGERS: Final = Identifies(NumberKind.EMPLOYEE, "manager_employee_number")
_MANAGERS_ASSIGNMENTS: Final = Identifies(NumberKind.ASSIGNMENT, "manager_assignment_number")


class ColumnPreview(ResponseModel):
    """A choice of columns, and a few rows of the newest list as it reads them. ``problems`` prevent saving it."""

    file: str
    is_saved: bool
    headings: list[str]
    choice: dict[str, str]
    rows: Annotated[list[dict[str, str]], _EMPLOYEES, _ASSIGNMENTS, _MANAGERS, _MANAGERS_ASSIGNMENTS]
    problems: list[str]
    notes: list[str]


_PATH: Final = f"{TRUST}/staff-list"

GET_STATUS: Final = Operation("ingest", "GET", _PATH, NoParameters, StaffListStatus, right=Right.SEE)
PREVIEW_COLUMNS: Final = Operation(
    "ingest",
    "POST",
    f"{_PATH}/preview",
    ColumnChanges,
    ColumnPreview,
    Audit("revealed rows of the staff list", is_view=True),
    right=Right.PERSON,
    is_routine=True,
)
SAVE_COLUMNS: Final = Operation(
    "ingest",
    "POST",
    f"{_PATH}/columns",
    ColumnDecision,
    StaffListStatus,
    Audit("staff list: choose columns"),
    right=Right.RELEASE,
)
